"""The two protocols in simloop, over one stream for each client."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import simloop

from benchmarks.simulators import coroutines


def round_trips(seed: int, trips: int) -> int:
    return _run(seed, coroutines.add_one, lambda connect: coroutines.count_to(connect, trips))


def two_increments(seed: int) -> int:
    return _run(seed, coroutines.Counter(), coroutines.two_increments)


def _run(seed: int, answer: Callable[[int], int], clients: coroutines.Clients) -> int:
    loop = simloop.SimLoop(seed)
    loop.net.set_defaults(latency=(0.001, 0.020))
    writers = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while line := await reader.readline():
            writer.write(b"%d\n" % answer(int(line)))
        writer.close()

    async def connect(client: int) -> coroutines.Call:
        reader, writer = await loop.net.host(f"client{client}").create_task(asyncio.open_connection("server", 1))
        writers.append(writer)

        async def call(number: int) -> int:
            writer.write(b"%d\n" % number)
            return int(await reader.readline())

        return call

    async def scenario() -> int:
        server = await loop.net.host("server").create_task(asyncio.start_server(serve, port=1))
        result = await clients(connect)
        for each in (*writers, server):
            each.close()
        await asyncio.sleep(1)
        return result

    try:
        return int(loop.run_until_complete(scenario()))
    finally:
        loop.close()
