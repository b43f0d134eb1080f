"""Follows the state of each host through a run, for the lanes of a story."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from labrpc.analysis.recording.recording import ServerState
from labrpc.base.host_names import is_clerk
from tester.report.state.server_states import ServerStates, standing
from tester.report.story.events import Kind, Lane, Shape, Story, StoryEvent, in_order
from tester.trace.faults import PAUSE, Blocks
from tester.trace.run_elements import RunTrace

_SHAPES = {"C": Shape.CANDIDATE, "L": Shape.LEADER}


class _Switch(NamedTuple):
    """From event `order` on, which happens at `at` ns, `host` is either down or running."""

    order: int
    at: int
    host: str
    is_down: bool


class LaneStates:
    """Crashes, pauses and disconnections come from the journal, and roles from the servers' own fields."""

    def __init__(self, trace: RunTrace) -> None:
        self._states = ServerStates(trace)
        self._switches: dict[str, list[_Switch]] = defaultdict(list)
        for switch in sorted(_switches_in(trace)):
            self._switches[switch.host].append(switch)
        blocking_bands = [band for band in trace.bands if band.fault.blocks is Blocks.HOST]
        self._pauses = [band for band in blocking_bands if band.fault == PAUSE]
        self._disconnections = [band for band in blocking_bands if band.fault != PAUSE]
        changes = {switch.order for switches in self._switches.values() for switch in switches}
        changes.update(band.order for band in blocking_bands)
        changes.update(band.end_order for band in blocking_bands if band.end_order is not None)
        self._changing_events = sorted(changes)
        self._changing_times = [state.at for state in trace.states]

    def story(self, hosts: Sequence[str], events: Iterable[StoryEvent], scenario: str = "") -> Story:
        """Returns the story of `events`, with a lane for each of `hosts`. It fills in the events' shapes."""
        ordered = sorted(events, key=in_order)
        if not ordered:
            return Story(scenario=scenario)
        shapes_by_change: dict[tuple[int, int], dict[str, Shape]] = {}
        disconnected_by_change: dict[tuple[int, int], tuple[str, ...]] = {}
        for event in ordered:
            change = bisect_right(self._changing_events, event.order), bisect_right(self._changing_times, event.at)
            if change not in shapes_by_change:  # the events between two changes share one dict
                shapes = {host: self._shape(host, event.at, event.order) for host in hosts}
                shapes_by_change[change] = {host: shape for host, shape in shapes.items() if shape != Shape.PLAIN}
                disconnected_by_change[change] = self._disconnected(hosts, event.order)
            event.shapes = shapes_by_change[change]
            event.disconnected = disconnected_by_change[change]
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

    def _disconnected(self, hosts: Sequence[str], order: int) -> tuple[str, ...]:
        bands = [band for band in self._disconnections if band.is_in_force(order)]
        return tuple(host for host in hosts if any(band.blocks_host(host) for band in bands))

    def _state(self, host: str, at: int, order: int) -> ServerState:
        """A test may stop several servers in one instant. Each of them keeps its state until its own turn."""
        switches, count = self._switches[host], self._switch_count(host, order)
        is_about_to_stop = count < len(switches) and switches[count].is_down and switches[count].at == at
        return self._states.at(host, at - 1 if is_about_to_stop else at)

    def _is_down(self, host: str, order: int) -> bool:
        count = self._switch_count(host, order)
        return count > 0 and self._switches[host][count - 1].is_down

    def _switch_count(self, host: str, order: int) -> int:
        return bisect_right(self._switches[host], order, key=lambda switch: switch.order)


def _switches_in(trace: RunTrace) -> Iterator[_Switch]:
    """A long run keeps all its spans, but a clerk has none. Nor does a server that restarts as soon as it stops."""
    for span in trace.roles:
        yield _Switch(span.order, span.start, span.lane, span.role == "-")
    for note in trace.notes:
        if note.kind in ("boot", "crash") or (note.kind == "shutdown" and not is_clerk(note.host)):
            yield _Switch(note.order, note.at, note.host, note.kind != "boot")
