"""Situations about votes and terms (Fig. 2: RequestVote, Candidates, All Servers). They need no commands."""

from __future__ import annotations

from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import COPY, HOLD, Stage, only_to, replies, requests
from tester.judge.trace.raft_exchanges import APPEND, VOTE

__all__ = ["old_terms", "old_votes", "rival_candidates"]


@situation("delays the requests of two candidates until a third has won their term", servers=5)
def rival_candidates(stage: Stage) -> None:
    """Checks that a vote outlasts a heartbeat and a refusal, and that a leader has voted for itself."""
    for loser in (1, 2):
        stage.campaign(loser, range(5), requests(HOLD, VOTE))
    stage.elect(0, [3, 4])
    stage.may_restart(4)
    stage.send([2, 3], rounds=1)
    stage.may_restart(0, 3)
    stage.turn(1, range(5))
    stage.release(2, [0, 3, 4])
    stage.release(1)
    stage.term(1)  # the judge checks the role that it reports
    stage.linger()


@situation("delivers votes after their election has ended", servers=5)
def old_votes(stage: Stage) -> None:
    """Checks that votes count only in their own term, only once for each voter, and only for a candidate."""
    stage.campaign(0, range(5), replies(HOLD, VOTE))
    for voter in (1, 2):  # each of these elections brings one vote
        stage.campaign(0, [])  # or else a repeated request would bring a second vote in the previous term
        stage.campaign(0, range(5), only_to(voter, VOTE))
    stage.release(0, [1, 2])
    stage.linger()
    stage.elect(2, range(5))
    stage.turn(0, range(5))
    stage.release(0)
    stage.linger()


@situation("delivers requests of the first term in the second term")
def old_terms(stage: Stage) -> None:
    """Checks that an old request neither gets a vote nor takes a server back to its term."""
    stage.campaign(0, [1, 2], requests(HOLD, VOTE))
    stage.elect(1, [2])
    stage.send([2], requests(COPY, APPEND), rounds=1)
    stage.elect(2, [0])
    stage.send([1], rounds=1)  # server 1 is now in the new term, without a vote
    stage.may_restart(1)
    stage.release(1)
    stage.release(0)
