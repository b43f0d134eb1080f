"""Connections for the tests of the load generator. They answer after a millisecond, but stall once."""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Sequence
from typing import Any

from kvraft.rpc import Err
from kvraft.service import Refused, Unavailable

STALL_AFTER = 0.4
STALL_SECONDS = 0.5


class SlowConnection:
    """Stalls for `STALL_SECONDS`, beginning with the first get that comes `STALL_AFTER` seconds into the load."""

    def __init__(self, addresses: Sequence[str], *, timeout: float) -> None:
        self._first = self._stall_ends = 0.0

    async def put(self, key: str, value: str, version: int, **_: Any) -> Err:
        return Err.OK

    async def get(self, key: str, **_: Any) -> tuple[str, int, Err]:
        now = time.monotonic()
        self._first = self._first or now
        if not self._stall_ends and now >= self._first + STALL_AFTER:
            self._stall_ends = now + STALL_SECONDS
        await asyncio.sleep(max(self._stall_ends - now, 0.001))
        return "value", 1, Err.OK

    async def close(self) -> None:
        pass


class LosingConnection(SlowConnection):
    """Answers its first get. Each later get fails after a long wait."""

    async def get(self, key: str, **_: Any) -> tuple[str, int, Err]:
        if not self._first:
            self._first = time.monotonic()
            await asyncio.sleep(0.01)  # a timer may start the load early, and a get that begins then is not counted
            return "value", 1, Err.OK
        await asyncio.sleep(STALL_AFTER + STALL_SECONDS)
        raise Unavailable("no answer in time")


class RefusingConnection(SlowConnection):
    """Refuses every operation."""

    async def put(self, key: str, value: str, version: int, **_: Any) -> Err:
        raise Refused("the store is closed")


class DyingConnection(SlowConnection):
    """Ends its process when it is closed."""

    async def close(self) -> None:
        os._exit(7)
