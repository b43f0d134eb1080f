"""A cluster over a transport of the user's own: it works, and listeners hear of every message."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from kvraft.service import Listener, Node, Operation, Settings, Transport
from kvraft.service import kvraft_pb2 as pb
from tests.harness.kvraft.conftest import PATIENT, environment, on_loop

pytestmark = pytest.mark.slow


class Wire(Transport):
    """Joins nodes of one process without a network. It calls the nodes alone, not what is in them."""

    def __init__(self, nodes: dict[int, Node]) -> None:
        self.nodes = nodes

    def start(self, node: Node) -> None:
        self.node, self.me, self.loop = node, node.settings.id, asyncio.get_running_loop()
        for peer in self.nodes:
            if peer != self.me:
                self.loop.call_soon(node.on_connected, peer)

    def is_connected(self, peer: int) -> bool:
        return self.nodes[peer].is_started

    def send(self, peer: int, sequence: int, payload: bytes) -> None:
        def reply(payload: bytes) -> None:
            self.loop.call_soon(self.node.on_reply, peer, sequence, payload)

        self.loop.call_soon(self.nodes[peer].receive, self.me, payload, reply)

    def send_snapshot(self, peer: int, request: Any, snapshot: Any) -> None:
        raise NotImplementedError("no log of these tests is so long")

    def reset(self, peer: int) -> None:
        self.loop.call_soon(self.node.on_disconnected, peer)
        self.loop.call_soon(self.node.on_connected, peer)

    async def close(self) -> None:
        pass


class Counts(Listener):
    def __init__(self) -> None:
        self.heard: Counter[str] = Counter()

    def request_sent(self, peer: int, request: Any, size: int) -> None:
        self.heard["request_sent"] += 1

    def reply_received(self, peer: int, size: int) -> None:
        self.heard["reply_received"] += 1

    def request_ended(self, peer: int, request: Any, is_answered: bool, seconds: float) -> None:
        self.heard["request_ended"] += 1

    def request_received(self, peer: int, request: Any, size: int) -> None:
        self.heard["request_received"] += 1

    def request_handled(self, peer: int, request: Any, size: int, seconds: float) -> None:
        self.heard["request_handled"] += 1

    def peer_connected(self, peer: int, is_connected: bool) -> None:
        self.heard["peer_connected"] += 1


def test_a_transport_that_calls_the_nodes_alone_carries_a_cluster_and_is_heard(tmp_path: Path) -> None:
    async def run() -> tuple[Any, list[Counts]]:
        nodes: dict[int, Node] = {}
        listeners = [Counts() for _ in range(3)]
        for number in range(3):
            peers = [f"nowhere:{port}" for port in (1, 2, 3)]
            settings = Settings(number, peers, tmp_path / str(number), timing=PATIENT)
            nodes[number] = Node(settings, Wire(nodes), [listeners[number]])
        for node in nodes.values():
            await node.start()
        while not (leaders := [node for node in nodes.values() if node.is_leading]):
            await asyncio.sleep(0.01)
        done = asyncio.get_running_loop().create_future()
        leaders[0].submit(Operation(done.set_result, "a", "1", 0))
        result = await asyncio.wait_for(done, 10)
        for node in nodes.values():
            await node.stop()
        return result, listeners

    result, listeners = on_loop(run())
    assert result.err == pb.OK
    everyone = sum((each.heard for each in listeners), Counter())
    kinds = ("request_sent", "reply_received", "request_ended", "request_received", "request_handled", "peer_connected")
    assert {kind for kind in kinds if everyone[kind]} == set(kinds)


def test_a_node_is_imported_without_grpc() -> None:
    program = "import sys; sys.modules['grpc'] = None; from kvraft.service import Node, Operation, Settings, Transport"
    subprocess.run([sys.executable, "-c", program], check=True, env=environment())
