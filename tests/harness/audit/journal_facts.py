"""Plain questions to the raw journal of a sentence's run. The answers owe nothing to the trace or to the clues."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

from labrpc.wire.codec import decode_record
from labrpc.wire.journal import Delivered, Sent
from tests.harness.audit.sentences import Sentence

VOTE, APPEND, INSTALL = "Raft.request_vote", "Raft.append_entries", "Raft.install_snapshot"


class Arrival(NamedTuple):
    """The message `sent` arrives as event `number`, at `at` ns."""

    number: int
    at: int
    sent: Sent


def clock(event: Any) -> str:
    """Returns the time of `event` as sentences print it, without the unit."""
    return f"{event.at / 1e9:.3f}"


def fields(event: Any) -> dict[str, Any]:
    return dict(getattr(decode_record(event.payload), "fields", {}))


def _is(event: Any, kind: type, wanted: dict[str, Any]) -> bool:
    return type(event) is kind and all(getattr(event, name) == value for name, value in wanted.items())


def events(sentence: Sentence, kind: type, after: int = 0, before: int | None = None, **wanted: Any) -> dict[int, Any]:
    """Returns the events of `kind` with the `wanted` fields, strictly between two events, by their numbers."""
    stretch = enumerate(sentence.journal[after : None if before is None else max(0, before - 1)], after + 1)
    return {number: event for number, event in stretch if _is(event, kind, wanted)}


def carried(sentence: Sentence, kind: type, time: str | None = None, **wanted: Any) -> int:
    """Returns the number of the first carried event of `kind`, at `time`, with the `wanted` fields."""
    for number in sentence.events:
        if _is(event := sentence.event(number), kind, wanted) and time in (None, clock(event)):
            return number
    raise LookupError(f"it carries no {kind.__name__} with {wanted} at {time or 'any time'}")


def messages(sentence: Sentence) -> dict[int, Sent]:
    """Returns all messages by their own numbers."""
    return {event.message: event for event in sentence.journal if type(event) is Sent}


def arrivals(sentence: Sentence, target: str, after: int = 0, before: int | None = None) -> Iterator[Arrival]:
    known = messages(sentence)
    for number, event in events(sentence, Delivered, after, before).items():
        if event.message in known and known[event.message].target == target:
            yield Arrival(number, event.at, known[event.message])


def as_leader(sentence: Sentence, server: str, term: int | None = None) -> dict[int, Sent]:
    """Returns the appends and snapshots that `server` sent, in `term` or in any, by their event numbers."""
    sent = events(sentence, Sent, source=server, reply_to=0).items()
    own = ((number, event) for number, event in sent if event.method in (APPEND, INSTALL))
    return {number: event for number, event in own if term in (None, fields(event)["term"])}


def candidacies(sentence: Sentence, server: str) -> dict[int, list[int]]:
    """Returns the event numbers of the vote requests of `server`, by their term. Pre-votes are left out."""
    found: dict[int, list[int]] = {}
    for number, event in events(sentence, Sent, source=server, reply_to=0, method=VOTE).items():
        if not (body := fields(event)).get("pre_vote"):
            found.setdefault(body["term"], []).append(number)
    return found
