"""Records the operations of clients while they come in: a history file for the checker, and counts for the display.

The file has the JSON Lines format that `tester check-history` reads (model kv). A put that ended with MAYBE is written
with that result. An operation without an answer has no return time. Operations that the cluster refused had no effect,
so they are counted but not written.
"""

from __future__ import annotations

import threading
import time
from pathlib import Path
from typing import IO, Any, NamedTuple

import msgspec

from kvraft.load import ANSWERS, Recorded
from tester.histories.history_file import Line, header
from tester.load.load_statistics import LoadStatistics

_encode = msgspec.json.Encoder().encode


class Acknowledged(NamedTuple):
    """The latest acknowledged write of a key: the version that the key got, and its value."""

    version: int
    value: str


class Recording(LoadStatistics):
    """Writes operations to a history file, and keeps statistics about them. Any thread may record and read.

    The statistics leave out the puts that create the keys before the run.

    Attributes:
        began_at: time.monotonic() at the beginning of the run; 0.0 until `begin` is called.
        operations: the number of operations in the file.
        acknowledged: the latest acknowledged write of each key.
    """

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.path, self.began_at = path, 0.0
        self._mu = threading.Lock()
        self._origin = time.monotonic()
        self.operations = 0
        self.acknowledged: dict[str, Acknowledged] = {}
        self._file: IO[bytes] = open(path, "wb", buffering=1 << 20)  # noqa: SIM115 - closed by `close`
        self._file.write(header("kv", "ns").encode())
        # Operations that ended before `begin`, as the arguments of `_count`. They are counted once it is called.
        self._early: list[tuple[str, float, float, float | None]] = []

    def begin(self, at: float) -> None:
        """Sets the start of the run to `at`, a time.monotonic() value, and counts the operations recorded so far."""
        with self._mu:
            self.began_at = at
            early, self._early = self._early, []
            for arguments in early:
                self._count(*arguments)

    def add(self, operation: Recorded, client: int | str | None = None, *, is_counted: bool = True) -> None:
        """Records an operation that has ended.

        Args:
            client: the client's name in the history. The default is `operation.client`.
            is_counted: whether the operation belongs to the load, and is included in the statistics.
        """
        with self._mu:
            self._add(operation, client, is_counted)

    def _add(self, operation: Recorded, client: int | str | None, is_counted: bool) -> None:
        asked: dict[str, Any]
        if operation.kind == "get":
            value, version, outcome = operation.result
            asked = {"op": "get", "key": operation.key}
            answer: dict[str, Any] | None = {"err": outcome, "value": value, "version": version}
        else:
            value, version = operation.arguments
            outcome = operation.result
            asked = {"op": "put", "key": operation.key, "value": value, "version": version}
            answer = {"err": outcome}
            if outcome == "OK" and version >= self.acknowledged.get(operation.key, _NOTHING).version:
                self.acknowledged[operation.key] = Acknowledged(version + 1, value)
        returned = operation.returned_at
        if outcome not in ANSWERS or returned is None:
            answer = returned = None
        if is_counted:
            due = operation.called_at if operation.due_at is None else operation.due_at
            self._count(outcome, due, operation.called_at, returned)
        if outcome == "REFUSED":
            return
        self.operations += 1
        call = int((operation.called_at - self._origin) * 1e9)
        end = None if returned is None else int((returned - self._origin) * 1e9)
        line = Line(operation.client if client is None else client, call, end, asked, answer)
        self._file.write(_encode(line) + b"\n")

    def _count(self, outcome: str, due_at: float, called_at: float, returned_at: float | None) -> None:
        if not self.began_at:
            self._early.append((outcome, due_at, called_at, returned_at))
            return
        if called_at < self.began_at:
            return  # it created a key, before the run
        returned = None if returned_at is None else returned_at - self.began_at
        self.count(outcome, due_at - self.began_at, called_at - self.began_at, returned)

    def close(self) -> None:
        """Writes the rest of the file, and closes it. It may be called twice."""
        with self._mu:
            self._file.close()


_NOTHING = Acknowledged(0, "")
