"""Shrinks one failing run: records its decisions, and leaves out every decision that the failure does not need.

    the run fails --repeat it, recorded--> its decisions --Shrinker--> the few it needs --repeat--> the shrunk run

A smaller run may replace the failing one only if it breaks the same rule at the same place (see `failure_kind`). The
code under test must also still be at fault. That always holds for a violation or a diagnosis. But a test's assertion
may depend on what the test did before. For example, if the shrunk run leaves out the partition, the assertion "nothing
was applied without a majority" accuses a correct Raft.

So the kind of failure (left) decides what may be left out (right). "Random disturbances" are those that affect
messages, threads and disks.

    a violation of the judge's rules, or a diagnosis     everything
    any failure of a storm                               everything
    missing progress, or a wrong history                 random disturbances and faults, but no commands
    the test's own assertion, or `no_leader`             random disturbances; the rest only if the reference Raft does
                                                         not fail in the same way
"""

from __future__ import annotations

import contextlib
import dataclasses
import math
import os
import traceback
import warnings
from collections.abc import Callable, Hashable
from dataclasses import dataclass
from pathlib import Path

import labrpc
import tester
from labrpc.base.decision_ledger import Decision
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault, InvariantViolation, RunLimitExceeded
from tester.clusters.run import Options, Plan, Run, reference_root
from tester.engine import interrupts
from tester.engine.attempt import Attempt, execute
from tester.engine.shrinking.delta_debugging import Budget, Shrinker
from tester.trace.decision_origins import COMMANDS, origin_of

Key = tuple[str, int]
"""Identifies a random decision of a run: (name of the random stream, number of the decision in that stream)."""

_HARNESS = tuple(f"{Path(package.__file__ or '').parent}{os.sep}" for package in (labrpc, tester))

_SLICES = 16

_SLACK = 1.5
_SLACK_S = 2.0
"""A smaller run is rejected if it lasts longer than `_SLACK` times the failing run, plus `_SLACK_S` seconds."""
_STORM_SLACK, _STORM_SLACK_S = 1.1, 0.5
"""The tighter limits for a storm. A storm's schedule is fixed, so leaving out decisions hardly changes its length."""


class CannotShrink(Exception):
    """The run cannot be shrunk. The exception's message gives the reason."""


@dataclass(frozen=True)
class Shrunk:
    """The result of `shrink_run`. The shrunk run itself is in the attempt that was passed to that function.

    Attributes:
        error: the exception that the shrunk run raised.
        before, after: the decisions that differ from a fault-free run, in the failing run and in the shrunk one.
        runs, seconds: how many runs the search tried, and how many seconds it took, by the clock of its budget.
        is_complete: whether every remaining decision is needed. It is False if the search was cut short.
    """

    error: BaseException
    before: list[Decision]
    after: list[Decision]
    runs: int
    seconds: float
    is_complete: bool

    @property
    def decisions(self) -> dict[Key, int]:
        """The value of each remaining decision, by (stream, number)."""
        return _values(self.after)


def shrink_run(
    attempt: Attempt, *, budget: Budget | None = None, on_try: Callable[[int, int], None] | None = None
) -> Shrunk:
    """Shrinks the run of an attempt that has failed. Afterwards `attempt.run` is the finished shrunk run.

    Args:
        on_try: called after each run with the number of runs so far and the number of decisions that are left.

    Raises:
        CannotShrink: the failure does not repeat, or the run timed out. The attempt is then unchanged.
    """
    budget = budget or Budget()
    began = budget.clock()
    search = _Search(attempt, budget)
    shrinker = Shrinker(
        search.optional,
        search.is_same_failure,
        levels=(_is_event, _kind, _place, search.slice_of),
        in_effect=search.in_effect,
        budget=dataclasses.replace(budget, seconds=max(1e-9, search.deadline - budget.clock())),
        expected_tries=search.expected_tries,
        on_try=None if on_try is None else lambda runs, left: on_try(runs, left + len(search.fixed)),
    )
    try:
        shrinker.shrink()
    except KeyboardInterrupt:  # the user stops the search; the smallest run found so far is shown
        pass
    after = search.replay(shrinker.kept)
    return Shrunk(
        after, search.before, attempt.run.decisions, shrinker.runs, budget.clock() - began, shrinker.is_complete
    )


def failure_kind(error: BaseException) -> tuple[object, ...]:
    """Returns a key that is equal for two errors if shrinking counts them as the same failure.

    It holds the error's type, the verdict's kind, the exception that a thread died of, and the call that failed.
    """
    verdict = Verdict.of(error)
    return type(error), verdict.kind, verdict.facts.get("type"), verdict.facts.get("call")


class _TooSlow(AssertionError):
    """A try has exceeded its time limit."""


class _Search:
    """Records a failing run's decisions, and checks whether a subset of them causes the same failure."""

    def __init__(self, attempt: Attempt, budget: Budget) -> None:
        assert attempt.error is not None
        run, error = attempt.run, attempt.error
        if isinstance(error, interrupts.TookTooLong):
            raise CannotShrink(
                "the run is too slow to simplify: it reached its limit of real time, and shrinking would repeat the "
                "run many times"
            )
        self._attempt = attempt
        self._timeout_s: float | None = None
        """The time limit of one try, in seconds, or None for no limit."""
        self._clock = budget.clock
        self.expected_tries = math.inf
        self.deadline = budget.clock() + budget.seconds
        self._wanted = failure_kind(error)
        self._options = dataclasses.replace(run.options, servers="threads")  # the same run, but it can be recorded
        self._reference: Options | None = None
        """The options for the reference Raft. A try counts only if the reference does not share its failure.

        None skips that check.
        """
        self._decisions: list[Decision] = []
        self._journal_hash = ""
        """`_decisions` and `_journal_hash` belong to the most recent try."""
        longest_s = max((cluster.now for cluster in run.clusters), default=0.0)
        began = budget.clock()
        found = self._fails(dataclasses.replace(run.plan, recorded=True), self._options)
        if found != self._wanted or run.journal_hash != self._journal_hash:
            raise CannotShrink("the same seed did not fail in the same way again: the run is not deterministic")
        self.before = self._decisions
        self._values = _values(self.before)
        factor, more = (_STORM_SLACK, _STORM_SLACK_S) if run.is_stormy else (_SLACK, _SLACK_S)
        self._longest_s = math.inf if isinstance(error, RunLimitExceeded) else factor * longest_s + more
        allowed = self._may_leave_out(error)
        self.optional = [key for key in self._values if allowed(key)]
        self.fixed = [key for key in self._values if not allowed(key)]
        self._order = {key: place for place, key in enumerate(self.optional)}
        self._effects: list[Key] = []
        self._last: frozenset[Key] = frozenset(self.optional)
        """The most recent subset of the decisions with which the run failed in the same way."""
        if self._fails(self._plan(self._last), self._options) != self._wanted:
            raise CannotShrink("the run does not fail again when its recorded random choices are replayed")
        if math.isfinite(budget.seconds):
            twice = budget.clock() - began
            self._timeout_s = _SLACK_S + _SLACK * twice
            self.expected_tries = 2 * budget.seconds / max(twice, 1e-3)
            self.deadline -= twice / 2  # for the replay at the end

    def is_same_failure(self, kept: frozenset[Key]) -> bool:
        """Whether the run fails in the same way with only the decisions in `kept` and the fixed ones."""
        if self._fails(self._plan(kept), self._options) != self._wanted:
            return False
        self._effects = list(_values(self._decisions))
        if self._reference is not None and self._fails(self._plan(kept), self._reference) == self._wanted:
            return False
        self._last = kept
        return True

    def slice_of(self, key: Key) -> int:
        """Returns the number of the slice that holds `key`. The decisions are cut into `_SLICES` slices, in order."""
        return self._order[key] * _SLICES // len(self._order)

    def in_effect(self) -> list[Key]:
        """Returns the decisions that actually disturbed the run, in the latest try that reproduced the failure."""
        return self._effects

    def replay(self, kept: list[Key]) -> BaseException:
        """Repeats the run with the decisions in `kept`, stores that run in the attempt, and returns its error."""
        self._timeout_s = None
        for decisions in (frozenset(kept), self._last):  # a decision that seemed to have no effect may be needed
            made = self._execute(self._plan(decisions), self._options)
            if made.error is not None and failure_kind(made.error) == self._wanted:
                self._attempt.replace_by(made)
                return made.error
            made.run.discard()
        raise CannotShrink("the shrunk run does not fail again when it is repeated, so it was discarded")

    def _may_leave_out(self, error: BaseException) -> Callable[[Key], bool]:
        """Returns a predicate for whether a decision may be left out. The module's docstring gives the rules."""
        if isinstance(error, InvariantViolation | CodeFault) or self._attempt.run.is_stormy:
            return lambda key: True
        # Skip the frame of `Clerk.demand`, which only raises a failure that its caller has found.
        innermost = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.name != "demand"][-1]
        if innermost.filename.startswith(_HARNESS) and innermost.name != "no_leader":
            return lambda key: _kind(key) not in COMMANDS
        solution = self._options.solution
        if solution is not None and solution.resolve() != reference_root().resolve():
            self._reference = dataclasses.replace(self._options, solution=None)
            return lambda key: True
        return lambda key: not _is_event(key)

    def _plan(self, kept: frozenset[Key]) -> Plan:
        wanted = kept.union(self.fixed)
        overrides = {key: value for key, value in self._values.items() if key in wanted}
        waives_risks = self._attempt.run.plan.waives_risks
        return Plan(overrides, calm=True, recorded=True, longest_s=self._longest_s, waives_risks=waives_risks)

    def _fails(self, plan: Plan, options: Options) -> Hashable:
        with self._execute(plan, options) as made:
            self._decisions, self._journal_hash = made.run.decisions, made.run.journal_hash
            return made.error and failure_kind(made.error)

    def _execute(self, plan: Plan, options: Options) -> Attempt:
        spec = dataclasses.replace(self._attempt.spec, plan=plan, options=options)
        with warnings.catch_warnings(action="ignore"):
            return execute(spec, self._attempt.test, during=self._limited)

    def _limited(self, run: Run) -> contextlib.AbstractContextManager[None]:
        """Returns a context manager that ends `run` at the time limit of one try, or at the end of the budget."""
        if self._timeout_s is None:
            return contextlib.nullcontext()
        seconds = min(self._timeout_s, self.deadline - self._clock())
        return interrupts.ended_after(run, seconds, _TooSlow("it took too long to be tried"), clock=self._clock)


def _values(decisions: list[Decision]) -> dict[Key, int]:
    return {(decision.stream, decision.number): decision.value for decision in decisions}


def _is_event(key: Key) -> bool:
    """Whether the decision is an event, such as a fault or a command, and not a random disturbance."""
    return origin_of(key[0]).family == "event"


def _kind(key: Key) -> str:
    return origin_of(key[0]).kind


def _place(key: Key) -> tuple[str, str]:
    origin = origin_of(key[0])
    return origin.kind, origin.place
