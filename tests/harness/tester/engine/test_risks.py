"""A risk fails its test, and costs a share of the points unless harm follows or the test is about it."""

from __future__ import annotations

import json
import shlex
import time
from dataclasses import replace
from types import SimpleNamespace

import pytest

from labrpc.base.verdict import RULES, Rule, Verdict
from tester.clusters.run import Run
from tester.course.grading.jobs_and_outcomes import Job, Outcome
from tester.course.grading.worker import answer_of
from tester.engine.attempt import attempt
from tester.engine.graded import all_tests
from tester.engine.risks import assess_risk, cost_sentence, earlier_rule, risk_of
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.elections import MAJORITY, ONE_LEADER, ONE_VOTE
from tester.judge.scope import Scope
from tester.report.causes.earlier_risks import related_risk
from tester.report.saved.folder import failure_in
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_in_process, run_tester
from tests.harness.pages import data_of
from tests.harness.solutions import NOT_OF_THE_LAB

WITH_CREDIT = Scope("2A", gives_partial_credit=True)


def assessed(scope, *rules, then=lambda: None, wall_s=None):
    """Returns the verdict of a made-up test that violates `rules` in turn."""

    def violate(run):
        run.scope = scope
        waiver = run.world().coordinator.waiver
        return next((rule.failed(rule.name) for rule in rules if not waiver(rule)), None) or then()

    with attempt(SimpleNamespace(name="test_x", attempt=violate), Run(1)) as made:
        assess_risk(made, wall_s=wall_s)
        return Verdict.of(made.error)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scope", "rules", "risk", "reported", "earlier"),
    [
        (WITH_CREDIT, [ONE_VOTE, MAJORITY], "harmless", ONE_VOTE, ""),
        (WITH_CREDIT, [ONE_VOTE, MAJORITY, ONE_LEADER], "harmful", ONE_LEADER, "one-vote"),
        (WITH_CREDIT, [ONE_LEADER], "", ONE_LEADER, ""),
        (replace(WITH_CREDIT, about=frozenset([ONE_VOTE])), [ONE_VOTE], "subject", ONE_VOTE, ""),
        (replace(WITH_CREDIT, about=frozenset([MAJORITY])), [ONE_VOTE, MAJORITY], "subject", MAJORITY, "one-vote"),
        (Scope("2A"), [ONE_VOTE], "", ONE_VOTE, ""),
    ],
    ids=["risks", "harm follows", "harm", "its subject", "its subject follows", "a course's own test"],
)
def test_the_verdict_is_that_of_the_failure_which_sets_the_price(scope, rules, risk, reported, earlier):
    verdict = assessed(scope, *rules)
    assert (verdict.rule, verdict.text) == (reported.name, reported.name)
    assert (risk_of(verdict), earlier_rule(verdict)) == (risk, earlier)


def test_a_plain_assertion_after_a_risk_is_reported():
    verdict = assessed(WITH_CREDIT, ONE_VOTE, then=lambda: AssertionError("the answer is wrong"))
    assert (verdict.rule, verdict.text, earlier_rule(verdict)) == ("assertion", "the answer is wrong", "one-vote")


def test_a_risk_that_the_test_itself_raises_is_its_subject():
    verdict = assessed(WITH_CREDIT, ONE_VOTE, then=lambda: ONE_VOTE.failed("again"))
    assert (verdict.text, risk_of(verdict), earlier_rule(verdict)) == ("one-vote", "subject", "")


def test_a_stored_verdict_of_version_0_7_0_still_names_the_later_failure():
    verdict = ONE_VOTE.broken("two votes", risk="harmful", harm="two leaders")
    assert cost_sentence(verdict, 0.2).endswith(": two leaders")


@pytest.mark.slow
def test_a_repetition_that_does_not_finish_earns_nothing():
    assert risk_of(assessed(WITH_CREDIT, ONE_VOTE, then=lambda: time.sleep(60), wall_s=0.05)) == "unfinished"


def test_only_a_safety_rule_can_show_a_risk():
    with pytest.raises(ValueError, match="for a safety rule"):
        Rule("slow-risk", "", kind="progress", shows="risk")


def test_each_risk_costs_one_or_two_whole_tests_and_one_is_in_its_own_part():
    tests, risks = all_tests(), [rule for rule in RULES.values() if rule.shows == "risk"]
    assert ONE_VOTE in risks
    for rule in risks:
        parts = [test.part for test in tests if rule in test.topics.scope.about]
        assert rule.part in parts, rule.name
        assert len(parts) <= 2, rule.name


def without_a_save(folder, before, after):
    changes = [Replacement("raft/raft.py", before, after)]
    return ChangedSolution("changed", ROOT, "go-shaped", changes).write(folder, without=NOT_OF_THE_LAB)


OWN_VOTE = "self.tally = 1\n                    self.persist()", "self.tally = 1"
TESTS_OF_2C = str(ROOT / "tests/labs/test_2c_persistence.py")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("course", "options", "points"),
    [
        ("", [], "4 of 5 points in 1 test; 1 test got partial credit (a rule was broken, but no result was wrong)"),
        ("risk_cost = 1", [], "0 of 5 points in 1 test"),
        ("risk_cost = 0.5\ntest.test_persist_basic.points = 7", [], "3.5 of 7 points in 1 test; *"),
        ("", ["--shrink", "--shrink-budget=1runs"], "0 of 5 points in 1 test, before any partial credit"),
    ],
    ids=["default", "full cost", "the course's share and points", "shrinking"],
)
def test_pytest_fails_and_shows_the_points(run_pytest, pytester, tmp_path, course, options, points):
    (pytester.path / "tests/labs").mkdir(parents=True)
    (pytester.path / "course.toml").write_text(course)
    solution = without_a_save(tmp_path, *OWN_VOTE)
    result = run_pytest("--seed=1", f"--solution={solution}", *options, tests=f"{TESTS_OF_2C}::test_persist_basic")
    assert result.ret == 1
    result.stdout.fnmatch_lines([f"part 2C, *: {points}"])


@pytest.fixture
def two_bugs(tmp_path):
    """A Raft that does not save its own vote. Apart from that, start() raises an exception on a leader."""
    append = "self.log.append(LogEntry(self.current_term, command))"
    changes = [
        Replacement("raft/raft.py", *OWN_VOTE),
        Replacement("raft/raft.py", append, "self.share = len(self.log) // 0"),
    ]
    return ChangedSolution("changed", ROOT, "go-shaped", changes).write(tmp_path / "ann", without=NOT_OF_THE_LAB)


def fail_persist_basic(pytester, *options):
    """Returns what pytest has printed, and the failure that it has saved."""
    settings = "-n0", f"--rootdir={pytester.path}", f"--config-file={ROOT}/pyproject.toml"
    result = run_in_process(pytester, f"{TESTS_OF_2C}::test_persist_basic", *settings, *options)
    assert result.ret == 1
    [folder] = pytester.path.glob(".raftlab/failures/*/")
    return result.stdout.str(), failure_in(folder)


@pytest.mark.slow
def test_pytest_explains_the_second_bug_and_its_command_replays_it(pytester, two_bugs):
    printed, failure = fail_persist_basic(pytester, "--seed=1", f"--solution={two_bugs}")

    assert (failure.verdict.facts["type"], earlier_rule(failure.verdict)) == ("ZeroDivisionError", "own-vote-saved")
    assert "self.share = len(self.log) // 0" in printed
    assert printed.count("own-vote-saved") == 1
    assert ": 0 of 5 points" in printed
    printed, replayed = fail_persist_basic(pytester, *shlex.split(failure.replay)[2:])
    assert replayed == failure
    assert " of 5 points" not in printed


@pytest.mark.slow
def test_the_report_of_a_risks_harm_shows_the_line_behind_the_risk(pytester, tmp_path):
    """This Raft cuts its log at every request. It saves nothing yet, so the judge cannot see the loss on its disk."""
    changes = [
        Replacement(
            "raft/raft.py", "if [entry.term for entry in mine] != [entry.term for entry in entries]:", "if True:"
        ),
        Replacement("raft/raft.py", "self.persister.save(", "print("),
    ]
    solution = ChangedSolution("changed", ROOT, "go-shaped", changes).write(tmp_path, without=NOT_OF_THE_LAB)
    test = f"{ROOT}/tests/labs/test_2b_log.py::test_lost_appends"
    settings = "-n0", f"--rootdir={pytester.path}", f"--config-file={ROOT}/pyproject.toml"

    printed = run_in_process(pytester, test, *settings, "--seed=1", f"--solution={solution}").stdout.str()

    [folder] = pytester.path.glob(".raftlab/failures/*/")
    assert earlier_rule(failure_in(folder).verdict)
    assert "log is empty" in printed
    remarks = data_of((folder / "timeline.html").read_text(encoding="utf-8"))["cause"]["remarks"]
    assert "the run also violated rule" in dict(remarks)["earlier"]
    assert "self.log = self.log[:place] + entries" in printed


@pytest.mark.parametrize(
    ("risk", "failure", "is_related"),
    [
        ("up-to-date", "same-command", True),
        ("entries-saved", "threads-survive", True),
        ("vote-saved", "one-leader", True),
        ("frozen-refuses", "no-lost-put", True),
        ("vote-saved", "same-command", False),
        ("vote-saved", "threads-survive", False),
        ("up-to-date", "one-leader", False),
    ],
)
def test_only_a_risk_that_can_cause_the_failure_brings_its_code(risk, failure, is_related):
    risks = [Verdict(risk, "", events=(7,))]
    assert (related_risk(risks, Verdict(failure, "")) is not None) == is_related


@pytest.mark.slow
def test_the_second_bug_shrinks_and_its_file_needs_no_option(pytester, two_bugs):
    solution = f"--solution={two_bugs}"

    _, shrunk = fail_persist_basic(
        pytester, "--seed=1", solution, "--ignore-risks", "--shrink", "--shrink-budget=3runs"
    )

    assert shrunk.is_shrunk
    assert shrunk.verdict.facts["type"] == "ZeroDivisionError"
    _, replayed = fail_persist_basic(pytester, solution, "--shrunk=.raftlab/shrunk/test_persist_basic-1.json")
    assert replayed.journal_hash == shrunk.journal_hash


@pytest.mark.slow
def test_a_grading_stores_the_second_bug_with_a_command_that_replays_it(two_bugs, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    job = Job("digest", "2C", "test_persist_basic", 0, 1)

    result = answer_of(job, two_bugs, explain=True, wall_limit_s=300)

    assert (result.verdict.facts["type"], earlier_rule(result.verdict)) == ("ZeroDivisionError", "own-vote-saved")
    command = Outcome(job=job, status=result.status, verdict=result.verdict).replay_command(two_bugs)
    report = result.artefacts["report.txt"].decode()
    assert "--ignore-risks" in report
    assert report.count("own-vote-saved") == 1
    code, printed = run_tester(*shlex.split(command)[1:])
    assert code == 1
    assert "ZeroDivisionError" in printed


@pytest.mark.weekly
def test_all_commands_give_a_slip_most_points_and_a_missing_feature_few(run_pytest, tmp_path):
    slip = without_a_save(tmp_path / "slip", *OWN_VOTE)
    never = without_a_save(tmp_path / "never", "def persist(self):", "def persist(self):\n        return")
    (tmp_path / "seeds").write_text("1\n")
    options = "--parts=2C", "--runs=1", f"--seeds={tmp_path}/seeds"

    code, printed = run_tester("grade", str(slip), str(never), *options, f"--out={tmp_path}/out", "--allow-unsandboxed")

    assert code == 0, printed
    points = {file.stem: json.loads(file.read_text())["score"] for file in tmp_path.rglob("results-json/*")}
    assert points["never"] <= 75 / 4 < 50 <= points["slip"] <= 70
    code, printed = run_tester("check", str(slip), *options)
    assert code == 1
    for output in printed, run_pytest("--seed=1", f"--solution={slip}", tests=TESTS_OF_2C).stdout.str():
        assert f": {points['slip']:g} of 75 points" in output
        assert "keeps 80 %" in output
