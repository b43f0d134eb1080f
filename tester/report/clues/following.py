"""Clues about followers that apply commands out of order, or at the wrong index."""

from __future__ import annotations

from collections.abc import Iterator

from tester.base.text import seconds, short_repr
from tester.judge.applied_commands import IN_ORDER, SAME_COMMAND
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.trace.run_elements import Message


@explains(IN_ORDER)
def snapshot_out_of_order(run: Case) -> Iterator[Clue]:
    """If a server skipped indices, finds a snapshot from the leader that covers them but never reached the service."""
    server, index, expected = run.host, run.index, int(run.facts["expected"] or 0)
    incarnation = run.incarnation_at(server, run.trace.events)
    for append in reversed(run.appends_to(server)):
        came = append.message.arrival_orders if append.is_snapshot else []
        if incarnation is not None and came and came[0] > incarnation.order and expected <= append.last < index:
            yield Clue(
                f"the leader's snapshot of index {append.last} reached server {server} at "
                f"{seconds(append.message.arrivals[0])}, but the server's service has not received that snapshot "
                "through apply_ch",
                (append.message.arrival_orders[0],),
                (server,),
            )


@explains(SAME_COMMAND)
def command_moved(run: Case) -> Iterator[Clue]:
    """Finds a command that the leader sent for one index, and that a server applied at another."""
    server, command, index = run.host, run.facts["command"], run.index
    places: dict[int, Message] = {}
    for append in run.appends_to(server):
        if append.message.arrivals:
            places |= {place: append.message for place, sent in append.commands if short_repr(sent) == command}
    if places and index not in places:
        place, message = next(iter(places.items()))
        yield Clue(
            f"server {server} applied the command {command} at index {index}, but server {message.source} had sent "
            f"that command as index {place}, at {seconds(message.sent)}",
            (message.order,),
            (server, message.source),
        )
