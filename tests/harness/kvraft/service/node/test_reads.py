"""Gets that are sent together: each has its own answer, and a bad one does not affect the others."""

from __future__ import annotations

import asyncio
from collections import Counter
from pathlib import Path

import grpc
import pytest

from kvraft.rpc import Err
from kvraft.service import Limits, Listener, Refused
from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.consensus.events import Listeners
from kvraft.service.node.admission_control import Intake
from kvraft.service.node.reads import Gets, Reads
from kvraft.service.node.service_store import ServiceStore
from kvraft.service.node.settings import Settings
from raft.raft import Role
from tests.harness.kvraft.conftest import on_loop

MODES = ("index", "lease", "log")


def ask(address: str, *batches, answers: int):
    """Sends batches over one stream, and waits for so many answers. Returns id -> (err, value, version)."""

    async def talk():
        found = {}
        async with grpc.aio.insecure_channel(address) as channel:
            call = rpc.KVStub(channel).Pipeline()
            for batch in batches:
                await call.write(batch)
            while len(found) < answers:
                batch = await call.read()
                if batch is grpc.aio.EOF:
                    raise AssertionError(await call.details())
                for each in batch.results:
                    found[each.id] = (pb.Err.Name(each.err), each.value, each.version)
                for got in batch.got:
                    for number, value, version in zip(got.ids, got.values, got.versions, strict=True):
                        found[number] = ("OK" if version else "NO_KEY", value, version)
            call.cancel()
        return found

    return on_loop(talk())


def gets(ids, keys, reads=pb.INDEX):
    return pb.OperationBatch(gets=[pb.Gets(ids=ids, keys=keys, reads=reads)])


@pytest.mark.slow
@pytest.mark.parametrize("reads", MODES)
def test_each_get_has_its_own_answer(local, reads):
    cluster = local(limits=Limits(key_bytes=10))
    with cluster.client() as client:
        client.put("a", "1", 0)
        client.put("a", "2", 1)
        client.put("b", "", 0)
        futures = [client.get_later(key, reads=reads) for key in ("a", "b", "nobody", "far too long", "a")]
        assert [future.result() for future in futures[:3]] == [("2", 2, Err.OK), ("", 1, Err.OK), ("", 0, Err.NO_KEY)]
        with pytest.raises(Refused, match=r"the key has 12 bytes, but node \d takes at most 10 \(--max-key\)"):
            futures[3].result()
        assert futures[4].result() == ("2", 2, Err.OK)


@pytest.mark.slow
@pytest.mark.parametrize("reads", [pb.INDEX, pb.LOG])
def test_answers_fit_into_what_a_client_receives(local, reads):
    """By default a gRPC client accepts at most 4 MB in a message."""
    cluster = local(1)
    keys = [f"key-{number}" for number in range(20)]
    with cluster.client() as client:
        for key in keys:
            client.put(key, key[-1] * 1_000_000, 0)
        found = ask(cluster.peers[0], gets(range(20), keys, reads), answers=20)
        assert found == {number: ("OK", keys[number][-1] * 1_000_000, 1) for number in range(20)}
        later = [client.get_later(key) for key in keys]
        assert [len(each.result()[0]) for each in later] == [1_000_000] * 20


@pytest.mark.slow
def test_a_client_that_takes_no_answers_is_not_read_for_ever(local):
    """Otherwise its answers would fill the node's memory."""
    cluster = local(1)

    async def ask_only() -> int:
        async with grpc.aio.insecure_channel(cluster.peers[0]) as channel:
            call = rpc.KVStub(channel).Pipeline()

            async def write() -> None:
                for _ in range(100):
                    await call.write(gets(range(1000), ["a"] * 1000))

            writing = asyncio.create_task(write())
            while cluster.node(0).reads < 10_000:
                await asyncio.sleep(0.01)
            await asyncio.sleep(1)
            writing.cancel()
            call.cancel()
        return cluster.node(0).reads

    with cluster.client() as client:
        client.put("a", "x" * 1000, 0)
        assert on_loop(ask_only()) < 30_000
        assert client.get("a")[1] == 1


@pytest.mark.slow
def test_a_follower_refuses_each(local):
    cluster = local()
    cluster.leader()
    found = ask(cluster.peers[cluster.followers()[0]], gets([7, 8], ["a", "b"]), answers=2)
    assert found == {7: ("WRONG_LEADER", "", 0), 8: ("WRONG_LEADER", "", 0)}


@pytest.mark.slow
def test_a_get_that_is_wrong_is_told_so_by_a_follower_too(local):
    cluster = local(limits=Limits(key_bytes=10))
    follower = cluster.peers[cluster.followers()[0]]
    found = ask(follower, gets([7, 8], ["", "far too long"]), answers=2)
    assert found == {7: ("INVALID", "", 0), 8: ("INVALID", "", 0)}

    async def alone():
        async with grpc.aio.insecure_channel(follower) as channel:
            return await rpc.KVStub(channel).Get(pb.GetRequest(key="far too long"), timeout=60)

    assert on_loop(alone()).err == pb.INVALID


def test_what_waits_is_counted_by_the_get():
    raft, store, answers = Leader(), ServiceStore(), []
    store.index = 5
    intake = Intake(Settings(0, ["127.0.0.1:1"], Path("nowhere")), Listeners([]))
    intake.raft = raft
    reads = Reads(raft, store, intake)
    reads.submit(Gets(answers.append, [1, 2, 3], ["a", "b", "c"]))
    reads.submit(Gets(answers.append, [4], ["d"]))
    assert (reads.unconfirmed, reads.confirmed, intake.under_way) == (4, 0, 4)
    raft.turn()
    reads.submit(Gets(answers.append, [5, 6], ["e", "f"]))
    raft.turn()
    assert (reads.unconfirmed, reads.confirmed) == (6, 0), "two rounds"
    raft.rounds[0](7)
    assert (reads.unconfirmed, reads.confirmed) == (2, 4), "the store is at 5"
    raft.rounds[1](None)
    assert (reads.unconfirmed, reads.confirmed, len(answers)) == (0, 4, 1)
    reads.applied(6)
    assert reads.confirmed == 4
    reads.applied(7)
    assert (reads.unconfirmed, reads.confirmed, intake.under_way, intake.reads) == (0, 0, 0, 4)
    reads.submit(Gets(answers.append, [7, 8], ["g", "h"]))
    reads.refuse_all()
    assert (reads.unconfirmed, reads.confirmed, intake.under_way, len(answers)) == (0, 0, 0, 4)


class Leader:
    """The part of a leader's Raft that gets need. A round ends when the test calls its callback."""

    role, leader_id = Role.LEADER, 0

    def __init__(self) -> None:
        self.loop = self
        self.rounds: list = []
        self.soon: list = []
        self.call_soon, self.read = self.soon.append, self.rounds.append

    def turn(self) -> None:
        while self.soon:
            self.soon.pop()()


@pytest.mark.slow
def test_of_too_many_gets_some_are_refused_for_now(local):
    cluster = local(limits=Limits(operations=5))
    leader = cluster.peers[cluster.leader()]
    found = ask(leader, gets(list(range(1, 9)), ["x"] * 8), answers=8)
    assert sorted(err for err, _, _ in found.values()) == ["BUSY"] * 3 + ["NO_KEY"] * 5
    assert cluster.node(cluster.leader()).under_way == 0
    with cluster.client() as client:
        futures = [client.get_later("x") for _ in range(100)]
        assert {future.result() for future in futures} == {("", 0, Err.NO_KEY)}, "in the end all are answered"


@pytest.mark.slow
def test_gets_that_are_no_columns_end_the_stream(local):
    cluster = local()
    leader = cluster.peers[cluster.leader()]
    with pytest.raises(grpc.aio.AioRpcError, match="gets with 2 ids and 1 keys"):
        ask(leader, gets([1, 2], ["a"]), answers=1)
    assert ask(leader, gets([1], ["a"]), answers=1) == {1: ("NO_KEY", "", 0)}


@pytest.mark.slow
def test_a_listener_hears_of_each_get(local):
    cluster = local()
    heard: Counter[tuple[str, str]] = Counter()

    class Hears(Listener):
        def operations_done(self, kind: str, err: str, count: int, seconds: float) -> None:
            assert 0 <= seconds < 30
            heard[kind, err] += count

    with cluster.client() as client:
        client.put("a", "1", 0)
        node = cluster.node(cluster.leader())
        before = node.reads
        node.listeners.append(Hears())
        futures = [client.get_later(key) for key in ("a", "nobody", "a")]
        for future in futures:
            future.result()
    assert heard == {("get", "NO_KEY"): 1, ("get", "OK"): 2}
    assert node.reads == before + 3


def test_listeners_are_told_of_what_they_override():
    class Roles(Listener):
        def __init__(self) -> None:
            self.roles: list[str] = []

        def role_changed(self, role: str, term: int, leader: int | None) -> None:
            self.roles.append(role)
            raise ValueError("logged, and no harm")

    first, second = Roles(), Roles()
    listeners = Listeners([first])
    assert not listeners.hear("applied"), "nobody wants to hear of it"
    listeners.tell("role_changed", "leader", 1, 0)
    listeners.append(second)
    listeners.tell("role_changed", "follower", 2, None)
    listeners.remove(first)
    listeners.tell("role_changed", "leader", 3, 0)
    assert (first.roles, second.roles) == (["leader", "follower"], ["follower", "leader"])
    with pytest.raises(AttributeError):
        listeners.tell("no_such_event")
