"""Keeps what hosts print, annotate and write into files, in a bounded amount of memory.

    an incarnation's first MiB --> the journal          a host's last MiB --> `with_last_output`, for reports

A journal cannot forget an event, because verdicts refer to events by their numbers. So the later output waits here.

Of a long file, only the beginning and the end are kept too. A host accepts at most 1 MiB of output in 0.1 s of virtual
time. During grading, only an incarnation's first MiB of output and files together is kept.
"""

from __future__ import annotations

import heapq
from bisect import bisect_left
from collections import Counter, defaultdict, deque
from collections.abc import Callable
from operator import itemgetter

from labrpc.wire import frames
from labrpc.wire.journal import Annotated, AnnotationEnded, Journal, Printed

_Output = Printed | Annotated | AnnotationEnded
_FileKey = tuple[str, int, str]
_GAP = b"\n(some output is left out here)\n"


class _Tail:
    """The latest output of one host. Each event comes with the journal's length at that time, and a serial number."""

    def __init__(self) -> None:
        self.events: deque[tuple[int, int, _Output]] = deque()
        self.size = self.dropped = 0


class HostOutput:
    """The output of one run's hosts.

    Args:
        limit: how many bytes are kept of the beginning, and of the end.
        keeps_the_end: if False, the hosts themselves fall silent at the limit.
    """

    def __init__(self, journal: Journal, limit: int, *, keeps_the_end: bool) -> None:
        self._journal, self.limit, self.keeps_the_end = journal, limit, keeps_the_end
        self.on_line: Callable[[Printed], None] | None = None
        """Called with every printed line, even if it is not kept."""
        self.files: dict[_FileKey, bytearray] = {}
        """Copies of the files that hosts have written, by (host, incarnation, path)."""
        self._cut = Counter[_FileKey]()
        """By how many bytes each copy is shorter than its file."""
        self._used = Counter[tuple[str, int]]()
        self._tails: dict[str, _Tail] = defaultdict(_Tail)
        self._count = 0
        self._merged = journal
        self._merged_at = 0, 0

    def add(self, event: _Output, incarnation: int) -> None:
        if self.on_line is not None and type(event) is Printed:
            self.on_line(event)
        if type(event) is not AnnotationEnded:
            self._used[event.host, incarnation] += _size(event)
        if not self.keeps_the_end or self._used[event.host, incarnation] <= self.limit:
            self._journal.append(event)
            return
        tail = self._tails[event.host]
        self._count += 1
        tail.events.append((len(self._journal), self._count, event))
        tail.size += _size(event)
        while tail.size > self.limit and len(tail.events) > 1:
            tail.size -= _size(tail.events.popleft()[2])
            tail.dropped += 1

    def change_file(self, key: _FileKey, change: frames.FileChange) -> None:
        if change.offset < 0:
            self.files.pop(key, None)
            del self._cut[key]
            return
        copy, offset = self.files.setdefault(key, bytearray()), change.offset
        if offset >= self.limit:
            offset -= self._cut[key]
            if offset < self.limit:  # that part is left out
                return
        copy[offset : offset + len(change.data)] = change.data
        if (length := len(copy)) > 3 * self.limit:
            copy[self.limit : -self.limit] = _GAP
            self._cut[key] += length - len(copy)

    def with_last_output(self) -> Journal:
        """Returns the journal with each host's last output in its place. Its hash is the same, but see `renumbered`."""
        if self._tails and self._merged_at != (len(self._journal), self._count):
            self.close()
            self._merged, self._merged_at = Journal(), (len(self._journal), self._count)
            for _, event in heapq.merge(enumerate(self._journal, 1), self._late(), key=itemgetter(0)):
                self._merged.append(event)
        return self._merged

    def renumbered(self, event: int) -> int:
        """Returns the number that an event of the run's journal has in `with_last_output()`."""
        number = event
        for tail in self._tails.values():
            earlier = bisect_left(tail.events, event, key=itemgetter(0))
            number += earlier
            if earlier and tail.dropped:
                number += 1  # the line that says how many lines are left out
        return number

    def _late(self) -> list[tuple[int, _Output]]:
        late: list[tuple[int, int, _Output]] = []
        for host, tail in self._tails.items():
            if tail.dropped:
                place, count, first = tail.events[0]
                late.append(
                    (place, count, Printed(first.at, host, "", f"({tail.dropped:,} earlier lines are left out)"))
                )
            late += tail.events
        return [(place, event) for place, _, event in sorted(late, key=itemgetter(1))]

    def close(self) -> None:
        """Frees the journal that `with_last_output` has made."""
        if self._merged is not self._journal:
            self._merged.close()


def _size(event: _Output) -> int:
    return max(len(getattr(event, "text", "")) + 1, frames.LEAST_OUTPUT)
