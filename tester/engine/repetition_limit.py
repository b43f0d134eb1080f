"""Limits the repetition of a run, in case its code never ends. A repetition that is merely slow is never stopped.

Recording makes a run several times slower, by a factor that depends on the code and on the machine. So the CPU time
counts only while the repetition stands still, and after it has taken as many steps as the first run.
"""

from __future__ import annotations

import contextlib
import time

from labrpc.virtual.clock import VirtualClock
from tester.clusters.run import Enough, Run
from tester.engine import interrupts

_LONGEST_CPU_S = 10.0


def ended_if_stuck(run: Run, *, first: Run) -> contextlib.AbstractContextManager[None]:
    """Ends `run` with `Enough` if it uses much CPU time without getting nearer to the end of the `first` run."""
    return interrupts.ended_after(run, _LONGEST_CPU_S, Enough(), clock=_StuckTime(run, _steps_of(first)).seconds)


class _StuckTime:
    """A clock that shows the CPU time since it last saw `run` take one of its first `most_steps` steps."""

    def __init__(self, run: Run, most_steps: int) -> None:
        self._run, self._most_steps = run, most_steps
        self._steps = 0
        self._advanced_at = self._cpu_s()

    def seconds(self) -> float:
        steps = min(_steps_of(self._run), self._most_steps)
        if steps > self._steps:
            self._steps, self._advanced_at = steps, self._cpu_s()
        return self._cpu_s() - self._advanced_at

    def _cpu_s(self) -> float:
        """Returns the CPU time of this process and of the child that records, if there is one."""
        recorder = self._run.code_recorder
        return time.process_time() + (recorder.child_cpu_s if recorder else 0)


def _steps_of(run: Run) -> int:
    clocks = (cluster.coordinator.clock for cluster in run.clusters)
    return sum(clock.events for clock in clocks if isinstance(clock, VirtualClock))
