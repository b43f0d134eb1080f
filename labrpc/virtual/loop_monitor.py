"""Finds the line that blocks a host's `asyncio` event loop, or keeps it spinning. It changes no run.

A loop is blocked if a task or a callback waits in any other way than with `await`. Two waits do not count:

- A wait for the disk. A server must save before it answers, and nothing else may happen in between.
- A wait for a lock whose owner is not waiting itself. Even `Queue.put_nowait` and `logging` take such locks.
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from labrpc.hosts.coroutines import BLOCKED_LOOP, blocked_loop, next_site
from labrpc.virtual import diagnosis
from labrpc.virtual.green_thread import FOR_THE_DISK, STALLED, GreenThread
from labrpc.virtual.kernel import Kernel

__all__ = ["SPIN_REMEDY", "LoopMonitor"]

_UNWATCHED_TURNS = 100
"""Turns of a busy loop before the monitor looks at what runs in it."""

_SPINNING_TURNS = 10_000
"""A line that runs in so many turns, while its loop never waits, gets a warning."""

SPIN_REMEDY = "await an asyncio.Event, or sleep longer than 0 s, in the code that spins"
_SPINNING = f"the event loop has run {_SPINNING_TURNS:,} times without waiting; {SPIN_REMEDY}"


class _Busy:
    """What a loop has done since it last waited for an event.

    Attributes:
        sites: file:line -> in how many turns a task or a callback went on there.
        cpu_steps: those of the loop's thread when the current turn began.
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
        """The line that keeps the loop on `thread` busy; "" if there is no loop, or one of its turns does not end."""
        busy = self._loops.get(thread)
        if busy is None or not busy.sites or busy.cpu_steps < thread.cpu_steps / 2:
            return ""
        return busy.sites.most_common(1)[0][0]

    def before_wait(self, thread: GreenThread) -> None:
        """Called when `thread` is about to block. That may also block a loop that waits for one of its locks."""
        for each in list(self._loops):
            if each.ident not in self._host.threads:
                del self._loops[each]
            elif each is thread or (each.wanted_lock is not None and thread.locks_held):
                self._examine(each)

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
