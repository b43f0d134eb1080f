"""Situations in which a follower receives nothing for a long time, and the leader must not give up on it (§5.3).

A follower that comes back usually starts an election, and the next leader forgets what this one had given up. So the
follower keeps receiving copies of an old heartbeat here, whose replies the leader no longer waits for.
"""

from __future__ import annotations

from collections.abc import Callable

from tester.clusters.examining import latest_request
from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import COPY, NotReached, Stage, requests
from tester.judge.graded_rules import SENDS_AGAIN, STEADY_TERM
from tester.trace.raft_exchanges import APPEND

_SILENCE = 5.0
_TIME_TO_RETURN = 10.0
"""The time limit in seconds that handout 2B gives a follower that returns to an idle cluster."""
_INTERVAL = 0.1
"""Seconds between the copies. A follower's slow clock makes every election timeout longer than this."""


@situation("drops all heartbeats to one follower for 5 s")
def silent_follower(stage: Stage) -> None:
    """Checks that the leader keeps sending heartbeats to a follower that does not answer."""
    stage.elect(0, [1, 2])
    stage.send([1, 2], requests(COPY, APPEND), rounds=1)
    term = stage.term(0)
    _keep_silent(stage)
    if not _comes_true(stage, term, lambda: stage.has_sent_to(2)):
        with stage.cluster.examining(latest_request(by=0, to=2)):
            raise STEADY_TERM.failed(
                f"server 0 is still the leader, but has sent server 2 nothing for {_TIME_TO_RETURN:g} s; before that, "
                f"the test had dropped its requests to that server for {_SILENCE:g} s (Fig. 2, Leaders: repeat "
                "heartbeats to each server)",
                0,
            )


@situation("drops all requests with a committed entry to one follower for 5 s")
def forgotten_entry(stage: Stage) -> None:
    """Checks that the leader keeps sending an entry that a follower lacks, although no command follows."""
    stage.lead(0, [1, 2])
    stage.catch_up([1, 2])
    stage.send([1, 2], requests(COPY, APPEND), rounds=1)
    term = stage.term(0)
    index = stage.commit([1])
    _keep_silent(stage)
    if not _comes_true(stage, term, lambda: stage.has_applied(2, index)):
        with stage.cluster.examining(latest_request(by=0, to=2)):
            raise SENDS_AGAIN.failed(
                f"server 2 has not applied index {index}, {_TIME_TO_RETURN:g} s after the test stopped dropping the "
                "requests to it; server 0 is still the leader, so it must keep sending that entry (§5.3)",
                0,
                index=index,
            )


def _keep_silent(stage: Stage) -> None:
    """Lets the leader reach only server 1 for a while, and then server 2 again."""
    if stage.cluster.coordinator.clock.is_real:  # a busy machine could delay a copy for longer than an election timeout
        raise NotReached("the copies arrive in time")
    stage.turn(0, [1])
    _repeat_until(stage, lambda: False, within=_SILENCE)
    stage.aim("server 2 stays in the leader's term", stage.shown_term(2) == stage.shown_term(0))
    stage.turn(0, [1, 2])


def _repeat_until(stage: Stage, condition: Callable[[], object], *, within: float) -> None:
    end = stage.cluster.now + within
    while stage.cluster.now < end and not condition():
        stage.repeat(0, [2])
        stage.cluster.sleep(_INTERVAL)


def _comes_true(stage: Stage, term: int, condition: Callable[[], object]) -> bool:
    """Waits for `condition`. The wait proves nothing unless server 0 remains the leader of `term`."""
    _repeat_until(stage, condition, within=_TIME_TO_RETURN)
    if condition():
        return True
    if stage.cluster.server(0).get_state() != (term, True) or stage.shown_term(2) > term:
        raise NotReached("server 0 remains the leader")
    return False
