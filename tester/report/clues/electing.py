"""Clues about elections that nobody wins, or that should not take place."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise

from tester.base.text import listed, seconds
from tester.judge.clerk_rules import JUSTIFIED_MAYBE
from tester.judge.election_timers import TIMER_RESET
from tester.judge.graded_rules import QUIET_RESTART, STEADY_TERM
from tester.judge.progress import APPLIED_IN_TIME
from tester.judge.trace.raft_exchanges import INSTALL, Vote
from tester.report.clues.clue import Clue, JudgedRun, explains
from tester.report.clues.rule_groups import NO_LEADER, RIGHT_RESULT, STALLED

__all__ = [
    "gave_up_leading",
    "heard_only_snapshots",
    "ignored_candidates",
    "late_first_heartbeat",
    "not_asked",
    "pause_between_heartbeats",
    "refused_without_reason",
    "silent_after_a_restart",
    "silent_candidates",
    "simultaneous_elections",
]

_LATE_NS = 150_000_000
_PATIENT_NS = 60_000_000
"""Every candidate can be assumed to wait at least this long for an answer."""
_TOGETHER_NS = 3_000_000
_OFTEN = 4
_LONG_AFTER_NS = 1_000_000_000


@explains(STEADY_TERM, *NO_LEADER, *STALLED)
def late_first_heartbeat(run: JudgedRun) -> Iterator[Clue]:
    votes: dict[tuple[str, int], dict[str, tuple[int, int]]] = defaultdict(dict)
    for vote in run.votes:
        reply = vote.reply
        if not vote.granted or reply is None or not reply.arrivals or reply.receiver_term != vote.term:
            continue
        if reply.arrivals[0] - vote.message.sent < _PATIENT_NS:
            votes[reply.target, vote.term].setdefault(reply.source, (reply.arrivals[0], reply.arrival_orders[0]))
    won, late = 0, []
    for (server, term), came in votes.items():
        if len(came) < run.majority - 1:
            continue
        at, order = sorted(came.values())[run.majority - 2]
        incarnation, appends = run.incarnation_at(server, order), run.appends_by_leader.get((server, term))
        end = min(
            appends[0].message.sent if appends else run.trace.end, incarnation.end if incarnation else run.trace.end
        )
        won += 1
        if min(end, run.time_in_term(server, term)) - at > _LATE_NS:
            late.append((server, term, at, order, [append.message for append in (appends or [])[:1]]))
    for server, term, at, order, first in late if 2 * len(late) >= won else ():
        then = (
            f"sent its first heartbeat only at {seconds(first[0].sent)}" if first else "sent no heartbeat in that term"
        )
        yield Clue(
            f"server {server} had received the votes of a majority for term {term} at {seconds(at)}, and {then}: a "
            "new leader must send heartbeats at once (Fig. 2, Leaders)",
            (order, *(message.order for message in first)),
            (server,),
        )


@explains(*NO_LEADER, *STALLED, of_an_election=True)
def not_asked(run: JudgedRun) -> Iterator[Clue]:
    """Finds a candidate that does not ask every peer for a vote."""
    asked: dict[tuple[str, int], dict[str, Vote]] = defaultdict(dict)
    for vote in run.votes:
        asked[vote.message.source, vote.term].setdefault(vote.message.target, vote)
    missing: dict[tuple[str, str], list[Vote]] = defaultdict(list)
    for (server, term), votes in asked.items():
        first = min(votes.values(), key=lambda vote: vote.message.order)
        if run.time_in_term(server, term) - first.message.sent < _LATE_NS or (server, term) in run.appends_by_leader:
            continue
        for peer in run.servers:
            if peer != server and peer not in votes:
                missing[server, peer].append(first)
    for (server, peer), votes_without in missing.items():
        if len(votes_without) < 2:
            continue
        last = votes_without[-1]
        few = [len(asked[server, vote.term]) for vote in votes_without]
        text = f"server {server} started {len(votes_without)} elections without asking server {peer} for its vote"
        why = f", the last in term {last.term} at {seconds(last.message.sent)}"
        waiting, orders = run.unanswered(server, peer, last.message.order), [last.message.order]
        if 2 * max(few) < len(run.servers):
            others = f"{max(few)} of the {len(run.servers) - 1} other servers for a vote"
            text = f"server {server} started {len(votes_without)} elections in which it asked at most {others}"
        elif waiting is not None and last.message.sent - waiting > _LATE_NS:
            why += (
                f"; the request that server {server} sent to server {peer} at {seconds(waiting)} was still unanswered"
            )
            orders += [sent.order for sent in run.sent_by(server) if (sent.sent, sent.target) == (waiting, peer)][-1:]
        yield Clue(text + why, tuple(orders), (server, peer))


@explains(*NO_LEADER, *STALLED, of_an_election=True)
def silent_candidates(run: JudgedRun) -> Iterator[Clue]:
    """Finds a server that keeps saving its state but sends no requests."""
    for server in run.verdict.hosts if run.facts.get("overdue") else ():
        sent = [message for message in run.sent_by(server) if not message.reply_to]
        last = sent[-1] if sent else None
        saves = [note for note in run.notes(server, "save") if last is None or note.order > last.order]
        heard = any(last is None or arrival.order > last.order for arrival in run.arrivals_at(server))
        if len(saves) >= _OFTEN and not heard:
            since = f"since {seconds(last.sent)}" if last else "at all"
            yield Clue(
                f"server {server} has sent no request {since}, but has saved its state {len(saves)} times; a server "
                "that starts an election must also request votes",
                (saves[0].order, saves[-1].order, *(message.order for message in sent[-1:])),
                (server,),
            )


@explains(TIMER_RESET)
def heard_only_snapshots(run: JudgedRun) -> Iterator[Clue]:
    """Finds a server that started an election too soon, after it had received only snapshots from its leader."""
    server, leader = run.host, run.facts.get("leader")
    came = [arrival for arrival in run.arrivals_at(server) if arrival.message.source == leader]
    recent = [arrival for arrival in came if run.trace.end - arrival.at < _LATE_NS and not arrival.message.reply_to]
    if recent and all(arrival.message.method == INSTALL for arrival in recent):
        yield Clue(
            f"in the last {_LATE_NS // 1_000_000} ms server {server} had received only snapshots from leader "
            f"{leader}; InstallSnapshot must also reset the election timer",
            (recent[-1].order,),
            (server,),
        )


@explains(*NO_LEADER, *STALLED, of_an_election=True)
def refused_without_reason(run: JudgedRun) -> Iterator[Clue]:
    """Finds a server that refused a vote without reason.

    It had not voted in that term, and the candidate's log was at least as up to date as its own.
    """
    if not run.trace.is_whole:
        return
    given = {(vote.message.source, vote.term) for vote in run.votes} | run.grants()
    for vote in run.votes:
        reply = vote.reply
        if reply is None or vote.granted or vote.reply_term != vote.term or (reply.source, vote.term) in given:
            continue
        has_led = any(name == reply.source for name, _ in run.appends_by_leader)
        if has_led and not run.knows_all_starts:  # it may have entries that it has sent to nobody
            continue
        offered = vote.last_term, vote.last_index
        logs = (log for log in run.trace.progress if log.lane == reply.source)
        # The trace shows an entry only once `start` has returned, which may be after the refusal.
        ends = ((log.last_term, log.last_index) for log in logs if log.at < reply.sent + _PATIENT_NS)
        if (reply.source, vote.term) in run.appends_by_leader or offered < max(ends, default=(0, 0)):
            continue
        granted = [other for other in run.votes if other.granted and other.message.target == reply.source]
        earlier = [other for other in granted if other.reply is not None and other.reply.order < reply.order]
        last = (
            f"; the voter's latest vote was for server {earlier[-1].message.source} in term {earlier[-1].term}"
            if earlier
            else ""
        )
        yield Clue(
            f"server {reply.source} refused to vote for server {vote.message.source} in term {vote.term} at "
            f"{seconds(reply.sent)}, though no message shows that the voter had already voted in that term, or that "
            f"its log was more up to date{last}",
            (reply.order,),
            (reply.source, vote.message.source),
        )


@explains(*NO_LEADER, *STALLED)
def ignored_candidates(run: JudgedRun) -> Iterator[Clue]:
    """Finds a server that keeps ignoring the newer terms of candidates, though it has long been without a leader."""
    for server in run.servers:
        appends = (append.message for append in run.appends if server in (append.message.source, append.message.target))
        since = max((at for message in appends for at in message.arrivals), default=0) + _LONG_AFTER_NS
        votes = [rpc for rpc in run.votes if rpc.message.target == server and rpc.reply and rpc.message.sent > since]
        # A reply may carry the term from before its request. So the next reply shows whether the term was entered.
        ignored = [(vote, later) for vote, later in pairwise(votes) if later.reply_term < vote.term < later.term]
        ignored = [(vote, later) for vote, later in ignored if vote.reply and vote.reply.order < later.message.order]
        if len(ignored) >= _OFTEN and (reply := ignored[-1][1].reply) is not None:
            vote, later = ignored[-1]
            yield Clue(
                f"server {server} has ignored the newer term of a candidate {len(ignored)} times; server {server} was "
                f"asked for a vote in term {vote.term}, and still answered with term {later.reply_term} at "
                f"{seconds(reply.sent)}; a server without a leader must adopt that term even if it refuses the vote "
                "(Fig. 2, All Servers)",
                (reply.order,),
                (server, vote.message.source, later.message.source),
            )


@explains(*NO_LEADER, *STALLED, of_an_election=True)
def simultaneous_elections(run: JudgedRun) -> Iterator[Clue]:
    began: dict[int, dict[str, Vote]] = defaultdict(dict)
    for vote in run.votes:
        began[vote.term].setdefault(vote.message.source, vote)
    together: list[tuple[int, list[str], Vote]] = []
    for term, votes in sorted(began.items()):
        first = min(votes.values(), key=lambda vote: vote.message.order)
        near = [name for name, vote in votes.items() if vote.message.sent - first.message.sent < _TOGETHER_NS]
        if len(near) > 1:
            together.append((term, sorted(near), first))
    if len(together) >= _OFTEN and 2 * len(together) > len(began):
        term, servers, first = together[-1]
        yield Clue(
            f"in {len(together)} of {len(began)} terms several servers started an election within "
            f"{_TOGETHER_NS // 1_000_000} ms of each other, most recently servers {listed(servers)} in term {term} "
            "(§5.2: random election timeouts should make this rare)",
            (first.message.order,),
            tuple(servers),
        )


@explains(STEADY_TERM, *NO_LEADER, *STALLED)
def gave_up_leading(run: JudgedRun) -> Iterator[Clue]:
    """Finds a leader that stopped leading, though a majority answered it and it had heard of no newer term."""
    arrivals = {server: run.arrivals_at(server) for server in {server for server, _ in run.appends_by_leader}}
    ended = []
    for (server, term), appends in run.appends_by_leader.items():
        last = appends[-1].message
        incarnation = run.incarnation_at(server, last.order)
        newer = (at for _, at, message in arrivals[server] if message.sender_term > term)
        heard = min(newer, default=run.trace.end)
        candidacies = [vote.message.sent for vote in run.votes_asked_by(server) if vote.term > term]
        end = min([heard, incarnation.end if incarnation else last.sent, *(candidacies[:1])])
        answers = {
            rpc.message.target
            for rpc in appends
            if rpc.reply is not None and rpc.reply.arrivals and last.sent - rpc.reply.arrivals[0] < 2 * _LATE_NS
        }
        if len(answers) >= len(run.servers) // 2 and end - last.sent > 2 * _LATE_NS:
            ended.append((server, term, appends[0].message, last))
    for server, term, first, last in ended if len(ended) > 1 or run.verdict.breaks(APPLIED_IN_TIME) else ():
        times = f"{len(ended)} times a leader" if len(ended) > 1 else "a leader"
        yield Clue(
            f"{times} stopped sending heartbeats, though a majority was answering and no newer term had reached the "
            f"leader; server {server} acted as the leader of term {term} from {seconds(first.sent)} to "
            f"{seconds(last.sent)}",
            (last.order, first.order),
            (server,),
        )


@explains(QUIET_RESTART)
def silent_after_a_restart(run: JudgedRun) -> Iterator[Clue]:
    """Finds a restarted follower that started an election before its leader had sent it anything."""
    for incarnation in run.incarnations:
        if incarnation.number == 1:
            continue
        asked = [vote.message for vote in run.votes_asked_by(incarnation.server)]
        candidacy = next((sent for sent in asked if incarnation.order < sent.order < incarnation.end_order), None)
        wrote = [append.message for append in run.appends_to(incarnation.server)]
        before = [message for message in wrote if message.order < incarnation.order]
        first = next((message for message in wrote if message.order > incarnation.order), None)
        if candidacy is not None and before and (first is None or first.order > candidacy.order):
            yield Clue(
                f"server {incarnation.server} restarted at {seconds(incarnation.start)} and started an election at "
                f"{seconds(candidacy.sent)}, before leader {before[-1].source} contacted it again; the leader had "
                f"last sent server {incarnation.server} a request at {seconds(before[-1].sent)}",
                (before[-1].order, candidacy.order, incarnation.order),
                (incarnation.server, before[-1].source),
            )


@explains(STEADY_TERM, RIGHT_RESULT, JUSTIFIED_MAYBE)
def pause_between_heartbeats(run: JudgedRun) -> Iterator[Clue]:
    """Finds a follower that started an election because its leader had paused, in a run without faults."""
    if not run.verdict.breaks(STEADY_TERM) and not run.facts.get("nothing_failed"):
        return
    began: dict[tuple[str, int], Vote] = {}
    for vote in run.votes:
        server, at = vote.message.source, vote.message.sent
        if began.setdefault((server, vote.term), vote) is not vote:
            continue
        terms = [term for _, term in run.appends_by_leader if term < vote.term]
        leader = next((name for name, term in run.appends_by_leader if term == max(terms, default=0)), server)
        if leader == server:
            continue
        appends = run.appends_by_leader[leader, max(terms)]
        sent = [rpc.message for rpc in appends if rpc.message.target == server and rpc.message.sent < at]
        others = {rpc.message.target for rpc in appends if at - rpc.message.sent < _LATE_NS and rpc.message.sent < at}
        if at - (sent[-1] if sent else appends[0].message).sent < _LATE_NS:
            continue
        since = f"since {seconds(sent[-1].sent)}" if sent else "in its term"
        rest = f", but had sent some to server {min(others)}" if others else ""
        yield Clue(
            f"server {server} started an election at {seconds(at)}; leader {leader} had sent that follower no "
            f"heartbeat or entries {since}{rest}",
            (vote.message.order, *(message.order for message in sent[-1:])),
            (leader, server),
        )
