"""For code like a student's, a report begins with the decision and its guards, and claims nothing false."""

from __future__ import annotations

import contextlib
import shutil

import pytest

from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.report.compose.short_report import short_report
from tests.harness.audit.failures import failure_of
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_tester
from tests.harness.solutions import changed_reference

pytestmark = pytest.mark.slow


@pytest.fixture
def go_shaped(tmp_path):
    def changed(before, after):
        file = shutil.copytree(ROOT / "tests" / "correct" / "go-shaped" / "raft", tmp_path / "raft") / "raft.py"
        assert before in file.read_text()
        file.write_text(file.read_text().replace(before, after, 1))
        return tmp_path

    return changed


@pytest.fixture
def report():
    """A function that returns the report of the first seed that fails."""
    with contextlib.ExitStack() as stack:

        def first(solution, test):
            failures = (stack.enter_context(failure_of(solution, test, seed)) for seed in range(1, 11))
            return next(filter(None, failures)).report

        yield first


def rows(*links):
    return "\n".join(f"{line.text.strip()} → {line.outcome}" for link in links for line in link.lines)


DECISIONS = {
    "an election": (
        "self.tally > len(self.peers) // 2", "self.tally > 1", "test_many_elections",
        ["if self.state != CANDIDATE", "if reply.vote_granted:", "self.state = LEADER"],
    ),
    "a commit": (
        "copies > len(self.peers) // 2", "copies > 1", "test_fail_no_agree",
        ["if self.state != LEADER", "if not reply.success:", "self.commit_index = n"],
    ),
    "an entry": (
        "self.log = self.log[:place] + entries", "self.log = self.log + entries", "test_rejoin",
        ["if [entry.term for entry in mine]"],
    ),
    "a skipped entry": (
        "[entry.term for entry in mine] != [entry.term for entry in entries]", "len(mine) < len(entries)",
        "test_rejoin", [],
    ),
    "backing up": ("max(reply.retry_from, self.match_index[peer] + 1)", "max(1, prev)", "test_fast_backup", []),
    "a snapshot": ("self.snap = snapshot", "self.snap = self.snap or snapshot", "test_snapshot_install", []),
    "an index error": (
        "self.next_index = [self.last() + 1]", "self.next_index = [self.last() + 2]", "test_initial_election", [],
    ),
}  # fmt: skip


@pytest.mark.parametrize(("before", "after", "test", "others"), DECISIONS.values(), ids=DECISIONS)
def test_the_first_call_has_the_faulty_line_and_the_guards(report, go_shaped, before, after, test, others):
    first = rows(report(go_shaped(before, after), test).causes.brief_chain[0])
    assert [line for line in (after, *others) if line not in first] == []


def test_the_condition_with_which_a_loop_skips_an_entry_is_shown(report, go_shaped):
    loop = "for at, entry in enumerate(entries, place):", "if at < len(self.log):", " continue", "self.log += [entry]"
    solution = go_shaped("self.log = self.log[:place] + entries", f"\n{' ' * 24}".join(loop))
    assert loop[1] in rows(report(solution, "test_rejoin").causes.brief_chain[0])


INSTALLS = "self.snap = args.data\n            self.persist()\n"
SNAPSHOT = "ApplyMsg(False, None, 0, True, args.data, index, args.last_included_term)"
EARLY_DELIVERIES = {
    "by the handler": f"self.apply_ch.put({SNAPSHOT})",
    "by a thread": f"threading.Thread(target=self.apply_ch.put, args=[{SNAPSHOT}]).start()",
    "by a closure": f"threading.Thread(target=lambda: self.apply_ch.put({SNAPSHOT})).start()",
}


@pytest.mark.parametrize("delivery", EARLY_DELIVERIES.values(), ids=EARLY_DELIVERIES)
def test_a_snapshot_that_overtakes_a_command_is_shown(report, go_shaped, delivery):
    solution = go_shaped(INSTALLS, f"{INSTALLS}            self.last_applied = index\n            {delivery}\n")
    found = report(solution, "test_snapshot_install")
    assert found.verdict.rule == "in-order"
    assert delivery in rows(found.causes.brief_chain[0])


SPAWNS = """self.spawn(self.deliver, msg)

    def spawn(self, target, *args):
        threading.Thread(target=target, args=args).start()

    def deliver(self, msg):
        time.sleep(0.3 if msg.command_index == 1 else 0)
        self.apply_ch.put(msg)
"""


def test_a_thread_for_each_delivery_is_shown_with_the_line_that_starts_it(report, go_shaped):
    found = report(go_shaped("self.apply_ch.put(msg)\n", SPAWNS), "test_concurrent_starts")
    assert found.verdict.rule == "in-order"
    assert "self.spawn(self.deliver, msg)" in rows(*found.causes.brief_chain)


def test_an_empty_message_does_not_count_as_applied(report, go_shaped):
    solution = go_shaped("self.apply_ch.put(msg)", "[self.apply_ch.put(each) for each in (msg, ApplyMsg(), msg)]")
    text = " ".join(short_report(report(solution, "test_basic_agree"), place="").split())
    assert "applied index 1, then applied index 1" in text


def test_a_value_from_a_message_is_followed_to_the_line_of_the_sender_that_made_it(report, go_shaped):
    solution = go_shaped(INSTALLS, f"{INSTALLS}            self.last_applied = index + 1\n")
    found = report(solution, "test_snapshot_install")
    others = [write.line.text for write in found.causes.last_writes if write.host != found.verdict.hosts[0]]
    assert "entries = self.log[prev + 1 - self.snap_index :]" in others


def test_a_server_that_has_sent_nothing_shows_its_last_comparison(report, go_shaped):
    change = "self.election_at = time.monotonic()", "self.election_at = time.time()"
    causes = report(go_shaped(*change), "test_idle").causes
    assert "time.monotonic() >= self.election_at" in rows(*causes.brief_chain)
    assert [write.line.text.startswith(change[1]) for write in causes.last_writes] == [True]


def test_a_starved_thread_has_only_the_waiting_time_of_the_verdict(report, go_shaped):
    found = report(go_shaped("self.news.wait()", "time.sleep(0.07)"), "test_initial_election")
    assert found.verdict.rule == "no-deadlock"
    assert not found.causes.findings


def test_a_request_that_a_loop_sends_to_all_servers_is_not_said_to_be_for_one(report, tmp_path):
    forgets_its_vote = Replacement("raft/raft.py", "        self.voted_for = self.me\n", "")
    solution = ChangedSolution("changed", ROOT, "a-thread-a-call", [forgets_its_vote]).write(tmp_path)
    calls = report(solution, "test_many_elections").causes.brief_chain
    [election] = [call for call in calls if call.name == "start_election"]
    assert "for i in range(len(self.peers)): → i=" in rows(election)
    assert election.text == "builds a request to 6 servers"


def test_a_wait_shows_the_write_that_did_not_wake_it(report, go_shaped):
    change = "self.commit_index = known\n                self.news.notify()", "self.commit_index = known"
    assert change[1] in rows(report(go_shaped(*change), "test_basic_agree").causes.brief_chain[0])


def test_a_submit_that_registers_too_late_shows_what_the_reader_did_and_nothing_of_raft(report, tmp_path):
    line = "            self.waiters[index] = waiter = Waiter(id, term)"
    late = f"        threading.Event().wait(0.2)\n        with self.mu:\n{line}"
    causes = report(changed_reference(tmp_path, line, late, "kvraft/rsm.py"), "test_rsm_basic").causes
    assert causes.findings[0].log_index == 1
    assert "→ None\nif waiter is not None: → false" in rows(causes.brief_chain[0])
    assert line.strip() in rows(*causes.brief_chain[1:])
    assert all(row.site.startswith("kvraft/") for link in causes.brief_chain for row in link.lines)


def test_a_reply_after_the_timeout_is_not_given_as_the_reason_for_a_retry(report, tmp_path):
    change = "timeout=CALL_TIMEOUT)", "timeout=0.002 if attempts == 1 else 1) or time.sleep(0.1)"
    found = report(changed_reference(tmp_path, *change, "kvraft/clerk.py"), "test_put_concurrent")
    assert "may have timed out" in found.verdict.text


def test_unwritten_code_gets_no_picture(report, go_shaped):
    change = "def get_state(self):", "def get_state(self):\n        raise NotImplementedError"
    assert report(go_shaped(*change), "test_initial_election").picture is None


def test_a_race_is_blamed_on_the_line_that_takes_a_new_lock(report, go_shaped):
    before = "with self.mu:\n            if self.dead or self.state != LEADER:"
    found = report(go_shaped(before, "with threading.Lock():\n            if self.dead:"), "test_basic_agree")
    assert found.races
    assert all("Raft.mu" in race.second.locks for race in found.races)


def test_a_race_without_a_link_to_the_verdict_is_no_clue(report, go_shaped):
    before = '        reply = self.peers[peer].call("Raft.request_vote", args)\n'
    file = go_shaped(before, f"{before}        self.tally += 0\n") / "raft" / "raft.py"
    file.write_text(file.read_text().replace("copies > len(self.peers) // 2", "copies > 1"))
    found = report(file.parents[1], "test_fail_no_agree")
    assert found.races
    assert "data race" not in short_report(found, place="")


def test_dialogues_name_the_value_that_stops_them(go_shaped):
    solution = go_shaped("LogEntry(0, None)", "LogEntry(-1, None)")
    assert "log_term=-1" in run_tester("dialogues", "2A", "--seed=1", "--runs=2", f"--solution={solution}")[1]
