"""For code like a student's, a report begins with the decision and its guards, and claims nothing false."""

from __future__ import annotations

import contextlib
import shutil

import pytest

from tester.report.failures.short_report import short_report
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
