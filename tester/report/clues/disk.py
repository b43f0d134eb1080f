"""Clues about saves: whether a server that answered too early had saved nothing, or not everything."""

from __future__ import annotations

from collections.abc import Iterator

from tester.base.text import seconds
from tester.judge.saved_first import ENTRIES_SAVED, OWN_VOTE_SAVED, VOTE_SAVED
from tester.judge.trace.raft_exchanges import Append
from tester.judge.trace.raft_run import RaftRun
from tester.judge.trace.run_elements import Note
from tester.report.clues.clue import Clue, JudgedRun, about

__all__ = ["saved_before_the_answer"]


@about(VOTE_SAVED, OWN_VOTE_SAVED, ENTRIES_SAVED)
def saved_before_the_answer(run: JudgedRun) -> Iterator[Clue]:
    """What the server that the verdict names did to its disk between the request and the answer.

    A server that leads without having saved its vote answered nobody: there the time since its last message counts.
    """
    server = run.host
    sent = run.sent_by(server)
    last = sent[-1]
    if last.reply_to:
        request = run.reading.messages[last.reply_to]
        if not request.arrival_orders:
            return
        since, began = request.arrival_orders[0], request.arrivals[0]
    else:
        candidacy = run.candidacy(server, run.term) or last
        before = [each for each in sent if each.order < candidacy.order]
        since, began = (before[-1].order, before[-1].sent) if before else (0, 0)
    saves = [note for note in run.notes(server, "save") if note.order < last.order]
    begun = [note for note in saves if note.order > since]
    durable = {note.value for note in run.notes(server, "saved") if note.order < last.order}
    start = "the request" if last.reply_to else "its last message before that"
    until = "its answer" if last.reply_to else "its first heartbeat"
    between = f"between {start} at {seconds(began)} and {until} at {seconds(last.sent)}"
    if not begun:
        yield Clue(f"server {server} saved nothing {between}")
    elif begun[-1].value not in durable:
        yield Clue(
            f"server {server} began to save {between}, and did not wait until that was durable", (begun[-1].order,)
        )
    else:
        why = _what_is_missing(run, server, saves, len(begun))
        yield Clue(f"server {server} did save {between}: {why}", (begun[-1].order,))


def _what_is_missing(run: RaftRun, server: str, saves: list[Note], begun: int) -> str:
    """Explains from sizes and times why a save that finished in time was not enough."""
    last = next((each for each in reversed(run.appends_to(server)) if each.accepted), None)
    sizes = [note.state_size for note in saves]
    grown = f"the saved bytes went from {sizes[-begun - 1] if len(sizes) > begun else 0} to {sizes[-1]}"
    other = _reached_meanwhile(run, server, last)
    if other is not None:
        return (
            f"a message that ends with index {other.last} had reached it, too, at "
            f"{seconds(other.message.arrivals[0])}: does a shorter message cut off what follows?"
        )
    if last is None or last.is_snapshot or last.last < last.first or not _is_newest(run, server, last):
        return (
            "so either the bytes lack something, or an older state was saved after it, or the constructor does not "
            "read all of them back"
        )
    if run.has_snapshot(server, saves[-1].order):
        return "it has a snapshot, so do the entries that it saves begin right after that one?"
    if run.replaced_by(last):
        return f"the message replaced entries of its log, and {grown}: are the old entries gone from them?"
    if len(sizes) <= begun or sizes[-1] > sizes[-begun - 1]:
        return f"{grown}, so the entries are there: does the constructor read all of them back?"
    return f"{grown}, so they lack the new entries"


def _reached_meanwhile(run: RaftRun, server: str, last: Append | None) -> Append | None:
    """A message of the same leader that ends before `last`, and reached `server` between `last` and its answer."""
    if last is None or last.reply is None or not last.message.arrival_orders:
        return None
    for each in run.appends_to(server):
        arrived = each.message.arrival_orders if each.term == last.term else []
        if each.first <= each.last < last.last and any(
            last.message.arrival_orders[0] < order < last.reply.order for order in arrived
        ):
            return each
    return None


def _is_newest(run: RaftRun, server: str, append: Append) -> bool:
    """Whether `append` is what `server` answered last."""
    replies = [each for each in run.sent_by(server) if each.reply_to]
    return bool(replies) and append.message.number == replies[-1].reply_to
