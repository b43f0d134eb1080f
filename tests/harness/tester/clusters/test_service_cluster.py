"""A service must count correctly and answer in time. A time limit runs only while the test allows an answer."""

import pytest

from labrpc.errors import CodeFault
from tester.clusters.run import Options, Run
from tester.clusters.service_cluster import KVCluster, RSMCluster, RSMServer
from tester.judge.graded_rules import RIGHT_COUNT, SUBMIT_SUCCEEDS
from tests.harness.solutions import changed_reference
from tests.harness.verdicts import breaks

CUTS = {
    "disconnected": lambda network, leader, others: network.disconnect(leader),
    "partitioned": lambda network, leader, others: network.partition([leader], others),
    "deaf": lambda network, leader, others: [network.cut(other, leader) for other in others],
}


def submit_while_cut_off(cluster, cut):
    """Keeps a leader with a waiting submit cut off for 12 s, and heals the network. Returns the submit's task."""
    leader, _ = cluster.submit("null")
    CUTS[cut](cluster.network, leader, [server for server in range(3) if server != leader])
    waiting = cluster.spawn(cluster.server(leader).submit, "dec")
    cluster.sleep(12)
    assert not waiting.done
    cluster.network.heal()
    cluster.connect(leader)
    return waiting


@pytest.mark.slow
@pytest.mark.parametrize("cut", CUTS)
def test_a_leader_without_a_majority_need_not_answer(cut):
    with RSMCluster(Run(1), 3) as cluster:
        assert submit_while_cut_off(cluster, cut).join()[0] in ("OK", "WRONG_LEADER")


@pytest.mark.slow
def test_the_limit_runs_from_the_moment_when_it_has_one_again(tmp_path):
    start = "    def submit(self"
    hangs = "    def submit(self, req):\n        return hang() if 'Dec' in repr(req) else self.real(req)\n\n"
    changed_reference(tmp_path, start, f"{hangs}    def real(self", file="kvraft/rsm.py")
    with (tmp_path / "kvraft/rsm.py").open("a") as file:
        file.write("\n\ndef hang():\n    threading.Event().wait()\n")
    with RSMCluster(Run(1, Options(solution=tmp_path)), 3) as cluster:
        waiting = submit_while_cut_off(cluster, "disconnected")
        healed = cluster.now
        with pytest.raises(CodeFault, match=r"did not answer submit\(\) within 10 s"):
            waiting.join()
        assert cluster.now == pytest.approx(healed + 10, abs=0.01)


OBSTACLES = {
    "disconnect": (lambda cluster, _: cluster.network.disconnect(0), lambda cluster, _: cluster.network.connect(0)),
    "crash": (lambda cluster, _: cluster.crash(0), lambda cluster, _: cluster.start(0)),
    "lock": (lambda _, lock: lock.acquire(), lambda _, lock: lock.release()),
}


@pytest.mark.slow
@pytest.mark.parametrize("obstacle", OBSTACLES)
def test_a_clerks_limit_starts_anew_when_the_test_removes_an_obstacle(obstacle):
    begin, end = OBSTACLES[obstacle]
    with KVCluster(Run(1)) as cluster:
        lock, waiter = cluster.clerk().lock("lock"), cluster.clerk()
        begin(cluster, lock)
        waiting = cluster.spawn(waiter.lock("lock").acquire)
        cluster.sleep(1)
        cluster.network.lag(waiter.name, 100)  # so that it gets no answer, although its link is open
        end(cluster, lock)
        ended = cluster.now
        with pytest.raises(CodeFault, match=r"did not return from acquire\(\) within 30 s"):
            waiting.join()
        assert cluster.now == pytest.approx(ended + 30, abs=0.01)


@pytest.mark.slow
def test_a_submit_that_is_always_refused_fails_after_ten_seconds(monkeypatch):
    monkeypatch.setattr(RSMServer, "submit_surely", lambda *_: ("WRONG_LEADER", None))
    with RSMCluster(Run(1), 3) as cluster:
        with breaks(SUBMIT_SUCCEEDS):
            cluster.submit("inc")
        assert cluster.now == pytest.approx(10, abs=0.1)


@pytest.mark.parametrize(("unsure", "right", "wrong"), [(0, 3, 4), (2, 3, 2), (2, 5, 6)])
def test_a_count_includes_all_certain_increments_and_may_include_uncertain_ones(unsure, right, wrong):
    with RSMCluster(Run(1), 3) as cluster:
        cluster.unsure = unsure
        cluster.assert_count(right, done=3)
        with breaks(RIGHT_COUNT):
            cluster.assert_count(wrong, done=3)
