"""Stalls threads at given lines of the code under test, or a few steps later. A hunt aims these stalls at races.

    if bid > self.highest:           the racing line
        self.highest = bid           a stall does harm here, between the check and the act

The ledger pins these stalls to their threads like any other. So a recorded or shrunk run replays without the lines.
"""

from __future__ import annotations

import ast
import functools
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any

from labrpc.base.random_streams import Streams
from labrpc.compiler.bundle import CodeBundle
from labrpc.virtual.scheduler import Scheduler
from labrpc.wire.frames import StalledLine

_LONGEST_NS = 30_000_000
"""The longest stall. Ordinary seeded stalls can be as long, so every test tolerates it."""
_WINDOWS = (4, 12, 36)
"""For how many steps after the line a thread may still stall. The seed picks one of these windows."""
_GAPS = (2, 5, 12)
"""One in n steps of the window stalls, and the seed picks n from these.

If every step stalled, all threads would be delayed alike, and would keep their order.
"""


class LineStalls:
    """Replaces a host's preemption points with ones that stall threads at `line`, or shortly after it.

    Args:
        storm_ns: returns the length of the stalls that a storm currently injects on this host. The judge tolerates a
            stall of that length if the thread holds no lock.
    """

    def __init__(
        self, host: Scheduler, streams: Streams, bundle: CodeBundle, line: StalledLine, storm_ns: Callable[[], int]
    ) -> None:
        self._host, self._files, self._storm_ns = host, bundle.files, storm_ns
        self._path = next((path for path, short in bundle.files.items() if short == line.file), "")
        self._lines = _lines_of_points(bundle.sources.get(self._path, ""), line.line)
        self._draw = streams.stream(f"stall/line/{line.variant}").draw
        self._gap, self._window = _GAPS[self._draw(len(_GAPS))], _WINDOWS[self._draw(len(_WINDOWS))]
        self._passed: dict[int, tuple[int, int]] = {}
        """For each thread, by number: its `parks` when it passed the line, and its steps since then."""

    def builtins(self) -> dict[str, Callable[..., Any]]:
        """Returns the functions that instrumented code calls at its preemption points."""
        host = self._host

        def step(value: Any = True) -> Any:
            host.left -= 1
            if (length := self._length_at(sys._getframe(1))) or host.left < 0:
                host.slow_step(length)
            return value

        def at_variable(is_guarded: bool, value: Any = None) -> Any:
            host.at_variable(is_guarded, self._length_at(sys._getframe(1)))
            return value

        return {"__step__": step, "__stepped__": step, "__at_variable__": at_variable}

    def _length_at(self, frame: FrameType) -> int:
        """Returns how long the running thread stalls at the preemption point in `frame`, in ns (0 for no stall)."""
        thread = self._host.current
        if thread is None or thread.atomic or self._host.untimed_depth:
            return 0
        parks, steps = self._passed.pop(thread.ident, (-1, 0))
        if parks != thread.parks or steps == self._window:
            while frame.f_code.co_filename not in self._files and frame.f_back:  # the race detector may wrap `step`
                frame = frame.f_back
            if frame.f_lineno not in self._lines or frame.f_code.co_filename != self._path:
                return 0
            steps = 0
        self._passed[thread.ident] = thread.parks, steps + 1
        if self._draw(self._gap):
            return 0
        if not thread.locks_held and self._storm_ns() > _LONGEST_NS:
            return self._draw(self._storm_ns())
        length = self._draw(_LONGEST_NS)
        return length if self._host.afford(length) else 0


@functools.lru_cache(maxsize=64)
def _lines_of_points(source: str, line: int) -> frozenset[int]:
    """Returns the line numbers at which a preemption point counts as being at `line`.

    A statement's preemption point is on its first line. The next statement counts too, because some statements have no
    point, and a loop header has one only before the first iteration.
    """
    starts = [node.lineno for node in ast.walk(ast.parse(source.removeprefix("\ufeff"))) if isinstance(node, ast.stmt)]
    first = max((start for start in starts if start <= line), default=line)
    return frozenset(range(first, min((start for start in starts if start > line), default=line) + 1))
