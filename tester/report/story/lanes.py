"""Follows the state of each host through a run, for the lanes of a story."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Sequence

from labrpc.base.host_names import is_clerk
from tester.judge.trace.faults import PAUSE
from tester.judge.trace.run_elements import RoleSpan, RunTrace
from tester.report.story.events import Lane, Shape, Story, StoryEvent, in_order
from tester.report.story.wording import standing

__all__ = ["LaneStates"]

_SHAPES = {"C": Shape.CANDIDATE, "L": Shape.LEADER, "-": Shape.DOWN}


class LaneStates:
    def __init__(self, trace: RunTrace) -> None:
        self._spans: dict[str, list[RoleSpan]] = defaultdict(list)
        for span in sorted(trace.roles, key=lambda span: span.order):
            self._spans[span.lane].append(span)
        self._pauses = [band for band in trace.bands if band.fault == PAUSE]
        # A clerk has no roles that would show its crash, and it never restarts.
        self._crashes = {note.host: note.order for note in trace.notes if note.kind == "crash" and is_clerk(note.host)}
        changes = {span.order for span in trace.roles} | set(self._crashes.values())
        changes.update(band.order for band in self._pauses)
        changes.update(band.end_order for band in self._pauses if band.end_order is not None)
        self._changes = sorted(changes)
        """The numbers of the events at which any lane changes."""

    def role_at(self, host: str, order: int) -> RoleSpan | None:
        """Returns the role that `host` has just after event `order`."""
        spans = self._spans.get(host, [])
        count = bisect_right(spans, order, key=lambda span: span.order)
        return spans[count - 1] if count else None

    def story(self, hosts: Sequence[str], events: Iterable[StoryEvent], scenario: str = "") -> Story:
        """Returns the story of `events`, with a lane for each of `hosts`. It fills in the events' shapes."""
        ordered = sorted(events, key=in_order)
        if not ordered:
            return Story(scenario=scenario)
        shapes_by_change: dict[int, dict[str, Shape]] = {}
        for event in ordered:
            change = bisect_right(self._changes, event.order)
            if change not in shapes_by_change:  # the events between two changes share one dict
                shapes = {host: self._shape(host, event.order) for host in hosts}
                shapes_by_change[change] = {host: shape for host, shape in shapes.items() if shape != Shape.PLAIN}
            event.shapes = shapes_by_change[change]
        before = ordered[0].order - 1
        return Story([self._lane(host, before) for host in hosts], ordered, scenario)

    def _lane(self, host: str, order: int) -> Lane:
        span = self.role_at(host, order)
        return Lane(host, standing(span) if span else "", self._shape(host, order))

    def _shape(self, host: str, order: int) -> Shape:
        if self._crashes.get(host, order + 1) <= order:
            return Shape.DOWN
        span = self.role_at(host, order)
        shape = _SHAPES.get(span.role, Shape.PLAIN) if span else Shape.PLAIN
        is_paused = any(host in band.hosts and band.is_in_force(order) for band in self._pauses)
        return Shape.PAUSED if is_paused and shape != Shape.DOWN else shape
