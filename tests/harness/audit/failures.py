"""The failing runs that the audit examines: each mutant, under the test and the seed that catch it."""

from __future__ import annotations

import contextlib
import random
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from benchmarks.mutant_reports import catches
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import GradedTest, graded_test
from tester.report.failures.evidence import Evidence
from tester.report.failures.report import Report
from tester.report.failures.second_run import second_run
from tests.harness.conftest import ROOT

CATCHES = catches(ROOT)
"""Mutant -> the test and the seed that catch it."""


@dataclass(frozen=True)
class Failure:
    """A failed run, with its journal and recording in `evidence`, and the report that is made of it."""

    evidence: Evidence
    report: Report

    @cached_property
    def events(self) -> list[Any]:
        """The events of the journal. Event number n is at index n - 1."""
        return list(self.evidence.journal)


@contextlib.contextmanager
def failure_of(solution: Path, test: str, seed: int) -> Iterator[Failure | None]:
    """Runs `test` on `solution` as pytest does. Yields None if it passes."""
    with attempt(graded_test(test), Run(seed, Options(solution=solution))) as made:
        if made.error is None or not made.run.clusters:
            yield None
            return
        second = second_run(made)
        evidence = Evidence(made.run, made.error, test, f"pytest {test} --seed {seed}", recorder=second.recorder)
        yield Failure(evidence, Report.of(evidence, symptoms=second.symptoms, races=second.races, checks_history=False))


@contextlib.contextmanager
def failed_run(test: GradedTest, seed: int = 1, solution: Path | None = None) -> Iterator[Evidence]:
    """Runs a `test` that must fail. Yields its verdict and journal, without the cost of a report."""
    with attempt(test, Run(seed, Options(solution=solution))) as made:
        assert made.error is not None
        yield Evidence(made.run, made.error, test.name)


def sample(count: int) -> list[str]:
    """Returns `count` mutants by a seeded draw. A smaller sample is the beginning of a larger one."""
    return sorted(CATCHES, key=lambda name: random.Random(f"audit {name}").random())[:count]
