"""A watch that goes on at another node when its own is lost, and tells no version of a key twice."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncGenerator, Callable
from typing import Any

import grpc.aio

from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.client.calls import Refused, Watched
from kvraft.service.client.connections import Connections, is_over_limit, raise_if_final
from kvraft.service.client.route import PAUSE_SECONDS, Route

__all__ = ["watch"]

log = logging.getLogger("kvraft.watch")
log.addHandler(logging.NullHandler())  # silent unless the program has set up logging


async def watch(
    request: Any, route: Route, connections: Connections, metadata: Any, is_closed: Callable[[], bool]
) -> AsyncGenerator[list[Watched], None]:
    """Yields the new values in each message. Logs a warning when no node can be reached, and tries on.

    Raises:
        Refused: the cluster does not accept this client, or no node has room for another watch.
    """
    seen: dict[str, int] = {}
    node, failures = route.target, 0
    no_room = ""
    while not is_closed():
        failures += 1
        try:
            async with connections.open(node) as channel:
                async for first in rpc.KVStub(channel).Watch(request, metadata=metadata):
                    failures, no_room = 0, ""
                    if news := _news([first, *first.more], seen, route):
                        yield news
        except grpc.aio.AioRpcError as error:
            raise_if_final(error)
            if failures and is_over_limit(error):
                no_room = str(error.details())
            if failures >= 2 * len(route.nodes) and no_room:
                raise Refused(no_room) from None
            if failures == 2 * len(route.nodes):
                log.warning("the watch reaches no node, and tries on; %s: %s", node, connections.explain(node, error))
        nodes = route.nodes
        node = nodes[(nodes.index(node) + 1) % len(nodes) if node in nodes else 0]
        await asyncio.sleep(min(PAUSE_SECONDS[0] * 2 ** min(failures, 8), PAUSE_SECONDS[1]))


def _news(events: list[Any], seen: dict[str, int], route: Route) -> list[Watched]:
    news = []
    for event in events:
        key, version = event.key, event.version
        if not key:
            route.learn(event.members)
        elif version > seen.get(key, 0):
            seen[key] = version
            news.append(Watched(key, event.value, version, event.is_change))
    return news
