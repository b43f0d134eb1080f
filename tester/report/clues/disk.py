"""Clues about a server that answered before it had saved its state."""

from __future__ import annotations

from collections.abc import Iterator

from tester.base.text import seconds
from tester.judge.saved_first import ENTRIES_SAVED, OWN_VOTE_SAVED, VOTE_SAVED
from tester.report.clues.clue import Clue, JudgedRun, about

__all__ = ["saved_before_the_answer"]


@about(VOTE_SAVED, OWN_VOTE_SAVED, ENTRIES_SAVED)
def saved_before_the_answer(run: JudgedRun) -> Iterator[Clue]:
    """Describes what the verdict's server saved between receiving a request and answering it.

    If the verdict is about a leader's unsaved vote for itself, there is no such request. The period then runs from the
    leader's last message before the election to its first heartbeat.
    """
    server = run.host
    sent = run.sent_by(server)
    last = sent[-1]
    if last.reply_to:
        request = run.trace.messages[last.reply_to]
        if not request.arrival_orders:
            return
        since, began = request.arrival_orders[0], request.arrivals[0]
    else:
        candidacy = run.candidacy(server, run.term) or last
        before = [message for message in sent if message.order < candidacy.order]
        since, began = (before[-1].order, before[-1].sent) if before else (0, 0)
    saves = [note for note in run.notes(server, "save") if note.order < last.order]
    begun = [note for note in saves if note.order > since]
    durable = {note.value for note in run.notes(server, "saved") if note.order < last.order}
    start = "the request" if last.reply_to else "its last message before that"
    until = "its answer" if last.reply_to else "its first heartbeat"
    between = f"between {start} at {seconds(began)} and {until} at {seconds(last.sent)}"
    if not begun:
        yield Clue(f"server {server} began no save {between}")
    elif begun[-1].value not in durable:
        yield Clue(f"the last save that server {server} began {between} was not durable by then", (begun[-1].order,))
    else:
        size = saves[-len(begun) - 1].state_size if len(saves) > len(begun) else 0
        yield Clue(
            f"server {server} did save {between}; its saved state went from {size} to {saves[-1].state_size} bytes",
            (begun[-1].order,),
        )
