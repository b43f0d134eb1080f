"""Finds state that a replicated service lost in a snapshot, or that differs between replicas at the same log index.

Only replicated fields are compared. A field counts as replicated if the state machine's `do_op` changes it and some
code reads it. Other fields may differ, such as a server's number, its waiting requests and its statistics.
Floats are ignored.

Replicas can be compared only during the recorded part of the run, and only if the request that `do_op` executes is an
object inside the applied command. If their states are large, they are compared at only some indices, to save time.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Sequence

from labrpc.analysis.recording.machine_states import MachineState, MachineStates
from labrpc.analysis.recording.recording import Change, Origin
from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.report.case import Case
from tester.report.causes.chain import Finding
from tester.report.causes.comparisons.differences import difference
from tester.report.causes.comparisons.relevance import can_explain
from tester.report.causes.comparisons.source_facts import SourceFacts, attribute_of
from tester.report.causes.named_events import answerers
from tester.trace.run_elements import RunTrace


def lost_in_a_snapshot(case: Case, states: MachineStates, source: SourceFacts) -> Finding | None:
    """Finds the latest restore of a snapshot that has lost a field, among those that can explain the verdict."""
    differing = _field_finder(states, source)
    for before, after in reversed(states.restores):
        field = differing(before, after)
        if not field or not can_explain(case.trace, case.verdict, after.origin):
            continue
        which = f"the snapshot of index {after.log_index}" if after.log_index else "a snapshot"
        found = difference(field, before.fields[field], after.fields[field], case.facts.get("key"))
        text = (
            f"{host_title(after.origin.host)} restored {which} at {seconds(after.origin.at)}: "
            f"{found.path} was {found.one} at the snapshot, but {found.other} after restore()"
        )
        events = _latest(case.trace, after.origin, ("boot", "snapshot"))
        return Finding(text, (before.origin, after.origin), events, is_cause=not case.topic.is_of_raft)
    return None


def diverged_replicas(
    case: Case, states: MachineStates, changes: Sequence[Change], source: SourceFacts
) -> Finding | None:
    """Finds the lowest log index at which the recorded states of two replicas differ, if that can explain the verdict.

    A difference on the server that gave the wrong answer is preferred, and so is one in the verdict's key.
    """
    trace = case.trace
    differing, accused = _field_finder(states, source), answerers(trace, case.verdict)
    pairs = [(one, other) for _, (one, *others) in sorted(states.replicas.items()) for other in others]
    for one, other in sorted(pairs, key=lambda pair: accused.isdisjoint(state.origin.host for state in pair)):
        if one.origin.trail == other.origin.trail or not (field := differing(one, other)):
            continue
        if not can_explain(case.trace, case.verdict, one.origin, other.origin):
            continue
        found = difference(field, one.fields[field], other.fields[field], case.facts.get("key"))
        fact = "one server had two different states" if one.origin.host == other.origin.host else "replicas differ"
        text = (
            f"{fact} at index {one.log_index}: {found.path} was {found.one} on "
            f"{_incarnation(trace, one.origin)}, but {found.other} on {_incarnation(trace, other.origin)}"
        )
        return _divergence(text, field, (one, other), trace, changes)._replace(is_cause=not case.topic.is_of_raft)
    return None


def _divergence(
    text: str, field: str, states: Sequence[MachineState], trace: RunTrace, changes: Sequence[Change]
) -> Finding:
    origins = tuple(_last_change(changes, field, state.origin) for state in reversed(states))
    events = (event for state in states for event in _latest(trace, state.origin, ("apply",), state.log_index))
    return Finding(text, origins, tuple(events))


def _incarnation(trace: RunTrace, state: Origin) -> str:
    """Names the server that had `state`. If it restarted, says when, since it may have had another state at the end."""
    restarts = [note.at for note in trace.notes if note.kind == "boot" and note.host == state.host and note.value > 1]
    if later := [at for at in restarts if at > state.at]:
        return f"{host_title(state.host)} before its restart at {seconds(later[0])}"
    if restarts:
        return f"{host_title(state.host)} after its restart at {seconds(restarts[-1])}"
    return host_title(state.host)


def _field_finder(states: MachineStates, source: SourceFacts) -> Callable[[MachineState, MachineState], str]:
    """Returns a function that takes two states and names the first replicated field in which they differ, or ""."""
    is_replicated = functools.cache(lambda field: field in states.written and source.is_used(attribute_of(field)))

    def differing(one: MachineState, other: MachineState) -> str:
        fields = () if one.fields is other.fields else one.fields.items()
        return next((name for name, own in fields if other.fields.get(name, own) != own and is_replicated(name)), "")

    return differing


def _last_change(changes: Sequence[Change], field: str, before: Origin) -> Origin:
    origins = (change.origin for change in reversed(changes) if change.field == field)
    return next(
        (origin for origin in origins if origin.trail == before.trail and origin.step <= before.step and origin.stack),
        before,
    )


def _latest(trace: RunTrace, before: Origin, kinds: Sequence[str], index: int | None = None) -> tuple[int, ...]:
    notes = (note for note in reversed(trace.notes) if note.host == before.host and note.at <= before.at)
    return next(((note.order,) for note in notes if note.kind in kinds and index in (None, note.value)), ())
