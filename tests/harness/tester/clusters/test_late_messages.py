"""Delays follow the solution's own heartbeats, and so expose mistakes of a leader that sends only at its heartbeats."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from tester.clusters.late_messages import heartbeat_interval
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.applied_commands import SNAPSHOT_STATE
from tester.judge.following import KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, attempt, plant_mutant

pytestmark = pytest.mark.slow


def changed_design(folder, *edits):
    changes = [Replacement("raft/raft.py", *edit) for edit in edits]
    return ChangedSolution("changed", ROOT, "only-at-heartbeats", changes).write(folder, without=NOT_OF_THE_LAB)


def with_interval(seconds):
    return "HEARTBEAT = 0.1\nELECTION_TIMEOUT = (0.4, 0.8)", f"HEARTBEAT = {seconds}\nELECTION_TIMEOUT = (1.0, 2.0)"


@pytest.mark.parametrize("seconds", [0.05, 0.25])
def test_the_heartbeat_interval_is_that_of_the_solution(tmp_path, seconds):
    run = Run(1, Options(solution=changed_design(tmp_path, with_interval(seconds))))
    try:
        assert heartbeat_interval(RaftCluster(run, 3)) == pytest.approx(seconds, rel=0.1)
    finally:
        run.close()


@pytest.mark.parametrize("seconds", [0.05, 0.25])
@pytest.mark.parametrize("test", ["test_lost_appends", "test_unreliable_agree"])
def test_a_request_is_overtaken_whatever_the_interval(tmp_path, test, seconds):
    cuts = "index > self.offset and (index > self.end() or self.entry(index).term != entry.term)", "index > self.offset"
    assert attempt(test, 1, solution=changed_design(tmp_path / "right", with_interval(seconds))) is None
    error = attempt(test, 1, solution=changed_design(tmp_path / "wrong", with_interval(seconds), cuts))
    assert Verdict.of(error).breaks(KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG), error


@pytest.mark.parametrize(
    ("mutant", "test"),
    [
        ("late-heartbeat-cuts-the-log", "test_lost_appends"),
        ("two-replies-count-the-same-entries-twice", "test_lost_appends"),
        ("reply-from-an-earlier-leadership-counts", "test_rejoin"),
        ("reply-from-an-earlier-leadership-counts", "test_late_acknowledgements"),
        ("no-snapshot-for-an-empty-follower", "test_snapshot_install_crash"),
    ],
)
def test_a_mistake_that_needs_late_messages_or_an_empty_follower_is_caught(tmp_path, mutant, test):
    assert isinstance(attempt(test, 1, solution=plant_mutant(mutant, tmp_path)), AssertionError)


def test_a_follower_that_was_sent_an_old_snapshot_must_pass_on_the_right_one(tmp_path):
    error = attempt("test_snapshot_late", 1, solution=plant_mutant("late-snapshot-replaces-the-bytes", tmp_path))
    assert Verdict.of(error).breaks(SNAPSHOT_STATE), error
