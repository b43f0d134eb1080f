"""Under one seed, no two graded tests make the same run: a mistake that shows in it would cost the points of both."""

from __future__ import annotations

from collections import defaultdict

import pytest

from tester.clusters.run import Enough, Plan
from tester.clusters.storm import Storm
from tester.engine.graded import all_tests, graded_test
from tests.harness.tester.clusters.storm.storms import probes, steps_of

NAME = "event/storm/name/work", 0


def alike(values):
    """The groups of names that have equal values."""
    groups = defaultdict(list)
    for name, value in values.items():
        groups[value].append(name)
    return [names for names in groups.values() if len(names) > 1]


def steps(run, name):
    Storm(run, name=name).rage(probes(run), {}, faults=["cut", "partition", "lag"])
    return [(step.at, step.detail) for step in steps_of(run) if (step.stream, step.number) != NAME]


def test_storms_of_different_names_take_different_steps(new_run):
    unnamed, first, again, second = (steps(new_run(1, Plan(recorded=True)), name) for name in ("", "a", "a", "b"))
    assert unnamed != first == again != second != unnamed


def test_a_run_that_was_shrunk_before_its_storm_had_a_name_keeps_its_steps(new_run):
    before = steps(old := new_run(1, Plan(recorded=True)), "")
    decisions = {(decision.stream, decision.number): decision.value for decision in old.decisions}
    assert steps(replayed := new_run(1, Plan(decisions, calm=True, recorded=True)), "new") == before != []
    assert replayed.journal_hash == old.journal_hash


@pytest.mark.slow
def test_graded_storms_on_the_same_servers_draw_their_steps_from_different_streams(new_run, monkeypatch):
    def stop(storm, course):
        raise Enough(storm._cluster.program, course.key)

    monkeypatch.setattr(Storm, "_draw_mix", stop)
    ends = {test.name: test.attempt(new_run()) for test in all_tests() if test.name.endswith("_storm")}
    assert {type(end) for end in ends.values()} == {Enough}
    assert alike({name: end.args for name, end in ends.items()}) == []


def beginnings(new_run, tests, events):
    """test -> the hash of its run under seed 1, with each cluster cut off after so many events."""
    hashes = {}
    for test in tests:
        if test.runs_in((run := new_run(1, Plan(most_events=events))).options):
            test.attempt(run)
            hashes[test.name] = run.journal_hash
            run.discard()
    return hashes


@pytest.mark.slow
@pytest.mark.parametrize(
    "names",
    [("test_persist_storm", "test_snapshot_storm"), ("test_rsm_restart_replay", "test_rsm_restart_submit")],
    ids=["storms", "restarts"],
)
def test_similar_tests_part_early(new_run, names):
    assert alike(beginnings(new_run, map(graded_test, names), 200)) == []


@pytest.mark.slow
def test_no_two_graded_tests_share_more_than_an_opening(new_run):
    assert alike(beginnings(new_run, all_tests(), 1500)) == []
