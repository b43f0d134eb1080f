"""Records the operations of clients while they come in: a history file for the checker, and counts for the display.

The file has the JSON Lines format that `tester check-history` reads (model kv). A put that ended with MAYBE is written
with that result. An operation without an answer has no return time. Operations that the cluster refused had no effect,
so they are counted but not written.

To bound the memory of a long run, only three answer times are kept for each slot of 10 ms.
"""

from __future__ import annotations

import math
import threading
import time
from array import array
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from math import inf
from pathlib import Path
from typing import IO, Any, NamedTuple

import msgspec

from kvraft.load import ANSWERS, Histogram, Recorded
from tester.histories.history_file import Line, header

__all__ = ["Acknowledged", "Recording", "Second", "throughput_of"]

SLOT_SECONDS = 0.01

DELAYED_SECONDS = 0.1
"""An operation counts as delayed if it begins this much later than it was due. A timer alone is rarely so late."""

_encode = msgspec.json.Encoder().encode


class Acknowledged(NamedTuple):
    """The latest acknowledged write of a key: the version that the key got, and its value."""

    version: int
    value: str


@dataclass
class Second:
    """The statistics of one second of the run.

    Attributes:
        done: how many operations were answered in this second.
        failed: how many operations were called in this second and never answered.
        times: the durations of the answered operations, measured from when each was due to start.
        times_from_call: the same durations without the wait for a free client.
        begun: how many operations were called in this second.
        delayed: how many of those were called more than `DELAYED_SECONDS` after they were due.
        longest_wait: the most seconds that one of those waited for a free client.
    """

    done: int = 0
    failed: int = 0
    times: Histogram = field(default_factory=Histogram)
    times_from_call: Histogram = field(default_factory=Histogram)
    begun: int = 0
    delayed: int = 0
    longest_wait: float = 0.0

    def count_call(self, waited: float) -> None:
        self.begun += 1
        self.longest_wait = max(self.longest_wait, waited)
        if waited > DELAYED_SECONDS:
            self.delayed += 1


def throughput_of(seconds: Sequence[Second]) -> float:
    """Returns the mean number of answers in `seconds`, or 0 if there are none."""
    return sum(second.done for second in seconds) / max(len(seconds), 1)


class Recording:
    """Writes operations to a history file, and keeps statistics about them. Any thread may record and read.

    Attributes:
        began_at: time.monotonic() at the beginning of the run; 0.0 until `begin` is called.
        operations: the number of operations in the file.
        outcomes: the number of the load's operations with each outcome: OK, VERSION, NO_KEY, MAYBE, UNAVAILABLE,
            REFUSED. The puts that create the keys before the run are left out, here and in `seconds`.
        acknowledged: the latest acknowledged write of each key.
        seconds: the statistics of each second since `began_at`, in order.
    """

    def __init__(self, path: Path) -> None:
        self.path, self.began_at = path, 0.0
        self._mu = threading.Lock()
        self._origin = time.monotonic()
        self.operations = 0
        self.outcomes: Counter[str] = Counter()
        self.acknowledged: dict[str, Acknowledged] = {}
        self.seconds: list[Second] = []
        self._file: IO[bytes] = open(path, "wb", buffering=1 << 20)  # noqa: SIM115 - closed by `close`
        self._file.write(header("kv", "ns").encode())
        # Operations that ended before `begin`, as the arguments of `_count`. They are counted once it is called.
        self._early: list[tuple[str, float, float, float | None]] = []
        # For each slot: the first and the last answer in it, and the earliest answer to an operation called in it.
        self._first, self._last, self._earliest = array("d"), array("d"), array("d")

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
        called = called_at - self.began_at
        if called < 0:
            return  # it created a key, before the run
        self.outcomes[outcome] += 1
        self._second(called).count_call(waited=called_at - due_at)
        if returned_at is None:
            self._second(called).failed += 1
            return
        returned = returned_at - self.began_at
        second = self._second(returned)
        second.done += 1
        second.times.add(returned_at - due_at)
        second.times_from_call.add(returned_at - called_at)
        slot = int(returned / SLOT_SECONDS)
        while len(self._first) <= slot:
            self._first.append(inf)
            self._last.append(-inf)
            self._earliest.append(inf)
        self._first[slot] = min(self._first[slot], returned)
        self._last[slot] = max(self._last[slot], returned)
        slot = int(called / SLOT_SECONDS)
        self._earliest[slot] = min(self._earliest[slot], returned)

    def _second(self, at: float) -> Second:
        while len(self.seconds) <= int(at):
            self.seconds.append(Second())
        return self.seconds[int(at)]

    def gap(self, begin: float, end: float) -> float:
        """Returns the length in seconds of the longest period without an answer that overlaps [begin, end]."""
        first, last = self._first, self._last
        index = min(int(begin / SLOT_SECONDS), len(first) - 1)
        before = 0.0
        for slot in range(index, -1, -1):
            found = last[slot] if last[slot] <= begin else first[slot] if first[slot] <= begin else -inf
            if found > -inf:
                before = found
                break
        longest = 0.0
        for slot in range(max(index, 0), len(first)):
            for at in (first[slot], last[slot]):
                if before < at < inf:
                    longest = max(longest, at - before)
                    before = at
                    if at > end:
                        return longest
        return max(longest, end - before)

    def next_answer(self, at: float) -> float | None:
        """Returns how many seconds after `at` the cluster first answered a new operation, or None if it never did.

        An operation is new if it was called after `at`.
        """
        earliest = self._earliest
        least = inf
        for slot in range(int(at / SLOT_SECONDS) + 1, len(earliest)):
            least = min(least, earliest[slot])
            if (slot + 1) * SLOT_SECONDS > least:
                break
        return None if least == inf else least - at

    def second(self, number: int) -> Second:
        """Returns the statistics of second `number` of the run. They are empty for a second not yet recorded."""
        return self.seconds[number] if number < len(self.seconds) else Second()

    def between(self, begin: float, end: float) -> list[Second]:
        """Returns the statistics of the whole seconds in [begin, end]."""
        return [self.second(number) for number in range(math.ceil(begin), int(end))]

    def close(self) -> None:
        """Writes the rest of the file, and closes it. It may be called twice."""
        with self._mu:
            self._file.close()


_NOTHING = Acknowledged(0, "")
