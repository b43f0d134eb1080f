"""The servers of kvraft on the lab's clusters: what the judge sees, and which mistakes the graded tests catch."""

from __future__ import annotations

import time
from itertools import permutations
from pathlib import Path
from types import SimpleNamespace

import pytest

from labrpc.base.code_rules import (
    CALLS_RETURN,
    ENDS_AFTER_KILL,
)
from labrpc.base.verdict import ASSERTION, Verdict
from labrpc.errors import CodeFault, UsageError
from labrpc.wire.codec import decode_record
from labrpc.wire.journal import Applied
from tester.clusters.clerks import RIGHT_RESULT
from tester.clusters.run import Options, Run
from tester.clusters.service_cluster import KVCluster, ReplicatedKVCluster, RSMCluster
from tester.judge.clerk_rules import CERTAIN_VERSION, JUSTIFIED_MAYBE, ONE_HOLDER, TOLD_RESULT
from tester.judge.graded_rules import FAST_PUTS, OWN_RESULT
from tester.judge.linearizability import LINEARIZABLE
from tester.trace.journal_reader import read
from tests.harness.solutions import attempt, changed_reference, plant_mutant
from tests.harness.verdicts import assert_breaks, breaks, golden, golden_error


@pytest.fixture
def run(world):
    run = Run(7, Options(servers=world))
    yield run
    run.close()


def changed_rsm(tmp_path: Path, before: str, after: str) -> Path:
    return changed_reference(tmp_path, before, after, "kvraft/rsm.py")


# ------------------------------------------------------------------ what the judge sees


IMPORT = "from raft import ApplyMsg, Raft\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    "imports", [IMPORT, "from raft.messages import ApplyMsg\nfrom raft.raft import Raft\n"], ids=["raft", "raft.raft"]
)
def test_what_a_service_is_given_to_apply_is_seen_however_it_imports_raft(tmp_path, imports):
    run = Run(3, Options(solution=changed_rsm(tmp_path, IMPORT, imports)))
    with RSMCluster(run, 3) as cluster:
        for _ in range(3):
            cluster.submit("inc")
        cluster.wait_for_counter(3, 3)
        assert [cluster.applied_by(index) for index in (1, 2, 3, 4)] == [3, 3, 3, 0]
        events = [event for event in cluster.journal if isinstance(event, Applied)]
        assert [decode_record(event.payload).command_index for event in events if event.host == "0"] == [1, 2, 3]


@pytest.mark.slow
@pytest.mark.parametrize("clock", ["virtual", "real"])
def test_a_history_orders_operations_as_the_journal_does(clock, monkeypatch):
    coarse = SimpleNamespace(monotonic_ns=lambda: time.monotonic_ns() >> 24 << 24)  # as on Windows
    monkeypatch.setattr("labrpc.real.clock.time", coarse)
    run = Run(1, Options(clock=clock))
    with KVCluster(run) as cluster:
        clerks = [cluster.clerk() for _ in range(4)]
        for task in [cluster.spawn(lambda clerk: [clerk.get("k") for _ in range(6)], clerk) for clerk in clerks]:
            task.join()
        operations = list(zip(cluster.operations()[1], read(cluster.journal).calls, strict=True))
    run.close()

    assert len(operations) == 24
    for (first, first_call), (second, second_call) in permutations(operations, 2):
        assert (first.return_time < second.call_time) == (first_call.end_order < second_call.order)


@pytest.mark.slow
def test_a_raft_that_takes_more_arguments_is_seen_too(tmp_path):
    solution = changed_rsm(
        tmp_path, "Raft(peers, me, persister, self.apply_ch)", 'Raft(peers, me, persister, self.apply_ch, "x")'
    )
    source = (solution / "raft" / "raft.py").read_text()
    (solution / "raft" / "raft.py").write_text(
        source.replace("apply_ch: Queue[ApplyMsg]) -> None:", 'apply_ch: Queue[ApplyMsg], name: str = "") -> None:')
    )
    with RSMCluster(Run(3, Options(solution=solution)), 3) as cluster:
        cluster.submit("inc")
        assert cluster.applied_by(1) >= 1


@pytest.mark.slow
def test_an_apply_ch_that_is_no_queue_is_refused(tmp_path):
    solution = changed_rsm(
        tmp_path, "self.apply_ch: queue.Queue[ApplyMsg] = queue.Queue(1)", "self.apply_ch = queue.SimpleQueue()"
    )
    expected = r"apply_ch must be a queue\.Queue, not SimpleQueue"
    with pytest.raises(CodeFault, match=expected), RSMCluster(Run(3, Options(solution=solution)), 1) as cluster:
        cluster.sleep(1)


@pytest.mark.slow
def test_a_service_without_a_raft_is_told_so(tmp_path):
    solution = changed_rsm(tmp_path, "        self.raft = Raft(peers, me, persister, self.apply_ch)\n", "")
    run = Run(3, Options(solution=solution))
    with pytest.raises(CodeFault, match=r"the service has built no raft\.Raft"), RSMCluster(run, 1) as cluster:
        cluster.sleep(1)


@pytest.mark.slow
def test_a_killed_replica_refuses_and_ends(run):
    with RSMCluster(run, 3) as cluster:
        leader, _ = cluster.submit("inc")
        cluster.shutdown(leader).assert_all_returned()
        assert cluster.server(leader).submit("inc") is None
        cluster.start(leader)
        assert cluster.submit("inc")[1] == 2


@pytest.mark.slow
def test_a_dead_leaders_clients_find_the_new_one(run):
    with ReplicatedKVCluster(run, 3) as cluster:
        clerk = cluster.clerk()
        assert clerk.put("k", "one", 0) == "OK"
        cluster.crash(cluster.one_leader())
        assert clerk.put("k", "two", 1) == "OK"
        assert clerk.get("k") == ("two", 2, "OK")
        cluster.assert_linearizable()
        assert [operation.input.op for operation in cluster.clerks.history] == ["put", "put", "get"]


# ------------------------------------------------------------------ misuse of the handles


def test_a_client_does_one_thing_at_a_time(run):
    with KVCluster(run) as cluster:
        clerk = cluster.clerk()
        cluster.spawn(lambda: clerk.get("k"))
        with golden_error():
            cluster.spawn(lambda: clerk.get("k")).join()


def test_part_3a_has_one_server(run):
    with pytest.raises(UsageError, match="part 3A has 1 server, not 3"):
        KVCluster(run, servers=3)


def test_a_lock_that_is_not_held_cannot_be_set_free(run):
    with KVCluster(run) as cluster, pytest.raises(CodeFault, match=r"clerk 0: .*lock l is not held by this Lock"):
        cluster.clerk().lock("l").release()


def test_a_lock_that_is_held_cannot_be_taken_again(run):
    with KVCluster(run) as cluster:
        lock = cluster.clerk().lock("l")
        lock.acquire()
        lock.release()
        lock.acquire()
        with pytest.raises(CodeFault, match=r"clerk 0: .*lock l is held by this Lock"):
            lock.acquire()


@pytest.mark.slow
def test_a_client_that_gets_no_answer_is_named(run):
    with KVCluster(run) as cluster:
        clerk = cluster.clerk()
        cluster.network.lag(0, 100)
        with breaks(CALLS_RETURN, "c0", call="get"):
            clerk.get("k")


# ------------------------------------------------------------------ mutants


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "test", "rule"),
    [
        ("put-ignores-version", "test_reliable_put", RIGHT_RESULT),
        ("put-without-lock", "test_put_concurrent", LINEARIZABLE),
        ("never-maybe", "test_unreliable_put", CERTAIN_VERSION),
        ("always-maybe", "test_reliable_put", JUSTIFIED_MAYBE),
        ("maybe-taken-for-ok", "test_linearizable", TOLD_RESULT),
        ("no-resend", "test_unreliable_put", TOLD_RESULT),
        ("release-frees-the-latest-lock", "test_lock_many_clients", ONE_HOLDER),
        ("lock-not-tested-after-maybe", "test_lock_many_clients_unreliable", ONE_HOLDER),
        ("lock-retakes-blindly", "test_lock_many_clients_unreliable", CALLS_RETURN),
        ("submit-waits-for-ever", "test_rsm_leader_partition", CALLS_RETURN),
        ("submit-hangs-after-kill", "test_rsm_shutdown", ENDS_AFTER_KILL),
        ("reader-stops-after-kill", "test_rsm_restart_submit", ENDS_AFTER_KILL),
        ("answered-before-agreed", "test_rsm_basic", OWN_RESULT),
        ("no-snapshots", "test_rsm_snapshot", ASSERTION),
        ("get-from-own-state", "test_one_partition", RIGHT_RESULT),
        ("clerk-waits-for-a-dead-leader", "test_one_partition", CALLS_RETURN),
        ("applies-twice-after-failover", "test_concurrent", TOLD_RESULT),
        ("slow-submit", "test_speed", FAST_PUTS),
        ("snapshot-holds-history", "test_snapshot_size", ASSERTION),
        ("snapshot-misses-versions", "test_snapshot_recover", LINEARIZABLE),
        ("snapshot-from-leader-ignored", "test_snapshot_rpc", RIGHT_RESULT),
        ("lease-longer-than-an-election", "test_old_leader", LINEARIZABLE),
        ("empty-values-not-in-snapshot", "test_snapshot_rpc", RIGHT_RESULT),
        ("wrong-leader-taken-as-not-done", "test_old_leader", RIGHT_RESULT),
        ("snapshot-keeps-requests-under-way", "test_snapshot_recover", CALLS_RETURN),
        ("lock-without-pause", "test_lock_one_client", ASSERTION),
        ("clerk-without-pause", "test_no_majority", ASSERTION),
    ],
    ids=lambda value: getattr(value, "name", value),
)
def test_the_graded_tests_catch_it(tmp_path, mutant, test, rule):
    """test_verdicts.py and test_rsm_verdicts.py have more mutants."""
    seed = 2 if mutant == "applies-twice-after-failover" else 1  # the first that shows it
    error = attempt(test, seed, solution=plant_mutant(mutant, tmp_path), schedule="uniform")
    assert isinstance(error, AssertionError), error
    assert_breaks(Verdict.of(error), rule)
    golden(str(error))
