"""Situations in which a follower must not start an election, because each request of its leader resets its timer.

A follower that ignores one kind of request is usually saved by the next heartbeat. So only that kind reaches it here.
"""

from __future__ import annotations

from labrpc.wire.journal import Sent
from labrpc.wire.journal_search import latest, naming
from tester.clusters.chosen_leader import set_slow
from tester.clusters.examining import latest_vote_request
from tester.clusters.situations.situation import SNAPSHOT_AT, situation
from tester.clusters.situations.stage import HOLD, NotReached, Stage, first, requests
from tester.judge.election_timers import TIMER_RESET
from tester.trace.raft_exchanges import APPEND, INSTALL

_INTERVAL = 0.04
"""Seconds between the copies of a request. Every election timeout is longer."""
_DURATION = 2.5
"""Seconds for which the copies keep coming. Every election timeout is shorter."""
_SETTLING_TIME = 0.15
"""Seconds after which an election cannot be due to a timer that had expired before the first copy."""


@situation("keeps repeating a request that does not match a follower's log")
def mismatched_requests(stage: Stage) -> None:
    """Checks that a request resets the election timer, although it has entries and the follower rejects it."""
    stage.lead(0, [1])
    stage.elect(1, [0])
    stage.keep_alone(1)
    stage.turn(1, [2], first(1), requests(HOLD, APPEND))
    _keep_repeating(stage, APPEND)
    stage.aim("the follower rejects the request", stage.witness.has_refused(2))


@situation("keeps repeating the leader's snapshot to a follower", compacting=(0,))
def repeated_snapshots(stage: Stage) -> None:
    """Checks that a snapshot resets the election timer, even if the follower already has it."""
    stage.lead(0, [1], SNAPSHOT_AT)
    stage.until(lambda: stage.cluster.coordinator.disk("0").durable.snapshot, "the leader takes a snapshot")
    stage.turn(0, [2], requests(HOLD, INSTALL))
    _keep_repeating(stage, INSTALL)
    stage.aim("the follower answers the snapshot", stage.witness.has_answered_a_snapshot(2))


def _keep_repeating(stage: Stage, method: str) -> None:
    """Lets the timer of server 2 run, while that server receives nothing but copies of the leader's held request."""
    cluster, leader = stage.cluster, stage.actor
    if cluster.coordinator.clock.is_real:  # a busy machine could delay a copy for longer than an election timeout
        raise NotReached("the copies arrive in time")
    stage.await_held()
    term = stage.term(leader)
    stage.turn(leader, [])
    stage.repeat(leader, [2])
    set_slow(cluster, 2, False)
    began = cluster.now
    while cluster.now < began + _DURATION:
        next_copy_at = cluster.now + _INTERVAL
        stage.repeat(leader, [2])
        stage.wait_for(next_copy_at)
        if stage.shown_term(2) <= term:
            continue
        if cluster.now < began + _SETTLING_TIME:
            raise NotReached("server 2 follows the leader")
        kind = "a snapshot" if method == INSTALL else "an AppendEntries request"
        text = (
            f"server 2 left term {term} on its own, though the test delivered {kind} of that term's leader, server "
            f"{leader}, every {_INTERVAL * 1000:g} ms (§5.2: each request of the leader resets the election timer)"
        )
        verdict = TIMER_RESET.broken(text, "2", term=stage.shown_term(2), leader=str(leader))
        reply = latest(Sent, lambda sent: sent.reply_to != 0, source="2", method=method)
        cluster.coordinator.rule_broken(naming(verdict, cluster.journal, latest_vote_request(2), reply))
        return
