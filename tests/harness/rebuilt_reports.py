"""Makes the texts of a report from a saved failure. They are what pytest prints for the same run, to the letter."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from unittest import mock

from tester.base.terminal_excerpt import excerpt
from tester.engine.graded import graded_test
from tester.engine.run_spec import RunSpec
from tester.instructor.samples.mutants import Mutant
from tester.plugin.report import Explained, _notes
from tester.report.compose.evidence import Evidence
from tester.report.compose.log_lines import ESCAPES
from tester.report.compose.report import Report
from tester.report.compose.report_text import report_text
from tester.report.compose.short_report import short_report
from tester.report.omissions import STRICT
from tests.harness.saved_failures import ROOT, SOLUTION, Case, SavedFailure
from tests.tools.matrix.report_figures import COLUMNS

_ONLY_THESE_VARIABLES = mock.patch.dict(os.environ, {"COLUMNS": str(COLUMNS), STRICT: "1"}, clear=True)
"""Makes the texts the same in every terminal, and raises an error in a report instead of omitting a section."""


def case_of_mutant(mutant: Mutant, test: str, seed: int) -> Case:
    files = {f"{SOLUTION}/{name}": text for name, text in mutant.solution(ROOT).sources().items()}
    return Case(f"{mutant.name}-{test}-{seed}", files, f"{graded_test(test).file}::{test}", seed)


class RebuiltReport:
    """The report of `failure`. Building it changes the recording, so a `SavedFailure` serves for only one report.

    Tracebacks have absolute paths. Here those paths are relative to the case's folder, which differs in each run.
    """

    @_ONLY_THESE_VARIABLES
    def __init__(self, case: Case, failure: SavedFailure) -> None:
        run, second = failure.run, failure.second
        spec = RunSpec(str(failure.folder / case.test), run.seed, run.options, run.plan)
        evidence = Evidence(run, failure.error, case.test_name, spec.command(failure.folder), recorder=second.recorder)
        self.report = Report.of(
            evidence, symptoms=second.symptoms, races=second.races, checks_history=False, missing=second.omissions
        )
        spec_by_name = replace(spec, test=case.test_name) if case.is_graded else spec
        self._notes = _notes(spec_by_name, failure.folder, Explained(), self.report)
        self._case, self._failure = case, failure

    @_ONLY_THESE_VARIABLES
    def default(self) -> str:
        """Returns what `pytest --keep-no-failures` prints into a pipe."""
        text = short_report(self.report, place=self._failure.place, notes=self._notes)
        return with_relative_paths(excerpt(text), self._failure.folder)

    @_ONLY_THESE_VARIABLES
    def full(self) -> str:
        """Returns the text of `report.txt`."""
        notes = [("code", f"in {SOLUTION}"), *self._notes] if self._case.is_graded else self._notes
        text = report_text(self.report, place=self._failure.place, notes=notes)
        return with_relative_paths(ESCAPES.sub("", text), self._failure.folder)


def with_relative_paths(text: str, folder: Path) -> str:
    return text.replace(f"{folder}{os.sep}", "")
