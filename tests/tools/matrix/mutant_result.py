"""Summarises the runs on one mutant: which tests caught it, and how soon."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from msgspec import to_builtins

from labrpc.base.verdict import Verdict
from tester.clusters.run import Options
from tester.instructor.samples.mutants import Mutant
from tests.tools.matrix.kept_results import Known, StoredRun
from tests.tools.matrix.planned_runs import PlannedRuns
from tests.tools.matrix.report_figures import ReportFigures


@dataclass(frozen=True)
class Catch:
    """The first run in which a mutant fails. `cpu_s` is the CPU time of this run and of all runs before it."""

    trial: StoredRun
    verdict: Verdict
    cpu_s: float


@dataclass(frozen=True)
class MutantResult:
    """The results of the runs on one mutant.

    Attributes:
        runs: the number of seeds that were planned for each test.
        full: whether the runs continued after the first failure.
        own: the results of the tests in the part that the mutant belongs to, in the planned order.
        others: the results of the other parts' tests, by part.
        report: the figures of the report that the first failure prints, or None if they were not measured.
    """

    mutant: Mutant
    runs: int
    full: bool
    own: Sequence[StoredRun]
    others: Mapping[str, Sequence[StoredRun]]
    schedule: str = Options.schedule
    report: ReportFigures | None = None

    @classmethod
    def of(cls, plan: PlannedRuns[Mutant], known: Known) -> MutantResult:
        """Collects the results of `plan` from `known`. The mutant's own part must come first in `plan.groups`."""
        parts = plan.counted(known)
        own = parts.pop(next(iter(parts)))
        return cls(plan.planted, plan.runs, plan.full, own, parts, plan.schedule)

    @property
    def catch(self) -> Catch | None:
        """The first failure among the tests of the mutant's own part, or None if the mutant survives."""
        return _first_catch(self.own)

    @property
    def cpu_s(self) -> float:
        return sum(trial.cpu_s for trials in (self.own, *self.others.values()) for trial in trials)

    @property
    def seeds_caught(self) -> int:
        return len({trial.seed for trial in self.own if trial.verdict})

    @property
    def tests(self) -> dict[str, tuple[int, int]]:
        """Maps each failing test in `own` to (number of failures, first failing seed), most failures first."""
        return _by_test(self.own)

    @property
    def tests_of_other_parts(self) -> dict[str, dict[str, tuple[int, int]]]:
        """Like `tests`, for each other part that catches the mutant: {part: {test: (failures, first seed)}}."""
        found = {part: _by_test(trials) for part, trials in self.others.items()}
        return {part: tests for part, tests in found.items() if tests}

    def as_json(self) -> dict[str, Any]:
        catch = self.catch
        return {
            "mutant": self.mutant.name,
            "part": self.mutant.part,
            "schedule": self.schedule,
            "seeds": self.runs,
            "seeds_caught": self.seeds_caught if self.full else None,
            "first": catch
            and {
                "test": catch.trial.test,
                "seed": catch.trial.seed,
                "verdict": catch.verdict.text,
                "rule": catch.verdict.rule,
                "cpu_s": catch.cpu_s,
            },
            "report": to_builtins(self.report),
            "tests": {test: {"failed": failed, "first_seed": seed} for test, (failed, seed) in self.tests.items()},
            "other_parts": {
                part: {test: {"failed": failed, "first_seed": seed} for test, (failed, seed) in tests.items()}
                for part, tests in self.tests_of_other_parts.items()
            },
            "trials": len(self.own) + sum(map(len, self.others.values())),
            "cpu_s": round(self.cpu_s, 3),
        }


def _first_catch(trials: Iterable[StoredRun]) -> Catch | None:
    """Returns the first failing run in `trials` with the CPU time spent up to it, or None if no run failed."""
    cpu_s = 0.0
    for trial in trials:
        cpu_s += trial.cpu_s
        if trial.verdict:
            return Catch(trial, trial.verdict, round(cpu_s, 3))
    return None


def _by_test(trials: Iterable[StoredRun]) -> dict[str, tuple[int, int]]:
    seeds: dict[str, list[int]] = {}
    for trial in trials:
        if trial.verdict:
            seeds.setdefault(trial.test, []).append(trial.seed)
    by_count = sorted(seeds.items(), key=lambda item: (-len(item[1]), item[0]))
    return {test: (len(found), min(found)) for test, found in by_count}
