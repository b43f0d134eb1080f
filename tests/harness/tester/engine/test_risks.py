"""A risk fails its test, and costs a share of the points unless harm follows or the test is about it."""

from __future__ import annotations

import json
import time
from dataclasses import replace
from types import SimpleNamespace

import pytest

from labrpc.base.verdict import RULES, Rule, Verdict
from tester.clusters.run import Run
from tester.engine.attempt import attempt
from tester.engine.graded import all_tests
from tester.engine.risks import assess_risk, risk_of
from tester.instructor.planted_changes import ChangedSolution, Replacement
from tester.judge.elections import MAJORITY, ONE_LEADER, ONE_VOTE
from tester.judge.scope import Scope
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_tester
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


@pytest.mark.parametrize(
    ("scope", "rules", "risk"),
    [
        (WITH_CREDIT, [ONE_VOTE, MAJORITY], "harmless"),
        (WITH_CREDIT, [ONE_VOTE, MAJORITY, ONE_LEADER], "harmful"),
        (WITH_CREDIT, [ONE_LEADER], ""),
        (replace(WITH_CREDIT, about=frozenset([ONE_VOTE])), [ONE_VOTE], "subject"),
        (replace(WITH_CREDIT, about=frozenset([MAJORITY])), [ONE_VOTE, MAJORITY], "subject"),
        (Scope("2A"), [ONE_VOTE], ""),
    ],
    ids=["risks", "harm follows", "harm", "its subject", "its subject follows", "a course's own test"],
)
def test_the_first_verdict_stays_and_tells_what_followed(scope, rules, risk):
    verdict = assessed(scope, *rules)
    assert (verdict.rule, verdict.text, risk_of(verdict)) == (rules[0].name, rules[0].name, risk)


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


@pytest.mark.exhaustive
def test_all_commands_give_a_slip_most_points_and_a_missing_feature_few(run_pytest, tmp_path):
    slip = without_a_save(tmp_path / "slip", *OWN_VOTE)
    never = without_a_save(tmp_path / "never", "def persist(self):", "def persist(self):\n        return")
    (tmp_path / "seeds").write_text("1\n")
    options = "--parts=2C", "--runs=1", f"--seeds={tmp_path}/seeds"

    code, printed = run_tester("grade", str(slip), str(never), *options, f"--out={tmp_path}/out", "--allow-unsandboxed")

    assert code == 0, printed
    points = {file.parent.name: json.loads(file.read_text())["score"] for file in tmp_path.rglob("results.json")}
    assert points["never"] <= 75 / 4 < 50 <= points["slip"] <= 70
    code, printed = run_tester("check", str(slip), *options)
    assert code == 1
    for output in printed, run_pytest("--seed=1", f"--solution={slip}", tests=TESTS_OF_2C).stdout.str():
        assert f": {points['slip']:g} of 75 points" in output
        assert "keeps 80 %" in output
