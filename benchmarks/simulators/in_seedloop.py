"""The two protocols in seedloop, whose messages are objects that are neither encoded nor copied."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import seedloop

from benchmarks.simulators import coroutines


def round_trips(seed: int, trips: int) -> int:
    return _run(seed, coroutines.add_one, lambda connect: coroutines.count_to(connect, trips))


def two_increments(seed: int) -> int:
    return _run(seed, coroutines.Counter(), coroutines.two_increments)


def _run(seed: int, answer: Callable[[int], int], clients: coroutines.Clients) -> int:
    results = []

    async def scenario(world: Any) -> None:
        async def serve(end: Any) -> None:
            while True:
                sender, number = await end.recv()
                await end.send(sender, answer(number))

        async def connect(client: int) -> coroutines.Call:
            end = world.net.bind(client)

            async def call(number: int) -> int:
                await end.send(0, number)
                return (await end.recv())[1]

            return call

        server = asyncio.create_task(serve(world.net.bind(0)))
        results.append(await clients(connect))
        server.cancel()

    seedloop.replay(scenario, seed=seed)
    return results[0]
