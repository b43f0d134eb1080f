"""Later symptoms: what breaks after the first broken rule, each kind reported once."""

from __future__ import annotations

import dataclasses
from types import SimpleNamespace

import pytest

from tester.clusters.run import Options, Plan, Run
from tester.engine.attempt import attempt, execute
from tester.engine.graded import graded_test
from tester.engine.interrupts import TookTooLong
from tester.report.compose.second_run import second_run
from tests.harness.solutions import plant_mutant

TEST = graded_test("test_many_elections")


def later_symptoms(attempt):
    return list(second_run(attempt, records=False).symptoms)


@pytest.fixture
def failing(tmp_path):
    """An ended run in which a server voted twice."""
    with attempt(TEST, Run(2, Options(solution=plant_mutant("double-vote", tmp_path)))) as made:
        assert made.error is not None
        yield made


@pytest.mark.slow
def test_two_votes_make_two_leaders(failing):
    assert later_symptoms(failing)[0].startswith("servers 1 and 6 both act as the leader of term 2")


@pytest.mark.slow
def test_the_end_of_a_shortened_run_is_no_symptom(failing):
    run = failing.run
    failing.replace_by(execute(dataclasses.replace(failing.spec, plan=Plan(longest_s=run.clusters[-1].now + 0.0001))))
    assert failing.error is not None
    assert later_symptoms(failing) == []


@pytest.mark.slow
def test_the_end_after_enough_events_is_no_symptom(failing, monkeypatch):
    monkeypatch.setattr("tester.report.compose.second_run._LATER_EVENTS", 1)
    assert later_symptoms(failing) == []


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "symptoms"), [(AssertionError, ["too late"]), (TookTooLong, [])])
def test_the_time_limit_of_the_repetition_is_no_symptom(failing, kind, symptoms):
    failing.test = SimpleNamespace(name=TEST.name, attempt=lambda run: kind("too late"))
    assert later_symptoms(failing) == symptoms


@pytest.mark.slow
def test_only_a_broken_rule_has_symptoms(failing):
    failing.error = AssertionError("no leader")
    assert later_symptoms(failing) == []


def test_a_run_aside_begins_like_the_first_and_leaves_it_as_it_was():
    run = Run(1)
    run.is_stormy, run.placements = True, [("crash", 1)]
    with run.aside(Plan()):
        assert (run.is_stormy, run.placements) == (False, [])
    assert (run.is_stormy, run.placements) == (True, [("crash", 1)])
