"""A watch that fails over when its node is down or stale, and never yields the same version of a key twice."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import AsyncGenerator, Sequence
from typing import Any, Protocol

import grpc.aio

from kvraft.rpc import Err
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.client.calls import Refused, Unavailable, Watched
from kvraft.service.client.connections import Connections, is_over_limit, raise_if_final
from kvraft.service.client.forks import with_fork_advice
from kvraft.service.client.route import PAUSE_SECONDS, Route
from kvraft.service.client.store_identity import StoreIdentity, Stranger
from kvraft.service.node.settings import STORE

log = logging.getLogger("kvraft.watch")  # if the program has not set up logging, warnings go to the standard error

QUIET_SECONDS = 1.0
"""How long a watch searches for a node before it logs a warning."""


class _Client(Protocol):
    """What a watch needs of its `AsyncClient`."""

    connections: Connections
    metadata: Any
    store: StoreIdentity

    @property
    def is_closed(self) -> bool: ...
    async def get(self, key: str) -> tuple[str, int, Err]: ...


async def watch(request: Any, client: _Client, route: Route, timeout: float | None) -> AsyncGenerator[list[Watched]]:
    """Yields one list for each message from a node, with the values not yielded before. See `AsyncClient.watch`."""
    seen = _Seen()
    search = _Search(timeout)
    node = route.target
    expired: dict[str, float] = {}
    while not client.is_closed:
        is_served = False
        reason = "it has ended the watch"
        try:
            async with client.connections.open(node) as channel:
                call = rpc.KVStub(channel).Watch(request, metadata=client.metadata)
                async with asyncio.timeout(search.seconds_left()):
                    response_seconds = await _accepted(call, node, route, expired)
                    message = await call.read()
                route.observe(node, response_seconds)  # only now, because `read` raises if the node was unreachable
                await client.store.admit(node, dict(await call.initial_metadata() or ()).get(STORE, ""))
                seen.expect_again()
                while message is not grpc.aio.EOF:
                    if news := seen.news([message, *message.more], route):
                        yield news
                    if message.is_ready:
                        if seen.missing:
                            reason = await seen.explain_missing(client)
                            break
                        search.end_warning(node)
                        is_served = True
                    # A node may hang while it sends the initial values. After them, silence is normal.
                    async with asyncio.timeout(None if is_served else timeout):
                        message = await call.read()
        except grpc.aio.AioRpcError as error:
            raise_if_final(error)
            reason = client.connections.explain(node, error)
            if is_over_limit(error):
                search.no_room = reason
        except Stranger as error:
            reason = str(error)
        except TimeoutError:
            reason = search.reasons.get(node, "it does not answer")
        if is_served:
            search = _Search(timeout)
        else:
            search.failures += 1
        search.reasons[node] = reason
        nodes = route.nodes
        search.give_up_or_warn(len(nodes))
        node = _next_node(node, nodes)
        await asyncio.sleep(search.pause_seconds())


def _next_node(node: str, nodes: Sequence[str]) -> str:
    if node not in nodes:  # it has left the cluster
        return nodes[0]
    return nodes[(nodes.index(node) + 1) % len(nodes)]


class _Search:
    """One search for a node that serves a watch. It begins with the watch, or when the watch loses its node.

    Attributes:
        failures: how many attempts have ended before the node served the watch.
        reasons: why each node has failed.
        no_room: the latest refusal by a node that has reached its limit, or "".
    """

    def __init__(self, timeout: float | None) -> None:
        self._timeout = timeout
        self._began = time.monotonic()
        self._has_warned = False
        self.failures = 0
        self.reasons: dict[str, str] = {}
        self.no_room = ""

    def seconds_left(self) -> float | None:
        return None if self._timeout is None else self._began + self._timeout - time.monotonic()

    def pause_seconds(self) -> float:
        """Returns how long to wait before the next attempt. The pause doubles with each failure, up to a limit."""
        shortest, longest = PAUSE_SECONDS
        return min(shortest * 2.0 ** min(self.failures, 8), longest)

    def give_up_or_warn(self, node_count: int) -> None:
        """Logs one warning if the search takes long, and ends the search if it is hopeless.

        Raises:
            Refused: each node was asked twice, and one of them had no room.
            Unavailable: the time is up.
        """
        seconds = time.monotonic() - self._began
        detail = "; ".join(f"{address}: {text}" for address, text in self.reasons.items())
        if self.failures >= 2 * node_count and self.no_room:
            raise Refused(self.no_room)
        if self._timeout is not None and seconds >= self._timeout:
            raise Unavailable(with_fork_advice(f"no node has served the watch for {self._timeout:g} s; {detail}"))
        if self.failures >= node_count and seconds >= QUIET_SECONDS and not self._has_warned:
            self._has_warned = True
            log.warning("the watch reaches no node that is up to date, and keeps trying; %s", detail)

    def end_warning(self, node: str) -> None:
        """Logs that `node` serves the watch, if the search has logged a warning before."""
        if self._has_warned:
            log.warning("the watch is up to date again, at %s", node)
            self._has_warned = False


async def _accepted(call: Any, node: str, route: Route, expired: dict[str, float]) -> float:
    """Waits until `node` accepts the watch or the call fails, and returns how many seconds that took.

    A node accepts a watch at once, even if it must catch up first.

    Raises:
        TimeoutError: it is time to ask another node. `expired` then has the timeout that was too short for this one.
    """
    patience = route.patience_with(node, expired=expired.pop(node, 0.0))
    began = time.monotonic()
    try:
        async with asyncio.timeout(patience if len(route.nodes) > 1 else None):
            await call.initial_metadata()
    except TimeoutError:
        expired[node] = patience
        route.be_more_patient(node)
        raise
    return time.monotonic() - began


class _Seen:
    """Remembers the latest version of each key that a watch has yielded.

    Attributes:
        missing: the keys for which the watched node has not yet sent a version as new as the yielded one.
    """

    def __init__(self) -> None:
        # The version and the hash of the value, by key.
        self._yielded: dict[str, tuple[int, int]] = {}
        self.missing: set[str] = set()

    def expect_again(self) -> None:
        """Marks all keys as missing. Called when a node starts to send its current values."""
        self.missing = set(self._yielded)

    def news(self, events: list[Any], route: Route) -> list[Watched]:
        """Returns the values in `events` that were not yielded before. Passes membership events on to `route`."""
        news = []
        for event in events:
            key, value, version = event.key, event.value, event.version
            if not key:
                route.learn(event.members)
            elif version >= (previous := self._yielded.get(key, (0, 0)))[0]:
                self.missing.discard(key)
                if previous != (now := (version, hash(value))):
                    self._yielded[key] = now
                    news.append(Watched(key, value, version, event.is_change))
        return news

    async def explain_missing(self, client: _Client) -> str:
        """Finds out why the watched node has not sent one of the `missing` keys, and returns the reason.

        It reads the key from the leader. If the leader's version is also older than the yielded one, the store was
        replaced by an older copy, and the watch forgets the missing keys. Otherwise the watched node is just lagging.

        Raises:
            Unavailable: no leader answers.
        """
        key = min(self.missing)
        version, yielded = (await client.get(key))[1], self._yielded[key][0]
        if version >= yielded:
            return "it lags behind what the watch has seen"
        log.warning(
            "the store was replaced by an older one: key %r had version %d and has %s; the watch follows the new store",
            key,
            yielded,
            version or "none",
        )
        for key in self.missing:
            del self._yielded[key]
        return "the store was replaced"
