"""The moves with which a script gives requests to a service, and checks the results.

The counter of part 3B and the store of part 4 have the same moves, so one script can test both.

A call may pass its request to Raft at any time, even in a later term or after the call has given up. The checks
therefore allow overlapping calls to be executed in any order.
"""

from __future__ import annotations

import reprlib
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from typing import NamedTuple, cast

from tester.clusters.clerks import Clerk
from tester.clusters.cluster import Task
from tester.clusters.service_cluster import ReplicatedKVCluster, RSMCluster, returning
from tester.clusters.situations.stage import MOMENT, NotReached, Stage
from tester.judge.graded_rules import DISTINCT_RESULTS, GETS_ITS_RESULT

__tracebackhide__ = True

_MOST_WRITES = 30
"""A service must take a snapshot within this many requests, or the script ends."""
_SURELY_WAITING = 0.5
"""A call to `submit` may give up after a second. For half that time, it cannot have given up by a narrow margin."""
_QUEUE_TIME = 2.0
"""Seconds in which an unhindered leader executes the requests that are still queued after their calls gave up."""
_KEY = "k"


class Service(ABC):
    """Gives requests to the server that acts. Each request changes the service's state."""

    def __init__(self, stage: Stage) -> None:
        self.stage = stage

    @abstractmethod
    def begin(self) -> Task:
        """Makes a request, and returns when the server has had a moment to act on it."""

    @abstractmethod
    def finish(self, *calls: Task) -> None:
        """Waits for the results of `calls`, and checks that they agree with all earlier results."""

    @abstractmethod
    def begin_alone(self) -> Task:
        """Makes a request whose entry reaches nobody. The call will get whatever answer this server gives."""

    @abstractmethod
    def finish_replaced(self, call: Task) -> None:
        """Checks a call from `begin_alone` at server 0, which has since been sent another entry for its index."""

    @abstractmethod
    def is_waiting(self, call: Task) -> bool:
        """Whether the server has not answered `call` yet."""

    def finish_promptly(self, *calls: Task) -> None:
        """Like `finish`, for calls at a leader that nothing hinders any more."""
        self.finish(*calls)

    def write(self, to: Iterable[int]) -> None:
        """Lets the leader execute one request with the servers `to`. The result shows the leader's state."""
        self.stage.turn(self.stage.actor, to)
        self.finish(self.begin())

    def write_until_compacted(self, to: list[int]) -> None:
        """Writes with the servers `to`, until the leader has compacted entries that the other servers lack."""
        self.write(to)
        disk = self.stage.cluster.coordinator.disk(str(self.stage.actor))
        before = disk.durable.snapshot
        for _ in range(_MOST_WRITES):
            self.write(to)
            if disk.durable.snapshot != before:
                return
        raise NotReached("the leader takes a snapshot")


class _Beginning(NamedTuple):
    """When a call began, the term of its server then, and how many increments were already known to have succeeded."""

    time: float
    term: int
    successes: int


class CounterService(Service):
    """Increments the counter by calling `submit`."""

    def __init__(self, stage: Stage) -> None:
        super().__init__(stage)
        self._cluster = cast(RSMCluster, stage.cluster)
        self._values: list[int] = []
        """The results of the successful increments."""
        self._began: dict[Task, _Beginning] = {}

    def begin(self) -> Task:
        cluster = self._cluster
        term = self.stage.shown_term(self.stage.actor)
        call = cluster.spawn(cluster.server(self.stage.actor).submit_surely, "inc")
        self._began[call] = _Beginning(cluster.now, term, len(self._values))
        cluster.sleep(MOMENT)
        return call

    def finish(self, *calls: Task) -> None:
        self.stage.until(lambda: all(call.done for call in calls), "submit returns")
        successful_calls = [call for call in calls if call.join()[0] == "OK"]
        for call in sorted(successful_calls, key=self._value_of):
            self._check_count(call)

    def _check_count(self, call: Task) -> None:
        value = self._value_of(call)
        if value in self._values:
            with self._cluster.examining(returning(value, count=2)):
                raise DISTINCT_RESULTS.failed(f"two increments returned the same value, {value}")
        self._values.append(value)
        # Of the calls that may have overlapped with this one, only the values show which were executed first.
        earlier_successes = self._began[call].successes
        increments = earlier_successes + sum(other <= value for other in self._values[earlier_successes:])
        self._cluster.unsure = len(self._began) - increments
        if not self._cluster.is_possible(value, increments):
            self.stage.linger()  # once the followers have caught up, the verdict can say where they differ
        self._cluster.assert_count(value, increments, is_idle=True)

    def _value_of(self, call: Task) -> int:
        value: int = call.join()[1]
        return value

    def begin_alone(self) -> Task:
        self.stage.turn(self.stage.actor, [])
        return self.begin()

    def is_waiting(self, call: Task) -> bool:
        return not call.done

    def finish_replaced(self, call: Task) -> None:
        self.stage.until(lambda: call.done, "the old leader's submit returns")

    def finish_promptly(self, *calls: Task) -> None:
        """Also checks that a call which is still waiting when its request has been executed returns OK."""
        cluster, server = self._cluster, self._cluster.server(self.stage.actor)
        expected = max(self._values, default=0) + len(calls)
        began = min(self._began[call].time for call in calls)
        within = began + _SURELY_WAITING - cluster.now
        if within > 0 and cluster.wait_until(lambda: server.counter() >= expected, within=within, every=MOMENT / 2):
            cluster.sleep(MOMENT)
            self._demand_success(calls, expected, executed_after=cluster.now - began)
        self.finish(*calls)

    def _demand_success(self, calls: tuple[Task, ...], counter: int, *, executed_after: float) -> None:
        """Checks those of `calls` that are still waiting, now that the leader's counter has reached `counter`."""
        server, coordinator = self._cluster.server(self.stage.actor), self._cluster.coordinator
        waiting = [call for call in calls if not call.done]
        state = self._began[calls[0]].term, True
        if server.get_state() != state:
            return
        coordinator.calls_wait_until_ns = coordinator.now  # the script may have delayed older calls until now
        self.stage.has_time_limits = True  # a call that has missed its result may wait forever
        refused = [call for call in waiting if call.join()[0] != "OK"]
        self.stage.has_time_limits = False
        if refused and server.get_state() == state and self._has_counted(calls, counter):
            text = (
                f"{_result_of(refused[0])} on server {server.index}, though that server is still the leader and had "
                f"executed the request within {executed_after:.1f} s; the call has missed its result"
            )
            with self._cluster.examining(refused[0]):
                raise GETS_ITS_RESULT.failed(text, server.index)

    def _has_counted(self, calls: tuple[Task, ...], counter: int) -> bool:
        """Whether the value `counter` included `calls`. If it included older requests instead, it rises further."""
        has_older_requests = len(self._began) > len(self._values) + len(calls)
        if not has_older_requests:
            return True
        self._cluster.sleep(_QUEUE_TIME)
        return bool(self._cluster.server(self.stage.actor).counter() == counter)


def _result_of(call: Task) -> str:
    return f"submit('inc') returned {reprlib.repr(tuple(call.join()))}"


class StoreService(Service):
    """Writes different values to one key through clerks, and checks that the history is linearizable."""

    def __init__(self, stage: Stage) -> None:
        super().__init__(stage)
        self._cluster = cast(ReplicatedKVCluster, stage.cluster)
        self._clerks: dict[Task, Clerk] = {}
        """The clerk of each unfinished call."""
        self._idle: list[Clerk] = []
        self._puts = 0
        self._version = 0

    def begin(self) -> Task:
        call = self._put()
        self._cluster.sleep(MOMENT)
        return call

    def begin_get(self) -> Task:
        """Makes a request that reads the key."""
        return self._call(Clerk.get, _KEY)

    def _put(self) -> Task:
        self._puts += 1
        return self._call(Clerk.put, _KEY, f"value {self._puts}", self._version)

    def _call(self, method: Callable[..., object], *args: object) -> Task:
        """Calls `method` of an idle clerk, and waits until its request is on its way to the server that acts."""
        clerk = self._idle.pop() if self._idle else self._cluster.clerk()
        before = self.stage.clients_requests[clerk.name]
        call = self._cluster.spawn(method, clerk, *args)
        self._clerks[call] = clerk
        self.stage.until(
            lambda: self.stage.clients_requests[clerk.name] > before, "a clerk asks the leader", every=0.001
        )
        return call

    def finish(self, *calls: Task) -> None:
        self.stage.until(lambda: all(call.done for call in calls), "the clerks' calls return")
        self._idle += [self._clerks.pop(call) for call in calls]
        get = self._cluster.spawn(self._idle[-1].get, _KEY)
        self.stage.until(lambda: get.done, "get returns")
        self._cluster.assert_linearizable()
        _, self._version, _ = get.join()

    def begin_alone(self) -> Task:
        self.stage.turn(self.stage.actor, [])
        call = self._put()
        # A paused clerk receives this server's answer, no matter how short its timeout is.
        self._cluster.network.pause(self._clerks[call].name)
        self._cluster.sleep(MOMENT)
        return call

    def begin_unanswered(self) -> Task:
        """Makes a request that the server executes, but whose clerk hears no reply. `resume` lets the clerk retry."""
        call = self._put()
        clerk = self._clerks[call].name
        self._cluster.network.pause(clerk)
        self._cluster.network.cut(self.stage.actor, clerk)
        self.stage.linger()
        self._cluster.network.heal()
        return call

    def is_waiting(self, call: Task) -> bool:
        return not self.stage.has_answered(self._clerks[call].name)

    def resume(self, call: Task) -> None:
        self._cluster.network.resume(self._clerks[call].name)

    def finish_replaced(self, call: Task) -> None:
        self._cluster.sleep(1)  # server 0 has a slow clock, and may poll for its result
        self.resume(call)
        self.finish(call)


def service_on(stage: Stage) -> Service:
    """Returns the moves for the service that runs on the stage's cluster."""
    if not isinstance(stage.service, Service):
        stage.service = CounterService(stage) if isinstance(stage.cluster, RSMCluster) else StoreService(stage)
    return stage.service
