"""The required behaviours for tests of MapReduce, locks, shards and transactions."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from labrpc.base.host_names import group_of
from labrpc.wire.journal import Controlled, Returned, Sent, Stopped
from tester.clusters.about.subject import SUBJECT_OCCURS, Subject
from tester.clusters.cluster import Cluster
from tester.clusters.commit_cuts import Cut
from tester.clusters.examining import latest_answer, latest_result
from tester.clusters.kv_traffic import put_alone
from tester.clusters.mapreduce_cluster import MapReduceCluster
from tester.clusters.service_cluster import KVCluster, ReplicatedKVCluster
from tester.clusters.shard_cluster import STORE, ShardCluster
from tester.clusters.shard_traffic import key_in
from tester.clusters.storm.calm import demand_answers
from tester.clusters.txn_cluster import TxnCluster
from tester.clusters.txn_traffic import Bank, CutOffCommit
from tester.trace.payload_decoding import err_of, message_body
from tester.trace.shard_moves import FREEZE

__tracebackhide__ = True

_SHARD = 7


def _during(cluster: Cluster, call: str) -> Iterator[Any]:
    """Yields the `Sent` and `Stopped` events of each host while the test is calling the host's method `call`."""
    busy: set[str] = set()
    for event in cluster.journal:
        if type(event) is Controlled and event.name == call:
            busy.add(event.host)
        elif type(event) is Returned:
            busy.discard(event.host)
        elif (type(event) is Sent and event.source in busy) or (type(event) is Stopped and event.host in busy):
            yield event


def _crash_a_worker(done: MapReduceCluster) -> None:
    cluster = MapReduceCluster(done.run, {"one.txt": "one more job\n"}, reduces=1)
    cluster.events.are_certain = True
    victim = cluster.worker(map_takes=1)
    cluster.wait_for_call(victim, "map")
    cluster.crash(victim)
    cluster.worker()
    cluster.finish()


def _has_put_a_lock(cluster: KVCluster) -> bool:
    return any(type(event) is Sent and event.method != "KV.get" for event in _during(cluster, "acquire"))


def _acquire(cluster: KVCluster) -> None:
    clerk = cluster.clerk()
    clerk.lock("one more").acquire()
    if not _has_put_a_lock(cluster):
        with cluster.examining():
            raise SUBJECT_OCCURS.failed(
                "acquire() returned without sending a put request, so no other client can know who holds the lock",
                clerk.name,
            )


def _depose_a_leader_with_puts(cluster: ReplicatedKVCluster) -> None:
    """Deposes a leader while puts are waiting there for their log entries to commit.

    The clerks are then cut off. Otherwise their retries would fill those log indices, and so end the wait.
    """
    if cluster.n < 3:
        return
    clerks = [cluster.clerk() for _ in range(2)]
    for clerk in clerks:
        clerk.get("stranded")  # it knows the leader now
    leader = cluster.one_leader()
    others = [server for server in range(cluster.n) if server != leader]
    cluster.network.partition(others, [leader, *(clerk.name for clerk in clerks)])
    puts = [cluster.spawn(clerk.put, "stranded", clerk.name, 0) for clerk in clerks]
    cluster.next_leader(others)
    cluster.network.partition([leader, *others], [clerk.name for clerk in clerks])
    demand_answers(cluster, cluster.coordinator.messages)
    cluster.network.heal()
    for put in puts:
        put.join()


def _has_followed_a_shard(cluster: ShardCluster) -> bool:
    """Whether a shard has moved, and a get or put was answered with OK outside group 1, the shards' first owner."""
    replies = (event for event in cluster.journal if type(event) is Sent and event.method in ("KV.get", "KV.put"))
    return cluster.rules.has_moved() and any(
        group_of(reply.source) not in ("", "1") and err_of(message_body(reply.payload)) == "OK" for reply in replies
    )


def _move_a_shard(cluster: ShardCluster, *, is_interrupted: bool = False, is_repeated: bool = False) -> None:
    """Moves a shard that has a key, and reads the key at its new group.

    Args:
        is_interrupted: whether the controller crashes after its freeze, so that a new controller must recover.
        is_repeated: whether that crash comes only after the delete, so that the new controller finds nothing to move.
    """
    target = 2 if cluster.configuration.shards[_SHARD] == 1 else 1
    cluster.start_group(*sorted({1, 2, *cluster.configuration.groups}))
    clerk, key, new = cluster.clerk(), key_in(_SHARD, "moving"), cluster.moved([_SHARD], target)
    put_alone(clerk, key, f"before configuration {new.number}", clerk.get(key)[1])
    if is_interrupted:
        for server in cluster.group(target):
            cluster.network.cut(cluster.controller.name, server)
        cluster.spawn(cluster.controller.change_to, new)
        cluster.wait_until(lambda: cluster.rules.has_frozen_for(new.number), within=10)
        if is_repeated:
            cluster.network.cut(cluster.controller.name, STORE)
            for server in cluster.group(target):
                cluster.network.mend(cluster.controller.name, server)
            cluster.wait_until(lambda: not cluster.rules.left_frozen(), within=10)
        cluster.crash(cluster.controller.name)
        cluster.take_over(new)
    else:
        cluster.change_to(new)
    if not cluster.rules.has_moved():
        text = (
            f"configuration {new.number} gives shard {_SHARD} to group {target}, but no group has accepted an install "
            "request; the controller must send one to the new owner"
        )
        with cluster.examining(latest_result("change_to", "recover")):
            raise SUBJECT_OCCURS.failed(text, cluster.controller.name, shard=_SHARD)
    clerk.get(key)
    cluster.assert_linearizable()


def _has_deleted_a_shard(cluster: ShardCluster) -> bool:
    """Whether a freeze was answered with WRONG_GROUP.

    A group gives that answer if a freeze is repeated after the delete. That shows that the shard is gone.
    """
    freezes = (event for event in cluster.journal if type(event) is Sent and event.method == f"KV.{FREEZE}")
    return any(err_of(message_body(freeze.payload)) == "WRONG_GROUP" for freeze in freezes)


def _delete_a_shard(cluster: ShardCluster) -> None:
    source = cluster.configuration.shards[_SHARD]
    _move_a_shard(cluster)
    number = cluster.configuration.number
    cluster.wait_until(lambda: not cluster.rules.left_frozen(), within=10)  # a late delete will do here
    err, _ = cluster.controller.send(source, FREEZE, _SHARD, number)
    if err == "OK" and not cluster.rules.has_lost_its_state(_SHARD, number):
        text = (
            f"configuration {number} has moved shard {_SHARD}, but group {source} still answers a repeated freeze "
            "request with OK"
        )
        with cluster.examining(latest_answer(cluster.controller.name, "OK"), cluster.latest_call()):
            raise SUBJECT_OCCURS.failed(
                f"{text} (expected WRONG_GROUP, because the shard should be deleted there by now)", shard=_SHARD
            )


def _read_in_commits(cluster: TxnCluster) -> None:
    bank = Bank(cluster, (0, _SHARD), "read")
    for cut in Cut:
        for commit in bank.cut_off_commits(cut=cut):
            for _ in range(2):  # so that each account is read after each other one
                bank.read(bank.clerk)
            commit.returns()


def _interrupt_a_commit(cluster: TxnCluster) -> None:
    bank, clerk = Bank(cluster, (0, _SHARD), "interrupted"), cluster.clerk()
    CutOffCommit(bank, clerk, 1, cut=Cut.ANSWER).returns()
    if not cluster.has_interrupted_a_commit:
        text = (
            "commit() returned before any group had replied to the clerk; commit() must send the transaction to the "
            "groups, and wait for a reply"
        )
        with cluster.examining(latest_result("commit", host=clerk.name)):
            raise SUBJECT_OCCURS.failed(text, clerk.name)
    bank.check()


def _abandon_a_commit(cluster: TxnCluster) -> None:
    bank = Bank(cluster, (0, _SHARD), "abandoned")
    commit = CutOffCommit(bank, cluster.clerk(), 2)
    commit.dies()
    if not commit.steps.has_reached_step:  # the clerk sends only one request
        CutOffCommit(bank, cluster.clerk(), 1, cut=Cut.ANSWER).dies()
    bank.goes_on("commit")
    bank.check()


WORKER_CRASH = Subject(lambda cluster: any(type(event) is Stopped for event in cluster.journal), _crash_a_worker)
LOCK_IN_THE_STORE = Subject(_has_put_a_lock, _acquire)
DEPOSED_WITH_PUTS = Subject(lambda _: False, _depose_a_leader_with_puts)
"""A leader is deposed while puts are waiting there, and no later log entry ends their wait."""
SHARD_DELETED = Subject(_has_deleted_a_shard, _delete_a_shard)
SHARD_MOVED = Subject(_has_followed_a_shard, _move_a_shard)
"""A shard moves, and a clerk uses it at its new group."""
RECOVERY = Subject(
    lambda cluster: any(type(event) is Sent and group_of(event.target) for event in _during(cluster, "recover")),
    lambda cluster: _move_a_shard(cluster, is_interrupted=True),
)
"""A controller finishes a move that another has begun."""
REPEATED_MOVE = Subject(lambda _: False, lambda cluster: _move_a_shard(cluster, is_interrupted=True, is_repeated=True))
"""A controller recovers a change whose shard another controller has already moved and deleted."""
GET_IN_A_COMMIT = Subject(lambda _: False, _read_in_commits)
"""A clerk gets all keys of a commit while only some of them are written."""
INTERRUPTED_COMMIT = Subject(lambda cluster: cluster.has_interrupted_a_commit, _interrupt_a_commit)
"""A fault strikes a commit that has already reached a server."""
ABANDONED_COMMIT = Subject(
    lambda cluster: any(type(event) is Stopped for event in _during(cluster, "commit")), _abandon_a_commit
)
"""A clerk dies in a commit."""
