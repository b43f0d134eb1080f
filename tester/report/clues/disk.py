"""Clues about a server that answered before it had saved its state."""

from __future__ import annotations

from collections.abc import Iterator

from tester.base.text import seconds
from tester.judge.saved_first import ENTRIES_SAVED, OWN_VOTE_SAVED, VOTE_SAVED
from tester.report.clues.clue import Clue, JudgedRun, explains

__all__ = ["saved_before_the_answer"]


@explains(VOTE_SAVED, OWN_VOTE_SAVED, ENTRIES_SAVED)
def saved_before_the_answer(run: JudgedRun) -> Iterator[Clue]:
    """Finds that the verdict's server completed no save between receiving a request and answering it.

    If the verdict is about a leader's unsaved vote for itself, there is no such request. The period then runs from the
    leader's last message before the election to its first heartbeat.
    """
    server = run.host
    sent = [message for message in run.sent_by(server) if message.order <= run.failed_at]
    if not sent:
        return
    last, appends = sent[-1], run.appends_by_leader.get((server, run.term))
    incarnation = run.incarnation_at(server, last.order)
    request, candidacy = run.trace.messages.get(last.reply_to), run.candidacy(server, run.term)
    if request is not None and request.arrivals:
        start, since, began = "the request", request.arrival_orders[0], request.arrivals[0]
    elif incarnation is None or candidacy is None or not appends or appends[0].message is not last:
        return
    elif before := [message for message in sent if incarnation.order < message.order < candidacy.order]:
        start, since, began = "its last message before the election", before[-1].order, before[-1].sent
    else:
        start, since, began = "its start", incarnation.order, incarnation.start
    begun = [note for note in run.notes(server, "save") if since < note.order < last.order]
    durable = max((note.value for note in run.notes(server, "saved") if since < note.order < last.order), default=-1)
    until = "its answer" if last.reply_to else "its first heartbeat"
    between = f"between {start} at {seconds(began)} and {until} at {seconds(last.sent)}"
    if not begun:
        text = f"server {server} did not start to save its state {between}"
    elif begun[-1].value > durable:
        text = f"server {server} began a save {between}, but sent {until} before that save had reached the disk"
    else:
        return  # another thread may have made that save, before the change that it lacks
    yield Clue(text, (*(note.order for note in begun[-1:]), last.order, since), (server,))
