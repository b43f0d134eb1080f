"""Repeats a failed run to learn more about it. Only failed runs are repeated, so passing runs stay fast.

up to the failure   the code under test is recorded: its races, its fields, and the lines behind each event
after it            the judge does not stop the run, and so finds what the first violation leads to
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import io
import math
import warnings
from array import array
from bisect import bisect_right
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from labrpc.analysis.recording.host import Recorder
from labrpc.base import code_rules
from labrpc.base.verdict import Verdict
from labrpc.errors import InvariantViolation, RunLimitExceeded
from labrpc.virtual.clock import MILESTONE, VirtualClock
from labrpc.wire.journal import OUTPUT
from labrpc.wire.races import Race
from tester.clusters.run import Enough, Plan, Run, Stretch
from tester.engine import interrupts
from tester.engine.attempt import Attempt, execute
from tester.engine.repetition_limit import ended_if_stuck
from tester.engine.status import Status
from tester.judge.applied_commands import UNCHANGED_COMMAND
from tester.judge.data_races import NO_RACE
from tester.report.omissions import CODE, Omissions

RECORDED_EVENTS = 10_000
"""The code is recorded for at most this many events before the failure."""

_RECORDED_WAIT_NS = 10_000_000_000
_MOST_SYMPTOMS = 4
_LATER_EVENTS = 1000

_NOT_REPEATED = (
    NO_RACE,
    UNCHANGED_COMMAND,
    code_rules.RUN_BUDGET,
    code_rules.PROCESS_WORKS,
    code_rules.IS_IMPLEMENTED,
    code_rules.STARTS,
    code_rules.NO_SPIN,
    interrupts.TIME_LIMIT,
)
"""A run that breaks one of these rules is not repeated: the verdict is enough, or repeating would take too long."""


class SecondRun(NamedTuple):
    """The results of repeating a failed run.

    Attributes:
        symptoms: the verdicts that follow the failure, one of each kind. The test's own assertion comes last.
        recorder: None unless the second run was recorded, and was identical to the first.
        omissions: what a report lacks because the second run went wrong, and why.
    """

    symptoms: Sequence[str] = ()
    recorder: Recorder | None = None
    races: Sequence[Race] = ()
    omissions: Mapping[str, str] = Omissions()


def second_run(attempt: Attempt, *, within_s: float | None = None, records: bool = True) -> SecondRun:
    """Repeats `attempt`. If it broke one of the judge's rules, the second run continues past that failure.

    Args:
        within_s: how long the run continues past the failure, in virtual seconds. None means a thousand events.
    """
    omissions = Omissions()
    with omissions.guard(CODE if records else "the later symptoms"):
        return _repeat(attempt, within_s, records)
    return SecondRun(omissions=omissions)


def is_repeatable(attempt: Attempt) -> bool:
    """Whether a second run can tell more about the failure of `attempt`."""
    run, error = attempt.run, attempt.error
    if not isinstance(error, AssertionError) or not run.clusters or run.options.is_real:
        return False
    return is_worth_repeating(Verdict.of(error))


def is_worth_repeating(verdict: Verdict) -> bool:
    return not verdict.breaks(*_NOT_REPEATED)


def without_code(reason: str) -> Omissions:
    """Returns what a report lacks if the second run went wrong. `reason` continues the words "the second run"."""
    return Omissions({CODE: f"raftlab repeated the run to trace your code, and the second run {reason}"})


def _repeat(attempt: Attempt, within_s: float | None, records: bool) -> SecondRun:
    if not is_repeatable(attempt):
        return SecondRun()
    run, error = attempt.run, attempt.error
    assert isinstance(error, AssertionError)
    # The judge can let a run go on after a violation, but a test cannot go on after its own assertion has failed.
    carries_on = isinstance(error, InvariantViolation)
    plan = dataclasses.replace(run.plan, carries_on=carries_on, records_code=_stretch(run) if records else None)
    ending = _run_again(attempt, plan, within_s, records)
    if reason := _why_unusable(ending, run):
        return SecondRun(omissions=without_code(reason))
    symptoms = _symptoms(error, ending) if carries_on else []
    return SecondRun(symptoms, ending.recorder, ending.races)


class _Ending(NamedTuple):
    """How the second run ended.

    Attributes:
        error: what ended it, or None if the test passed.
        tolerated: the violations at which the judge did not stop it.
        has_time_limit: whether its plan limited its virtual time.
    """

    status: Status
    error: BaseException | None
    tolerated: list[InvariantViolation]
    has_time_limit: bool
    recorder: Recorder | None
    races: Sequence[Race]

    @property
    def was_stopped(self) -> bool:
        """Whether it reached its limit of events or of CPU time."""
        return isinstance(self.error, Enough | interrupts.TookTooLong)


def _run_again(attempt: Attempt, plan: Plan, within_s: float | None, records: bool) -> _Ending:
    """Runs the test of `attempt` by `plan`, silently, until a little after the point at which it had failed."""
    run = attempt.run
    options = dataclasses.replace(run.options, races="off" if records else "note")  # a recorder brings its own detector
    if within_s is None:
        events = max(cluster.journal.length_without_output for cluster in run.clusters)
        plan = dataclasses.replace(plan, most_events=events + _LATER_EVENTS)
        limit = functools.partial(ended_if_stuck, first=run)
    else:
        plan = dataclasses.replace(plan, longest_s=run.clusters[-1].now + within_s)
        limit = None
    with warnings.catch_warnings(action="ignore"), contextlib.redirect_stdout(io.StringIO()):
        again = execute(dataclasses.replace(attempt.spec, options=options, plan=plan), attempt.test, during=limit)
    with again:
        tolerated = [violation for cluster in again.run.clusters for violation in cluster.coordinator.tolerated or ()]
        has_time_limit = plan.longest_s < math.inf
        races = again.run.races_of_all_lines
        return _Ending(again.status, again.error, tolerated, has_time_limit, again.run.code_recorder, races)


def _why_unusable(ending: _Ending, first: Run) -> str:
    """Says why the second run's recording does not show the `first` run. Returns "" if it does, or if there is none.

    Raises:
        Exception: the error of raftlab that has spoiled the recording.
    """
    recorder = ending.recorder
    if recorder is None:
        return ""
    if recorder.own_error is not None:
        raise recorder.own_error
    if recorder.loss:
        return recorder.loss
    if recorder.digest == first.clusters[-1].journal.digest():
        return ""
    if ending.status is Status.HARNESS and isinstance(ending.error, Exception):
        raise ending.error
    has_reached_the_failure = bool(recorder.digest)
    return "took too long" if ending.was_stopped and not has_reached_the_failure else "differed from the first one"


def _symptoms(failure: AssertionError, ending: _Ending) -> list[str]:
    """Returns the first verdict of each kind that the second run had, except for the kind of the `failure` itself."""
    errors: list[Exception] = [*ending.tolerated]
    # A run that one of these limits ended was stopped on purpose, so its error is not a symptom.
    is_cut = ending.was_stopped or (isinstance(ending.error, RunLimitExceeded) and ending.has_time_limit)
    if isinstance(ending.error, AssertionError) and not is_cut:
        errors.append(ending.error)
    texts: dict[tuple[str, str], str] = {}
    for verdict in map(Verdict.of, errors):
        texts.setdefault(verdict.kind, verdict.text)
    texts.pop(Verdict.of(failure).kind, None)
    return list(texts.values())[:_MOST_SYMPTOMS]


def _stretch(run: Run) -> Stretch:
    numbers, times = array("q"), array("q")
    for number, event in enumerate(run.clusters[-1].coordinator.output.with_last_output(), 1):
        if type(event) not in OUTPUT:
            numbers.append(number)
            times.append(event.at)
    end = _early_end(run, times)
    count = len(times) if end is None else bisect_right(times, end)
    begin = times[count - RECORDED_EVENTS] if count > RECORDED_EVENTS else 0
    return Stretch(len(run.clusters) - 1, begin, max(numbers, default=0), numbers, end)


def _early_end(run: Run, times: Sequence[int]) -> int | None:
    """If a call has waited long in vain, returns a time soon after its wait began. All times are in ns.

    Retries would otherwise fill the recording and push out what blocks the call, and polling would make it huge.
    """
    coordinator = run.clusters[-1].coordinator
    began, clock = coordinator.waited_since_ns, coordinator.clock
    if began is None or not isinstance(clock, VirtualClock):
        return None
    milestones = [at for at in clock.milestones if at > began]
    is_crowded = len(times) > RECORDED_EVENTS and times[-RECORDED_EVENTS // 2] > began
    if not (is_crowded or len(milestones) * MILESTONE > 2 * RECORDED_EVENTS):
        return None
    return min([began + _RECORDED_WAIT_NS, *milestones[RECORDED_EVENTS // 2 // MILESTONE :]])
