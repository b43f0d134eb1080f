"""What the clients of one event loop share: a timer, turns to connect, and the news that a node is down.

A thousand clients that each do this alone keep the loop so busy that all their attempts time out, and begin again.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections import defaultdict
from collections.abc import AsyncIterator, Callable

import grpc.aio

from kvraft.service.client.route import PAUSE_SECONDS

__all__ = ["Neighbours", "neighbours"]

LOOK_SECONDS = 0.05

STANDSTILL_SECONDS = 0.2
"""When this process gets no time for so long, a node's silence does not count: its answers may not have been read."""

MOST_CONNECTING = 16
"""So many clients may be connecting to one address at once."""

DOWN_SECONDS = 0.2
"""Where more clients than that share a loop, an address that took no connection is left alone for so long."""

SECONDS_A_CLIENT = 0.002
"""About the time that a slow machine needs for one attempt of one client."""

Look = Callable[[float, float], None]
"""Called with the time, and with the time since which this process has not stood still."""

_of_loop: dict[asyncio.AbstractEventLoop, Neighbours] = {}


def neighbours() -> Neighbours:
    """The `Neighbours` of the running event loop."""
    for other in list(_of_loop):
        if other.is_closed():
            _of_loop.pop(other, None)
    loop = asyncio.get_running_loop()
    return _of_loop.get(loop) or _of_loop.setdefault(loop, Neighbours())


class Neighbours:
    """The clients of one event loop."""

    def __init__(self) -> None:
        self._looks: set[Look] = set()
        self._timer: asyncio.TimerHandle | None = None
        self._looked_at = self._awake_since = 0.0
        self._turns: defaultdict[str, asyncio.Semaphore] = defaultdict(lambda: asyncio.Semaphore(MOST_CONNECTING))
        self._down: dict[str, tuple[float, BaseException]] = {}

    @property
    def queueing_seconds(self) -> float:
        """How long an answer may wait behind those of the other clients."""
        return len(self._looks) * SECONDS_A_CLIENT

    @property
    def longest_pause(self) -> float:
        """The longest pause between two attempts of one client, such that all together use little CPU."""
        return max(PAUSE_SECONDS[1], self.queueing_seconds)

    def join(self, look: Look) -> None:
        """Calls `look` several times a second, until `leave`."""
        self._looks.add(look)
        if self._timer is None:
            self._tick()

    def leave(self, look: Look) -> None:
        """Ends what `join` began."""
        self._looks.discard(look)

    @contextlib.asynccontextmanager
    async def turn_to_connect(self, address: str) -> AsyncIterator[None]:
        """Held while a client connects.

        Raises:
            AioRpcError, TimeoutError: what another client has just got from `address`.
        """
        async with self._turns[address]:
            until, error = self._down.get(address, (0.0, None))
            if error is not None and time.monotonic() < until and len(self._looks) > MOST_CONNECTING:
                raise error.with_traceback(None)
            try:
                yield
            except (grpc.aio.AioRpcError, TimeoutError) as failure:
                # Other errors may be this client's own: its token, its certificate.
                if isinstance(failure, TimeoutError) or "Connection refused" in str(failure.details()):
                    self._down[address] = time.monotonic() + DOWN_SECONDS, failure
                raise

    def _tick(self) -> None:
        now, pause = time.monotonic(), max(LOOK_SECONDS, self.queueing_seconds / 10)
        self._timer = asyncio.get_running_loop().call_later(pause, self._tick) if self._looks else None
        if now - self._looked_at > STANDSTILL_SECONDS + pause - LOOK_SECONDS:
            self._awake_since = now
        self._looked_at = now
        for look in tuple(self._looks):
            look(now, self._awake_since)
