"""Finds what a thread did after the test had held it at a lock. It goes on with values that may be outdated."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from labrpc.analysis.recording.trail import Turn
from labrpc.base.host_names import is_clerk
from tester.report.causes.chain import Link
from tester.report.causes.dependencies import Dependencies
from tester.report.causes.shown_calls import USUAL_CALLS, Call, Lead
from tester.report.causes.starting_points import StartingPoints
from tester.report.causes.steps import Step, Steps
from tester.report.causes.writers import changes_state
from tester.trace.faults import HOLD
from tester.trace.run_elements import RunTrace

_MOST_STEPS, _MOST_ROWS = 200, 6


class _Sequel(NamedTuple):
    """The `steps` of one thread that followed a release. `text` says how, for the heading of a call."""

    released_at: int
    steps: list[Step]
    text: str


class ReleasedThreads:
    """The threads of the test's last hold. The earlier holds belong to rounds of the test that have passed."""

    def __init__(self, trace: RunTrace, graph: Dependencies) -> None:
        held_since = max((band.start for band in trace.bands if band.fault == HOLD), default=0)
        self._sequels: list[_Sequel] = []
        for steps in graph.incarnations:
            for release in steps.trail.releases:
                if release.at > held_since:
                    self._sequels += _sequels_of(steps, release)

    def added_to(self, leads: Sequence[Lead], points: StartingPoints) -> list[Lead]:
        """Adds a lead to what the first thread has changed after its release, unless one leads to such a thread."""
        if self._sequel_with([lead.steps[0] for lead in leads[:USUAL_CALLS]]):
            return list(leads)
        # The leads of Raft's rules and of a clerk's result go to a decision. Those of `submit` show only the symptom.
        is_of_a_clerk = any(is_clerk(lead.steps[0].of.trail.host) for lead in leads)
        place = 1 if points.is_above_raft and not is_of_a_clerk else len(leads)
        for sequel in self._sequels:
            if effects := [step for step in sequel.steps if points.is_suspect(step) and _has_an_effect(step)]:
                return [*leads[:place], Lead(effects[:_MOST_ROWS], USUAL_CALLS), *leads[place:]]
        return list(leads)

    def with_release(self, link: Link, call: Call) -> Link:
        """If `call` shows what a thread did after its release, says so in the call's `link`."""
        sequel = self._sequel_with([row.step for row in call.rows])
        if sequel is None:
            return link
        return link._replace(released_at=sequel.released_at, text=link.text or sequel.text)

    def _sequel_with(self, steps: Sequence[Step]) -> _Sequel | None:
        return next((sequel for sequel in self._sequels if not set(steps).isdisjoint(sequel.steps)), None)


def _sequels_of(steps: Steps, release: Turn) -> Iterator[_Sequel]:
    """Yields how a released thread finished its work. If it has passed work to new threads, those come first."""
    earlier_steps = [step for step in steps.of_thread(release.thread) if step.position < release.step]
    if not earlier_steps:  # the recording began during the hold
        return
    later_steps = steps.rest_of_the_iteration(earlier_steps[-1], _MOST_STEPS)
    for step in later_steps:
        for new_thread in _threads_started_by(step):
            yield _Sequel(release.at, new_thread, "runs in a thread that the held one has started")
    yield _Sequel(release.at, later_steps, "runs in the held thread")


def _threads_started_by(step: Step) -> Iterator[list[Step]]:
    if "start" not in step.code.calls:
        return
    steps = step.of
    for thread, position in steps.trail.parents.items():
        if thread in steps.turns and position > step.position and steps.before(position) is step:
            yield steps.of_thread(thread)[:_MOST_STEPS]


def _has_an_effect(step: Step) -> bool:
    if step.changes and changes_state(step):
        return True
    return any(_has_an_effect(inner) for callee in step.callees for inner in callee.steps)
