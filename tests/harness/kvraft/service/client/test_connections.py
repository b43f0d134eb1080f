"""Connections of clients: as few as possible, and no unused ones."""

from __future__ import annotations

import asyncio
import gc
import socket
import weakref
from collections.abc import Iterator
from typing import Any

import pytest

from kvraft.rpc import Err
from kvraft.service import Client, Operation, Refused, Unavailable
from kvraft.service import kvraft_pb2 as pb
from kvraft.service.client.connections import Connections
from tests.harness.kvraft.conftest import on_loop
from tests.harness.kvraft.service.client.pretender import pretender
from tests.harness.waiting import eventually


@pytest.fixture
def opened(monkeypatch) -> Iterator[list[weakref.ref[Any]]]:
    """All connections that clients open. The garbage collector is off meanwhile."""
    found: list[weakref.ref[Any]] = []
    opens = Connections.open

    def open_one(self: Connections, node: str) -> Any:
        channel = opens(self, node)
        found.append(weakref.ref(channel))
        return channel

    monkeypatch.setattr(Connections, "open", open_one)
    gc.collect()
    gc.disable()
    yield found
    gc.enable()


@pytest.mark.slow
def test_a_node_that_does_not_lead_is_asked_again_over_the_same_connection(local, opened):
    cluster = local()
    for number in range(3):
        cluster.stop(number, graceful=False)
    cluster.start(2)  # alone, so that it never has a leader to name
    with Client([cluster.peers[2]], timeout=2.0) as client:
        with pytest.raises(Unavailable, match="is not the leader"):
            client.get("key")
        assert len(opened) == 1
    eventually(lambda: opened[0]() is None)


@pytest.mark.slow
def test_what_is_given_up_is_closed_at_once(opened):
    """The nodes accept connections and never answer, as if the network dropped all packets."""
    with socket.create_server(("127.0.0.1", 0)) as silent, socket.create_server(("127.0.0.1", 0)) as other:
        nodes = [f"127.0.0.1:{each.getsockname()[1]}" for each in (silent, other)]
        with Client(nodes, timeout=3.0) as client:
            with pytest.raises(Unavailable):
                client.get("key")
            assert len(opened) > 1
            assert sum(each() is not None for each in opened) <= 1
        eventually(lambda: all(each() is None for each in opened))  # the thread of the event loop releases the last one


@pytest.mark.slow
def test_a_client_leaves_a_node_that_reads_nothing(local):
    """More is sent to it than the connection buffers, so that sending blocks."""
    cluster = local(1)
    with pretender(lambda _: asyncio.sleep(60)) as deaf, Client([deaf, *cluster.peers], timeout=40) as client:
        puts = [client.put_later(f"key-{number}", "x" * 1_000_000, 0) for number in range(10)]
        assert {put.result() for put in puts} <= {Err.OK, Err.MAYBE}
        assert client.get("key-9")[1] == 1


@pytest.mark.slow
def test_an_answer_that_takes_long_is_waited_for():
    """Over a slow link, a long value takes longer than a client waits for a silent leader."""

    async def answer_late(context: Any) -> None:
        batch = await context.read()
        await asyncio.sleep(0.8)
        await context.write(pb.ResultBatch(results=[pb.Result(id=each.id, err=pb.OK) for each in batch.operations]))

    with pretender(answer_late) as node, Client([node], timeout=30) as client:
        assert client.put("a", "1", 0) is Err.OK


@pytest.mark.slow
def test_what_waits_behind_operations_that_had_their_time_is_asked_elsewhere(local, monkeypatch):
    monkeypatch.setattr("kvraft.service.client.dispatcher.MOST_UNANSWERED", 2)
    cluster = local(1)
    with pretender(lambda _: asyncio.sleep(60)) as deaf, Client([deaf, *cluster.peers]) as client:
        given_up = [client.get_later("a", timeout=2.0) for _ in range(2)]
        eventually(lambda: (stream := client._client._dispatcher._stream) is not None and len(stream.calls) == 2)
        assert client.get("a", timeout=30)[2] is Err.NO_KEY
        assert all(isinstance(each.exception(), Unavailable) for each in given_up)


def test_a_put_that_is_refused_when_sent_again_may_have_been_done(local):
    """The second node wants a token that the first did not ask for."""
    cluster = local(1, token="s3cret")
    taken = []

    async def take_and_leave(context: Any) -> None:
        taken.append(await context.read())

    with pretender(take_and_leave) as first, Client([first, *cluster.peers]) as client:
        with pytest.raises(Unavailable, match="refused when sent again: a token is needed"):
            client.put("a", "1", 0)
        assert taken
        with pytest.raises(Refused, match="a token is needed"):
            client.put("a", "1", 0)


@pytest.mark.slow
def test_an_address_that_is_given_twice_is_one():
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        node = f"127.0.0.1:{taken.getsockname()[1]}"
        with Client([node, node], timeout=0.3) as client, pytest.raises(Unavailable):
            client.get("a")


@pytest.mark.slow
def test_what_a_client_asked_that_has_hung_up_is_not_begun(local):
    cluster = local(1)
    cluster.leader()
    node = cluster.node(0)
    answers: list[Any] = []

    async def ask() -> None:
        for client in "stays", "leaves", "leaves":
            node.submit(Operation(answers.append, client, "value", 0, client=client))
        node.hung_up("leaves")

    on_loop(ask())
    eventually(lambda: answers)
    with cluster.client() as client:
        assert client.get("leaves")[2] is Err.NO_KEY
        assert client.get("stays") == ("value", 1, Err.OK)
    assert len(answers) == 1
    assert node.under_way == 0
