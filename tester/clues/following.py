"""Clues about followers: terms that go back, and commands that come out of order or at another index."""

from __future__ import annotations

from collections.abc import Iterator

from tester.clues.clue import Clue, FailedRun, about
from tester.judge.applied_commands import IN_ORDER, SAME_COMMAND
from tester.text import seconds, short_repr
from tester.trace.raft_exchanges import Append, Vote, exchange_of, term_of
from tester.trace.run_elements import Message

__all__ = ["command_moved", "fell_back_to_an_old_term", "snapshot_out_of_order"]


def fell_back_to_an_old_term(run: FailedRun) -> Iterator[Clue]:
    """A server that answers with an older term than it had."""
    highest: dict[str, int] = {}
    requests = run.reading.messages
    for message in requests.values():
        server = message.source
        term = term_of(message)
        if term < 0 or server not in run.servers:
            continue
        request = requests.get(message.reply_to)
        had = highest.get(server, 0)
        if request is not None and request.arrival_orders and term < had:
            before = run.term_before(server, request.arrival_orders[0])
            if before is not None and term < before[0]:
                was = f"server {server} was in term {before[0]} at {seconds(before[1])}, and"
                then = f"went back to term {term} by {seconds(message.sent)}: a server's term never decreases (§5.1)"
                if _is_refusal(exchange_of(request, message)) and term_of(request) == term:
                    then = (
                        f"answered a request of term {term} with term {term} at {seconds(message.sent)}: an answer has "
                        "the server's own term, so that an old leader steps down"
                    )
                yield Clue(f"{was} {then}", (before[2], message.order))
        if term > had:
            highest[server] = term


def _is_refusal(exchange: Vote | Append | None) -> bool:
    return exchange is not None and not (exchange.granted if isinstance(exchange, Vote) else exchange.accepted)


@about(IN_ORDER)
def snapshot_out_of_order(run: FailedRun) -> Iterator[Clue]:
    """Whether a command came out of order because of a leader's snapshot."""
    server, index, expected = run.host, run.index, int(run.facts["expected"] or 0)
    notes = run.applied.get(server, [])
    before = next((note for note in reversed(notes) if note.value != index), None)
    if before is not None and before.kind == "snapshot" and before.value == expected - 1 and index < expected:
        yield Clue(
            f"server {server} handed the snapshot of index {before.value} to its service at {seconds(before.at)}, and "
            f"then went on with index {index}, which the snapshot holds already",
            (before.order,),
        )
        return
    life = run.life_at(server, run.reading.events)
    for append in reversed(run.appends_to(server)):
        came = append.message.arrival_orders if append.is_snapshot else []
        if life is not None and came and came[0] > life.order and expected <= append.last < index:
            yield Clue(
                f"the leader's snapshot of index {append.last} reached server {server} at "
                f"{seconds(append.message.arrivals[0])}, and its service has not got it through apply_ch",
                (append.message.arrival_orders[0],),
            )
    if index == expected + 1 or (before is not None and before.value == expected - 1):
        yield Clue(
            f"server {server} had the commands up to index {expected - 1} taken before: was index {expected} left out, "
            "or do two threads put commands into apply_ch at the same time?"
        )


@about(SAME_COMMAND)
def command_moved(run: FailedRun) -> Iterator[Clue]:
    """Whether a server applied a command at another index than the one at which the leader had sent it."""
    server, command, index = run.host, run.facts["command"], run.index
    places: dict[int, Message] = {}
    for append in run.appends_to(server):
        if append.message.arrivals:
            places |= {place: append.message for place, each in append.commands if short_repr(each) == command}
    if places and index not in places:
        place, message = next(iter(places.items()))
        yield Clue(
            f"server {server} applied {command} at index {index}, but server {message.source} had sent it that "
            f"command as index {place}, at {seconds(message.sent)}: are the entries of a message put in their own "
            "places?",
            (message.order,),
        )
