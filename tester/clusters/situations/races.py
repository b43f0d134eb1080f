"""Situations in which a server's term or role changes while one of its threads is between two critical sections."""

from __future__ import annotations

from collections.abc import Callable

from labrpc.wire.journal import Annotated
from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import DROP, NotReached, Stage, requests
from tester.judge.trace.raft_exchanges import APPEND

__all__ = ["delayed_candidate", "delayed_follower", "delayed_leader", "repeated_candidate"]

_MOST_PLACES = 12
_LONGEST_HOLD = 60.0


def _at_each_lock(
    stage: Stage, prepare: Callable[[], None], act: Callable[[], None], change: Callable[[], None]
) -> None:
    """Repeats three steps, once for each place at which `act` makes server 0 take a lock.

    The thread is held there until `change` has ended. Server 0 can then reach the others, so its mistakes show.
    """
    cluster, notes = stage.cluster, list[Annotated]()
    if cluster.coordinator.clock.is_real:
        raise NotReached("a real thread cannot be held")
    cluster.journal.subscribe(notes.append, [Annotated])
    for _ in range(_MOST_PLACES):
        prepare()
        notes.clear()
        cluster.coordinator.disturb("0", "hold", _LONGEST_HOLD)
        act()
        if not any(note.tag == "stall" for note in notes):
            break
        change()
        stage.turn(0, [1, 2])
        cluster.coordinator.disturb("0", "hold", 0)
        cluster.sleep(0.02)
        stage.term(0)  # the judge checks the role that it reports
    cluster.coordinator.disturb("0", "hold", 0)


def _start_election(stage: Stage) -> None:
    stage.turn(0, [1, 2], requests(DROP, APPEND))
    stage.fire_timer()
    stage.cluster.sleep(0.02)


@situation("pauses a thread of a candidate, and resumes it after another server is elected")
def delayed_candidate(stage: Stage) -> None:
    _at_each_lock(stage, lambda: None, lambda: _start_election(stage), lambda: stage.elect(1, [0, 2]))


@situation("pauses a thread of a candidate, and resumes it in the candidate's next election")
def repeated_candidate(stage: Stage) -> None:
    def campaign_again() -> None:
        stage.turn(0, [])
        stage.fire_timer()

    _at_each_lock(stage, lambda: stage.elect(1, [0, 2]), lambda: _start_election(stage), campaign_again)


@situation("pauses a thread of the leader, and resumes it after another server is elected")
def delayed_leader(stage: Stage) -> None:
    def replicate() -> None:
        stage.turn(0, [1])
        stage.start()
        stage.send([1], rounds=1)

    def depose() -> None:
        stage.lead(1, [0, 2])
        stage.send([0], rounds=1)

    _at_each_lock(stage, lambda: stage.elect(0, [1, 2]), replicate, depose)


@situation("pauses a thread of a follower, and resumes it after another leader is elected")
def delayed_follower(stage: Stage) -> None:
    def replicate() -> None:
        stage.turn(1, [0])
        stage.start()
        stage.send([0], rounds=1)

    def replace_the_leader() -> None:
        stage.challenge(2, [0])  # it wins unless the follower has appended the entry

    def prepare() -> None:
        stage.lead(0, [1, 2])
        stage.send([1, 2])
        stage.elect(1, [0, 2])

    _at_each_lock(stage, prepare, replicate, replace_the_leader)
