"""The failing runs that the audit examines: each mutant, under the test and the seed that catch it."""

from __future__ import annotations

import contextlib
import random
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from benchmarks.mutant_reports import catches
from labrpc.wire.journal import Controlled
from tester.clusters.run import Options, Run
from tester.engine.attempt import Attempt, attempt
from tester.engine.changed_commands import blame_changed_command
from tester.engine.graded import GradedTest, graded_test
from tester.engine.risks import assess_risk
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import SecondRun, second_run
from tests.harness.audit.acts import Acts
from tests.harness.audit.deeds import Deeds
from tests.harness.audit.witness import Witness, watching
from tests.harness.conftest import ROOT

CATCHES = catches(ROOT)
"""Mutant -> the test and the seed that catch it."""


@dataclass(frozen=True)
class Failure:
    """A failed run, with its journal and recording in `evidence`, and the report that is made of it."""

    evidence: Evidence
    report: Report
    witness: Witness = field(default_factory=Witness)

    @cached_property
    def events(self) -> list[Any]:
        """The events of the journal. Event number n is at index n - 1."""
        return [_as_the_solution_sees(event) for event in self.evidence.journal]

    @cached_property
    def deeds(self) -> Deeds:
        return Deeds(self.events)

    @cached_property
    def acts(self) -> Acts:
        return Acts(self.events)


def _as_the_solution_sees(event: Any) -> Any:
    """The test's `acquire_with_another` makes a second `Lock`, and calls its `acquire`."""
    is_second_lock = type(event) is Controlled and event.name == "acquire_with_another"
    return replace(event, name="acquire") if is_second_lock else event


def _reported(made: Attempt, test: str, second: SecondRun, witness: Witness) -> Failure:
    evidence = Evidence(made.run, made.error, test, f"pytest {test} --seed {made.run.seed}", recorder=second.recorder)
    report = Report.of(evidence, symptoms=second.symptoms, races=second.races, checks_history=False)
    return Failure(evidence, report, witness)


@contextlib.contextmanager
def failure_of(solution: Path, test: str, seed: int) -> Iterator[Failure | None]:
    """Runs `test` on `solution` and reports the first violation, even if it is a risk. Yields None for a pass."""
    with attempt(graded_test(test), Run(seed, Options(solution=solution))) as made:
        if made.error is None or not made.run.clusters:
            yield None
            return
        yield _reported(made, test, second_run(made), Witness())


@contextlib.contextmanager
def witnessed_failures(solution: Path, test: str, seed: int) -> Iterator[list[Failure]]:
    """Runs `test` as pytest does. Yields its failure with a recording and without one, or [] if it passes."""
    with contextlib.ExitStack() as stack:
        with watching() as witness_of:
            made = stack.enter_context(attempt(graded_test(test), Run(seed, Options(solution=solution))))
            assess_risk(made)
        blame_changed_command(made)
        if made.error is None or not made.run.clusters:
            yield []
            return
        witness = witness_of(made.run.clusters[-1])
        recorded_run = second_run(made)
        if recorded_run.omissions:  # code that uses `id` cannot be repeated, but the witness must not be the reason
            with attempt(graded_test(test), Run(seed, Options(solution=solution))) as unwatched:
                assert second_run(unwatched).omissions == recorded_run.omissions
        yield [_reported(made, test, second, witness) for second in (recorded_run, SecondRun())]


@contextlib.contextmanager
def failed_run(test: GradedTest, seed: int = 1, solution: Path | None = None) -> Iterator[Evidence]:
    """Runs a `test` that must fail. Yields its verdict and journal, without the cost of a report."""
    with attempt(test, Run(seed, Options(solution=solution))) as made:
        assert made.error is not None
        yield Evidence(made.run, made.error, test.name)


def sample(count: int) -> list[str]:
    """Returns `count` mutants by a seeded draw. A smaller sample is the beginning of a larger one."""
    return sorted(CATCHES, key=lambda name: random.Random(f"audit {name}").random())[:count]
