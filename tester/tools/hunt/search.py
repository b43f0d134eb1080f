"""A hunt: makes the runs that a strategy chooses, until one fails or the budget is spent.

hunt = hunt_graded(["2B"], Options(solution=folder), seconds=60, seed=1)
hunt.finding, hunt.runs, hunt.cpu_s
"""

from __future__ import annotations

import multiprocessing
import signal
import time
import warnings
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, ProcessPoolExecutor, wait
from concurrent.futures.process import BrokenProcessPool
from dataclasses import dataclass, field, replace
from typing import Protocol

from labrpc.base.code_rules import IS_IMPLEMENTED
from labrpc.errors import HarnessError
from labrpc.hosts.code.project import Project
from tester.clusters.run import Options
from tester.engine import interrupts
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test, graded_tests
from tester.parts import packages_of
from tester.tools.hunt.seeds import Seeds
from tester.tools.hunt.trials import Outcome, Target, Trial

__all__ = ["Hunt", "Make", "Strategy", "hunt_graded"]

Make = Callable[[Trial, float], Outcome]
"""Makes a run, and ends it after so many seconds of CPU time."""

LONG_S = 15.0
"""CPU seconds after which a run is given up, unless that is less than a quarter of the budget."""


class Strategy(Protocol):
    """Chooses runs."""

    def next(self) -> Trial | None:
        """The next run; None if there is none until more outcomes are known."""

    def learn(self, trial: Trial, outcome: Outcome) -> None:
        """Takes note of a run that has passed."""

    def leave_out(self, target: Target) -> None:
        """Chooses no more runs of `target`."""


@dataclass
class Hunt:
    """One search, and what it has found so far.

    Attributes:
        targets: those that are not left out.
        seconds: the budget, in CPU seconds of all processes.
        skips_unwritten: whether a part that is not implemented is left out. Otherwise that is a finding.
        finding: the first run that failed.
        unwritten: the parts that were left out.
        endless: the runs that were given up. Their tests are left out.
        branches: the code under test (None: the solution) -> its branches that have run.
    """

    targets: list[Target]
    strategy: Strategy
    seconds: float
    skips_unwritten: bool = False
    runs: int = 0
    cpu_s: float = 0.0
    finding: tuple[Trial, Outcome] | None = None
    unwritten: list[str] = field(default_factory=list)
    endless: list[Trial] = field(default_factory=list)
    branches: dict[Project | None, set[int]] = field(default_factory=dict)

    def search(self, make: Make, *, processes: int = 1, on_run: Callable[[], object] = lambda: None) -> None:
        """Searches. With more than one process, `make` is called in forks of this one.

        Raises:
            HarnessError: the lab or the machine has failed in a run. That is no finding.
        """
        if processes > 1:
            return self._search_in_forks(make, processes, on_run)
        while trial := self._next():
            self._learn(trial, *_timed(make, trial, self.limit_s))
            on_run()
        return None

    def _search_in_forks(self, make: Make, processes: int, on_run: Callable[[], object]) -> None:
        under_way: dict[Future[tuple[Outcome, float]], Trial] = {}
        context = multiprocessing.get_context("fork")
        with ProcessPoolExecutor(processes, context, initializer=_begin_fork, initargs=(make,)) as pool:
            while self.finding is None:
                while len(under_way) < processes and (trial := self._next()):
                    under_way[pool.submit(_in_fork, trial, self.limit_s)] = trial
                if not under_way:
                    return
                for future in wait(under_way, return_when=FIRST_COMPLETED).done:
                    trial = under_way.pop(future)
                    try:
                        self._learn(trial, *future.result())
                    except BrokenProcessPool:
                        raise HarnessError("a process of the hunt has died; hunt without -n to see why") from None
                    on_run()

    def _next(self) -> Trial | None:
        return self.strategy.next() if self.finding is None and self.cpu_s < self.seconds else None

    @property
    def limit_s(self) -> float:
        """The CPU time that one run may take, also the last one."""
        return max(LONG_S, self.seconds / 4)

    def _learn(self, trial: Trial, outcome: Outcome, cpu_s: float) -> None:
        target, verdict = trial.target, outcome.verdict
        self.cpu_s += cpu_s
        self.runs += not outcome.is_skipped
        if outcome.branches:
            self.branches.setdefault(outcome.project, set()).update(outcome.branches)
        if target not in self.targets or self.finding is not None:
            return
        if outcome.is_skipped:
            self._leave_out([target])
        elif verdict is None:
            self.strategy.learn(trial, outcome)
        elif outcome.is_harness_error:
            raise HarnessError(f"in {target.name} under seed {trial.seed}: {verdict.text}")
        elif verdict.breaks(interrupts.TIME_LIMIT):
            self.endless.append(trial)
            self._leave_out([target])
        elif verdict.breaks(IS_IMPLEMENTED) and self.skips_unwritten and target.part:
            # Later parts of the same packages build on it, and may fail before they come to what is missing.
            packages = packages_of(target.part)
            later = [each for each in self.targets if each.part >= target.part and packages_of(each.part) == packages]
            self.unwritten = sorted({*self.unwritten, *(each.part for each in later)})
            self._leave_out(later)
        else:
            self.finding = trial, outcome

    def _leave_out(self, targets: Iterable[Target]) -> None:
        for target in targets:
            self.targets.remove(target)
            self.strategy.leave_out(target)


def _timed(make: Make, trial: Trial, limit_s: float) -> tuple[Outcome, float]:
    began = time.process_time()
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        outcome = make(trial, limit_s)
    return outcome, time.process_time() - began


_make: Make
"""In a fork: what makes its runs."""


def _begin_fork(make: Make) -> None:
    global _make
    _make = make
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # between runs; the parent ends the search


def _in_fork(trial: Trial, limit_s: float) -> tuple[Outcome, float]:
    return _timed(_make, trial, limit_s)


def hunt_graded(
    names: Sequence[str],
    options: Options,
    *,
    seconds: float,
    seed: int,
    strategy: Callable[[Sequence[Target], int], Strategy] = Seeds,
) -> Hunt:
    """Hunts in this process, without pytest, and shrinks nothing.

    Args:
        names: of parts and of graded tests.

    Raises:
        UsageError: there is no such part or test.
    """
    targets = [
        target
        for name in names
        for target in (
            [Target(name)] if name.startswith("test_") else [Target(each.name, name) for each in graded_tests(name)]
        )
    ]

    def make(trial: Trial, limit_s: float) -> Outcome:
        run = trial.run(replace(options, covers=True, breaches_fail=True))
        with attempt(graded_test(trial.target.name), run, during=interrupts.limits(cpu_s=limit_s)) as made:
            return Outcome(is_skipped=True) if made.skipped else Outcome.of(run, made.error)

    hunt = Hunt(targets, strategy(targets, seed), seconds)
    hunt.search(make)
    return hunt
