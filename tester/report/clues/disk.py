"""Clues about a server that answered before it had saved its state."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from tester.base.text import seconds
from tester.judge.saved_first import ENTRIES_SAVED, OWN_VOTE_SAVED, VOTE_SAVED
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.trace.run_elements import Message, Note


class _Start(NamedTuple):
    """The event `order`, at `at` ns, after which a server had to save. `title` names it in a sentence."""

    title: str
    order: int
    at: int


@explains(VOTE_SAVED, OWN_VOTE_SAVED, ENTRIES_SAVED)
def saved_before_the_answer(run: Case) -> Iterator[Clue]:
    """Finds that the verdict's server completed no save between receiving a request and answering it.

    If the verdict is about a leader's unsaved vote for itself, there is no such request. The period then runs from the
    leader's last message before the election to its first heartbeat.
    """
    server = run.host
    sent = [message for message in run.sent_by(server) if message.order <= run.failed_at]
    if not sent:
        return
    last = sent[-1]
    start = _arrival_of_the_request(run, last) or _before_the_election(run, sent)
    if start is None:
        return
    begun = _notes_between(run, "save", start.order, last.order)
    durable = max((note.value for note in _notes_between(run, "saved", start.order, last.order)), default=-1)
    until = "its answer" if last.reply_to else "its first heartbeat"
    between = f"between {start.title} at {seconds(start.at)} and {until} at {seconds(last.sent)}"
    if not begun:
        yield Clue(f"server {server} did not start to save its state {between}", (last.order, start.order), (server,))
    elif begun[-1].value > durable:
        text = f"server {server} began a save {between}, but sent {until} before that save had reached the disk"
        yield Clue(text, (begun[-1].order, last.order, start.order), (server,))
    # Otherwise a save was completed in time, which gives no clue. It does not clear the server either: another thread
    # may have made that save before the handler changed the state, so that the change is not in it.


def _arrival_of_the_request(run: Case, answer: Message) -> _Start | None:
    request = run.trace.messages.get(answer.reply_to)
    if request is None or not request.arrivals:
        return None
    return _Start("the request", request.arrival_orders[0], request.arrivals[0])


def _before_the_election(run: Case, sent: list[Message]) -> _Start | None:
    """If `sent` ends with the server's first heartbeat, returns the server's last event before that election."""
    appends = run.appends_by_leader.get((run.host, run.term))
    if not appends or appends[0].message is not sent[-1]:
        return None
    incarnation = run.incarnation_at(run.host, sent[-1].order)
    candidacy = run.candidacy(run.host, run.term)
    if incarnation is None or candidacy is None:
        return None
    if before := [message for message in sent if incarnation.order < message.order < candidacy.order]:
        return _Start("its last message before the election", before[-1].order, before[-1].sent)
    return _Start("its start", incarnation.order, incarnation.start)


def _notes_between(run: Case, kind: str, after: int, before: int) -> list[Note]:
    return [note for note in run.notes(run.host, kind) if after < note.order < before]
