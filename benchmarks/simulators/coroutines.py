"""The two protocols for asyncio, without their transport."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from benchmarks.simulators.in_raftlab import LATENCY

Call = Callable[[int], Awaitable[int]]
Connect = Callable[[int], Awaitable[Call]]
Clients = Callable[[Connect], Awaitable[int]]

READ = -1


def add_one(number: int) -> int:
    return number + 1


class Counter:
    """Answers `READ` with its value, and takes any other number as its new value."""

    value = 0

    def __call__(self, number: int) -> int:
        if number != READ:
            self.value = number
        return self.value


async def count_to(connect: Connect, trips: int) -> int:
    call, number = await connect(1), 0
    for _ in range(trips):
        number = await call(number)
    return number


async def two_increments(connect: Connect) -> int:
    async def increment(call: Call, delay: float) -> None:
        await asyncio.sleep(delay)
        await call(await call(READ) + 1)

    first, second = await connect(1), await connect(2)
    await asyncio.gather(increment(first, 0), increment(second, 3 * LATENCY))
    return await first(READ)
