"""Measures whether the machine was too busy to run the servers on time, in a run on the real clock.

    a process that only sleeps, 5 ms at a time --how late it woke up----------------> MachineWatch --> `RealClock.lost`
    the test's thread, which handles every message --how long it waited for a CPU -->

A correct server sleeps most of the time, so it is delayed as much as the sleeping process. A late wake-up shows that
the whole machine has paused. A long wait for a CPU shows that the machine runs too many processes; only Linux reports
that wait.
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from pathlib import Path

from labrpc.simulation.clock import Stall

_TICK_S = 0.005
_WINDOW_S = 0.25
"""Delays are summed over a window of this length: many short delays slow a server as much as a long one."""

_LEAST_S = 0.02
"""The sleeping process reports a window only if the delays in that window add up to more than this."""

_PROGRAM = f"""
import os, time
parent, now = os.getppid(), time.monotonic()
while os.getppid() == parent:
    began, ticks = now, 0  # no gap between windows: a stall there would be missed
    while (now := time.monotonic()) - began < {_WINDOW_S}:
        time.sleep({_TICK_S})
        ticks += 1
    lost = now - began - ticks * {_TICK_S}
    if lost > {_LEAST_S}:
        os.write(1, b"%d %d\\n" % (time.monotonic_ns(), lost * 1e9))
"""


class MachineWatch:
    """Measures the machine's delays from its creation until `close`.

    Args:
        origin_ns: the start of the run as a `time.monotonic_ns` value, which is comparable across processes.
    """

    def __init__(self, origin_ns: int) -> None:
        self._origin_ns = origin_ns
        self._longest = Stall(0, 0)
        self._partial_line = b""
        self._next_look_ns = 0
        self._waited_ns = _waited_ns()
        self._process = subprocess.Popen(
            [sys.executable, "-I", "-S", "-c", _PROGRAM],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,  # Ctrl-C does not reach it
        )
        assert self._process.stdout is not None
        self._pipe = self._process.stdout
        os.set_blocking(self._pipe.fileno(), False)

    def look(self) -> None:
        """Records how long the calling thread has waited for a CPU since the last sample.

        It takes at most one sample per window. Further calls do nothing.
        """
        now = time.monotonic_ns()
        if now < self._next_look_ns:
            return
        self._next_look_ns = now + round(_WINDOW_S * 1e9)
        waited_ns = _waited_ns()
        self._record(now, waited_ns - self._waited_ns)
        self._waited_ns = waited_ns

    def _record(self, at_ns: int, length_ns: int) -> None:
        if length_ns > self._longest.length_ns:
            self._longest = Stall(at_ns - self._origin_ns, length_ns)

    @property
    def lost(self) -> Stall:
        """The longest total delay within one window (a quarter of a second), and when it occurred."""
        while not self._pipe.closed:
            try:
                data = os.read(self._pipe.fileno(), 1 << 16)
            except BlockingIOError:
                break
            if not data:
                break
            *lines, self._partial_line = (self._partial_line + data).split(b"\n")
            for line in lines:
                self._record(*map(int, line.split()))
        return self._longest

    def close(self) -> None:
        """Ends the sleeping process. `lost` remains available."""
        if not self._pipe.closed:
            self._process.kill()
            self._process.wait()
            _ = self.lost
            self._pipe.close()


def _waited_ns() -> int:
    """Returns the total time that the calling thread has waited for a CPU, or 0 if the system does not report it."""
    try:
        return int(Path("/proc/thread-self/schedstat").read_text(encoding="ascii").split()[1])
    except OSError, ValueError, IndexError:
        return 0
