"""Clues about the messages of leaders: those that are missing, repeated or inconsistent."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from labrpc.base.code_rules import THREADS_SURVIVE
from tester.base.text import seconds
from tester.judge.applied_commands import SNAPSHOT_STATE
from tester.judge.elections import NEW_INDEX
from tester.judge.following import KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.graded_rules import FEW_RPCS, RIGHT_COUNT, STEADY_TERM
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.report.clues.replies import acknowledgements, is_refused
from tester.report.topics import DIVERGED, NO_LEADER, STALLED, UNSPECIFIED, WRONG_RESULT
from tester.trace.raft_exchanges import Append
from tester.trace.raft_run import Incarnation
from tester.trace.run_elements import Message

_MOST_RESENT = 10
_OFTEN = 5
_LONG_NS = 1_000_000_000


@explains(STEADY_TERM, *NO_LEADER, *STALLED)
def never_sent_to(run: Case) -> Iterator[Clue]:
    """Finds a server that sends requests to some peers, but never to one other peer."""
    for incarnation in run.incarnations:
        if incarnation.end - incarnation.start < _LONG_NS:
            continue
        requests = _requests_of(run, incarnation)
        sent = Counter(request.target for request in requests)
        if max(sent.values(), default=0) < 10:  # too few to show that a peer is left out
            continue
        others = ", ".join(f"{count} requests to server {name}" for name, count in sorted(sent.items()))
        for peer in run.servers:
            if peer != incarnation.server and peer not in sent:
                yield Clue(
                    f"from {seconds(requests[0].sent)} to {seconds(requests[-1].sent)}, server {incarnation.server} "
                    f"sent {others} but none to server {peer}",
                    (requests[-1].order, requests[0].order),
                    (incarnation.server, peer),
                )


def _requests_of(run: Case, incarnation: Incarnation) -> list[Message]:
    requests = (message for message in run.sent_by(incarnation.server) if not message.reply_to)
    return [request for request in requests if incarnation.order <= request.order <= incarnation.end_order]


@explains(SNAPSHOT_STATE)
def other_snapshot_than_saved(run: Case) -> Iterator[Clue]:
    """Finds a leader that sent a snapshot other than the last one it saved. Only the sizes are compared."""
    if (sent := _snapshot_of_the_verdict(run)) is None:
        return
    leader = sent.message.source
    saves = [note for note in run.notes(leader, "save") if note.snapshot_size >= 0 and note.order < sent.message.order]
    size = saves[-1].snapshot_size if saves else 0
    if size != sent.size:
        saved = f"the leader's last saved snapshot has {size} bytes" if size else "the leader had no saved snapshot"
        yield Clue(
            f"leader {leader} sent a snapshot of {sent.size} bytes for index {sent.last} at "
            f"{seconds(sent.message.sent)}, but {saved}",
            (sent.message.order, *(note.order for note in saves[-1:])),
            (leader, run.host),
        )


def _snapshot_of_the_verdict(run: Case) -> Append | None:
    """Returns the last snapshot that reached the verdict's server. If the verdict names an index, it must match."""
    arrived = [append for append in run.appends_to(run.host) if append.is_snapshot and append.message.arrivals]
    return next((snapshot for snapshot in reversed(arrived) if run.index in (0, snapshot.last)), None)


@explains(FEW_RPCS, *STALLED)
def snapshot_sent_again(run: Case) -> Iterator[Clue]:
    """Finds a leader that keeps sending a snapshot, though it has received the follower's acceptance."""
    for (leader, peer, term), appends in run.conversations.items():
        accepted: Append | None = None
        repeats = 0
        for append in appends:
            if append.is_snapshot:
                if accepted is not None and append.last == accepted.last:
                    if _is_answered_before(accepted, append):
                        repeats += 1
                elif append.accepted:
                    accepted = append
                    repeats = 0
            if accepted is not None and repeats >= _OFTEN:
                yield Clue(
                    f"leader {leader} of term {term} sent server {peer} the snapshot of index {accepted.last} again "
                    f"and again, though server {peer} had answered the first one by {seconds(append.message.sent)}",
                    (append.message.order,),
                    (leader, peer),
                )


def _is_answered_before(append: Append, later: Append) -> bool:
    """Whether the reply to `append` had reached the leader when it sent `later`."""
    return append.reply is not None and any(order < later.message.order for order in append.reply.arrival_orders)


@explains(KEEPS_ACKNOWLEDGED, *DIVERGED, *STALLED, *UNSPECIFIED)
def two_terms_for_an_index(run: Case) -> Iterator[Clue]:
    """Finds a leader whose requests in one term disagree about the term of an entry."""
    for (leader, _), appends in run.appends_by_leader.items():
        terms: dict[int, tuple[int, Append]] = {}
        for append in appends:
            for index, term in append.terms:
                other, earlier = terms.setdefault(index, (term, append))
                if other != term and index:
                    yield Clue(
                        f"leader {leader} contradicted itself; its request at {seconds(earlier.message.sent)} says "
                        f"that index {index} is of term {other}, but its request at {seconds(append.message.sent)} "
                        f"says term {term}",
                        (earlier.message.order, append.message.order),
                        (leader, append.message.target),
                        indices=range(index, sys.maxsize),
                    )


@explains(NEW_INDEX, KEEPS_ITS_LOG, *DIVERGED, *STALLED, *UNSPECIFIED)
def own_term_at_an_old_index(run: Case) -> Iterator[Clue]:
    """Finds a leader that overwrote its log: it sent an entry of its own term at an index from before its election."""
    # A later request may be made when the server leads already, and has new entries.
    first_votes = {(vote.message.source, vote.term): vote for vote in reversed(run.votes)}
    for (leader, term), appends in run.appends_by_leader.items():
        own = [(append.own_from, append.message) for append in appends if append.own_from]
        vote = first_votes.get((leader, term))
        if vote is not None and own and min(index for index, _ in own) <= (had := vote.last_index):
            index, message = min(own, key=lambda pair: (pair[0], pair[1].order))
            yield Clue(
                f"server {leader} asked for votes in term {term} with last_log_index {had}, but at "
                f"{seconds(message.sent)} sent an entry of term {term} as index {index} (Fig. 3: a leader never "
                "overwrites its entries)",
                (message.order, vote.message.order),
                (leader, message.target),
                indices=range(index, sys.maxsize),
            )


@explains(FEW_RPCS)
def acknowledged_sent_again(run: Case) -> Iterator[Clue]:
    """Finds a leader that sends a follower mostly entries which the follower has already acknowledged."""
    for (leader, peer, term), appends in run.conversations.items():
        batches = list(_batches(appends))
        resent = [batch for batch in batches if batch.append.first <= batch.acknowledged]
        if len(resent) >= _MOST_RESENT and 2 * len(resent) > len(batches):
            append, acknowledged = resent[-1]
            yield Clue(
                f"leader {leader} of term {term} resent entries {len(resent)} times after server {peer} had "
                f"acknowledged them; at {seconds(append.message.sent)} the leader sent the entries from index "
                f"{append.first} to {append.last}, though server {peer} had acknowledged index {acknowledged}",
                (append.message.order,),
                (leader, peer),
            )


class _Batch(NamedTuple):
    """An `append` with entries, and the highest index whose acknowledgement had reached the leader before."""

    append: Append
    acknowledged: int


def _batches(appends: list[Append]) -> Iterator[_Batch]:
    replies = sorted(acknowledgements(appends))
    acknowledged = 0
    for append in appends:
        while replies and replies[0].order < append.message.order:
            acknowledged = max(acknowledged, replies.pop(0).log_index)
        if append.entries:
            yield _Batch(append, acknowledged)


@explains(*STALLED)
def snapshot_not_sent_again(run: Case) -> Iterator[Clue]:
    """Finds a leader that does not resend an unanswered snapshot, and sends the entries after the snapshot instead."""
    for (leader, peer, term), appends in run.conversations.items():
        for place, append in enumerate(appends):
            if not append.is_snapshot or append.reply is not None:
                continue
            later = appends[place + 1 :]
            if any(other.is_snapshot for other in later):
                continue
            refusals = _refusals_beyond(later, append.last)
            if refusals >= 3:
                yield Clue(
                    f"leader {leader} of term {term} sent server {peer} its snapshot of index {append.last} at "
                    f"{seconds(append.message.sent)}, and got no answer; the leader has not resent the snapshot, "
                    f"though server {peer} has rejected later entries {refusals} times",
                    (append.message.order,),
                    (leader, peer),
                )


def _refusals_beyond(appends: list[Append], index: int) -> int:
    return sum(append.first > index and is_refused(append) for append in appends)


@explains(SNAPSHOT_STATE, THREADS_SURVIVE, RIGHT_COUNT, *WRONG_RESULT)
def empty_snapshot(run: Case) -> Iterator[Clue]:
    for append in run.appends:
        leader = append.message.source
        if append.size != 0:
            continue
        incarnation = run.incarnation_at(leader, append.message.order)
        since, orders = "", [append.message.order]
        if not run.has_snapshot(leader, append.message.order):
            since = "; the leader had saved no snapshot"
        elif incarnation is not None and incarnation.number > 1:
            since = f"; the leader had restarted at {seconds(incarnation.start)}"
            orders.append(incarnation.order)
        yield Clue(
            f"leader {leader} sent server {append.message.target} an empty snapshot (0 bytes) for index {append.last} "
            f"at {seconds(append.message.sent)}{since}",
            tuple(orders),
            (leader, append.message.target),
            indices=range(append.last, append.last + 1),
        )
