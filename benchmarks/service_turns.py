"""The clients of `service_rates.py`, as a script that runs with the packages of either tree.

Its arguments are the addresses of the nodes. For each line [kind, connections, seconds] on its input it runs closed
loops, and prints the answers a second.
"""

from __future__ import annotations

import asyncio
import json
import sys
import time

import uvloop

from kvraft.service import AsyncClient

CLIENTS = 50
VALUE = "v" * 100


async def turn(connections: list[AsyncClient], versions: list[int], kind: str, seconds: float) -> float:
    async def ask(number: int) -> int:
        client, key, answered = connections[number % len(connections)], f"key-{number}", 0
        while time.monotonic() < began + seconds:
            if kind != "put":
                answered += (await client.get(key, reads=kind))[0] == VALUE
            elif (await client.put(key, VALUE, versions[number])).name == "OK":
                versions[number] += 1
                answered += 1
            else:
                versions[number] = (await client.get(key))[1]
        return answered

    began = time.monotonic()
    return sum(await asyncio.gather(*map(ask, range(CLIENTS)))) / (time.monotonic() - began)


async def main() -> None:
    clients, versions = [AsyncClient(sys.argv[1:], timeout=60) for _ in range(CLIENTS)], [0] * CLIENTS
    while line := await asyncio.to_thread(sys.stdin.readline):
        kind, connections, seconds = json.loads(line)
        print(await turn(clients[:connections], versions, kind, seconds), flush=True)
    await asyncio.gather(*[client.close() for client in clients])


if __name__ == "__main__":
    uvloop.run(main())
