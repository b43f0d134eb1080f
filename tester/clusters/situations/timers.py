"""Situations in which a server must start an election, because nothing that it receives may reset its timer (§5.2).

Each Raft chooses its own timeouts, so one reset too many cannot be seen. But if the request that causes the reset keeps
coming, the server never starts an election at all.
"""

from __future__ import annotations

from collections.abc import Callable

from tester.clusters.chosen_leader import set_slow
from tester.clusters.raft_cluster import ELECTION_TIMEOUT
from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import DROP, HOLD, NotReached, Stage, replies, requests
from tester.trace.raft_exchanges import VOTE

_REFUSAL_INTERVAL = 0.08
"""Seconds between the vote requests that a server has to refuse. The paper's shortest election timeout is longer."""


@situation("keeps repeating a vote request that a server has to refuse")
def insistent_rival(stage: Stage) -> None:
    """Checks that refusing a request of the current term, or of an older one, does not reset the election timer."""
    stage.campaign(1, [0], requests(HOLD, VOTE))
    stage.campaign(0, [])  # server 0 votes for itself in the term of that request
    stage.turn(1, [0], requests(DROP, VOTE), replies(DROP, VOTE))
    for _ in range(2):  # the first election makes the request outdated
        _await_election(stage, lambda: stage.repeat(1, [0], aim="the server answers its rival"))


@situation("lets a server with an outdated log start one election after another")
def outdated_rival(stage: Stage) -> None:
    """Checks that a refusal does not reset the election timer, even if the request has brought a newer term."""
    stage.lead(2, [0])
    _await_election(stage, lambda: stage.campaign(1, [0]))
    stage.aim("the server answers its rival", stage.witness.has_considered_a_vote(0))


@situation("deposes a leader with a reply, and then lets it hear from no other server")
def forsaken_leader(stage: Stage) -> None:
    """Checks that a leader starts its election timer when it steps down, although no request resets that timer."""
    stage.elect(0, [1])
    term = stage.term(0)
    while stage.term(2) <= term:
        stage.campaign(2, [])
    stage.turn(0, [2])
    stage.until(lambda: stage.term(0) > term, "the leader steps down")
    stage.turn(0, [])
    stage.aim("the server starts an election", _await_election(stage))


def _await_election(stage: Stage, ask_for_a_vote: Callable[[], None] = lambda: None) -> bool:
    """Lets the timer of server 0 run, while a rival keeps asking for its vote. Returns whether an election starts.

    Raises:
        AssertionError: the judge finds that the election is overdue.
    """
    cluster = stage.cluster
    if stage.pre_votes.are_used:
        raise NotReached("a server starts an election without a pre-vote")
    set_slow(cluster, 0, False)
    earlier_elections = len(cluster.election_times(0))
    deadline = cluster.now + 5 * ELECTION_TIMEOUT
    while cluster.now < deadline:
        began = cluster.now
        ask_for_a_vote()
        stage.wait_for(began + _REFUSAL_INTERVAL)
        if len(cluster.election_times(0)) > earlier_elections:
            return True
    cluster.demand_an_election(0)
    return False
