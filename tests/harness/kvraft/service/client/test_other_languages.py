"""The manual's rules of retrying are enough for a client that has only the generated stubs."""

from __future__ import annotations

import asyncio
import itertools
import random
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

from kvraft.rpc import Err
from kvraft.service import Listener
from kvraft.service import kvraft_pb2 as pb
from kvraft.service.client.background_loop import background_loop
from kvraft.service.kvraft_pb2_grpc import KVStub
from kvraft.service.node.settings import Limits
from tests.harness.kvraft.conftest import LocalCluster, on_loop
from tests.harness.waiting import eventually

pytestmark = pytest.mark.slow

FINAL = {"UNAUTHENTICATED", "PERMISSION_DENIED", "INVALID_ARGUMENT", "UNIMPLEMENTED"}


class StubClient:
    """Follows "Clients in other languages" in docs/service/clients.md, with longer limits for a busy machine.

    Attributes:
        attempts: how each attempt has ended, as the name of an `Err` or of a gRPC status.
    """

    def __init__(self, nodes: list[str], *, token: str = "", timeout: float = 100) -> None:
        self.nodes, self.timeout = nodes, timeout
        self.metadata = [("authorization", f"Bearer {token}")] if token else []
        self.turn = itertools.cycle(nodes)
        self.node = next(self.turn)
        self.attempts: list[str] = []

    async def get(self, key: str) -> tuple[str, int]:
        result, reply = await self.ask("Get", pb.GetRequest(key=key))
        assert result in ("OK", "NO_KEY")
        return reply.value, reply.version

    async def put(self, key: str, value: str, version: int) -> str:
        return (await self.ask("Put", pb.PutRequest(key=key, value=value, version=version)))[0]

    async def ask(self, method, request):
        """Returns OK, VERSION, NO_KEY, MAYBE, FAILED or UNKNOWN, and the last reply."""
        is_put, is_in_doubt, give_up_at = method == "Put", False, time.monotonic() + self.timeout
        for refusals in itertools.count(1):
            try:
                reply = await self.attempt(method, request)
                end = pb.Err.Name(reply.err)
            except grpc.aio.AioRpcError as error:
                reply, end = None, error.code().name
            self.attempts.append(end)
            if end in ("OK", "VERSION", "NO_KEY"):
                return "MAYBE" if is_in_doubt and end != "OK" else end, reply
            if end == "INVALID" or end in FINAL:
                break
            if end != "BUSY":
                is_in_doubt |= is_put and (reply is None or reply.started)
                self.node = (reply and reply.leader) or next(self.turn)
            if time.monotonic() > give_up_at:
                break
            if end == "BUSY" or refusals >= len(self.nodes):
                await asyncio.sleep(min(0.01 * 2 ** (refusals // len(self.nodes)), 0.2) * random.uniform(0.5, 1))
        return "UNKNOWN" if is_in_doubt else "FAILED", reply

    async def attempt(self, method, request):
        options = [("grpc.enable_retries", 0), ("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
        async with grpc.aio.insecure_channel(self.node, options) as channel:
            return await getattr(KVStub(channel), method)(request, timeout=30, metadata=self.metadata)


class LosesFirstAnswer(StubClient):
    async def attempt(self, method, request):
        reply = await super().attempt(method, request)
        if not self.attempts:
            raise grpc.aio.AioRpcError(grpc.StatusCode.UNAVAILABLE, grpc.aio.Metadata(), grpc.aio.Metadata())
        return reply


def test_refusals_are_certain_after_a_followers_redirection(local):
    cluster = local()
    follower = cluster.followers()[0]
    eventually(lambda: cluster.node(follower).leader_address)

    def put(key, version):
        client = StubClient([cluster.peers[follower]])
        result = on_loop(client.put(key, "x", version))
        assert client.attempts[0] == "WRONG_LEADER"
        return result

    assert [put("a", 0), put("a", 0), put("b", 1)] == ["OK", "VERSION", "NO_KEY"]
    assert on_loop(StubClient(cluster.peers).get("a")) == ("x", 1)


def test_version_after_a_lost_answer_means_maybe(local):
    cluster = local(1)
    cluster.leader()
    client = LosesFirstAnswer(cluster.peers)

    assert on_loop(client.put("a", "mine", 0)) == "MAYBE"

    assert client.attempts == ["UNAVAILABLE", "VERSION"]
    assert on_loop(client.get("a")) == ("mine", 1)


class StopsFollowers(Listener):
    """Silences the followers when the leader next proposes an entry, so that only its own log has that entry."""

    def __init__(self, cluster: LocalCluster) -> None:
        self.cluster, self.followers, self.has_struck = cluster, cluster.followers(), False
        assert on_loop(StubClient(cluster.peers).put("a", "first", 0)) == "OK"
        cluster.node(cluster.leader()).listeners.append(self)

    def batch_proposed(self, index: int, operations: int) -> None:
        if not self.has_struck:
            for follower in self.followers:
                self.cluster.node(follower).raft.kill()
            self.has_struck = True

    def restart_one(self) -> None:
        """Restores a majority, in which only the old leader has a log that can win."""
        for follower in self.followers:
            self.cluster.stop(follower, graceful=False)
        self.cluster.start(self.followers[0])


def test_a_started_put_takes_effect_after_the_client_has_given_up(local):
    cluster = local()
    fault = StopsFollowers(cluster)
    client = StubClient([cluster.peers[cluster.leader()]], timeout=0)

    assert on_loop(client.put("a", "second", 1)) == "UNKNOWN"

    assert client.attempts == ["WRONG_LEADER"]
    fault.restart_one()
    assert on_loop(StubClient(cluster.peers).get("a")) == ("second", 2)


@pytest.mark.weekly
def test_a_get_of_the_python_client_is_never_in_doubt_either(local):
    cluster = local()
    fault = StopsFollowers(cluster)
    leader = cluster.node(cluster.leader())

    with cluster.client(timeout=100) as client, ThreadPoolExecutor() as pool:
        answer = pool.submit(client.get, "missing", reads="log")
        eventually(lambda: fault.has_struck and not leader.is_leading)
        fault.restart_one()
        assert answer.result() == ("", 0, Err.NO_KEY)


def test_a_bad_request_and_a_wrong_token_fail_at_once_and_change_nothing(local):
    cluster = local(1, token="s3cret")
    cluster.leader()
    client, stranger = StubClient(cluster.peers, token="s3cret"), StubClient(cluster.peers, token="wrong")

    assert on_loop(client.put("a", "x" * (2 << 20), 0)) == on_loop(stranger.put("a", "x", 0)) == "FAILED"

    assert (client.attempts, stranger.attempts) == (["INVALID"], ["UNAUTHENTICATED"])
    assert on_loop(client.get("a")) == ("", 0)


def test_a_put_that_was_answered_busy_did_nothing(local):
    cluster = local(1, limits=Limits(operations=1))
    cluster.leader()
    clients = [StubClient(cluster.peers) for _ in range(10)]
    keys = map(str, itertools.count())

    async def put_at_once():
        return await asyncio.gather(*(client.put(next(keys), "x", 0) for client in clients))

    def is_busy():
        assert on_loop(put_at_once()) == ["OK"] * len(clients)
        return any("BUSY" in client.attempts for client in clients)

    eventually(is_busy)


@pytest.mark.weekly
def test_every_certain_result_is_true_while_leaders_are_killed(local):
    """Each put appends a word of its own, so the last value lists the puts that took effect."""
    cluster = local()
    results: dict[str, str] = {}
    words = map(str, itertools.count())
    clients = [StubClient(cluster.peers) for _ in range(4)]
    is_over = False

    async def append(client):
        while not is_over:
            value, version = await client.get("a")
            word = next(words)
            results[word] = await client.put("a", f"{value} {word}", version)

    def wait_for_progress():
        before = [*results.values()].count("OK")
        eventually(lambda: [*results.values()].count("OK") > before + 5)

    appending = [background_loop().later(append(client)) for client in clients]
    try:
        for _ in range(3):
            wait_for_progress()
            leader = cluster.leader()
            cluster.stop(leader, graceful=False)
            wait_for_progress()
            cluster.start(leader)
        # One client can make all that progress alone, while the others pause after a failed attempt.
        eventually(lambda: "VERSION" in [*results.values()])
    finally:
        is_over = True
        for future in appending:
            future.result(120)

    value, version = on_loop(clients[0].get("a"))
    done = set(value.split())
    assert len(done) == version
    assert {results[word] for word in done} <= {"OK", "MAYBE"}
    assert {results[word] for word in results.keys() - done} - {"MAYBE"} == {"VERSION"}
    assert any("UNAVAILABLE" in client.attempts for client in clients)
