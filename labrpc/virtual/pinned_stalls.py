"""Pins each stall and each turn to its thread, so that a replay can repeat it. A turn lets a thread overtake others.

    host/1/2/stall/Raft.request_vote#7.0, number 41, value 3100000
    server 1, incarnation 2: its 8th thread of that name stalls for 3.1 ms after 41 steps, before it first blocks

    host/1/2/stall/ticker#0.5/lock, number 2, value 900000
    the 1st thread named ticker stalls for 0.9 ms before it takes the 2nd lock after its 5th wait; see `may_stall`

    host/1/2/stall/ask#3.1/variable, number 2, value 900000
    the same at the 2nd preemption point of a closure or global variable; see `at_variable`

    host/1/2/turn/ticker#0.5, number 1, value 2
    the 1st thread named ticker overtakes 2 ready threads when it first becomes ready after its 5th wait

A seeded run draws the number of steps between two stalls, counted over all threads. Once shrinking has removed
something from the run, the same count would end elsewhere in the code. A pin counts the steps of a single thread, so it
usually stays at the same place.
"""

from __future__ import annotations

from collections.abc import Sequence

from labrpc.base.random_streams import Streams
from labrpc.machine.green_thread import GreenThread

AT_LOCK = "/lock"
AT_VARIABLE = "/variable"

_FAR = 1 << 30


def pin_of(streams: Streams, thread: GreenThread) -> str:
    """Returns the name of the stream that holds `thread`'s stalls until its next wait.

    Draw n is the stall at step n.
    """
    return f"{streams.path}/stall/{thread.anchor}.{thread.parks}"


def pin_at(streams: Streams, thread: GreenThread, place: str) -> tuple[str, int]:
    """Returns the stream name and the draw number that identify a stall of `thread` at its current position.

    `place` is `AT_LOCK`, `AT_VARIABLE`, or "" for an ordinary preemption point.
    """
    number = thread.meetings if place == AT_LOCK else thread.variable_uses if place else thread.cpu_steps
    return pin_of(streams, thread) + place, number


def turn_of(streams: Streams, thread: GreenThread) -> str:
    """Returns the name of the stream that holds `thread`'s turns until its next wait. `thread.turns` is the draw."""
    return f"{streams.path}/turn/{thread.anchor}.{thread.parks}"


class TurnPins:
    """The pinned turns of a host, read from the overrides of its `streams`.

    A pin lets a thread overtake other ready threads. Otherwise they run first come, first served.
    """

    def __init__(self, streams: Streams) -> None:
        self._streams = streams
        self._pins = {
            (stream, number): count
            for stream, number, count in streams.overrides()
            if stream.startswith(f"{streams.path}/turn/") and count > 0
        }

    def __bool__(self) -> bool:
        return bool(self._pins)

    def overtaken(self, thread: GreenThread, ready: Sequence[GreenThread]) -> int:
        """Returns how many threads at the end of `ready` the newly ready `thread` overtakes."""
        wanted = self._pins.get((turn_of(self._streams, thread), thread.turns), 0)
        count = 0
        while count < min(wanted, len(ready)) and not ready[-1 - count].atomic:
            count += 1
        return count


class StallPins:
    """The pinned stalls of a host, read from the overrides of its `streams`. They replace its random stalls."""

    def __init__(self, streams: Streams) -> None:
        self._streams = streams
        self._pins: dict[str, dict[int, int]] = {}
        for stream, step, length in streams.overrides():
            if stream.startswith(f"{streams.path}/stall/") and length > 0:
                self._pins.setdefault(stream, {})[step] = length

    def steps_to_next(self, thread: GreenThread | None) -> int:
        """Returns how many preemption points `thread` will pass before its next pinned stall."""
        pins = self._of(thread)
        return max(0, min(pins) - thread.cpu_steps - 1) if pins and thread is not None else _FAR

    def take(self, thread: GreenThread) -> int:
        """Removes the stall that is due for `thread` at this step and returns its length in ns, or 0 if none is due."""
        pins = self._of(thread)
        if not pins or (step := min(pins)) > thread.cpu_steps:
            return 0
        return pins.pop(step)

    def take_at(self, thread: GreenThread, place: str) -> int:
        """Returns how long `thread` stalls before the lock or variable that it is about to use, in ns (0 if not)."""
        if not self._pins:
            return 0
        stream, number = pin_at(self._streams, thread, place)
        return self._pins.get(stream, {}).get(number, 0)

    def _of(self, thread: GreenThread | None) -> dict[int, int] | None:
        return self._pins.get(pin_of(self._streams, thread)) if self._pins and thread is not None else None
