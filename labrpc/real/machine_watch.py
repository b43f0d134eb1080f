"""Tells whether the machine had time for the servers of a run on the real clock.

    a process that only sleeps, 5 ms at a time --how late it woke up----------------> MachineWatch --> `RealClock.lost`
    the test's thread, which handles every message --how long it waited for a CPU -->

A correct server sleeps most of the time, and so does that process: what it loses, such a server loses, too. It shows a
machine that stands still as a whole. The other figure, which only Linux has, shows one that is shared with too many.
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from pathlib import Path

from labrpc.simulation.clock import Stall

__all__ = ["MachineWatch"]

_TICK_S = 0.005
_WINDOW_S = 0.25
"""Losses are added up over so long: many short ones delay a server as one long one does."""

_LEAST_S = 0.02
"""A loss that is worth a line."""

_CAN_POLL = hasattr(os, "set_blocking")
"""False on Windows before Python 3.12."""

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
    """Watches from now on, until it is closed.

    Args:
        origin_ns: the run's beginning by `time.monotonic_ns`, which is the same in all processes.
    """

    def __init__(self, origin_ns: int) -> None:
        self._origin_ns = origin_ns
        self._longest = Stall(0, 0)
        self._rest = b""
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
        if _CAN_POLL:
            os.set_blocking(self._pipe.fileno(), False)

    def look(self) -> None:
        """Adds what the calling thread had to wait for a processor since the last look, if that was a window ago."""
        now = time.monotonic_ns()
        if now < self._next_look_ns:
            return
        self._next_look_ns = now + round(_WINDOW_S * 1e9)
        waited_ns = _waited_ns()
        self._note(now, waited_ns - self._waited_ns)
        self._waited_ns = waited_ns

    def _note(self, at_ns: int, length_ns: int) -> None:
        if length_ns > self._longest.length_ns:
            self._longest = Stall(at_ns - self._origin_ns, length_ns)

    @property
    def lost(self) -> Stall:
        """The most time that the machine took from a process in a quarter of a second, and when."""
        while not self._pipe.closed and (_CAN_POLL or self._process.returncode is not None):
            try:
                data = os.read(self._pipe.fileno(), 1 << 16)
            except BlockingIOError:
                break
            if not data:
                break
            *lines, self._rest = (self._rest + data).split(b"\n")
            for line in lines:
                self._note(*map(int, line.split()))
        return self._longest

    def close(self) -> None:
        """Ends the process. `lost` still says what it found."""
        if not self._pipe.closed:
            self._process.kill()
            self._process.wait()
            _ = self.lost
            self._pipe.close()


def _waited_ns() -> int:
    """How long the calling thread has been ready to run, and did not; 0 where the system does not tell."""
    try:
        return int(Path("/proc/thread-self/schedstat").read_text(encoding="ascii").split()[1])
    except (OSError, ValueError, IndexError):
        return 0
