"""`time` as server code on a host sees it: virtual time, in UTC.

Every run begins at `EPOCH_NS`. From there the host's own clock counts, with its skew and drift.
"""

from __future__ import annotations

import calendar
import operator
import time as real_time
from time import struct_time
from types import SimpleNamespace
from typing import Any

from labrpc.machine.green_thread import SLEEPS
from labrpc.machine.kernel import Kernel
from labrpc.machine.virtual_stdlib.wait_queues import TIMEOUT_MAX, deadline_after

EPOCH_NS = 1_700_000_000 * 1_000_000_000
"""The value of `time.time_ns()` when a run begins: 2023-11-14T22:13:20Z."""

_YIELD_STEPS = 100
"""The CPU time of `sleep(0)`, in preemption points. It is high, so that a loop around it soon counts as a spin."""

_CLOCKS = {name: getattr(real_time, name) for name in dir(real_time) if name.startswith("CLOCK_")}
_WALL_CLOCKS = {_CLOCKS[name] for name in ("CLOCK_REALTIME", "CLOCK_TAI") if name in _CLOCKS}


class HostTime:
    """The functions of one host's `time` module.

    They are bound methods so that they behave like the real built-in functions: if a class stores one as an attribute,
    it does not get the instance as an extra argument.
    """

    def __init__(self, host: Kernel) -> None:
        self._host = host

    def monotonic_ns(self) -> int:
        return self._host.monotonic_ns()

    def monotonic(self) -> float:
        return self._host.monotonic_ns() / 1e9

    # CPU time is the same as the clock: while a thread runs, only its preemption points advance time.
    perf_counter = process_time = thread_time = monotonic
    perf_counter_ns = process_time_ns = thread_time_ns = monotonic_ns

    def time_ns(self) -> int:
        return EPOCH_NS + self._host.monotonic_ns()

    def time(self) -> float:
        return (EPOCH_NS + self._host.monotonic_ns()) / 1e9

    def clock_gettime_ns(self, clock: int, /) -> int:
        return self.time_ns() if clock in _WALL_CLOCKS else self.monotonic_ns()

    def clock_gettime(self, clock: int, /) -> float:
        return self.clock_gettime_ns(clock) / 1e9

    def clock_getres(self, clock: int, /) -> float:
        return 1e-9

    def get_clock_info(self, name: str, /) -> SimpleNamespace:
        if name not in ("monotonic", "perf_counter", "process_time", "thread_time", "time"):
            raise ValueError("unknown clock")
        wall = name == "time"
        return SimpleNamespace(implementation="virtual", monotonic=not wall, adjustable=wall, resolution=1e-9)

    def sleep(self, seconds: float, /) -> None:
        """Blocks for `seconds`. With 0, lets the host's other threads run first.

        Raises:
            ValueError: `seconds` is negative or NaN.
            OverflowError: `seconds` exceeds 292 years.
        """
        length = seconds if isinstance(seconds, float) else operator.index(seconds)
        if length != length:
            raise ValueError("Invalid value NaN (not a number)")
        if length < 0:
            raise ValueError("sleep length must be non-negative")
        if length > TIMEOUT_MAX:
            raise OverflowError("timestamp too large to convert to C PyTime_t")
        host = self._host
        if not length:
            host.on_zero_wait("sleep", 0)
            host.charge(_YIELD_STEPS)
            host.slow_step()
            host.yield_now()
            return
        deadline = deadline_after(host, length)
        while host.park(deadline, SLEEPS) and host.clock() < deadline:
            pass

    def gmtime(self, seconds: float | None = None, /) -> struct_time:
        return real_time.gmtime(self.time() if seconds is None else seconds)

    localtime = gmtime

    def mktime(self, moment: Any, /) -> float:
        return float(calendar.timegm(tuple(moment)))

    def asctime(self, moment: Any = None, /) -> str:
        return real_time.asctime(self.gmtime() if moment is None else moment)

    def ctime(self, seconds: float | None = None, /) -> str:
        return real_time.asctime(self.gmtime(seconds))

    def strptime(self, text: str, layout: str = "%a %b %d %H:%M:%S %Y", /) -> struct_time:
        return real_time.strptime(text, layout)  # called from this module, the C code imports the real _strptime

    def strftime(self, layout: str, moment: Any = None, /) -> str:
        return real_time.strftime(layout, self.gmtime() if moment is None else moment)


_FUNCTIONS = [name for name in dir(HostTime) if not name.startswith("_")]


def namespace(host: Kernel) -> dict[str, Any]:
    functions = HostTime(host)
    contents = {name: getattr(functions, name) for name in _FUNCTIONS}
    contents.update(_CLOCKS, struct_time=struct_time)
    contents.update(altzone=0, daylight=0, timezone=0, tzname=("UTC", "UTC"))
    return contents
