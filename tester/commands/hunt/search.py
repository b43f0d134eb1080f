"""The main loop of a hunt: executes the runs that a strategy chooses, until one fails or the budget is spent."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol

from labrpc.base.code_rules import IS_IMPLEMENTED
from labrpc.base.project import Project
from labrpc.errors import HarnessError, UsageError
from tester.commands.hunt.races import RaceChecks, Races
from tester.commands.hunt.suspects import Suspects
from tester.commands.hunt.trials import Target, Trial, TrialResult
from tester.engine.interrupts import TIME_LIMIT
from tester.engine.pool import Lost, WorkerProcess, in_parallel
from tester.engine.status import Status
from tester.parts import packages_of

Make = Callable[[Trial, float], TrialResult]
"""A function that executes a trial, with a limit in CPU seconds."""

LONG_S = 15.0
"""The CPU time limit of one run, in seconds. A long hunt raises the limit to a quarter of its budget."""

_SHORTEST_CHECK_S = 0.5
"""The check of a history gets at least this much wall time, so that a busy machine does not leave easy ones open."""


class Strategy(Protocol):
    """Chooses the runs of a hunt."""

    def next(self) -> Trial | None:
        """Returns the next run, or None if there is none until more results are known."""

    def learn(self, trial: Trial, result: TrialResult) -> None:
        """Records the result of a run that has passed, or whose history is undecided."""

    def leave_out(self, target: Target) -> None:
        """Stops choosing runs of `target`."""


@dataclass
class Hunt:
    """One search for a failing run, and its results so far.

    Attributes:
        targets: the tests that are still being searched.
        seconds: the budget, in CPU seconds of all processes.
        skips_unwritten: whether to skip a part that is not implemented, instead of reporting it as a finding.
        passed: how many runs have passed. `runs` also counts those that hit the time limit, or are undecided.
        finding: the first run that failed, or that ended in a harness error.
        unwritten: the parts that were skipped as not implemented.
        endless: the runs that hit the time limit. Their tests are removed from `targets`.
        undecided: the runs in which the check of a history ran out of time, each with its obstacle and its remedy.
        branches: the branches that have run, for each project under test. The key None stands for the solution.
        suspects, races: the warnings and the races of the runs that have passed.
    """

    targets: list[Target]
    strategy: Strategy
    seconds: float
    skips_unwritten: bool = False
    runs: int = 0
    cpu_s: float = 0.0
    finding: tuple[Trial, TrialResult] | None = None
    unwritten: list[str] = field(default_factory=list)
    endless: list[Trial] = field(default_factory=list)
    branches: dict[Project | None, set[int]] = field(default_factory=dict)
    suspects: Suspects = field(default_factory=Suspects)
    races: Races = field(default_factory=Races)
    undecided: list[tuple[Trial, str, str]] = field(default_factory=list, init=False)
    passed: int = field(default=0, init=False)
    _checks: RaceChecks = field(default_factory=RaceChecks, init=False)

    def search(self, make: Make, *, on_run: Callable[[], object] = lambda: None) -> None:
        """Runs the hunt in this process. `make` executes each run, and `on_run` is called after it."""
        while trial := self._next():
            self._learn(trial, make(trial, self.limit_s))
            on_run()

    def search_on(self, workers: Sequence[WorkerProcess], *, on_run: Callable[[], object]) -> None:
        """Runs the hunt on `workers`, and ends them afterwards. A worker must answer a trial as a `Make` does.

        Raises:
            UsageError: a test misuses the lab.
            HarnessError: a worker was lost.
        """
        results = in_parallel(workers, self._next, lambda worker, trial: worker.ask((trial, self.limit_s)))
        try:
            for trial, result in results:
                if isinstance(result, Lost):
                    raise HarnessError(f"the worker that ran {trial.target.name} was lost: {result.reason}")
                if isinstance(result, UsageError):
                    raise result
                self._learn(trial, result)
                on_run()
                if self.finding is not None:
                    return
        finally:
            results.close()
            for worker in workers:
                worker.end()

    def _next(self) -> Trial | None:
        if self.finding is not None or self.cpu_s >= self.seconds:
            return None
        trial = self.suspects.next(self.targets) or self.races.next(self.targets) or self._checks.next(self.targets)
        trial = trial or ((chosen := self.strategy.next()) and self._checks.sampled(chosen))
        return trial and replace(trial, longest_check_s=self.longest_check_s)

    @property
    def longest_check_s(self) -> float:
        """The wall time, in seconds, that the check of a history may take.

        It is a tenth of the budget. Each undecided run halves it, down to a hundredth: where histories are often hard,
        further runs find more than longer checks. It is never less than half a second.
        """
        return max(_SHORTEST_CHECK_S, self.seconds / 100, self.seconds / 10 * 0.5 ** len(self.undecided))

    @property
    def limit_s(self) -> float:
        """The CPU time limit of each run, in seconds. It does not shrink as the budget runs out."""
        return max(LONG_S, self.seconds / 4)

    def _learn(self, trial: Trial, result: TrialResult) -> None:
        """Charges a run to the budget, and acts on its result."""
        self.cpu_s += max(result.cpu_s, 0.001)  # a very short run's time is rounded to 0
        if not result.skipped and not trial.is_repeated:
            self.runs += 1
        self._checks.learn(trial, result)
        if result.branches:
            self.branches.setdefault(result.project, set()).update(result.branches)

        # With several workers, a result may arrive after its test was left out, or after the hunt has found a failure.
        if trial.target not in self.targets or self.finding is not None:
            return
        if result.status is Status.SKIPPED:
            self._leave_out([trial.target])
        elif result.undecided:
            self._learn_undecided(trial, result, *result.undecided)
        elif result.status is Status.PASSED:
            self._learn_passed(trial, result)
        else:
            self._learn_failed(trial, result)

    def _learn_undecided(self, trial: Trial, result: TrialResult, obstacle: str, remedy: str) -> None:
        if trial.is_repeated:  # it has passed before
            return
        self.undecided.append((trial, obstacle, remedy))
        if not trial.is_aimed:  # the strategy learns only about the runs that it has chosen
            self.strategy.learn(trial, result)

    def _learn_passed(self, trial: Trial, result: TrialResult) -> None:
        self.passed += 1
        self.races.learn(trial, result)
        if trial.is_repeated:  # it was repeated for the race detector, so only its races are new
            return
        self.suspects.learn(trial, result)
        if not trial.is_aimed:  # the strategy learns only about the runs that it has chosen
            self.strategy.learn(trial, result)

    def _learn_failed(self, trial: Trial, result: TrialResult) -> None:
        """Makes the run the hunt's finding, unless it was merely too slow, or its part is skipped as unwritten."""
        target, verdict = trial.target, result.verdict
        if verdict and verdict.breaks(TIME_LIMIT):
            self.endless.append(trial)
            self._leave_out([target])
        elif verdict and verdict.breaks(IS_IMPLEMENTED) and self.skips_unwritten and target.part:
            self._leave_out_unwritten(target.part)
        else:
            self.finding = trial, result

    def _leave_out_unwritten(self, part: str) -> None:
        # Later parts with the same packages build on this one, and may fail before they reach the missing code.
        packages = packages_of(part)
        later = [test for test in self.targets if test.part >= part and packages_of(test.part) == packages]
        self.unwritten = sorted({*self.unwritten, *(test.part for test in later)})
        self._leave_out(later)

    def _leave_out(self, targets: Iterable[Target]) -> None:
        for target in targets:
            self.targets.remove(target)
            self.strategy.leave_out(target)
