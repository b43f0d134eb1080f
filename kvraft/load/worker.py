"""A worker process that runs clients. It reads an `Order` from standard input, and writes results to standard output.

python -m kvraft.load.worker        started by `run`; ends when its input ends
"""

from __future__ import annotations

import asyncio
import gc
import importlib
import os
import sys
import time
from pathlib import Path
from typing import Any

from kvraft.load.clients import LoadClients
from kvraft.load.frames import Ended, Failed, Go, Order, Ready, decode_frame, encode_frame
from kvraft.load.load import Load
from kvraft.service.client import Refused, Unavailable
from kvraft.service.process.event_loop import run
from labrpc.errors import UsageError
from labrpc.wire import socket_messages

FILES = ("authority", "certificate", "key")
"""The options of `AsyncClient` that are paths."""

GATHER_SECONDS = 0.02
"""How long the worker waits after the end of a second before it reports that second's operations."""


class _Process:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer

    async def run(self) -> None:
        order = await self._read()
        if not isinstance(order, Order):
            return
        try:
            load = Load.from_json(order.load)
            options = {name: Path(value) if name in FILES and value else value for name, value in order.options.items()}
            clients = LoadClients(
                load, order.addresses, options, order.process, order.is_recorded, _import_object(order.connect)
            )
        except (UsageError, TypeError) as error:
            self._writer.write(encode_frame(Failed(str(error))))
            return
        waiting = asyncio.ensure_future(self._read())
        try:
            if not await self._set_up(clients, waiting):
                return
            go = await waiting
            if not isinstance(go, Go):
                return
            waiting = asyncio.ensure_future(self._read())  # a Stop, or the end of the input
            await self._drive(clients, go.at, waiting)
        finally:
            waiting.cancel()
            await clients.close()

    async def _set_up(self, clients: LoadClients, ended: asyncio.Future[Any]) -> bool:
        """Creates the clients' keys. Returns False if that failed, or if the worker was stopped meanwhile."""
        setting_up: asyncio.Future[Any] = asyncio.ensure_future(clients.set_up())
        await asyncio.wait([setting_up, ended], return_when=asyncio.FIRST_COMPLETED)
        if not setting_up.done():  # a Stop has arrived, or the input has ended
            setting_up.cancel()
            return False
        try:
            setting_up.result()
        except (Unavailable, Refused) as error:
            self._writer.write(encode_frame(Failed(str(error))))
            return False
        # The objects allocated so far stay alive. Exclude them from garbage collection, and collect less often.
        gc.collect()
        gc.freeze()
        gc.set_threshold(50_000, 20, 50)
        self._writer.write(encode_frame(Ready()))
        return True

    async def _drive(self, clients: LoadClients, at: float, stop: asyncio.Future[Any]) -> None:
        load = clients.load
        cpu_before = time.process_time()
        running: asyncio.Future[Any] = asyncio.ensure_future(clients.run(at))
        await asyncio.sleep(0)
        start = at + load.warm_up
        end = start + load.seconds
        second = -int(-(-load.warm_up // 1))
        is_stopped = False
        while not running.done():
            pause = max(start + second + 1 + GATHER_SECONDS - time.monotonic(), 0.001)
            waits = [running] if is_stopped else [running, stop]
            await asyncio.wait(waits, timeout=pause, return_when=asyncio.FIRST_COMPLETED)
            if stop.done() and not is_stopped:
                is_stopped, end = True, min(end, time.monotonic())
                await clients.stop()
            if not running.done() and time.monotonic() >= start + second + 1 + GATHER_SECONDS:
                self._writer.write(encode_frame(clients.tally.take_second(second, clients.late)))
                second += 1
                if second == 0:  # the warm-up is over
                    cpu_before = time.process_time()
        running.result()
        tally = clients.tally
        self._writer.write(encode_frame(tally.take_second(second, clients.late)))
        # The last answer may come long before the end, if nothing was due any more, or if no node answered.
        elapsed = max(tally.last_answer, end) - start
        cpu = time.process_time() - cpu_before
        self._writer.write(encode_frame(Ended(tally.kinds(), elapsed, clients.late, cpu)))

    async def _read(self) -> object:
        """Returns the next frame, or None at the end of the input."""
        body = await socket_messages.read_async(self._reader.readexactly)
        return None if body is None else decode_frame(body)


def _import_object(place: str) -> Any:
    """Imports and returns the object that "module:name" names. Raises `UsageError` if there is none."""
    module, _, name = place.partition(":")
    try:
        return getattr(importlib.import_module(module), name)
    except (ImportError, AttributeError, ValueError) as error:
        raise UsageError(f"cannot import the connection class {place!r}: {error}") from None


async def _work() -> None:
    loop = asyncio.get_running_loop()
    # Only frames may go to the pipe, so everything that prints is sent to the standard error.
    output = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    reader = asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    transport, protocol = await loop.connect_write_pipe(asyncio.streams.FlowControlMixin, output)
    writer = asyncio.StreamWriter(transport, protocol, None, loop)
    try:
        await _Process(reader, writer).run()
        await writer.drain()
    finally:
        writer.close()
        while transport.get_write_buffer_size():
            await asyncio.sleep(0.005)


def main() -> None:
    run(_work())


if __name__ == "__main__":
    main()
