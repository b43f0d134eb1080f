"""Follows the state of each host through a run, for the lanes of a story."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Sequence

from labrpc.analysis.recording.recording import ServerState
from labrpc.base.host_names import is_clerk
from tester.judge.trace.faults import PAUSE
from tester.judge.trace.run_elements import RoleSpan, RunTrace
from tester.report.state.server_states import ServerStates, standing
from tester.report.story.events import Kind, Lane, Shape, Story, StoryEvent, in_order

__all__ = ["LaneStates"]

_SHAPES = {"C": Shape.CANDIDATE, "L": Shape.LEADER}


class LaneStates:
    """Crashes and pauses come from the journal, and roles from the servers' own fields."""

    def __init__(self, trace: RunTrace) -> None:
        self._states = ServerStates(trace)
        self._spans: dict[str, list[RoleSpan]] = defaultdict(list)
        for span in sorted(trace.roles, key=lambda span: span.order):
            self._spans[span.lane].append(span)
        self._pauses = [band for band in trace.bands if band.fault == PAUSE]
        # A clerk has no spans that would show its crash, and it never restarts.
        self._crashes = {note.host: note.order for note in trace.notes if note.kind == "crash" and is_clerk(note.host)}
        changes = {span.order for span in trace.roles} | set(self._crashes.values())
        changes.update(band.order for band in self._pauses)
        changes.update(band.end_order for band in self._pauses if band.end_order is not None)
        self._changing_events = sorted(changes)
        self._changing_times = [state.at for state in trace.states]

    def story(self, hosts: Sequence[str], events: Iterable[StoryEvent], scenario: str = "") -> Story:
        """Returns the story of `events`, with a lane for each of `hosts`. It fills in the events' shapes."""
        ordered = sorted(events, key=in_order)
        if not ordered:
            return Story(scenario=scenario)
        shapes_by_change: dict[tuple[int, int], dict[str, Shape]] = {}
        for event in ordered:
            change = bisect_right(self._changing_events, event.order), bisect_right(self._changing_times, event.at)
            if change not in shapes_by_change:  # the events between two changes share one dict
                shapes = {host: self._shape(host, event.at, event.order) for host in hosts}
                shapes_by_change[change] = {host: shape for host, shape in shapes.items() if shape != Shape.PLAIN}
            event.shapes = shapes_by_change[change]
        return Story([self._lane(host, ordered[0]) for host in hosts], ordered, scenario, has_guessed_roles=False)

    def _lane(self, host: str, first: StoryEvent) -> Lane:
        """Describes `host` before the event `first`. A sender already has the role in which it sends."""
        at = first.at - 1 if first.kind in (Kind.ROLE, Kind.FAULT) else first.at
        order = first.order - 1 if first.kind == Kind.FAULT else first.order
        shape = self._shape(host, at, order)
        return Lane(host, "down" if shape == Shape.DOWN else standing(self._state(host, at, order)), shape)

    def _shape(self, host: str, at: int, order: int) -> Shape:
        if self._is_down(host, order):
            return Shape.DOWN
        if any(host in band.hosts and band.is_in_force(order) for band in self._pauses):
            return Shape.PAUSED
        return _SHAPES.get(self._state(host, at, order).role, Shape.PLAIN)

    def _state(self, host: str, at: int, order: int) -> ServerState:
        """A test may stop several servers in one instant. Each of them keeps its state until its own turn."""
        state = self._states.at(host, at)
        return self._states.at(host, at - 1) if state.order > order and self._is_down(host, state.order) else state

    def _is_down(self, host: str, order: int) -> bool:
        if host in self._crashes:
            return self._crashes[host] <= order
        spans = self._spans[host]
        count = bisect_right(spans, order, key=lambda span: span.order)
        return count > 0 and spans[count - 1].role == "-"
