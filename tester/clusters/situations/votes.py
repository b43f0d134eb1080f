"""Situations about votes and terms (Fig. 2: RequestVote, Candidates, All Servers). They need no commands."""

from __future__ import annotations

from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import COPY, HOLD, Stage, first, only_to, replies, requests
from tester.trace.raft_exchanges import APPEND, VOTE


@situation("delays the requests of two candidates until a third has won their term", servers=5)
def rival_candidates(stage: Stage) -> None:
    """Checks that a vote outlasts a heartbeat and a refusal, and that a leader has voted for itself."""
    if stage.no_ops:  # server 3 misses an entry, so it will refuse the winner's no-op and keep its log
        stage.elect(4, range(5))
        stage.spread_no_op([0, 1, 2])
    for loser in (1, 2):
        stage.campaign(loser, range(5), requests(HOLD, VOTE))
    stage.elect_at_once(0, [3, 4])
    stage.aim("three candidates share a term", stage.shown_term(0) == stage.shown_term(1) == stage.shown_term(2))
    stage.release(2, [3, 4])
    screens = [first(1)] if stage.no_ops else []  # a second request would repair the log of server 3
    stage.send([2, 3], *screens, rounds=1)
    stage.may_restart(0, 2, 3, 4)
    stage.turn(1, range(5))
    # Two forgotten votes make server 1 the second leader of the term.
    stage.release(1, aim="the voters answer a second candidate")
    stage.term(1)  # the judge checks the role that it reports
    stage.linger()


@situation("delivers votes after their election has ended", servers=5)
def old_votes(stage: Stage) -> None:
    """Checks that votes count only in their own term, only once for each voter, and only for a candidate."""
    # The old votes and the new ones come from different servers, because a design may have one thread for each peer.
    stage.campaign(0, range(5), only_to([3, 4], VOTE), replies(HOLD, VOTE))
    for voter in (1, 2):  # each of these elections brings one vote
        stage.campaign(0, [])  # or else a repeated request would bring a second vote in the previous term
        stage.campaign(0, [1, 2], only_to([voter], VOTE))
    stage.release(0, aim="a candidate handles the votes of its earlier election")
    stage.linger()
    while stage.term(3) < stage.term(0) - 1:
        stage.campaign(3, [])
    stage.elect(3, [1, 4])  # in the term of server 0, which must not have won it
    stage.campaign(0, range(5), replies(HOLD, VOTE))
    stage.await_held()
    stage.elect(2, range(5))
    stage.turn(0, range(5))
    stage.release(0, aim="a follower handles the votes of its earlier election")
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
    stage.release(1, aim="the new leader answers a heartbeat of an old term")
    stage.release(0, aim="the servers answer a vote request of an old term")
    if stage.no_ops:
        _ask_with_an_equal_log(stage)


def _ask_with_an_equal_log(stage: Stage) -> None:
    """Delivers an old vote request that server 1 cannot refuse just because the candidate lacks a no-op."""
    stage.spread_no_op([0, 1])
    stage.campaign(0, [1], requests(HOLD, VOTE))
    stage.campaign(1, [])  # server 1 votes for itself in the term of that request
    for _ in range(2):
        stage.campaign(0, [])
    stage.campaign(1, [0])  # the refusal takes server 1 to a newer term, in which it has not voted
    stage.release(0, aim="a server with an equal log answers a vote request of an old term")


@situation("deposes a leader with a reply, and then delivers a rival's request from the leader's term")
def deposed_by_a_reply(stage: Stage) -> None:
    """Checks that the leader does not give up its vote for itself while it stays in its term."""
    stage.campaign(1, [0], requests(HOLD, VOTE))
    stage.elect_at_once(0, [2])
    stage.aim("two candidates share a term", stage.shown_term(0) == stage.shown_term(1))
    stage.send([2], rounds=1)
    stage.campaign(2, [])
    stage.turn(0, [2])
    stage.linger()
    stage.aim("server 2 refuses a heartbeat", stage.witness.has_refused(2))
    stage.may_restart(0)
    stage.turn(1, [0, 2])
    stage.release(1, aim="the deposed leader answers its rival")
    stage.term(1)  # the judge checks the role that it reports
