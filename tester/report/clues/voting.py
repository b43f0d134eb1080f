"""Clues about votes: who gave two in a term, who leads without a majority, and who starts an election too soon."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from tester.base.text import seconds
from tester.judge.election_timers import NEW_TIMEOUT
from tester.judge.elections import MAJORITY, ONE_VOTE, TRUE_ROLE
from tester.judge.following import KEEPS_ACKNOWLEDGED
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.report.topics import DIVERGED, FALSE_LEADER, UNSPECIFIED
from tester.trace.raft_exchanges import Append, Vote, term_of
from tester.trace.raft_run import Incarnation, RaftRun
from tester.trace.run_elements import Message

_RACE_NS = 15_000_000


@explains(KEEPS_ACKNOWLEDGED, *FALSE_LEADER, *DIVERGED, *UNSPECIFIED)
def led_without_an_election(run: Case) -> Iterator[Clue]:
    """Finds a server that acts as the leader of a term, without having asked for votes in it since its last start."""
    if not run.trace.is_whole or len(run.servers) < 2 or not run.votes:
        return
    for (server, term), appends in run.appends_by_leader.items():
        if run.term not in (0, term):
            continue
        asked = [vote.message.order for vote in run.votes_asked_by(server) if vote.term == term]
        if not asked:
            yield _never_asked(run, appends[0])
        else:
            yield from _led_again_after_a_restart(run, appends, max(asked))


def _never_asked(run: RaftRun, append: Append) -> Clue:
    """Describes the first `append` of a server that has not asked for any vote in that append's term."""
    message, term = append.message, append.term
    server, sent = message.source, f"sent {_rpc_name(append)} at {seconds(message.sent)}"
    hosts, life = (server, message.target), run.incarnation_at(server, message.order)
    unasked = f"server {server} sent no request for votes in term {term}"
    for came in run.arrivals_at(server):
        is_in_this_life = life is not None and life.order < came.order < message.order
        if is_in_this_life and came.message.sender_term == term:
            text = f"{unasked}; a message of that term reached it at {seconds(came.at)}, and it {sent}"
            return Clue(text, (message.order, came.order), hosts)
    if life is not None and life.number > 1:  # it has read the term from its disk
        return _led_after(life, append)
    return Clue(f"{unasked}, but {sent} as that term's leader", (message.order,), hosts)


def _led_again_after_a_restart(run: RaftRun, appends: list[Append], last_asked: int) -> Iterator[Clue]:
    """Finds those of one leader's `appends` that first follow a restart after its vote request `last_asked`."""
    server = appends[0].message.source
    for life in run.incarnations:
        if life.server != server or life.order < last_asked:
            continue
        append = next((each for each in appends if life.order < each.message.order < life.end_order), None)
        if append is not None:
            yield _led_after(life, append)


def _led_after(restart: Incarnation, append: Append) -> Clue:
    message = append.message
    return Clue(
        f"server {restart.server} restarted at {seconds(restart.start)}, and sent {_rpc_name(append)} at "
        f"{seconds(message.sent)} as the leader of term {append.term}, without asking for votes again (§5.2: a server "
        "starts as a follower)",
        (message.order, restart.order),
        (restart.server, message.target),
    )


def _rpc_name(append: Append) -> str:
    return "InstallSnapshot" if append.is_snapshot else "AppendEntries"


@explains(ONE_VOTE)
def between_two_votes(run: Case) -> Iterator[Clue]:
    """Finds a restart, or a newer term, between the two votes that a server gave in one term."""
    server, term = run.host, run.term
    given = _votes_given(run, server, term)
    if len(given) < 2:
        return
    first, last = given[0], given[-1]
    incarnation = run.incarnation_at(server, last.order)
    # The term of a pre-vote is one that its sender has not entered.
    newer = next((sent for sent in run.sent_by(server) if min(term_of(sent), sent.sender_term) > term), None)
    candidate = last.request.source
    if incarnation is not None and first.order < incarnation.order:
        yield Clue(
            f"server {server} restarted at {seconds(incarnation.start)}, between its two votes; a vote must survive a "
            "restart",
            (incarnation.order,),
            (server,),
        )
    elif newer is not None and candidate != server and newer.order < last.request.arrival_orders[0]:
        yield Clue(
            f"server {server} had sent a message of term {term_of(newer)} at {seconds(newer.sent)}, but later granted "
            f"server {candidate} a vote for the older term {term} (Fig. 2, RequestVote receiver: step 1)",
            (last.order, newer.order),
            (server,),
        )


class _GivenVote(NamedTuple):
    """At event `order`, a server showed that it had voted for the sender of `request`."""

    order: int
    request: Message


def _votes_given(run: RaftRun, server: str, term: int) -> list[_GivenVote]:
    granted = [vote for vote in run.votes if vote.term == term and vote.granted and vote.message.target == server]
    given = [_GivenVote(vote.reply.order, vote.message) for vote in granted if vote.reply is not None]
    if candidacy := run.candidacy(server, term):  # a candidate has voted for itself
        given.append(_GivenVote(candidacy.order, candidacy))
    return sorted(given, key=lambda vote: vote.order)


@explains(MAJORITY, TRUE_ROLE)
def answers_to_the_candidate(run: Case) -> Iterator[Clue]:
    """If a server led without a majority, finds replies that it may have miscounted as votes.

    These are votes for an older term, repeated votes, and refusals.
    """
    if "votes" not in run.facts:
        return
    if (candidacy := run.candidacy(run.host, run.term)) is not None:
        yield from _miscounted_replies(run, candidacy)
    elif run.verdict.breaks(TRUE_ROLE):
        yield from _leader_of_an_older_term(run)


def _leader_of_an_older_term(run: Case) -> Iterator[Clue]:
    """Describes the last leadership of a server that claims to lead in a term in which it has not been a candidate."""
    server, term = run.host, run.term
    led = [appends for (name, old_term), appends in run.appends_by_leader.items() if name == server and old_term < term]
    if led:
        last = led[-1][-1]
        yield Clue(
            f"server {server} has requested no votes in term {term}; it acted as the leader of term {last.term} "
            f"until {seconds(last.message.sent)}",
            (last.message.order,),
            (server,),
        )


def _miscounted_replies(run: Case, candidacy: Message) -> Iterator[Clue]:
    server, term = run.host, run.term
    voters: set[str] = set()
    refusals: list[Message] = []
    for vote, reply in _answers(run, server, candidacy.order):
        at = seconds(reply.arrivals[0])
        if not vote.granted:
            refusals.append(reply)
        elif vote.term < term:
            yield Clue(
                f"the vote of server {reply.source} for term {vote.term} reached server {server} at {at}, after it "
                f"had asked for votes in term {term} (§5.2: only votes for the current term count)",
                (reply.arrival_orders[0], candidacy.order),
                (server,),
            )
        elif vote.term == term:
            if reply.source in voters:
                yield Clue(
                    f"a second vote of server {reply.source} for term {term} reached server {server} at {at}; each "
                    "server's vote counts only once",
                    (reply.arrival_orders[0],),
                    (server,),
                )
            voters.add(reply.source)
    if refusals:
        yield Clue(
            f"since server {server} asked for votes in term {term}, {len(refusals)} of the replies that it received "
            "had vote_granted=False; such a reply does not count as a vote",
            (refusals[-1].arrival_orders[0],),
            (server,),
        )


def _answers(run: RaftRun, candidate: str, since: int) -> Iterator[tuple[Vote, Message]]:
    """Yields the replies to vote requests that reached `candidate` after event `since`, in order of arrival."""
    votes = {vote.message.number: vote for vote in run.votes_asked_by(candidate)}
    for order, _, reply in run.arrivals_at(candidate):
        if reply.reply_to in votes and since < order == reply.arrival_orders[0]:
            yield votes[reply.reply_to], reply


@explains(NEW_TIMEOUT)
def election_after_a_refusal(run: Case) -> Iterator[Clue]:
    """Finds a refused vote that reached a server just before it started another election."""
    server, term = run.host, run.term
    candidacy = run.candidacy(server, term)
    if candidacy is None:
        return
    replies = [vote.reply for vote in run.votes_asked_by(server) if vote.reply is not None and not vote.granted]
    refusals = [reply for reply in replies if reply.arrival_orders and reply.arrival_orders[0] < candidacy.order]
    reply = max(refusals, key=lambda reply: reply.arrival_orders[0], default=None)
    if reply is not None and candidacy.sent - reply.arrivals[0] < _RACE_NS:
        yield Clue(
            f"server {server} asked for votes {(candidacy.sent - reply.arrivals[0]) / 1e6:.1f} ms after receiving "
            f"vote_granted=False from server {reply.source} (§5.2: a candidate waits for its election timeout before "
            "it tries again)",
            (reply.arrival_orders[0], candidacy.order),
            (server,),
        )
