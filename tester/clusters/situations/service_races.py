"""Situations in which a replica goes on while one of the service's threads is outside a critical section."""

from __future__ import annotations

from tester.clusters.cluster import Task
from tester.clusters.service_cluster import ReplicatedKVCluster, RSMCluster
from tester.clusters.situations.holds import Hold, each_place
from tester.clusters.situations.services import Service, StoreService, service_on
from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import MOMENT, Stage

_SERVICE = "kvraft"
"""The package of the threads that are held. Raft's own threads have their situations in part 2."""

_COMMIT_TIME = 0.15
"""Seconds in which a leader commits an entry, even if it sends the entry only with its next heartbeat."""
_SNAPSHOT_DELAY = 1.0
_MOST_REQUESTS = 12
"""Every service takes a snapshot within this many requests, even if it counts entries instead of bytes."""
_REQUESTS_OF_A_SNAPSHOT = 6
"""About this many requests make a snapshot due. No-ops shift the snapshots, so one request could miss them all."""


@situation("pauses a thread of the leader's service, and resumes it after a further request", cluster=RSMCluster)
def delayed_request(stage: Stage) -> None:
    """Checks that a call gets its own result, even if the reader overtakes it and executes a further request."""
    service = service_on(stage)
    for hold in each_place(stage, package=_SERVICE):
        stage.elect(0, [1, 2])
        service.write([1, 2])
        with hold.catching():
            first = _write_briefly(service)
        index = stage.last_applied(0)
        second = _write_briefly(service)
        is_overtaken = hold.has_caught and stage.last_applied(0) > index
        stage.aim("a further request is committed while a thread is held", is_overtaken)
        hold.release()
        service.finish_promptly(first, second)


@situation("pauses one thread of a follower's service, and gives that server a request as leader", cluster=RSMCluster)
def overtaken_request(stage: Stage) -> None:
    """Checks that the request is executed only after the one that the previous leader has answered."""
    service = service_on(stage)
    for hold in each_place(stage, package=_SERVICE, is_single=True):
        stage.elect(1, [0, 2])
        with hold.catching():
            service.write([0, 2])
            stage.send([0, 2])
        stage.elect(0, [1, 2])
        stage.turn(0, [1, 2])
        call = _write_briefly(service)
        stage.aim("the new leader gets a request while a thread is held", hold.has_caught)
        hold.release()
        service.finish(call)
        stage.catch_up([1, 2])


@situation("pauses a thread of the leader's service during a get, until a put is done", cluster=ReplicatedKVCluster)
def overtaken_get(stage: Stage) -> None:
    """Checks that a get which begins after the put does not receive the answer that was meant for the older get."""
    service = StoreService(stage)
    stage.elect(0, [1, 2])
    service.write([1, 2])
    for hold in each_place(stage, package=_SERVICE, is_single=True):
        with hold.catching():
            old_get = _awaited_briefly(stage, service.begin_get())
        put = _write_briefly(service)
        stage.aim("a put returns while an older get waits", put.done and not old_get.done)
        new_get = _awaited_briefly(stage, service.begin_get())
        hold.release()
        service.finish(old_get, put, new_get)


def _write_briefly(service: Service) -> Task:
    return _awaited_briefly(service.stage, service.begin())


def _awaited_briefly(stage: Stage, call: Task) -> Task:
    """Waits until the request of `call` is committed. Returns the call, which a held thread may keep waiting."""
    stage.cluster.wait_until(lambda: call.done, within=_COMMIT_TIME, every=MOMENT / 2)
    return call


def _begin_lost_calls(service: Service) -> list[Task]:
    """Makes requests that reach nobody. The last has the index that follows two elections and one other request."""
    return [service.begin_alone() for _ in range(2 + 2 * service.stage.no_ops)]


@situation(
    "pauses a thread of a replaced leader's service, and resumes it when that server leads again", cluster=RSMCluster
)
def reused_index(stage: Stage) -> None:
    """Checks that an old call neither takes the result of a new call with the same index, nor removes its waiter."""
    service = service_on(stage)
    stage.elect(0, [1, 2])
    for hold in each_place(stage, package=_SERVICE):
        lost = _begin_lost_calls(service)
        stage.elect(1, [2])
        service.write([2])
        with hold.catching():
            stage.send([0], rounds=3)  # server 0 loses its entries, and gets one other request
            stage.elect(0, [1, 2])
        stage.turn(0, [])
        new = service.begin()
        is_overlapping = hold.has_caught and service.is_waiting(new) and any(map(service.is_waiting, lost))
        stage.aim("an old call goes on while a new call waits", is_overlapping)
        hold.release()
        stage.turn(0, [1, 2])
        service.finish_promptly(new)
        service.finish(*lost)
        stage.catch_up([1, 2])


@situation(
    "pauses a waiting call, and resumes it after a newer request has been executed at its index", cluster=RSMCluster
)
def reused_result(stage: Stage) -> None:
    """Checks that a call which has just found its term unchanged does not take the result of a newer call."""
    service = service_on(stage)
    stage.elect(0, [1, 2])
    for hold in each_place(stage, package=_SERVICE):
        lost = _begin_lost_calls(service)
        with hold.catching():
            stage.linger()  # a call that polls is held while its server still leads
        stage.aim("a thread is held while calls wait", hold.has_caught)
        if not hold.has_caught:
            return
        stage.elect(1, [2])
        service.write([2])
        stage.send([0], rounds=2)  # server 0 loses its entries, and gets one other request
        stage.elect(0, [1, 2])
        stage.turn(0, [1, 2])
        index = stage.last_applied(1) + stage.no_ops + 1
        new = _write_briefly(service)
        is_reused = stage.last_applied(0) >= index and any(map(service.is_waiting, lost))
        stage.aim("an old call goes on after a new request has been committed at its index", is_reused)
        hold.release()
        service.finish(new, *lost)
        stage.catch_up([1, 2])


@situation(
    "pauses a thread of the leader's service while it takes a snapshot", cluster=RSMCluster, compacting=(0, 1, 2)
)
def delayed_snapshot(stage: Stage) -> None:
    """Checks that a snapshot holds exactly the state at its index, by sending it to a server that is behind.

    The store cannot show this mistake, because it refuses a `put` request that it has already executed.
    """
    service, cluster = service_on(stage), stage.cluster
    disk = cluster.coordinator.disk("0")
    for hold in each_place(stage, package=_SERVICE, seconds=_SNAPSHOT_DELAY):
        stage.elect(0, [1, 2])
        stage.turn(0, [1])
        with hold.catching():
            earlier_snapshot = disk.durable.snapshot
            first = _write_until_caught(service, hold)
        resumes_at = cluster.now + _SNAPSHOT_DELAY
        # This request may start a snapshot too. That thread still waits while server 2 receives the first snapshot.
        cluster.sleep(0.6 * _SNAPSHOT_DELAY)
        later_calls = [service.begin() for _ in range(_REQUESTS_OF_A_SNAPSHOT if stage.no_ops else 1)]
        stage.wait_for(resumes_at)
        stage.send([1, 2], rounds=3)
        is_sent = disk.durable.snapshot != earlier_snapshot and stage.witness.has_answered_a_snapshot(2)
        stage.aim("server 2 gets a snapshot that was taken around a held thread", hold.has_caught and is_sent)
        hold.release()
        service.finish(first, *later_calls)
        stage.catch_up([1, 2])
        stage.elect(2, [0, 1])
        service.write([0, 1])
        stage.catch_up([0, 1])


def _write_until_caught(service: Service, hold: Hold) -> Task:
    """Makes one request after the other until a thread is held. Returns the last call, which may still be waiting."""
    calls = [service.begin()]
    while len(calls) < _MOST_REQUESTS:
        service.stage.until(lambda: calls[-1].done or hold.has_caught, "a request returns")
        if hold.has_caught:
            break
        service.finish(calls[-1])
        calls.append(service.begin())
    return calls[-1]


@situation(
    "pauses a thread of a follower's service while it restores a snapshot", cluster=RSMCluster, compacting=(0, 1, 2)
)
def delayed_restore(stage: Stage) -> None:
    """Checks that no request is executed on the state that a snapshot is about to replace."""
    service = service_on(stage)
    for hold in each_place(stage, package=_SERVICE):
        stage.elect(1, [0, 2])
        service.write_until_compacted([2])
        with hold.catching():
            stage.send([0, 2])
            stage.linger()
        # A reader that restores the snapshot itself, without a lock, has no place at which it could be held.
        stage.aim("a snapshot arrives while threads may be held", stage.witness.has_answered_a_snapshot(0))
        service.write([0, 2])
        stage.send([0, 2], rounds=1)
        stage.linger()
        hold.release()
        stage.catch_up([0, 2])
        stage.elect(0, [1, 2])
        service.write([1, 2])
        stage.catch_up([1, 2])
