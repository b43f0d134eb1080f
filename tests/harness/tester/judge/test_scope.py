"""Only a test and its part decide what a broken rule costs."""

from __future__ import annotations

import ast
import functools

import pytest

from labrpc.base.verdict import Rule, Verdict
from tester.clusters.about import Subject
from tester.clusters.run import Options
from tester.engine.attempt import execute
from tester.engine.graded import graded_tests
from tester.engine.run_spec import RunSpec
from tester.judge.election_timers import TIMER_RESET
from tester.judge.saved_first import VOTE_SAVED
from tester.judge.scope import Scope
from tester.parts import PARTS
from tests.fairness import comparison
from tests.fairness.comparison import submission, unfair_gains
from tests.harness.conftest import ROOT
from tests.harness.solutions import plant_mutant


@pytest.mark.slow
def test_every_rule_of_the_lab_declares_its_kind_and_a_part_that_exists():
    texts = (file.read_text("utf-8") for name in ("labrpc", "tester") for file in (ROOT / name).rglob("*.py"))
    values = (getattr(each, "value", None) for text in texts if "= Rule(" in text for each in ast.parse(text).body)
    calls = [each for each in values if isinstance(each, ast.Call) and ast.unparse(each.func) == "Rule"]
    assert len(calls) > 90
    for call in calls:
        given = {each.arg: ast.unparse(each.value).strip("'") for each in call.keywords}
        assert "kind" in given, ast.unparse(call)
        assert given.get("part", "2A") in PARTS


def test_an_unknown_kind_is_refused():
    with pytest.raises(ValueError, match="liveness"):
        Rule("misspelt", "It holds.", kind="liveness")


@pytest.mark.parametrize(
    ("scope", "rule", "is_waived", "is_required"),
    [
        pytest.param(Scope("2B"), VOTE_SAVED, True, False, id="before its part"),
        pytest.param(Scope("2C"), VOTE_SAVED, False, True, id="in its part"),
        pytest.param(Scope(), VOTE_SAVED, False, False, id="without a part"),
        pytest.param(Scope("2C"), TIMER_RESET, True, False, id="advice"),
        pytest.param(Scope("2C", frozenset({TIMER_RESET})), TIMER_RESET, False, True, id="the test's own advice"),
    ],
)
def test_advice_and_the_rules_of_later_parts_are_waived(scope, rule, is_waived, is_required):
    assert (bool(scope.waiver(rule)), scope.requires(rule)) == (is_waived, is_required)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "rule", "warns", "fails"),
    [
        ("vote-not-saved", "vote-saved", "test_initial_election", "test_persist_basic"),
        ("append-not-saved", "entries-saved", "test_fail_agree", "test_persist_basic"),
        ("heartbeats-do-not-count", "timer-reset", "test_even_number", "test_busy_servers"),
    ],
)
def test_a_rule_warns_once_where_it_costs_no_points(tmp_path, mutant, rule, warns, fails):
    options = Options(solution=plant_mutant(mutant, tmp_path))
    with execute(RunSpec(warns, 1, options)) as made:
        assert made.error is None
        [verdict] = made.run.waived
        assert verdict.rule == rule
        assert verdict.text in made.run.warnings
    with execute(RunSpec(fails, 1, options)) as made:
        assert Verdict.of(made.error).rule == rule


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "feature", "part"),
    [
        ("heartbeats-do-not-count", "heartbeats", "2A"),
        ("vote-not-saved", "saves", "2A"),
        ("append-not-saved", "saves", "2C"),
        ("deleted-before-installed", "moves", "5B"),
    ],
)
def test_a_mistake_in_a_feature_costs_no_more_than_leaving_it_out(mutant, feature, part):
    """tests/fairness tries all pairs. These need not even its exception for safety."""
    whole, tests = submission(mutant), graded_tests(part)
    assert submission(mutant, feature).points(tests) <= whole.points(tests)


@pytest.mark.weekly
def test_the_comparison_finds_the_rise_that_tests_without_subjects_allow(monkeypatch):
    monkeypatch.setattr(Subject, "demand", lambda *_: None)
    monkeypatch.setattr(comparison, "submission", functools.cache(comparison.submission.__wrapped__))
    monkeypatch.setattr(comparison, "SEEDS", range(1, 2))
    assert unfair_gains(comparison.submission("", "sending-snapshots"), "compaction", "2D")
