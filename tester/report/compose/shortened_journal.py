"""Shortens a journal that would take too long to open. The beginning and the end of the run are kept.

    journal --> first events | middle events with a lasting effect | a note on what is left out | last events

A server that sends in an endless loop can write hundreds of megabytes of near-identical messages before its run is
stopped. The shortened journal is an ordinary journal. It has fewer events, so its hash differs from the run's.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from typing import Any

import msgspec

from labrpc.wire.journal import (
    Annotated,
    AnnotationEnded,
    Booted,
    Controlled,
    Delivered,
    Dropped,
    Event,
    Faulted,
    Journal,
    Reported,
    Returned,
    Sent,
    Stopped,
)
from tester.trace.run_elements import LEFT_OUT

_LASTING = (Booted, Stopped, Faulted, Controlled, Returned, Reported)
"""These events change which hosts are up, cut off or busy. They are kept even in the middle of the journal."""

_decode = msgspec.msgpack.Decoder[Any](Event).decode


def shortened(journal: Journal, most_bytes: int) -> Journal:
    """Returns a journal of at most `most_bytes`, which is `journal` itself if that is short enough.

    Otherwise the first events get a quarter of the bytes, and the last events get half. A `Reported` event of kind
    `LEFT_OUT` marks the gap; docs/journal.md describes it.
    """
    events = journal.encoded()
    first = [_decode(data) for data in _up_to(most_bytes // 4, events)]
    still_open = _OpenEvents(first)
    middle, last = _Latest(most_bytes // 4), _Latest(most_bytes // 2)
    begin, left_out = None, 0
    for data in events:
        for earlier in last.add(data):
            event = _decode(earlier)
            is_kept = isinstance(event, _LASTING) or still_open.is_ended_by(event)
            dropped = middle.add(earlier) if is_kept else [earlier]
            left_out += len(dropped)
            if dropped and begin is None:
                begin = _decode(dropped[0]).at
    if begin is None:
        return journal
    end = [_decode(data) for data in last.kept]
    text = f"{left_out:,} events from {begin / 1e9:.4f} s to {end[0].at / 1e9:.4f} s are left out"
    note = Reported(end[0].at, "", LEFT_OUT, text, "", str(begin))
    short = Journal(spill_bytes=2 * most_bytes)  # so that it needs no file, which somebody would have to close
    for event in (*first, *map(_decode, middle.kept), note, *end):
        short.append(event)
    return short


def _up_to(most_bytes: int, events: Iterator[bytes]) -> Iterator[bytes]:
    taken = 0
    while taken < most_bytes and (data := next(events, None)) is not None:
        taken += len(data)
        yield data


class _Latest:
    """A buffer of the latest events, limited to `most_bytes`. It always keeps the newest event, however large."""

    def __init__(self, most_bytes: int) -> None:
        self.kept: deque[bytes] = deque()
        self._most, self._bytes = most_bytes, 0

    def add(self, data: bytes) -> list[bytes]:
        """Adds an event, and returns the old events that were evicted to make room."""
        self.kept.append(data)
        self._bytes += len(data)
        dropped = []
        while self._bytes > self._most and len(self.kept) > 1:
            dropped.append(self.kept.popleft())
            self._bytes -= len(dropped[-1])
        return dropped


class _OpenEvents:
    """Tracks the messages and annotations that begin in the events `first`, and have not ended yet."""

    def __init__(self, first: Iterable[Any]) -> None:
        self._begun: set[tuple[str, int]] = set()
        for event in first:
            if isinstance(event, Sent):
                self._begun.add(("", event.message))
            elif isinstance(event, Annotated) and event.number:
                self._begun.add((event.host, event.number))
            else:
                self.is_ended_by(event)

    def is_ended_by(self, event: Any) -> bool:
        """Returns whether `event` ends a tracked message or annotation, and if so stops tracking it."""
        if isinstance(event, Delivered | Dropped):
            key = ("", event.message)
        elif isinstance(event, AnnotationEnded):
            key = (event.host, event.number)
        else:
            return False
        if key not in self._begun:
            return False
        self._begun.remove(key)
        return True
