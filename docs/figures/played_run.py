"""Plays a scripted run for a figure, and picks the events that the figure shows.

    run = play(steps)                 `steps` drives three servers, as in a test that `tester play` has saved
    run.event("0 → 1", "append 1")    the next event that a report would word in this way

A figure can therefore show only events that have happened, in their order, and in the words of a failure report.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from tempfile import TemporaryDirectory

from labrpc.base.host_names import host_title
from labrpc.base.verdict import Verdict
from tester.clusters.run import Options, Plan, Run, Stretch
from tester.engine.plays.opening import new_story
from tester.engine.plays.story import Story as Steps
from tester.instructor.samples import mutants
from tester.report.state.reader import read_states
from tester.report.state.server_states import add_recording
from tester.report.story import listing, wording
from tester.report.story.events import ARROWS, Kind, Story, StoryEvent, in_order
from tester.report.story.labels import Detail, label
from tester.report.story.lanes import LaneStates
from tester.trace.journal_reader import read
from tester.trace.run_elements import RunTrace

__all__ = ["PlayedRun", "Steps", "play"]

ROOT = Path(__file__).parents[2]
_SERVERS, _SEED = 3, 1
_DETAILS = Detail(), Detail(term=True), Detail(log=True)


class PlayedRun:
    """A finished run, whose events are picked from first to last."""

    def __init__(self, trace: RunTrace, verdicts: Sequence[Verdict]) -> None:
        self._trace = trace
        self._blamed = {verdict.blamed_event for verdict in verdicts}
        self._remaining = iter(sorted(_all_events(trace), key=in_order))
        self._picked: list[StoryEvent] = []

    def event(self, who: str, text: str) -> StoryEvent:
        """Picks the first matching event after the one that was picked last.

        Args:
            who: a host such as "0" or "c0", the ends of a message such as "0 → 1", or "" for the whole cluster.
            text: the event's text, in which `*` stands for any characters.

        Raises:
            ValueError: the run has no such event.
        """
        for event in self._remaining:
            if " → ".join(event.hosts) == who and fnmatchcase(event.text, text):
                self._picked.append(event)
                return event
        raise ValueError(f"the run has no event {text!r} of {who!r} at this place; change the figure or its steps")

    def violation(self, who: str, text: str) -> StoryEvent:
        """Picks an event as `event` does, and marks it as a failure. Raises `ValueError` unless the judge blames it."""
        event = self.event(who, text)
        if self._revealing_order(event) not in self._blamed:
            raise ValueError(f"no verdict blames the event {text!r} of {who!r}")
        event.is_failure = True
        return event

    def _revealing_order(self, event: StoryEvent) -> int:
        """Returns the event at which the judge learns of `event`. It sees a new role only when the server acts."""
        if event.kind != Kind.ROLE:
            return event.order
        return next((span.order for span in self._trace.roles if span.lane == event.host and span.start >= event.at), 0)

    def title(self, host: str) -> str:
        return host_title(host)

    def are_separated(self, one: str, other: str, event: StoryEvent) -> bool:
        """Whether a partition separates two hosts just after `event`."""
        bands = (band for band in self._trace.bands if band.is_in_force(event.order))
        return any(band.separates([one, other]) for band in bands)

    def story(self, hosts: Sequence[str]) -> Story:
        """Returns the story of the picked events, with a lane for each of `hosts`."""
        return LaneStates(self._trace).story(hosts, self._picked)


def play(steps: Callable[[Steps], None], *, mutant: str = "", store: bool = False, snapshots: int = 0) -> PlayedRun:
    """Runs `steps` on the reference solution, or on the mutant with that name. See `new_story` for the other options.

    Raises:
        ValueError: a step was impossible, or the reference solution has violated a rule.
    """
    with TemporaryDirectory() as folder:
        solution = mutants.find(ROOT / mutants.FOLDER, mutant).plant(ROOT, Path(folder)) if mutant else None
        # A test would stop at the first violation, but a figure also shows the harm that follows from it.
        run = Run(_SEED, Options(solution=solution), plan=Plan(carries_on=True, records_code=Stretch()))
        try:
            story = new_story(run, _SERVERS, store=store, snapshots=snapshots)
            verdicts = _verdicts_of(steps, story)
            trace, warnings = read(story.cluster.journal), run.warnings
            assert run.code_recorder is not None
            read_states(run.code_recorder, trace)
            add_recording(trace, run.code_recorder.recording)
        finally:
            run.close()
    if warnings:
        raise ValueError(f"the figure's run has a warning: {warnings[0]}")
    if verdicts and not mutant:
        raise ValueError(f"the reference solution fails in the figure's run: {verdicts[0].text}")
    return PlayedRun(trace, verdicts)


def _verdicts_of(steps: Callable[[Steps], None], story: Steps) -> list[Verdict]:
    errors: list[Exception] = []
    try:
        steps(story)
    except AssertionError as error:  # the check of a history ends even a run that carries on
        errors.append(error)
    return [Verdict.of(error) for error in (*(story.cluster.coordinator.tolerated or ()), *errors)]


def _all_events(trace: RunTrace) -> Iterator[StoryEvent]:
    """Yields every event of the run, once for each way in which a report may word it."""
    yield from (change.event() for change in listing.listed_changes(trace))
    # Only the short listing joins consecutive indices ("applies 5–7"), and only the full one has the saves.
    listed = itertools.chain(listing.events_of(trace), listing.events_of(trace, full=True))
    yield from (event for event in listed if event.kind not in ARROWS)
    for message, detail in itertools.product(trace.messages.values(), _DETAILS):
        yield wording.labelled_arrow(message, label(message, trace.messages.get(message.reply_to), detail), 0)
