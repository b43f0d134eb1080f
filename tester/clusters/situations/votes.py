"""Situations about votes and terms (Fig. 2: RequestVote, Candidates, All Servers). They need no commands."""

from __future__ import annotations

from labrpc.wire.journal import Sent
from labrpc.wire.journal_search import latest
from tester.clusters.chosen_leader import set_slow
from tester.clusters.raft_cluster import ELECTION_TIMEOUT
from tester.clusters.situations.situation import situation
from tester.clusters.situations.stage import (
    COPY,
    DROP,
    HOLD,
    MOMENT,
    PASS,
    NotReached,
    Screen,
    Stage,
    first,
    only_to,
    replies,
    requests,
)
from tester.judge.progress import SAME_TERM
from tester.trace.payload_decoding import message_body
from tester.trace.raft_exchanges import APPEND, VOTE

_TERMS_AHEAD = 6
_TIME_TO_ADOPT = 0.5
"""Seconds in which a candidate handles a reply. Its own elections cannot bring it `_TERMS_AHEAD` terms in this time."""

_FIELDS = {
    (VOTE, "request"): ("term", "candidate_id", "last_log_index", "last_log_term"),
    (VOTE, "reply"): ("term", "vote_granted"),
    (APPEND, "request"): ("term", "leader_id", "prev_log_index", "prev_log_term", "entries", "leader_commit"),
    (APPEND, "reply"): ("term", "success"),
}
"""The fields of Fig. 2, by their names in the starter code."""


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


@situation("delivers a refusal to a former candidate that has voted in the refusal's term", servers=5)
def late_refusal(stage: Stage) -> None:
    """Checks that a reply clears no vote if its term is newer only than that of its request (Fig. 2, All Servers)."""
    stage.campaign(0, [1, 2, 3], _holding_requests_to(3), replies(DROP, VOTE))
    stage.campaign(2, [0, 4], requests(HOLD, VOTE))
    stage.elect_at_once(1, [0, 3])
    stage.aim("two candidates share a term", stage.shown_term(1) == stage.shown_term(2))
    stage.release(0, aim="server 3 answers the old request of server 0")
    stage.cluster.sleep(MOMENT)
    # A forgotten vote makes server 2 the second leader of the term.
    stage.release(2, aim="the voter answers a second candidate")
    stage.term(2)  # the judge checks the role that it reports


def _holding_requests_to(server: int) -> Screen:
    return lambda flight: requests(HOLD, VOTE)(flight) if flight.rpc.target == str(server) else PASS


@situation("lets a candidate ask for the votes of servers that are several terms ahead")
def refusals_from_ahead(stage: Stage) -> None:
    """Checks that a candidate adopts the term in the reply to its vote request (Fig. 2, All Servers)."""
    cluster = stage.cluster
    stage.campaign(1, [])
    if stage.pre_votes.are_used:  # no server gets ahead by itself
        raise NotReached("a server starts an election without a pre-vote")
    _let_run_ahead(stage, [1, 2])

    asked_at, candidate = cluster.now, cluster.rafts[0].trace.servers["0"]
    known_term = stage.term(0)
    stage.turn(0, [1, 2])
    stage.until(lambda: candidate.highest_term >= known_term + _TERMS_AHEAD, "the candidate receives a newer term")
    stage.turn(0, [])
    told_term = candidate.highest_term
    stage.aim("the candidate is refused", told_term > candidate.sent_term)
    if not cluster.wait_until(lambda: stage.term(0) >= told_term, within=_TIME_TO_ADOPT):
        term = stage.term(0)
        with cluster.examining(cluster.first_received(0, asked_at, above=told_term - 1), cluster.latest_call()):
            raise SAME_TERM.failed(
                f"server 0 is still in term {term}, {_TIME_TO_ADOPT:g} s after the reply to its vote request brought "
                f"it term {told_term} (Fig. 2, All Servers: a reply with a newer term sets current_term)",
                0,
                term=term,
            )


def _let_run_ahead(stage: Stage, servers: list[int]) -> None:
    """Lets `servers` lose elections until they are `_TERMS_AHEAD` terms ahead of server 0, whose clock is slow."""
    for server in servers:
        set_slow(stage.cluster, server, False)
    stage.cluster.wait_until(
        lambda: min(map(stage.term, servers)) >= stage.term(0) + _TERMS_AHEAD,
        within=3 * _TERMS_AHEAD * ELECTION_TIMEOUT,
        every=ELECTION_TIMEOUT / 2,
    )
    for server in servers:
        set_slow(stage.cluster, server, True)


@situation("delivers a leader's first heartbeat to a voter, a rival, and a server that missed the election", servers=5)
def first_heartbeats(stage: Stage) -> None:
    """Checks that a server accepts the heartbeat that changes its term or its role, and not only the next one."""
    stage.campaign(3, [])
    stage.elect(0, [1, 2])
    followers = [1, 3, 4]
    stage.send(followers, first(1), rounds=1)
    stage.aim("each server answers a heartbeat", all(map(stage.witness.answered_by, followers)))
    for follower in followers:
        for heartbeat in stage.witness.answered_by(follower):
            fits_any_log = heartbeat.previous == heartbeat.previous_term == 0
            if not heartbeat.is_refused or not fits_any_log or stage.term(follower) > heartbeat.term:
                continue
            with stage.cluster.examining(latest(Sent, reply_to=heartbeat.message.number)):
                raise AssertionError(
                    f"server {follower} rejected the first heartbeat of server 0, the leader of term {heartbeat.term}, "
                    f"though server {follower} has no newer term (Fig. 2, AppendEntries receiver)"
                )


@situation("lets a new cluster elect its first leader")
def first_election(stage: Stage) -> None:
    """Checks that the first election is for term 1, and that the paper's messages have the paper's fields."""
    cluster = stage.cluster
    stage.elect(0, [1, 2])
    stage.send([1, 2], rounds=1)
    stage.aim("a follower answers a heartbeat", bool(stage.witness.answered_by(1)))
    requested_terms = []
    for sent in [event for event in cluster.journal if type(event) is Sent]:
        kind = "reply" if sent.reply_to else "request"
        body = message_body(sent.payload)
        fields = {} if body is None else body.fields
        for name in _FIELDS.get((sent.method, kind), ()):
            if name not in fields:
                with cluster.examining(latest(Sent, message=sent.message)):
                    raise AssertionError(
                        f"server {sent.source} sent a {sent.method} {kind} without the field {name}; keep the names "
                        "in raft/messages.py, because the judge relies on them"
                    )
        if (sent.method, kind) == (VOTE, "request"):
            requested_terms.append(fields["term"])
    if requested_terms and 1 not in requested_terms:
        with cluster.examining(latest(Sent, method=VOTE, reply_to=0)):
            raise AssertionError(
                f"the first election is for term {requested_terms[0]}, expected 1 (Fig. 2: current_term starts at 0)"
            )
