"""Finds out in the background whether a node that was too slow to accept a connection is distant or dead.

A distant node needs a longer timeout. A dead leader must not get one: its followers keep naming it until they have
elected another, and each longer wait would delay the failover. So the timeout grows only when the node has answered.
"""

from __future__ import annotations

import time
from typing import Any

import grpc.aio

from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.client.connections import Connections, is_final, unary
from kvraft.service.client.route import MOST_PATIENCE_SECONDS, Route
from kvraft.service.client.tasks import Tasks

__all__ = ["Scout"]


class Scout:
    def __init__(self, route: Route, connections: Connections, metadata: Any, tasks: Tasks) -> None:
        self._route, self._connections, self._metadata, self._tasks = route, connections, metadata, tasks
        self._asked: set[str] = set()

    def measure(self, node: str, *, keeps_connection: bool = False) -> None:
        """Begins to time a `Status` call to `node` on a new connection, unless one is already under way."""
        if node not in self._asked:
            self._asked.add(node)
            self._tasks.start(lambda: self._measure(node, keeps_connection))

    async def _measure(self, node: str, keeps_connection: bool) -> None:
        channel, began, has_answered = self._connections.open(node), time.monotonic(), False
        try:
            if has_answered := await self._answers(channel):
                self._route.observe(node, time.monotonic() - began)
        finally:
            self._asked.discard(node)
            await self._connections.give_back(node, channel, is_sound=has_answered and keeps_connection)

    async def _answers(self, channel: grpc.aio.Channel) -> bool:
        try:
            await unary(rpc.KVStub(channel), "Status", pb.StatusRequest(), MOST_PATIENCE_SECONDS, self._metadata)
        except grpc.aio.AioRpcError as error:
            return is_final(error)  # such as the refusal of a wrong token, which the caller must get to see
        except TimeoutError:
            return False
        return True
