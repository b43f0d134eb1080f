"""Sends gets to every node directly, including a deposed leader that still thinks it leads.

Normal clients turn away from a node that is cut off, so they would rarely see its wrong answers. Only answered gets are
recorded, since a get that was refused or timed out proves nothing and changes nothing.
"""

from __future__ import annotations

import asyncio
import random
import threading
import time
from collections.abc import Sequence

import grpc
import grpc.aio

from kvraft.load import Recorded
from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.net.channels import channel_options
from kvraft.service.scenarios.recording import Recording

PAUSE_SECONDS = 0.08
TIMEOUT_SECONDS = 1.0
RECONNECT_SECONDS = 0.2


class Probes:
    """Keeps sending gets to each of `addresses` from `start` until `close`, on its own thread.

    Args:
        reads: how gets are answered: index, lease or log.
    """

    def __init__(self, addresses: Sequence[str], recording: Recording, *, reads: str, seed: int) -> None:
        self._addresses, self._recording = list(addresses), recording
        self._reads = pb.Reads.Value(reads.upper())
        self._choice = random.Random(f"probes/{seed}")
        self._over = threading.Event()
        self._thread = threading.Thread(target=lambda: asyncio.run(self._run()), name="probes", daemon=True)

    def start(self) -> None:
        self._thread.start()

    def close(self) -> None:
        self._over.set()
        if self._thread.ident is not None:
            self._thread.join()

    async def _run(self) -> None:
        await asyncio.gather(*(self._probe(number, address) for number, address in enumerate(self._addresses)))

    async def _probe(self, number: int, address: str) -> None:
        while not self._over.is_set():
            async with grpc.aio.insecure_channel(address, channel_options()) as channel:
                stub = rpc.KVStub(channel)
                try:
                    while not self._over.is_set():
                        await self._ask(stub, f"probe {number}")
                        await asyncio.sleep(PAUSE_SECONDS * self._choice.uniform(0.5, 1.5))
                except grpc.aio.AioRpcError:
                    pass
            await asyncio.sleep(RECONNECT_SECONDS)

    async def _ask(self, stub: rpc.KVStub, client: str) -> None:
        keys = tuple(self._recording.acknowledged)
        if not keys:
            return
        key = self._choice.choice(keys)
        called = time.monotonic()
        answer = await stub.Get(pb.GetRequest(key=key, reads=self._reads), timeout=TIMEOUT_SECONDS)
        returned = time.monotonic()
        if answer.err in (pb.OK, pb.NO_KEY):
            result = (answer.value, answer.version, pb.Err.Name(answer.err))
            self._recording.add(Recorded(0, "get", key, (), result, called, returned), client, is_counted=False)
