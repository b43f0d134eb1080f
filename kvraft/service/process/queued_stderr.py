"""Replaces `sys.stderr` with a stream that never blocks, because a thread of its own does the writing.

If the program that collects a node's messages stops reading, the node must still serve clients and be able to exit.
"""

from __future__ import annotations

import atexit
import contextlib
import io
import os
import queue
import sys
import threading

MOST_MESSAGES = 10_000
"""While this many messages are waiting, new ones are dropped."""

DRAIN_SECONDS = 2.0
"""How long an exiting process waits for its last messages to be written."""


def queue_stderr() -> None:
    """Replaces `sys.stderr` for the rest of the process, unless the program has already redirected it."""
    original = sys.__stderr__
    if original is not None and sys.stderr is original:
        writer = _QueuedWriter(original.fileno())
        sys.stderr = io.TextIOWrapper(writer, original.encoding, original.errors, line_buffering=True)
        atexit.register(drain_stderr)


def drain_stderr() -> None:
    """Waits up to `DRAIN_SECONDS` for the queued messages to be written. Call it before `os._exit`."""
    writer = getattr(sys.stderr, "buffer", None)
    if isinstance(writer, _QueuedWriter):
        writer.drain()


class _QueuedWriter(io.RawIOBase):
    name = "<stderr>"

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        # An event in the queue is set once the messages before it have been written.
        self._queue: queue.SimpleQueue[bytes | threading.Event] = queue.SimpleQueue()
        self._dropped = 0
        threading.Thread(target=self._write_queued, name="standard error", daemon=True).start()

    def writable(self) -> bool:
        return True

    def fileno(self) -> int:
        return self._descriptor

    def write(self, message: bytes) -> int:  # type: ignore[override]
        if self._queue.qsize() < MOST_MESSAGES:
            self._queue.put(bytes(message))
        else:
            self._dropped += 1
        return len(message)

    def drain(self) -> None:
        is_drained = threading.Event()
        self._queue.put(is_drained)
        is_drained.wait(DRAIN_SECONDS)

    def _write_queued(self) -> None:
        while True:
            item = self._queue.get()
            if isinstance(item, threading.Event):
                item.set()
                continue
            self._write_fully(item)
            dropped, self._dropped = self._dropped, 0
            if dropped:
                self._write_fully(f"kvraft: dropped {dropped:,} messages while standard error was blocked\n".encode())

    def _write_fully(self, message: bytes) -> None:
        # A blocked write to the original `sys.stderr` would hold a lock that Python needs in order to exit.
        with contextlib.suppress(OSError):  # the reader is gone, or its disk is full
            while message:
                message = message[os.write(self._descriptor, message) :]
