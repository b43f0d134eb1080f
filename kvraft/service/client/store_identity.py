"""Keeps a client with one store. Each call passes the store that a node has named to `admit`, before it uses the node.

    the first store that a node names --> do the other listed nodes name another? --no--> this client's store, for good

Nodes that name no store are admitted: they run an earlier release, or are in the middle of an upgrade from one.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Any

import grpc.aio

from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.client.calls import WrongStore
from kvraft.service.client.connections import Connections
from kvraft.service.client.neighbours import neighbours
from kvraft.service.client.route import Route

log = logging.getLogger("kvraft.client")


class Stranger(Exception):
    """A node belongs to another store than the client. The call may go on with the other nodes."""


def mixed_stores(store_by_node: dict[str, str]) -> str:
    """Returns a message that names each store and its nodes, or "" if the nodes name at most one store."""
    nodes_by_store: dict[str, list[str]] = {}
    for node, store in store_by_node.items():
        if store:
            nodes_by_store.setdefault(store, []).append(node)
    if len(nodes_by_store) < 2:
        return ""
    stores = " and ".join(f"store {store} ({', '.join(nodes)})" for store, nodes in nodes_by_store.items())
    return f"these nodes belong to different stores: {stores}; list only the nodes of the store that you mean"


class StoreIdentity:
    """The store of one client.

    Attributes:
        id: the store's id, or "" until a node has named it.
    """

    def __init__(self, route: Route, connections: Connections, metadata: Any) -> None:
        self._route, self._connections, self._metadata = route, connections, metadata
        self.id = ""
        # The store of each node that has named another one at its latest contact.
        self._strangers: dict[str, str] = {}

    async def admit(self, node: str, store: str) -> None:
        """Checks that the client may use `node`, which has named `store`.

        Raises:
            Stranger: the node belongs to another store.
            WrongStore: so do all of the client's nodes; or the client has no store yet, and its nodes name several.
        """
        if store and not self.id:
            await self._learn(node, store)
        if store in ("", self.id):
            self._strangers.pop(node, None)
            return
        is_news = self._strangers.get(node) != store
        self._strangers[node] = store
        problem = self._describe(node)
        if self._strangers.keys() >= set(self._route.nodes):
            self._strangers.clear()  # the next call asks all of them again
            raise WrongStore(f"{problem}; if the store was replaced on purpose, restart the client")
        if is_news:
            log.warning("%s; the client uses only its other nodes", problem)
        raise Stranger(problem)

    def explain(self, detail: str) -> str:
        """Adds the nodes that were refused to `detail`, the reason why a call has found no leader."""
        problems = map(self._describe, self._strangers)
        return "; ".join([detail, *(problem for problem in problems if problem not in detail)])

    def _describe(self, node: str) -> str:
        return f"{node} belongs to store {self._strangers[node]}, but this client has used store {self.id}"

    async def _learn(self, node: str, store: str) -> None:
        """Adopts `store`, unless another node names a different one. Neither order nor numbers show which is meant."""
        others = [other for other in self._route.nodes if other != node]
        patience = self._route.patience_with(node)
        stores = await asyncio.gather(*(self._ask(other, patience) for other in others))
        if self.id:  # another call of this client was quicker
            return
        if problem := mixed_stores({node: store, **dict(zip(others, stores, strict=True))}):
            raise WrongStore(problem)
        self.id = store

    async def _ask(self, node: str, seconds: float) -> str:
        """Returns the store of `node`, or "" if it names none within `seconds`."""
        try:
            async with (
                neighbours().turn_to_connect(self._connections.address_of(node)),
                self._connections.open(node) as channel,
                asyncio.timeout(seconds),
            ):
                return str((await rpc.KVStub(channel).Status(pb.StatusRequest(), metadata=self._metadata)).store)
        except grpc.aio.AioRpcError, TimeoutError:
            return ""
