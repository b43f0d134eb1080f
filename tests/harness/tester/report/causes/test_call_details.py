"""The heading, the lines and the row of a shown call describe that very call."""

from __future__ import annotations

import re

import pytest

from labrpc.base.project import Project
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.report.causes.code_facts import CodeFacts
from tester.report.causes.dependencies import Dependencies
from tester.report.causes.excerpts import Excerpt
from tester.report.causes.links import Links
from tester.report.causes.shown_calls import Call
from tester.report.compose.code_section import code_lines
from tester.report.compose.evidence import Evidence
from tester.report.compose.second_run import second_run
from tester.report.drawings.page_calls import calls_html
from tester.report.drawings.page_cause import PageCause
from tester.report.story.events import Kind
from tests.harness.audit.failures import CATCHES, failure_of
from tests.harness.conftest import ROOT
from tests.harness.solutions import changed_reference, plant_mutant
from tests.harness.tester.report.causes.test_leads import rows

pytestmark = pytest.mark.slow


def report_of(solution, test, seed=1):
    with failure_of(solution, test, seed) as failure:
        return failure.report


def of_mutant(name, folder):
    return report_of(plant_mutant(name, folder / "code"), *CATCHES[name])


def of_go_shaped(test, folder, *changes):
    replacements = tuple(Replacement("raft/raft.py", *change) for change in changes)
    return report_of(ChangedSolution("changed", ROOT, "go-shaped", replacements).write(folder), test)


def row_of(report, number):
    return next(event for event in report.story.events if event.call == number)


def test_a_log_that_is_rebuilt_is_told_as_it_was_observed_afterwards(tmp_path):
    report = of_mutant("entries-after-a-conflicting-snapshot-kept", tmp_path)

    [row] = [event for event in report.story.events if event.kind == Kind.CHANGE]
    state = next(state for state in report.trace.states if state.host == "0" and state.log and state.log.first > 1)
    assert (row.at, row.text) == (state.at, "log drops entries before 4")


def test_a_new_role_precedes_the_later_writes_of_its_call(tmp_path):
    change = "self.next_index = [self.last() + 1]", "self.next_index = [self.last() + 2]"
    report = of_go_shaped("test_initial_election", tmp_path, change)

    texts = [event.text for event in report.story.events]
    assert texts.index("leader, term 1") < texts.index("next_index = [2, 2, 2]")


def test_a_server_is_down_between_a_crash_and_a_restart_in_the_same_instant(tmp_path):
    report = of_mutant("saves-before-it-appends", tmp_path)

    faults = [event for event in report.story.events if event.kind == Kind.FAULT]
    assert [(event.host, event.text, event.shapes.get("2")) for event in faults[-4:]] == [
        ("2", "crashes", "down"),
        ("0", "crashes", "down"),
        ("1", "connected", "down"),
        ("2", "restarts", None),
    ]


def test_a_restart_and_an_election_number_their_own_rows(tmp_path):
    report = report_of(plant_mutant("leads-again-after-a-restart", tmp_path / "code"), "test_persist_more")

    assert [row_of(report, number).text for number in (1, 4)] == ["restarts", "candidate, term 1"]


def test_a_field_and_a_variable_of_one_name_both_have_their_value(tmp_path):
    first = of_mutant("actor-answers-before-the-save", tmp_path).causes.chain[0]

    assert "true: 1 > 0" in [line.outcome for line in first.lines]


def test_only_the_full_report_opens_a_helper_that_has_fetched_a_shown_value(tmp_path):
    causes = report_of(plant_mutant("no-consistency-check", tmp_path / "code"), "test_leader_failure").causes

    slicing = "return self._entries[position : position + limit]"
    brief_rows, all_rows = rows(causes.brief_chain[2]), rows(causes.chain[2])
    assert any("self.log.entries(" in row for row in brief_rows)
    assert (slicing in brief_rows, slicing in all_rows) == (False, True)


def test_a_helper_that_decides_is_opened_although_its_result_is_shown(tmp_path):
    first = of_mutant("vote-refused-while-a-leader-is-heard", tmp_path).causes.brief_chain[0]

    assert "return False" in rows(first)


def test_a_long_wait_between_two_lines_has_a_sign(tmp_path):
    causes = of_mutant("sender-counts-an-old-reply", tmp_path).causes

    assert [line.text.strip() for line in causes.brief_chain[0].lines if line.gap] == ["if reply is None:"]
    assert "… 0.5 s later" in [line.plain.strip() for line in code_lines(causes.brief_chain, 100, {})]
    assert "… 0.5 s later" in calls_html(PageCause.of(causes))


OWN_LOCK = """class RWLock:
    def __init__(self):
        self.free = threading.Condition()
        self.writing = False

    def __enter__(self):
        with self.free:
            while self.writing:
                self.free.wait()
            self.writing = True

    def __exit__(self, *error):
        with self.free:
            self.writing = False
            self.free.notify_all()


class Raft:"""


def test_the_inside_of_an_own_lock_is_not_shown(tmp_path):
    report = of_go_shaped(
        "test_persist_basic",
        tmp_path,
        ("class Raft:", OWN_LOCK),
        ("threading.Lock()", "RWLock()"),
        ("threading.Condition(self.mu)", "None"),
        ("self.news.wait()", "self.mu.__exit__(); time.sleep(0.01); self.mu.__enter__()"),
        ("args.candidate_id\n            self.persist()", "args.candidate_id"),
    )

    assert [link.name for link in report.causes.brief_chain] == ["request_vote"]


PHASES = """\
import time
from labrpc import rpc

class Server:
    def __init__(self):
        self.phase = "done"

    @rpc
    def report(self, kind: str) -> str:
        time.sleep(0.2)
        if kind == "map":
            self.phase = "reduce"
        self.save()
        return self.phase

    def save(self):
        self.saved = self.phase
        saved_at = time.monotonic()

class Client:
    def __init__(self, servers):
        self.servers, self.leader = servers, 0

    def report(self):
        phase = self.servers[0].call("Server.report", "map")
        self.bump_leader()
        return phase

    def bump_leader(self):
        self.leader += 1
        bumped_at = time.monotonic()
"""


class LateReport:
    name = "test_late_report"

    def attempt(self, run):
        cluster = ClassCluster(run, "phases:Server", 1)
        cluster.network.set_clock(0, offset=5)
        return AssertionError(cluster.client("phases:Client").report())


@pytest.fixture
def link_at(tmp_path):
    """A function that describes the call in which the given statements of `PHASES` have run."""
    (tmp_path / "phases.py").write_text(PHASES)
    with attempt(LateReport(), Run(1, Options(project=Project((("phases", str(tmp_path / "phases.py")),))))) as made:
        recorder = second_run(made).recorder
        graph = Dependencies(recorder.trails, CodeFacts(recorder.recording.sources, {}))
        links = Links(Evidence(made.run, made.error, "").trace, recorder.recording, graph)
        steps = [step for host in graph.incarnations for thread in host.turns for step in host.of_thread(thread)]

        step_by_text = {PHASES.splitlines()[step.code.node.lineno - 1].strip(): step for step in steps}

        def describe(*statements):
            step = step_by_text[statements[0]]
            excerpt = Excerpt(step)
            excerpt.add(step_by_text[statements[-1]])
            excerpt.add_consequences()
            excerpt.add_saves()
            return links.of_call(Call(step, list(excerpt.rows()), step))

        yield describe


def test_a_true_condition_is_followed_by_its_write(link_at):
    assert rows(link_at('if kind == "map":')) == ['if kind == "map":', 'self.phase = "reduce"']


def test_a_save_between_the_shown_lines_is_shown_too(link_at):
    assert rows(link_at("time.sleep(0.2)", "return self.phase"))[1] == "self.save()"


def test_a_statement_after_omitted_ones_has_a_sign_that_takes_no_line(link_at):
    link = link_at("time.sleep(0.2)", "return self.phase")

    _, *printed_lines = code_lines([link], 100, {})

    assert [line.plain[0] for line in printed_lines] == [" ", "⋮", " "]
    assert calls_html(PageCause(chain=[link])).count("⋮") == 1


def test_a_time_has_a_remark_only_if_the_test_has_adjusted_that_clock(link_at):
    server, client = (link_at(f"{name} = time.monotonic()").lines[-1].outcome for name in ("saved_at", "bumped_at"))

    assert re.fullmatch(r"5\.2\d+ \(the test has adjusted this host's clock\)", server)
    assert re.fullmatch(r"0\.2\d+", client)


def test_a_handler_that_sleeps_has_acted_before_its_sleep(link_at):
    link = link_at("return self.phase")

    assert 0 < link.decided_at <= link.at - 200_000_000


def test_a_helper_that_never_sees_a_reply_is_not_said_to_get_it(link_at):
    assert link_at("self.leader += 1").text == "runs after a reply from server 0"


@pytest.mark.weekly
def test_the_failure_has_the_number_of_the_call_that_hangs(tmp_path):
    solution = changed_reference(tmp_path, ", timeout=CALL_TIMEOUT", "", "kvraft/clerk.py")

    report = report_of(solution, "test_one_partition")

    [number] = [event.call for event in report.story.events if event.is_failure]
    assert number
    last_line = report.causes.brief_chain[number - 1].lines[-1]
    assert (last_line.site, last_line.outcome) == (report.verdict.place, "")


@pytest.mark.weekly
def test_a_shown_commit_has_the_arrow_of_its_decision(tmp_path):
    report = of_mutant("read-keys-not-locked", tmp_path)

    assert any(re.fullmatch(r"decide .* \(answered commits=True\)", event.text) for event in report.story.events)


def test_a_leader_whose_constructor_is_stalled_has_a_leaders_lane(tmp_path):
    last_line = "target=self.applier, daemon=True).start()\n"
    stall = last_line, f"{last_line}        self.election_at = me\n        time.sleep(3 if me == 0 else 0)\n"
    wrong_term = "self.tally += 1\n", "self.tally += 1\n                self.current_term += 1\n"

    report = of_go_shaped("test_initial_election", tmp_path, stall, wrong_term)

    [role] = [event for event in report.story.events if event.text == "leader, term 2"]
    assert (role.host, role.shapes["0"]) == ("0", "leader")
    assert role.at < 1_000_000_000
