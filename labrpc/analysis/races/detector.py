"""The race detector of one host. It implements `labrpc.machine.observer.Observer`."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any

from labrpc.analysis.races.accesses import access_hooks
from labrpc.analysis.races.clocks import Clock, ThreadClock
from labrpc.analysis.races.memory import CLOCK, Memory
from labrpc.compiler.access_sites import MARKED, OF_THE_LAB
from labrpc.machine.green_thread import GreenThread
from labrpc.virtual.host import Host
from labrpc.wire.races import Race


class Detector:
    """Finds the data races of one host. Messages create no order: any two requests may arrive at the same time."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._memory = Memory(host)
        self._shadows = self._memory.shadows.by_id
        self._has_finalizers = False
        self._assigned: set[str] = set()
        self.clear()

    def clear(self) -> None:
        self._memory.clear()
        self._memory.assigned |= self._assigned
        self._test, self._answered = Clock(), 0
        """The test's own clock, and how many call results the test has received. Each result advances that clock."""
        self._returned: deque[Clock] = deque()
        """The clocks of calls that have returned, but whose results the test has not received yet."""

    def builtins(self) -> dict[str, Callable[..., Any]]:
        return {**access_hooks(self._host, self._memory), "__loads__": self._loads}

    def _loads(self, assigned: tuple[str, ...], has_finalizers: bool) -> None:
        self._assigned.update(assigned)
        self._memory.assigned.update(assigned)
        if has_finalizers and not self._has_finalizers:
            self._has_finalizers = True
            self._host.loader.before_each_step(self._memory.shadows.sweep_promptly)

    def list_accesses(self, trail: list[Any] | None) -> None:
        self._memory.trail = trail

    def take_races(self) -> list[Race]:
        findings = self._memory.findings
        new, findings.new = findings.new, []
        return new

    # -------------------------------------------------------------- order

    def _clock(self, channel: object) -> Clock:
        shadow = self._shadows.get(id(channel)) or self._memory.shadows.of(channel)
        clock: Clock = shadow.get(CLOCK) or shadow.setdefault(CLOCK, Clock())
        return clock

    def spawned(self, thread: GreenThread) -> None:
        thread.observed, parent = ThreadClock(), self._host.current
        if parent is None:
            thread.observed.learn(self._clock(self._host))
        else:
            self._memory.clocks.release(parent.observed, thread.observed)
        if self._has_finalizers:
            thread.on_exit.append(self.drop_garbage)

    def release(self, channel: object) -> None:
        if (thread := self._host.current) is not None:
            self._memory.clocks.release(thread.observed, self._clock(channel))

    def acquire(self, channel: object) -> None:
        if (thread := self._host.current) is not None:
            thread.observed.learn(self._clock(channel))

    def locked(self, lock: object) -> None:
        if (thread := self._host.current) is not None:
            me = thread.observed
            me.token = clock = self._clock(lock)
            me.learn(clock)
            me.locks += (lock,)

    def unlocked(self, lock: object, owner: GreenThread) -> None:
        if (clock := owner.observed) is not None:
            clock.locks = tuple(held for held in clock.locks if held is not lock) if clock.locks[1:] else ()
            clock.token = self._clock(clock.locks[-1]) if clock.locks else clock.own_token
        self.release(lock)

    def call_begins(self, answered: int) -> None:
        while self._answered < answered and self._returned:
            self._answered += 1
            self._test.learn(self._returned.popleft())
        if (me := self._memory.running()) is not None:
            me.learn(self._test)

    def call_returns(self) -> None:
        self._returned.append(Clock())
        if (me := self._memory.running()) is not None:
            self._memory.clocks.release(me, self._returned[-1])

    def sends(self, value: object) -> None:
        if (me := self._memory.running()) is not None:
            traits, *place, _ = me.site or (0, "", 0, self._host.running_name(), "")
            self._memory.read_deeply(value, (traits & MARKED | OF_THE_LAB, *place, ""))

    # -------------------------------------------------------------- finalizers

    def drop_garbage(self) -> None:
        if self._has_finalizers:
            self._memory.shadows.sweep_promptly()
