"""Finds the line that blocks a host's `asyncio` event loop, or keeps it spinning. Monitoring does not affect the run.

A loop is blocked if a task or a callback waits in any other way than with `await`. Two waits do not count:

- A wait for the disk. A server must save before it answers, and nothing else may happen in between.
- A wait for a lock whose owner is not waiting itself. Even `Queue.put_nowait` and `logging` take such locks.
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from labrpc.machine import diagnosis
from labrpc.machine.coroutines import BLOCKED_LOOP, blocked_loop, next_site
from labrpc.machine.green_thread import FOR_THE_DISK, STALLED, GreenThread
from labrpc.machine.kernel import Kernel

_UNWATCHED_TURNS = 100
"""How many iterations a loop may run without waiting before the monitor starts to count what runs in it."""

_SPINNING_TURNS = 10_000
"""A line is reported as spinning once it has run in this many iterations, during which the loop never waited."""

SPIN_REMEDY = "await an asyncio.Event, or sleep longer than 0 s, in the code that spins"
_SPINNING = f"the event loop has run {_SPINNING_TURNS:,} times without waiting; {SPIN_REMEDY}"


class _Busy:
    """Counts the iterations (turns) of an event loop since it last waited for an event.

    Attributes:
        sites: for each file:line, the number of iterations in which a task or a callback resumed there.
        cpu_steps: the `cpu_steps` of the loop's thread when the current iteration began.
    """

    def __init__(self) -> None:
        self.turns = self.cpu_steps = 0
        self.sites: Counter[str] = Counter()


class LoopMonitor:
    """Watches all event loops of one host."""

    def __init__(self, host: Kernel) -> None:
        self._host = host
        self._loops: dict[GreenThread, _Busy] = {}

    def begin_turn(self, thread: GreenThread, ready: Any) -> None:
        """Called when the loop on `thread` begins an iteration, with the handles that are ready to run."""
        busy = self._loops.get(thread) or self._loops.setdefault(thread, _Busy())
        busy.turns += 1
        busy.cpu_steps = thread.cpu_steps
        if busy.turns <= _UNWATCHED_TURNS:
            return
        for site in sorted({next_site(self._host, handle) for handle in ready} - {""}):
            busy.sites[site] += 1
            if busy.sites[site] == _SPINNING_TURNS:
                self._host.warn("spinning-task", lambda: _SPINNING, site)

    def spinning_site(self, thread: GreenThread) -> str:
        """Returns the file:line that keeps the event loop on `thread` busy.

        Returns "" if the thread runs no loop, or if it is stuck within a single iteration.
        """
        busy = self._loops.get(thread)
        if busy is None or not busy.sites or busy.cpu_steps < thread.cpu_steps / 2:
            return ""
        return busy.sites.most_common(1)[0][0]

    def before_wait(self, thread: GreenThread) -> None:
        """Called before `thread` waits.

        Checks whether that blocks an event loop: its own, or one that needs its lock.
        """
        for loop_thread in list(self._loops):
            if loop_thread.ident not in self._host.threads:
                del self._loops[loop_thread]
            elif loop_thread is thread or (loop_thread.wanted_lock is not None and thread.locks_held):
                self._examine(loop_thread)

    def _examine(self, thread: GreenThread) -> None:
        host, chain = self._host, [thread]
        while (lock := chain[-1].wanted_lock) is not None and not lock.is_signal and lock.owner not in chain:
            if lock.owner is None:
                return
            chain.append(lock.owner)
        last = chain[-1]
        is_waiting = last is host.current or last.parked
        if not is_waiting or last.waits_for in (FOR_THE_DISK, STALLED):
            return
        self._loops[thread] = _Busy()
        if found := blocked_loop(host, diagnosis.top_frame(thread)):
            host.warn(BLOCKED_LOOP, lambda: found.text(diagnosis.state(host, thread)), found.site)
