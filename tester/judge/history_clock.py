"""Gives the operations of a history times that keep the order of their calls and returns, even within one instant.

The checker treats two operations as concurrent if one is called at the time at which the other returns. But a test
calls its next operation at that very instant, and a read could then miss the write that has just returned. So a return
is recorded one nanosecond early. That is impossible if an operation was called at the same instant, as when it takes no
time. The calls that follow are then recorded a fraction of a nanosecond late:

    on the run's clock    put [5, 9]    get [9, 9]    get [9, 9]            put [9, 12]
    in the history        put [5, 8]    get [9, 9]    get [9 + e, 9 + e]    put [9 + 2e, 11]

Guarantee: a return has an earlier time than a call if and only if it was recorded before that call.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable

from labrpc.simulation.coordinator import Coordinator
from labrpc.wire.journal import Controlled
from tester.porcupine import Operation
from tester.trace.run_elements import Call


def host_of(operation: Operation) -> str:
    """Returns the host that did `operation`, such as "c0".

    The `client_id` may differ from the host: c0 goes on as "c0/1" after an operation that never returned.
    """
    return str(operation.client_id).partition("/")[0]


def _step(instant: int) -> float:
    """Returns a fraction of a nanosecond that still shows when a time near `instant` is converted to seconds."""
    return 4 * math.ulp(instant + 1)


class HistoryClock:
    """The source of the times, in ns, of one history."""

    def __init__(self, coordinator: Coordinator) -> None:
        self._coordinator = coordinator
        self._last_call: float = -1
        self._last_return: float = -1
        self._instant = -1
        self._called: list[str] = []
        """The hosts that the test has called at `_instant`, once for each call. Not every call is an operation."""
        coordinator.journal.subscribe(self._record, [Controlled])

    def _record(self, event: Controlled) -> None:
        if event.at != self._instant:
            self._instant, self._called = event.at, []
        self._called.append(event.host)

    def call_time(self, host: str) -> float:
        """Returns the time for an operation that the test calls next on `host`.

        A fraction counts the test's earlier calls at this instant, which lets `CallFinder` tell the calls apart.
        """
        now = self._coordinator.now
        earlier = self._called if now == self._instant else []
        time = now + len(earlier) * _step(now) if now <= self._last_return or host in earlier else now
        if time <= self._last_return:  # the journal lacks a call, or the fractions add up to a nanosecond
            time = self._last_return + _step(now)
        self._last_call = max(self._last_call, time)
        return time

    def return_time(self) -> float:
        """Returns the time for an operation that returns now."""
        self._last_return = max(self._coordinator.now - 1, self._last_call)
        return self._last_return


class CallFinder:
    """Finds the operations of a history among the `calls` of its run."""

    def __init__(self, calls: Iterable[Call]) -> None:
        self._by_start: dict[int, list[Call]] = defaultdict(list)
        for call in calls:
            self._by_start[call.start].append(call)

    def call_of(self, operation: Operation) -> Call | None:
        instant = int(operation.call_time)
        earlier = round((operation.call_time - instant) / _step(instant))
        calls = self._by_start.get(instant, [])[earlier:]
        return next((call for call in calls if call.host == host_of(operation)), None)
