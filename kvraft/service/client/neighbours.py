"""State shared by the clients of one event loop: a timer, a limit on connection attempts, and which nodes are down.

Without sharing, a thousand clients keep the loop so busy that all their attempts time out and start over.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections import defaultdict
from collections.abc import AsyncIterator, Callable

import grpc.aio

from kvraft.service.client.route import PAUSE_SECONDS

TICK_SECONDS = 0.05

STANDSTILL_SECONDS = 0.2
"""A pause of this process counts as a stall from this length on.

After a stall, timeouts for silent nodes start again, because their answers may just not have been read yet.
"""

MOST_CONNECTING = 16
"""The maximum number of clients that may be connecting to one address at once."""

DOWN_SECONDS = 0.2
"""How long clients skip an address after a failed connection.

This applies only if more than `MOST_CONNECTING` clients share the event loop.
"""

SECONDS_A_CLIENT = 0.002
"""The approximate CPU time that one attempt of one client takes on a slow machine."""

Callback = Callable[[float, float], None]
"""A timer callback. It gets the current time, and the time at which this process's last stall ended."""

_of_loop: dict[asyncio.AbstractEventLoop, Neighbours] = {}


def neighbours() -> Neighbours:
    """Returns the `Neighbours` of the running event loop, and creates it on first use."""
    for other in list(_of_loop):
        if other.is_closed():
            _of_loop.pop(other, None)
    loop = asyncio.get_running_loop()
    return _of_loop.get(loop) or _of_loop.setdefault(loop, Neighbours())


class Neighbours:
    """Coordinates the clients of one event loop."""

    def __init__(self) -> None:
        self._callbacks: set[Callback] = set()
        self._timer: asyncio.TimerHandle | None = None
        self._ticked_at = self._awake_since = 0.0
        self._turns: defaultdict[str, asyncio.Semaphore] = defaultdict(lambda: asyncio.Semaphore(MOST_CONNECTING))
        self._down: dict[str, tuple[float, BaseException]] = {}

    @property
    def queueing_seconds(self) -> float:
        """How long an answer may wait on the event loop while the answers of other clients are handled."""
        return len(self._callbacks) * SECONDS_A_CLIENT

    @property
    def longest_pause(self) -> float:
        """The longest pause between one client's retries. It grows with the number of clients, to limit CPU use."""
        return max(PAUSE_SECONDS[1], self.queueing_seconds)

    def join(self, callback: Callback) -> None:
        """Registers a callback that is called several times a second, until it is passed to `leave`."""
        self._callbacks.add(callback)
        if self._timer is None:
            self._tick()

    def leave(self, callback: Callback) -> None:
        self._callbacks.discard(callback)
        if not self._callbacks:
            self._down.clear()  # the errors' tracebacks hold failed calls, which would keep gRPC running

    @contextlib.asynccontextmanager
    async def turn_to_connect(self, address: str) -> AsyncIterator[None]:
        """Waits for a turn to connect to `address`, and holds it during the block.

        Raises:
            AioRpcError, TimeoutError: another client has just failed to connect to `address` with this error.
        """
        async with self._turns[address]:
            until, error = self._down.get(address, (0.0, None))
            if error is not None and time.monotonic() < until and len(self._callbacks) > MOST_CONNECTING:
                raise error.with_traceback(None)
            try:
                yield
            except (grpc.aio.AioRpcError, TimeoutError) as failure:
                # Other errors may be specific to this client, such as a wrong token or certificate.
                if isinstance(failure, TimeoutError) or "Connection refused" in str(failure.details()):
                    self._down[address] = time.monotonic() + DOWN_SECONDS, failure
                raise

    def _tick(self) -> None:
        now, pause = time.monotonic(), max(TICK_SECONDS, self.queueing_seconds / 10)
        self._timer = asyncio.get_running_loop().call_later(pause, self._tick) if self._callbacks else None
        if now - self._ticked_at > STANDSTILL_SECONDS + pause - TICK_SECONDS:
            self._awake_since = now
        self._ticked_at = now
        for callback in tuple(self._callbacks):
            callback(now, self._awake_since)
