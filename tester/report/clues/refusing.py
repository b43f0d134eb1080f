"""Clues about followers that keep refusing entries, that keep conflicting entries, or that have lost entries."""

from __future__ import annotations

from collections.abc import Iterator

from tester.base.text import seconds
from tester.judge.following import KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.progress import APPLIED_IN_TIME
from tester.judge.trace.raft_exchanges import Append
from tester.report.clues.clue import Clue, JudgedRun, about

__all__ = ["accepted_and_refused", "conflict_kept", "lost_own_entries", "refused_in_a_row", "skipped_entries"]

_OFTEN = 5


def accepted_and_refused(run: JudgedRun) -> Iterator[Clue]:
    """Finds a follower that accepted a heartbeat, but then refused entries at the same or an earlier log position."""
    accepted: dict[tuple[str, int], Append] = {}
    for append in run.appends:
        reply = append.reply
        if reply is None or append.is_snapshot or append.reply_term != append.term:
            continue
        who = reply.source, append.term
        before = accepted.get(who)
        if append.accepted:
            if append.last < append.first and (before is None or append.last > before.last):
                accepted[who] = append
        elif before is not None and before.reply is not None and append.first <= before.last + 1:
            arrived = append.message.arrival_orders
            if not arrived or arrived[0] < before.reply.order or run.has_snapshot(reply.source, reply.order):
                continue
            if any(sent.sender_term > append.term for sent in run.sent_by(reply.source) if sent.order < reply.order):
                continue
            yield Clue(
                f"server {reply.source} accepted a heartbeat after index {before.first - 1} at "
                f"{seconds(before.reply.sent)}, and refused what follows index {append.first - 1} at "
                f"{seconds(reply.sent)}, in the same term (Fig. 2, AppendEntries receiver 2)",
                (before.reply.order, reply.order),
            )


@about(APPLIED_IN_TIME)
def refused_in_a_row(run: JudgedRun) -> Iterator[Clue]:
    """If a follower keeps refusing the same request, describes what the follower had acknowledged before."""
    leader, follower, index = run.facts.get("leader"), run.facts.get("follower"), run.facts.get("refused_after")
    if not isinstance(leader, str) or not isinstance(index, int):
        return
    term = max((term for name, term in run.appends_by_leader if name == leader), default=0)
    appends = run.appends_by_leader.get((leader, term), [])
    accepted = [rpc for rpc in run.appends_to(str(follower)) if rpc.message.source == leader and rpc.accepted]
    earlier = [(append.term, append.last) for append in accepted if not append.is_snapshot]
    snapshot = next((rpc for rpc in accepted if rpc.is_snapshot and (rpc.term, rpc.last) == (term, index)), None)
    if snapshot is not None and snapshot.reply is not None:
        yield Clue(
            f"server {follower} answered the snapshot of index {index} at {seconds(snapshot.reply.sent)}, and since "
            f"then refuses what follows index {index} (Fig. 13)",
            (snapshot.reply.order,),
        )
        return
    in_this_term = [last for old_term, last in earlier if old_term == term]
    before = [(old_term, last) for old_term, last in earlier if old_term < term and last >= index]
    if before and not in_this_term:
        yield Clue(
            f"server {follower} had acknowledged index {before[-1][1]} to leader {leader} in term {before[-1][0]}, and "
            f"no entries in term {term}"
        )
    elif not in_this_term and appends and appends[0].commit == index < appends[0].first - 1:  # it backed up to there
        yield Clue(
            f"index {index} is the commit index with which server {leader} began to lead term {term}, and server "
            f"{follower} has acknowledged no entries in that term"
        )


def skipped_entries(run: JudgedRun) -> Iterator[Clue]:
    """Finds a leader that skips over entries which it has never sent to a follower."""
    for (leader, peer, term), appends in run.conversations.items():
        sent, before, refused = -1, -1, 0
        jump: Append | None = None
        answered: Append | None = None
        for append in appends:
            if jump is not None and append.first == jump.first:
                refused += append.reply is not None and not append.accepted and append.reply_term == term
            elif sent >= 0 and append.first > sent + 1 and not append.is_snapshot:
                jump, refused, before = append, 0, sent
            if jump is None and append.accepted:
                answered = append
            sent = max(sent, append.last)
            if jump is not None and refused >= _OFTEN:
                last = ""
                if answered is not None and answered.is_snapshot:
                    last = f", and {peer} had answered the snapshot of index {answered.last} last"
                yield Clue(
                    f"leader {leader} of term {term} sent server {peer} what follows index {jump.first - 1} at "
                    f"{seconds(jump.message.sent)}, though it had sent it nothing after index {before} in that "
                    f"term{last}",
                    (jump.message.order,),
                )


@about(KEEPS_ACKNOWLEDGED)
def conflict_kept(run: JudgedRun) -> Iterator[Clue]:
    """Finds a follower that acknowledged entries at indices where it had conflicting entries or a snapshot.

    This may explain why the follower now lacks those entries.
    """
    server, term = run.host, run.term
    for append in run.appends_to(server):
        reply = append.reply
        if reply is None or not append.accepted or not append.entries or append.term != term:
            continue
        if run.has_snapshot(server, reply.order) and append.first <= run.highest_applied(server, reply.order):
            yield Clue(
                f"server {server} acknowledged {append.span} at {seconds(reply.sent)}, when it had saved a snapshot "
                f"and applied index {run.highest_applied(server, reply.order)}",
                (reply.order,),
            )
        if run.replaced_by(append):
            yield Clue(
                f"server {server} acknowledged {append.span} at {seconds(reply.sent)}, where "
                "it had an entry of another term (Fig. 2, AppendEntries receiver 3)",
                (reply.order,),
            )


@about(KEEPS_ITS_LOG)
def lost_own_entries(run: JudgedRun) -> Iterator[Clue]:
    """Finds a former leader that has lost entries of its own log, though no append has replaced them."""
    server, index = run.host, run.index
    led = [append for append in run.appends if append.message.source == server and append.last >= index]
    if not led:
        return
    last = led[-1]
    since = [append for append in run.appends_to(server) if append.reply and append.reply.order > last.message.order]
    if not any(append.accepted and append.first <= min(index, append.last) for append in since):
        yield Clue(
            f"server {server} had index {index} when it led term {last.term}, until {seconds(last.message.sent)}, and "
            "has accepted no entry at or before that index since",
            (last.message.order,),
        )
