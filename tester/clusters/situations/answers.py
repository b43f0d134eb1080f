"""Situations in which a server's answer changes nothing on that server, but still matters to the caller."""

from __future__ import annotations

from tester.clusters.chosen_leader import set_slow
from tester.clusters.cluster import Task
from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import COPY, DROP, HOLD, MOMENT, NotReached, Stage, replies, requests
from tester.clusters.storm.calm import demand_answers
from tester.trace.raft_exchanges import VOTE

_PAUSES = 1.0, 8.0
"""Seconds for which a call to `get_state` is paused, so that the script's next election ends within this time.

The longer pause is needed only if voters ignore candidates until they have missed their leader for a while (§6).
"""
_PAUSED_CALLS = 24
"""Each call is paused at a step of its own choice. These choices include each of the first 13 steps of a call."""
_CALL_TIME = 0.00001
"""Seconds in which a call reaches the step at which it is paused."""


@situation("loses a vote, and delivers the candidate's request again")
def repeated_vote_request(stage: Stage) -> None:
    """Checks that the voter grants the vote again (Fig. 2, RequestVote receiver 2)."""
    stage.campaign(0, [1], requests(COPY, VOTE), replies(DROP, VOTE))
    stage.release(0, aim="the voter answers the same request again")
    stage.campaign(2, [1])  # the reply shows the judge that the voter is still in the same term


@situation("delivers a rival's vote request to the winner of the same term")
def rival_asks_the_leader(stage: Stage) -> None:
    """Checks that the leader's handler returns, because a caller without a timeout would wait forever."""
    cluster = stage.cluster
    stage.campaign(1, [0], requests(HOLD, VOTE))
    stage.elect_at_once(0, [2])
    stage.turn(0, [1, 2])
    for follower in (1, 2):  # the time limit of a handler applies only while no clock is slow
        set_slow(cluster, follower, False)
    stage.aim("two candidates share a term", stage.shown_term(0) == stage.shown_term(1))
    stage.release(1, aim="the leader answers its rival")
    demand_answers(cluster, cluster.coordinator.messages)


@situation("pauses calls to get_state() until their server has won an election, or has been replaced")
def delayed_get_state(stage: Stage) -> None:
    """Checks that the term and the role describe the same moment, whichever of the two is read first."""
    if stage.cluster.coordinator.clock.is_real:
        raise NotReached("a thread is paused, which needs the virtual clock")
    _replace_the_leader(stage, 1)
    aim = "a call is paused while its server's role changes"
    for pause in _PAUSES:
        for new_leader in (0, 1):
            calls = _begin_paused_calls(stage, pause)
            _replace_the_leader(stage, new_leader)
            stage.aim(aim, not all(call.done for call in calls))
            _finish_calls(stage, calls)
        if stage.is_reached_by_aim[aim]:
            return


def _replace_the_leader(stage: Stage, new_leader: int) -> None:
    stage.elect(new_leader, range(3))
    stage.send(range(3), rounds=1)  # this shows the judge who has won the term


def _begin_paused_calls(stage: Stage, seconds: float) -> list[Task]:
    """Calls `get_state` on server 0 many times, and pauses each call at a step at which it holds no lock."""
    cluster = stage.cluster
    calls = []
    for choice in range(_PAUSED_CALLS):
        cluster.coordinator.disturb("0", "race", seconds, choice)
        calls.append(cluster.spawn(cluster.server(0).get_state))
        cluster.sleep(_CALL_TIME)
    cluster.coordinator.disturb("0", "race", 0)
    return calls


def _finish_calls(stage: Stage, calls: list[Task]) -> None:
    stage.until(lambda: all(call.done for call in calls), "get_state returns", every=5 * MOMENT)
    for call in calls:
        call.join()  # the judge has checked the role that the call reports
