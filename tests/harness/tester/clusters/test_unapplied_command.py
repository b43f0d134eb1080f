"""The verdict on a command that was not applied, and the scenario of a report, say what has happened."""

from __future__ import annotations

from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Run
from tester.clusters.unapplied_command import who_failed_to_apply
from tests.harness.verdicts import golden


def test_the_verdict_names_the_servers_that_failed():
    cases = ([], [0, 1, 2]), ([0, 2], [1]), ([0], []), ([0, 1, 2], [])
    golden("\n".join(who_failed_to_apply(7, have, lack, needed=3, limit="10 s") for have, lack in cases))


def test_the_scenario_is_the_latest_round_and_does_not_count_clusters():
    run = Run(1)
    with RaftCluster(run, 1), RaftCluster(run, 1) as second:
        before = len(second.journal)
        second.begins_round("pauses the leader")
        assert (second.scenario_at(before), second.scenario_at(before + 1)) == ("", "the test pauses the leader")
        assert "cluster 2" in second.stage_at(before)
