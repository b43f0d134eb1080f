"""Runs a load: starts the worker processes that run the clients, and merges their results."""

from __future__ import annotations

import contextlib
import queue
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from kvraft.load.frames import Ended, Failed, Go, Order, Ready, SecondPart, Stop, decode_frame, encode_frame
from kvraft.load.load import Load
from kvraft.load.result import Kind, Recorded, Result, Second
from kvraft.service.grpc_environment import grpc_environment
from kvraft.service.process.signals import wait_or_kill
from labrpc.base.child_processes import start_python
from labrpc.base.histogram import merged
from labrpc.errors import HarnessError, UsageError
from labrpc.wire import socket_messages

CONNECT = "kvraft.service.client:AsyncClient"
"""The default class for connections, as "module:name"."""

START_SECONDS = 0.05
"""The delay between sending `Go` and the start of the load, so that all workers begin at the same instant."""

POLL_SECONDS = 0.05


class LoadFailed(HarnessError):
    """The load could not begin, or one of its processes has ended early."""


def run(
    load: Load,
    addresses: Sequence[str],
    *,
    on_second: Callable[[Second], object] | None = None,
    record: Callable[[Recorded], object] | None = None,
    stop: threading.Event | None = None,
    options: Mapping[str, Any] | None = None,
    connect: str = CONNECT,
) -> Result:
    """Runs `load` against the cluster at `addresses` in worker processes, and returns the result when it is over.

    Args:
        on_second: called on this thread with each `Second`, soon after its end.
        record: called on this thread with each operation, up to a second after its end. That includes the operations of
            the warm-up and those that create the keys. The operations of one client come in order.
        stop: ends the load early once it is set. Operations in progress get half a second to finish, and the result
            covers the time until then.
        options: arguments for the clients: token, authority, certificate, key, dial; see `AsyncClient`.
        connect: "module:name" of a class to use in place of `AsyncClient`, for other stores. It is called like
            `AsyncClient`, on an event loop, and has its methods `get`, `put` and `close`.

    Raises:
        UsageError: there are no addresses, or an option is unknown.
        LoadFailed: no node answers, the cluster refuses these clients, or a worker process has ended early.
    """
    if not addresses or isinstance(addresses, str):
        raise UsageError('a load needs a list of nodes: ["host:port", …]')
    plain = {name: str(value) if isinstance(value, Path) else value for name, value in (options or {}).items()}
    frames: queue.Queue[tuple[int, Any]] = queue.Queue()
    with contextlib.ExitStack() as stack:
        workers = [stack.enter_context(contextlib.closing(_Worker(number, frames))) for number in range(load.processes)]
        for number, worker in enumerate(workers):
            worker.send(Order(load.as_json(), list(addresses), plain, connect, number, record is not None))
        driver = _Run(load, workers, on_second, record, stop)
        driver.drive(frames)
        return driver.result(tuple(addresses))


class _Worker:
    """A worker process, and the thread that reads its messages."""

    def __init__(self, number: int, frames: queue.Queue[tuple[int, Any]]) -> None:
        self.process = start_python(
            "kvraft.load.worker",
            sees_folder=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env=grpc_environment(),
            start_new_session=True,  # so that Ctrl-C reaches only the caller, which then stops the worker cleanly
        )
        self._number, self._frames = number, frames
        self._thread = threading.Thread(target=self._read, name=f"load {number}", daemon=True)
        self._thread.start()

    def send(self, frame: Any) -> None:
        assert self.process.stdin is not None
        with contextlib.suppress(OSError):  # if the process has ended, the reader reports it
            self.process.stdin.write(encode_frame(frame))
            self.process.stdin.flush()

    def close(self) -> None:
        assert self.process.stdin is not None
        with contextlib.suppress(OSError):
            self.process.stdin.close()
        wait_or_kill([self.process], 2.0)
        self._thread.join(2.0)
        if self.process.stdout is not None:
            self.process.stdout.close()

    def _read(self) -> None:
        pipe: Any = self.process.stdout
        with contextlib.suppress(OSError, ValueError):  # closed from this side
            while (body := socket_messages.read(pipe)) is not None:
                self._frames.put((self._number, decode_frame(body)))
        self._frames.put((self._number, None))


class _Run:
    """Coordinates the workers during one load, and collects their results."""

    def __init__(
        self,
        load: Load,
        workers: list[_Worker],
        on_second: Callable[[Second], object] | None,
        record: Callable[[Recorded], object] | None,
        stop: threading.Event | None,
    ) -> None:
        self._load, self._workers = load, workers
        self._on_second, self._record, self._stop = on_second, record, stop
        self._ready: set[int] = set()
        self._ended: dict[int, Ended] = {}
        self._parts: dict[int, dict[int, SecondPart]] = {}
        self._series: list[Second] = []
        self._is_stopped = False
        # time.monotonic() at which the warm-up begins.
        self._at = 0.0

    def drive(self, frames: queue.Queue[tuple[int, Any]]) -> None:
        """Handles the (worker number, message) pairs from `frames` until all workers have ended."""
        while len(self._ended) < len(self._workers):
            if self._stop is not None and self._stop.is_set() and not self._is_stopped:
                self._is_stopped = True
                for worker in self._workers:
                    worker.send(Stop())
            try:
                number, frame = frames.get(timeout=POLL_SECONDS)
            except queue.Empty:
                continue
            self._take(number, frame)
            self._report_seconds()

    def _take(self, number: int, frame: Any) -> None:
        if isinstance(frame, Ready):
            self._ready.add(number)
            if len(self._ready) == len(self._workers) and not self._is_stopped:
                self._at = time.monotonic() + START_SECONDS
                for worker in self._workers:
                    worker.send(Go(self._at))
        elif isinstance(frame, SecondPart):
            if self._record is not None:
                for fields in frame.records:
                    self._record(Recorded(*fields))
            self._parts.setdefault(frame.second, {})[number] = frame
        elif isinstance(frame, Ended):
            self._ended[number] = frame
        elif isinstance(frame, Failed):
            raise LoadFailed(frame.detail)
        elif frame is None and number not in self._ended:
            if self._at or not self._is_stopped:
                code = self._workers[number].process.wait()
                raise LoadFailed(f"a worker process of the load has ended with exit code {code}")
            self._ended[number] = Ended({}, 0.0, 0, 0.0)

    def _report_seconds(self) -> None:
        """Merges the workers' results for each second, and reports the second once every running worker has sent it."""
        for second in sorted(self._parts):
            parts = self._parts[second]
            if any(number not in parts and number not in self._ended for number in range(len(self._workers))):
                return
            del self._parts[second]
            times = merged(part.times for part in parts.values())
            totals = Second(
                second=second,
                began_at=self._at + self._load.warm_up + second,
                done=sum(part.done for part in parts.values()),
                errors=sum(part.errors for part in parts.values()),
                p50=times.percentile(50),
                p99=times.percentile(99),
                largest=times.largest,
                late=sum(part.late for part in parts.values()),
            )
            self._series.append(totals)
            if self._on_second is not None:
                self._on_second(totals)

    def result(self, addresses: tuple[str, ...]) -> Result:
        kinds = {}
        for name in sorted({name for ended in self._ended.values() for name in ended.kinds}):
            parts = [ended.kinds[name] for ended in self._ended.values() if name in ended.kinds]
            outcomes = sum((Counter(part.outcomes) for part in parts), Counter[str]())
            kinds[name] = Kind(outcomes=dict(outcomes), times=merged(part.times for part in parts))
        return Result(
            load=self._load,
            addresses=addresses,
            elapsed=max(ended.elapsed for ended in self._ended.values()),
            kinds=kinds,
            series=tuple(self._series),
            never_begun=sum(ended.never_begun for ended in self._ended.values()),
            was_stopped=self._is_stopped,
            client_cpu=sum(ended.cpu for ended in self._ended.values()),
        )
