"""Finds what a write has made of a Raft's log. The list itself may begin with a placeholder, so the reader is asked."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence
from itertools import takewhile

from labrpc.analysis.recording.recording import Change, Log, Recording, ServerState, Variable
from tester.report.causes.chain import Write
from tester.report.causes.guards import serving_call
from tester.report.causes.steps import Step
from tester.report.state.server_states import ServerStates
from tester.report.state.write_times import is_change_of


def log_write(step: Step, change: Change, recording: Recording, states: ServerStates) -> Write | None:
    """Describes the log after `change` by `step`, and after the other writes with which the same event was handled.

    Returns None if the log is unknown or the same as before, or if another call changed it before it was observed.
    """

    def of_the_same_event(changes: Iterable[Change]) -> list[Change]:
        return [change, *takewhile(lambda other: _is_of_the_same_event(other, step), changes)]

    host = change.origin.host
    host_changes = (other for other in recording.changes if other.origin.host == host)
    # A change without a field is the end of an incarnation.
    log_changes = [other for other in host_changes if not other.field or is_change_of(other, recording, Variable.LOG)]
    position = next((position for position, other in enumerate(log_changes) if other is change), None)
    if position is None:  # the server crashed first
        return None
    first_change = of_the_same_event(reversed(log_changes[:position]))[-1]
    later_changes = of_the_same_event(log_changes[position + 1 :])
    foreign_changes = log_changes[position + len(later_changes) :]
    period = range(later_changes[-1].origin.at, foreign_changes[0].origin.at if foreign_changes else sys.maxsize)

    old_log = states.at(host, first_change.origin.at - 1).log
    state = _first_with_a_new_log(states.changes(host), period)
    if state is None or state.log is None or state.log == old_log:
        return None
    return Write(state.at, step.code.site, log_text(old_log, state.log))


def _is_of_the_same_event(change: Change, step: Step) -> bool:
    """Whether the call that serves an event in `step` has also made `change`. Of an endless loop, one turn counts."""
    if not change.field:
        return False
    writer = step.of.before(change.origin.step + 1)
    frame = serving_call(step)
    own_step = next(caller for caller in step.callers() if caller.frame is frame)
    for caller in writer.callers() if writer else ():
        if caller.frame is frame:
            return frame.has_returned or _outermost_turn(caller) is _outermost_turn(own_step)
    return False


def _outermost_turn(step: Step) -> object:
    return next(iter(step.turns.values()), None)


def _first_with_a_new_log(changes: Iterable[Sequence[ServerState]], period: range) -> ServerState | None:
    return next((new for old, new in changes if new.at in period and new.log not in (None, old.log)), None)


def log_text(old_log: Log | None, log: Log) -> str:
    """Returns a text such as "log has 1–4, replaced from 3". An entry counts as replaced if its term has changed."""
    if old_log is not None and log.last == old_log.last and log.first > old_log.first:
        text = f"log drops entries before {log.first}"
    elif log.first > 1:
        text = f"log ends at {log.last}"
    elif log.runs:
        text = "log has 1" if log.last == 1 else f"log has 1–{log.last}"
    else:
        return "log is empty"
    for index, term in enumerate(log.terms, log.first):
        if old_log is not None and old_log.term_at(index) not in (None, term):
            return f"{text}, replaced from {index}"
    return text
