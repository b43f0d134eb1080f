"""Clues about followers that keep refusing entries, that keep conflicting entries, or that have lost entries."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from typing import NamedTuple

from tester.base.text import seconds
from tester.judge.following import CONSISTENCY_CHECK, KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.progress import APPLIED_IN_TIME
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.report.clues.replies import is_refused
from tester.report.topics import STALLED
from tester.trace.raft_exchanges import Append
from tester.trace.run_elements import Message

_OFTEN = 5


@explains(CONSISTENCY_CHECK, KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG, *STALLED)
def accepted_and_refused(run: Case) -> Iterator[Clue]:
    """Finds a follower that accepted a heartbeat, but then refused entries at the same or an earlier log position."""
    furthest_heartbeats: dict[tuple[str, int], Append] = {}
    for append in run.appends:
        reply = append.reply
        if reply is None or append.is_snapshot or append.reply_term != append.term:
            continue
        heartbeat = furthest_heartbeats.get((reply.source, append.term))
        if not append.accepted:
            yield from _contradiction(run, heartbeat, append, reply)
        elif not append.entries and (heartbeat is None or append.last > heartbeat.last):
            furthest_heartbeats[reply.source, append.term] = append


def _contradiction(run: Case, heartbeat: Append | None, refused: Append, refusal: Message) -> Iterator[Clue]:
    """Yields a clue if a follower that had accepted `heartbeat` had no reason for its `refusal` of `refused`."""
    if heartbeat is None or heartbeat.reply is None or refused.previous > heartbeat.previous:
        return
    arrivals = refused.message.arrival_orders
    if not arrivals or arrivals[0] < heartbeat.reply.order:  # the follower may have handled the heartbeat second
        return
    if _may_have_another_reason(run, refusal, refused.term):
        return
    yield Clue(
        f"server {refusal.source} accepted a heartbeat with prev_log_index {heartbeat.previous} at "
        f"{seconds(heartbeat.reply.sent)}, but rejected a request with prev_log_index {refused.previous} at "
        f"{seconds(refusal.sent)}, in the same term; both need the same log check (Fig. 2, AppendEntries "
        "receiver: step 2)",
        (heartbeat.reply.order, refusal.order),
        (refusal.source, refusal.target),
    )


def _may_have_another_reason(run: Case, refusal: Message, term: int) -> bool:
    """Whether the follower may have refused because the request began in its snapshot, or it had left `term`."""
    if run.has_snapshot(refusal.source, refusal.order):
        return True
    return any(sent.sender_term > term for sent in run.sent_by(refusal.source) if sent.order < refusal.order)


@explains(APPLIED_IN_TIME)
def refused_in_a_row(run: Case) -> Iterator[Clue]:
    """If a follower keeps refusing the same request, describes what the follower had acknowledged before."""
    leader = run.facts.get("leader")
    index = run.facts.get("refused_after")
    if not isinstance(leader, str) or not isinstance(index, int):
        return
    refusals = _Refusals(run, leader, str(run.facts.get("follower")), index)
    clue = refusals.despite_a_snapshot()
    if clue is None and not refusals.has_accepted_in_this_term():
        clue = refusals.despite_an_earlier_term() or refusals.down_to_the_commit_index()
    if clue is not None:
        yield clue


class _Refusals:
    """A follower's repeated refusals of requests with the `prev_log_index` `index`, in the leader's newest term."""

    def __init__(self, run: Case, leader: str, follower: str, index: int) -> None:
        self._leader = leader
        self._follower = follower
        self._index = index
        self._term = run.last_term_led_by(leader)
        self._sent = run.appends_by_leader.get((leader, self._term), [])
        accepted = [rpc for rpc in run.appends_to(follower) if rpc.message.source == leader and rpc.accepted]
        self._accepted_snapshots = [rpc for rpc in accepted if rpc.is_snapshot]
        self._accepted_appends = [rpc for rpc in accepted if not rpc.is_snapshot]

    def has_accepted_in_this_term(self) -> bool:
        return any(append.term == self._term for append in self._accepted_appends)

    def despite_a_snapshot(self) -> Clue | None:
        matching = [rpc for rpc in self._accepted_snapshots if rpc.term == self._term and rpc.last == self._index]
        if not matching or (reply := matching[0].reply) is None:
            return None
        return self._clue(
            f"server {self._follower} answered the snapshot of index {self._index} at {seconds(reply.sent)}, but has "
            f"since rejected requests with prev_log_index {self._index}, which that snapshot should match (Fig. 13)",
            reply.order,
        )

    def despite_an_earlier_term(self) -> Clue | None:
        earlier = [rpc for rpc in self._accepted_appends if rpc.term < self._term and rpc.last >= self._index]
        if not earlier or not self._sent or (reply := earlier[-1].reply) is None:
            return None
        return self._clue(
            f"server {self._follower} had acknowledged index {earlier[-1].last} to leader {self._leader} in term "
            f"{earlier[-1].term}, but has accepted no AppendEntries from that leader in term {self._term}",
            reply.order,
            self._sent[-1].message.order,
        )

    def down_to_the_commit_index(self) -> Clue | None:
        """Describes a leader that has backed up as far as the commit index with which it began its term."""
        if not self._sent:
            return None
        first = self._sent[0]
        has_backed_up = self._index < first.first - 1
        if not has_backed_up or self._index != first.commit:
            return None
        return self._clue(
            f"leader {self._leader} has lowered prev_log_index to {self._index}, which was its first leader_commit in "
            f"term {self._term}, but server {self._follower} has still accepted no AppendEntries in that term",
            first.message.order,
            self._sent[-1].message.order,
        )

    def _clue(self, text: str, *orders: int) -> Clue:
        return Clue(text, orders, (self._follower, self._leader))


@explains(*STALLED)
def skipped_entries(run: Case) -> Iterator[Clue]:
    """Finds a leader that skips over entries which it has never sent to a follower."""
    for (leader, peer, term), appends in run.conversations.items():
        for jump, sent_before in _refused_jumps(appends):
            text = (
                f"leader {leader} of term {term} sent server {peer} a request with prev_log_index {jump.first - 1} at "
                f"{seconds(jump.message.sent)}, though the leader had sent that server nothing after index "
                f"{sent_before} in that term"
            )
            orders = [jump.message.order]
            answer, answered = _last_accepted(appends, jump.message.order)
            if answered is not None and answered.is_snapshot:
                text += f"; the last acknowledgement from server {peer} was for the snapshot of index {answered.last}"
                orders.append(answer)
            yield Clue(text, tuple(orders), (leader, peer))


class _Jump(NamedTuple):
    """An `append` that begins further on than just after `sent_before`, the highest index that the leader had sent."""

    append: Append
    sent_before: int


def _refused_jumps(appends: list[Append]) -> Iterator[_Jump]:
    """Yields the jumps among one leader's `appends` to one follower that the leader often repeated in vain."""
    highest_sent = -1  # a term's first request may begin anywhere
    jump: _Jump | None = None
    refusals = 0
    for append in appends:
        if jump is not None and append.first == jump.append.first:
            if is_refused(append):
                refusals += 1
            if refusals >= _OFTEN:
                yield jump
                jump = None
        elif highest_sent >= 0 and append.first > highest_sent + 1 and not append.is_snapshot:
            jump = _Jump(append, highest_sent)
            refusals = 0
        highest_sent = max(highest_sent, append.last)


def _last_accepted(appends: list[Append], order: int) -> tuple[int, Append | None]:
    """Returns the last arrival of an acknowledgement before event `order`, and what it acknowledges, or (0, None)."""
    arrivals = ((at, rpc) for rpc in appends if rpc.accepted and rpc.reply for at in rpc.reply.arrival_orders)
    return max((pair for pair in arrivals if pair[0] < order), key=lambda pair: pair[0], default=(0, None))


@explains(KEEPS_ACKNOWLEDGED)
def conflict_kept(run: Case) -> Iterator[Clue]:
    """Finds a follower that acknowledged entries at indices where it had conflicting entries or a snapshot.

    This may explain why the follower now lacks those entries.
    """
    server, term = run.host, run.term
    for append in run.appends_to(server):
        reply = append.reply
        if reply is None or not append.accepted or not append.entries or append.term != term:
            continue
        if run.has_snapshot(server, reply.order) and append.first <= (had := run.highest_applied(server, reply.order)):
            yield Clue(
                f"server {server} acknowledged {append.span} at {seconds(reply.sent)}; the request may overlap the "
                f"server's snapshot, because the server had already saved a snapshot and applied index {had}",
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


def _conflicting_term(run: Case, append: Append, index: int) -> int:
    """Returns the term of the entry at `index` that `append` had to replace when it arrived, or 0 if there was none.

    A conflict at another index does not count, because the server may well have resolved that one.
    """
    message, leaders_term = append.message, dict(append.terms).get(index)
    if leaders_term is None or index < append.first or not message.arrivals:
        return 0
    old_term = run.claimed_terms(message.target, message.arrivals[0] - 1).get(index, 0)
    return 0 if old_term == leaders_term else old_term


@explains(KEEPS_ITS_LOG)
def lost_own_entries(run: Case) -> Iterator[Clue]:
    """Finds a former leader that has lost entries of its own log, though no append has replaced them."""
    server, index = run.host, run.index
    led = [append for append in run.appends if append.message.source == server and append.last >= index]
    if not led:
        return
    last = led[-1]
    since = [append for append in run.appends_to(server) if append.reply and append.reply.order > last.message.order]
    if not any(_may_replace(append, index) for append in since):
        yield Clue(
            f"server {server} should still have index {index}; as the leader of term {last.term}, it sent a request "
            f"that reached index {last.last} at {seconds(last.message.sent)}, and since then it has acknowledged no "
            f"entry at or before index {index}",
            (last.message.order,),
            (server,),
        )


def _may_replace(append: Append, index: int) -> bool:
    """Whether `append` was accepted with an entry at or before `index`. A conflict there removes all later entries."""
    return append.accepted and append.first <= min(index, append.last)
