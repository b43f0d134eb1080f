"""What a Raft's cluster demands beyond the judge's rules."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import ASSERTION, Verdict
from tester.clusters.raft_cluster import RaftCluster, RaftServer
from tester.clusters.run import Run
from tester.judge.graded_rules import STEPS_DOWN
from tester.judge.progress import APPLIED_IN_TIME, SAME_TERM
from tests.harness.solutions import attempt, plant_mutant
from tests.harness.verdicts import assert_breaks, breaks, golden

pytestmark = pytest.mark.slow


def test_a_snapshot_that_a_restart_loses_is_named(tmp_path):
    error = attempt("test_snapshot_init", 1, solution=plant_mutant("installed-snapshot-waits-for-next-save", tmp_path))
    assert_breaks(Verdict.of(error), APPLIED_IN_TIME)
    golden(str(error))


@pytest.fixture
def cluster():
    with RaftCluster(Run(1), 3) as cluster:
        yield cluster


def test_the_check_for_no_leader_does_not_accuse_an_elected_leader_of_breaking_safety(cluster):
    leader = cluster.one_leader()
    cluster.disconnect(*({0, 1, 2} - {leader}))
    with pytest.raises(AssertionError) as caught:
        cluster.no_leader()
    assert Verdict.of(caught.value).breaks(ASSERTION)

    cluster.disconnect(leader)
    cluster.no_leader()


def test_a_server_that_stays_in_an_old_term_is_named(cluster, monkeypatch):
    monkeypatch.setattr(RaftServer, "get_state", lambda server: (1 if server.index == 1 else 2, False))
    with breaks(SAME_TERM, 1):
        cluster.agreed_term()


@pytest.mark.parametrize(("hears", "rule"), [(True, STEPS_DOWN), (False, SAME_TERM)], ids=["messages", "silence"])
def test_an_old_leader_is_blamed_for_staying_only_if_messages_have_reached_it(cluster, monkeypatch, hears, rule):
    leader, term = cluster.leader_and_term()
    cluster.disconnect(leader)
    cluster.one_leader()
    if hears:
        cluster.connect(leader)
    monkeypatch.setattr(RaftServer, "get_state", lambda _: (term, True))
    with breaks(rule, leader):
        cluster.wait_until_deposed(leader, term, within=1)


def test_an_index_must_be_applied_by_as_many_servers_as_the_test_expects(cluster):
    cluster.crash(2)
    index = cluster.one("x", 2)
    assert cluster.wait(index, 2) == "x"
    with breaks(APPLIED_IN_TIME, index=index):
        cluster.wait(index, 3)
