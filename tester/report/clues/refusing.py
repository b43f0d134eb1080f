"""Clues about followers that keep refusing entries, that keep conflicting entries, or that have lost entries."""

from __future__ import annotations

import sys
from collections.abc import Iterator

from tester.base.text import seconds
from tester.judge.following import CONSISTENCY_CHECK, KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.progress import APPLIED_IN_TIME
from tester.judge.trace.raft_exchanges import Append
from tester.report.clues.clue import Clue, JudgedRun, explains
from tester.report.clues.rule_groups import STALLED

__all__ = ["accepted_and_refused", "conflict_kept", "lost_own_entries", "refused_in_a_row", "skipped_entries"]

_OFTEN = 5


@explains(CONSISTENCY_CHECK, KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG, *STALLED)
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
                f"server {reply.source} accepted a heartbeat with prev_log_index {before.first - 1} at "
                f"{seconds(before.reply.sent)}, but rejected a request with prev_log_index {append.first - 1} at "
                f"{seconds(reply.sent)}, in the same term; both need the same log check (Fig. 2, AppendEntries "
                "receiver: step 2)",
                (before.reply.order, reply.order),
                (reply.source, reply.target),
            )


@explains(APPLIED_IN_TIME)
def refused_in_a_row(run: JudgedRun) -> Iterator[Clue]:
    """If a follower keeps refusing the same request, describes what the follower had acknowledged before."""
    leader, follower, index = run.facts.get("leader"), run.facts.get("follower"), run.facts.get("refused_after")
    if not isinstance(leader, str) or not isinstance(index, int):
        return
    term = max((term for name, term in run.appends_by_leader if name == leader), default=0)
    appends = run.appends_by_leader.get((leader, term), [])
    accepted = [rpc for rpc in run.appends_to(str(follower)) if rpc.message.source == leader and rpc.accepted]
    earlier = [append for append in accepted if not append.is_snapshot]
    hosts = str(follower), leader
    snapshot = next((rpc for rpc in accepted if rpc.is_snapshot and (rpc.term, rpc.last) == (term, index)), None)
    if snapshot is not None and snapshot.reply is not None:
        yield Clue(
            f"server {follower} answered the snapshot of index {index} at {seconds(snapshot.reply.sent)}, but has "
            f"since rejected requests with prev_log_index {index}, which that snapshot should match (Fig. 13)",
            (snapshot.reply.order,),
            hosts,
        )
        return
    if any(append.term == term for append in earlier):
        return
    before = [append for append in earlier if append.term < term and append.last >= index]
    if before and appends and (reply := before[-1].reply) is not None:
        yield Clue(
            f"server {follower} had acknowledged index {before[-1].last} to leader {leader} in term "
            f"{before[-1].term}, but has accepted no AppendEntries from that leader in term {term}",
            (reply.order, appends[-1].message.order),
            hosts,
        )
    elif appends and appends[0].commit == index < appends[0].first - 1:  # it backed up to there
        yield Clue(
            f"leader {leader} has lowered prev_log_index to {index}, which was its first leader_commit in term "
            f"{term}, but server {follower} has still accepted no AppendEntries in that term",
            (appends[0].message.order, appends[-1].message.order),
            hosts,
        )


@explains(*STALLED)
def skipped_entries(run: JudgedRun) -> Iterator[Clue]:
    """Finds a leader that skips over entries which it has never sent to a follower."""
    for (leader, peer, term), appends in run.conversations.items():
        sent, before, refused = -1, -1, 0
        jump: Append | None = None
        for append in appends:
            if jump is not None and append.first == jump.first:
                refused += append.reply is not None and not append.accepted and append.reply_term == term
            elif sent >= 0 and append.first > sent + 1 and not append.is_snapshot:
                jump, refused, before = append, 0, sent
            sent = max(sent, append.last)
            if jump is not None and refused >= _OFTEN:
                answer, answered = _last_accepted(appends, jump.message.order)
                last, orders = "", [jump.message.order]
                if answered is not None and answered.is_snapshot:
                    last = (
                        f"; the last acknowledgement from server {peer} was for the snapshot of index {answered.last}"
                    )
                    orders.append(answer)
                yield Clue(
                    f"leader {leader} of term {term} sent server {peer} a request with prev_log_index "
                    f"{jump.first - 1} at {seconds(jump.message.sent)}, though the leader had sent that server "
                    f"nothing after index {before} in that term{last}",
                    tuple(orders),
                    (leader, peer),
                )
                jump = None


def _last_accepted(appends: list[Append], order: int) -> tuple[int, Append | None]:
    """Returns the last arrival of an acknowledgement before event `order`, and what it acknowledges, or (0, None)."""
    arrivals = ((at, rpc) for rpc in appends if rpc.accepted and rpc.reply for at in rpc.reply.arrival_orders)
    return max((pair for pair in arrivals if pair[0] < order), key=lambda pair: pair[0], default=(0, None))


@explains(KEEPS_ACKNOWLEDGED)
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
                f"server {server} acknowledged {append.span} at {seconds(reply.sent)}; the request may overlap the "
                "server's snapshot, because the server had already saved a snapshot and applied index "
                f"{run.highest_applied(server, reply.order)}",
                (reply.order,),
                (server,),
                indices=range(append.first, sys.maxsize),
            )
        if old_term := _conflicting_term(run, append, run.index):
            yield Clue(
                f"server {server} acknowledged {append.span} at {seconds(reply.sent)}; it had earlier sent or "
                f"acknowledged an entry of term {old_term} at index {run.index}, which the leader's entry had to "
                "replace (Fig. 2, AppendEntries receiver: step 3)",
                (reply.order,),
                (server,),
            )


def _conflicting_term(run: JudgedRun, append: Append, index: int) -> int:
    """Returns the term of the entry at `index` that `append` had to replace when it arrived, or 0 if there was none.

    A conflict at another index does not count, because the server may well have resolved that one.
    """
    message, leaders_term = append.message, dict(append.terms).get(index)
    if leaders_term is None or index < append.first or not message.arrivals:
        return 0
    had, _ = run.trace.logs_at(message.arrivals[0] - 1).get(message.target, ([0], 0))
    if index >= len(had) or had[index] == leaders_term:
        return 0
    return had[index]


@explains(KEEPS_ITS_LOG)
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
            f"server {server} should still have index {index}; its log reached index {last.last} when it acted as the "
            f"leader of term {last.term} at {seconds(last.message.sent)}, and since then it has accepted no entry at "
            f"or before index {index}",
            (last.message.order,),
            (server,),
        )
