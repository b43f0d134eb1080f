"""Situations in which a server crashes while its slow disk is still saving an entry (Fig. 2, persistent state)."""

from __future__ import annotations

from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import COPY, MOMENT, Stage, requests
from tester.trace.raft_exchanges import APPEND

_SAVE_TIME = 0.2
"""Seconds that a slow save takes. That is enough for a leader that sends entries only with its heartbeats."""


@situation("slows down the leader's disk, and crashes the leader as soon as it has applied a command")
def slow_leader(stage: Stage) -> None:
    """Checks that the leader counts its own copy of an entry only when that copy is on its disk."""
    _commit_everywhere(stage)
    stage.slow_down_disk(0, _SAVE_TIME)
    stage.commit([1])
    _crash_and_ask_for_a_vote(stage, 0)


@situation("repeats a request while the follower saves its entry, and crashes the follower when it has replied")
def slow_follower(stage: Stage) -> None:
    """Checks that a request which brings nothing new is not acknowledged before the earlier save is complete."""
    _commit_everywhere(stage)
    stage.slow_down_disk(1, _SAVE_TIME)
    stage.turn(0, [1], requests(COPY, APPEND))
    index = stage.start()
    witness = stage.witness
    stage.until(lambda: witness.latest_append and witness.latest_append.last >= index, "the leader sends the entry")
    stage.cluster.sleep(MOMENT)
    stage.repeat(0, [1])
    stage.until(lambda: stage.has_applied(0, index), f"index {index} is committed")
    _crash_and_ask_for_a_vote(stage, 1)


def _commit_everywhere(stage: Stage) -> None:
    """Makes server 0 the leader of three equal logs. Server 2 will get no further entry."""
    stage.lead(0, [1, 2])
    stage.send([1, 2], rounds=1)
    stage.stand_early(2)


def _crash_and_ask_for_a_vote(stage: Stage, voter: int) -> None:
    """Lets server 2 replace the last committed entry, if `voter` loses that entry in a crash."""
    stage.turn(0, [])
    stage.crash_before_the_disk(voter)
    stage.slow_down_disk(voter, 0)
    stage.cluster.start(voter)
    stage.challenge(2, [voter], aim="the restarted server compares its log with a shorter one")
