"""Finds which clerk held which lock of a lock service, and when.

A hold lasts from the return of the clerk's `acquire` to its call of `release`. If two clerks hold a lock at the same
time, both holds record the overlap.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from labrpc.base.host_names import is_clerk
from tester.trace.run_elements import Call, RunTrace


@dataclass(slots=True)
class Hold:
    """A period in which `clerk` held `lock`, from `start` to `end` in ns.

    Attributes:
        order, end_order: the journal's numbers of the events at `start` and at `end`.
        released: whether the clerk released the lock. Otherwise it held the lock to the end of the run.
        others: the clerks that already held the lock at `start`.
        others_since: the journal's numbers of the events at which those clerks acquired it.
        shared: (start, end) in ns of the time in which another clerk also held the lock, or None if none did.
    """

    clerk: str
    lock: Any
    start: int
    end: int
    order: int
    end_order: int
    released: bool = False
    others: tuple[str, ...] = ()
    shared: tuple[int, int] | None = None
    others_since: tuple[int, ...] = ()


class _Change(NamedTuple):
    """The return of an `acquire` or the call of a `release`, at `at` ns and as event `order`."""

    order: int
    at: int
    call: Call


def holds_of(trace: RunTrace) -> list[Hold]:
    """Returns all holds of a run, in the order in which they began."""
    holds: list[Hold] = []
    held: list[Hold] = []
    for change in sorted(_changes(trace), key=lambda change: change.order):
        if change.call.name == "release":
            _release(change, held)
            continue
        (lock,) = change.call.args
        hold = Hold(change.call.host, lock, change.at, trace.end, change.order, trace.events)
        others = [other for other in held if other.lock == lock]
        hold.others = tuple(other.clerk for other in others)
        hold.others_since = tuple(other.order for other in others)
        holds.append(hold)
        held.append(hold)
    while held:
        _end(held.pop(), trace.end, trace.events, held)
    return holds


def _changes(trace: RunTrace) -> Iterator[_Change]:
    """Yields the changes of holders. A clerk's call counts only if it has one argument, which names the lock."""
    for call in trace.calls:
        if not is_clerk(call.host) or len(call.args) != 1:
            continue
        if call.name == "acquire" and call.end is not None:
            yield _Change(call.end_order, call.end, call)
        elif call.name == "release":
            yield _Change(call.order, call.start, call)


def _release(change: _Change, held: list[Hold]) -> None:
    """Ends the clerk's holds of the lock that `change` releases, and removes them from `held`."""
    (lock,) = change.call.args
    for hold in [other for other in held if (other.clerk, other.lock) == (change.call.host, lock)]:
        held.remove(hold)
        _end(hold, change.at, change.order, held)
        hold.released = True


def _end(hold: Hold, at: int, order: int, held: list[Hold]) -> None:
    """Ends `hold` at the time `at`. Records its overlap with each hold of the same lock that is still in `held`."""
    hold.end, hold.end_order = at, order
    for other in held:
        if other.lock == hold.lock:
            both = max(hold.start, other.start), at
            for sharer in (hold, other):
                start, end = sharer.shared or both
                sharer.shared = min(start, both[0]), max(end, both[1])
