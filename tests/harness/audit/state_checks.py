"""Compares the states that a report shows in its lanes, rows and chart with those that the witness has seen."""

from __future__ import annotations

import re

from labrpc.analysis.recording.recording import ServerState
from tester.report.story import listing
from tester.report.story.events import Kind, Shape, StoryEvent
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.designs import Log, State
from tests.harness.audit.failures import Failure

LOG_ROW = re.compile(
    r"log (?:is empty|has (\d+)(?:–(\d+))?|ends at (\d+)|drops entries before (\d+))(?:, replaced from (\d+))?"
)
_ROW_OF_A_MESSAGE = re.compile(r"(acts as leader|asks for (?:pre-)?votes|receives|reports),? term (-?\d+)")
_ROLES = {"F": "follower", "C": "candidate", "L": "leader", "N": "not leader", "": ""}


def examine(failure: Failure, audit: Audit) -> None:
    report, witness = failure.report, failure.witness
    if report.trace.states or report.trace.restarted_copies:
        audit.add(Check.DESIGN_IS_READ, any(witness.spans.values()) and not witness.errors, witness.errors)
    for shown in report.trace.states:
        if shown != ServerState(shown.at, shown.order, shown.host):
            states = witness.states(shown.host, shown.at)
            audit.add(Check.CHART, any(_is_state(shown, state) for state in states), (shown, states))
    _examine_lanes(failure, audit)
    role_rows = [change.event() for change in listing.listed_changes(report.trace)]
    listed_rows = [*role_rows, *listing.commits(report.trace)] if report.trace.is_whole else []
    for row in (*report.story.events, *listed_rows):
        if row.kind == Kind.ROLE:
            audit.add(*_judge_role_row(failure, row), row)
        elif row.kind == Kind.CHANGE and LOG_ROW.fullmatch(row.text):
            audit.add(Check.LOG_ROW, _is_true_log_row(failure, row), row)


def describes(text: str, state: State) -> bool:
    """Whether each part of a text such as "leader, term 2, voted_for = 1" is true of `state`."""
    truths = {"", state.role, f"term {state.term}", f"voted_for = {state.vote}", f"vote = {state.vote}"}
    if state.role != "leader":
        truths.add("not leader")
    return truths.issuperset(text.split(", "))


def _is_state(shown: ServerState, state: State) -> bool:
    if shown.term not in (None, state.term) or shown.commit not in (None, state.commit):
        return False
    if shown.log is not None:
        real_terms = state.log.terms[shown.log.first - state.log.first :]
        if not _has_bounds(state.log, shown.log.first, shown.log.last) or tuple(shown.log.terms) != real_terms:
            return False
    return describes(f"{_ROLES[shown.role]}, {shown.vote}", state)


def _has_bounds(log: Log, first: int, last: int) -> bool:
    """A placeholder that has the term of the snapshot's last entry may be shown as that entry."""
    return log.first <= first <= log.compacted + 1 and last == log.last


# ------------------------------------------------------------------ lanes


def _examine_lanes(failure: Failure, audit: Audit) -> None:
    story, witness = failure.report.story, failure.witness
    # Once a report shows a role anywhere, its reader takes a plain lane to mean that the server lacks that role.
    shown_roles = {_ROLES[state.role] for state in failure.report.trace.states}
    shown_roles.update(shape for row in story.events for shape in row.shapes.values())
    shown_roles.update(lane.shape for lane in story.lanes)
    shown_roles &= {"candidate", "leader"}
    if failure.report.recording is None:
        headings = {lane.standing for lane in story.lanes} - {"", "down"}
        audit.add(Check.NO_GUESSED_ROLE, not (shown_roles or headings), story.lanes)
    for lane in (lane for lane in story.lanes if not lane.title.startswith("group")):  # a group has no role
        moments = story.events[0].at - 1, story.events[0].at
        has_shape = any(_has_shape(failure, lane.host, at, lane.shape, shown_roles) for at in moments)
        has_standing = any(has_standing_at(failure, lane.host, at, lane.standing) for at in moments)
        audit.add(Check.HEADING, has_shape and has_standing, (lane, witness.states(lane.host, moments[1])))
        for row in story.events:
            holds = _has_shape(failure, lane.host, row.at, row.shapes.get(lane.host, Shape.PLAIN), shown_roles)
            audit.add(Check.LANE_SHAPE, holds, (lane.host, row, witness.states(lane.host, row.at)))


def has_standing_at(failure: Failure, host: str, at: int, text: str) -> bool:
    if text in ("down", "paused"):
        return text in failure.deeds.conditions(host, at)
    return not text or any(describes(text, state) for state in failure.witness.states(host, at))


def _has_shape(failure: Failure, host: str, at: int, shape: Shape, shown_roles: set[str]) -> bool:
    if shape not in (Shape.DOWN, Shape.PAUSED) and "up" not in failure.deeds.conditions(host, at):
        return False
    if shape != Shape.PLAIN:
        return has_standing_at(failure, host, at, shape.value)
    roles = {state.role for state in failure.witness.states(host, at)}
    is_restarting = len(failure.deeds.at(host, "is", at)) > 1  # a restart may take no time
    return not roles or is_restarting or not roles <= shown_roles


# ------------------------------------------------------------------ rows


def _judge_role_row(failure: Failure, row: StoryEvent) -> tuple[Check, bool]:
    deeds = failure.deeds
    if said := _ROW_OF_A_MESSAGE.fullmatch(row.text):
        # A paused server receives its messages only when it resumes.
        is_resuming = said[1] == "receives" and deeds.at(row.host, "is", row.at)
        terms = deeds.until(row.host, said[1], row.at) if is_resuming else deeds.at(row.host, said[1], row.at)
        return Check.ROW_OF_A_MESSAGE, int(said[2]) in terms
    if said := re.fullmatch(r"treats (?:\d+–)?(\d+) as committed", row.text):
        indices = deeds.at(row.host, "applies", row.at) + deeds.at(row.host, "announces", row.at)
        return Check.ROW_OF_A_MESSAGE, int(said[1]) in indices
    changes = failure.witness.changes(row.host, row.at)
    if said := re.fullmatch(r"commits (\d+)(?:–(\d+))?", row.text):
        rise = int(said[1]) - 1, int(said[2] or said[1])
        return Check.ROLE_ROW, any(old and (old.commit, new.commit) == rise for old, new in changes)
    new_states = (new for old, new in changes if old is None or not describes(row.text, old))
    return Check.ROLE_ROW, any(describes(row.text, state) for state in new_states)


def _is_true_log_row(failure: Failure, row: StoryEvent) -> bool:
    first, last, end, kept, replaced = (int(number or 0) for number in LOG_ROW.fullmatch(row.text).groups())
    logs = [state.log for state in failure.witness.states(row.host, row.at)]
    if replaced:
        old_logs = {state.log for state in failure.witness.history(row.host, row.at)}
        logs = [log for log in logs if any(_first_replaced(old_log, log) == replaced for old_log in old_logs)]
    if kept:
        return any(_has_bounds(log, kept, log.last) for log in logs)
    return any(_has_bounds(log, first, last or first) if first else log.last == end for log in logs)


def _first_replaced(old: Log, new: Log) -> int | None:
    indices = range(max(old.first, new.first, old.compacted, new.compacted), min(old.last, new.last) + 1)
    return next((index for index in indices if old.term_at(index) != new.term_at(index)), None)
