"""Lays out the end of pytest's output in a terminal: one failure to begin with, and then the points.

    start here: test_rejoin, seed 1 ─────
    the whole verdict
    its picture, if the terminal is high enough
    its replay command

Everything before that may have scrolled away by the time the student looks.
"""

from __future__ import annotations

import shutil
from collections.abc import Sequence

import pytest

from tester.base.shell_words import folded
from tester.base.text import clauses, wrapped_lines
from tester.report.failures.failure_kinds import FailedRun

__all__ = ["LastScreen"]

_OF_PYTEST = 5
"""pytest ends with its totals and up to three lines about stopping early, and then the shell prints its prompt."""


class LastScreen:
    """The block about `run`, above the lines `after`. It must be made before pytest prints the run's report."""

    def __init__(self, run: FailedRun, after: Sequence[str], columns: int) -> None:
        self._title = f"start here: {run.test.rpartition('::')[2]}, seed {run.seed}"
        self._verdict = [line for clause in clauses(run.verdict.text) for line in wrapped_lines(clause, columns)]
        self._replay = ["To replay it:", *f"  {folded(run.replay, columns, indent=2)}".splitlines()]
        self._picture: str = getattr(run.source, "raftlab_picture", "")
        used = 1 + len(self._verdict) + len(self._replay) + sum(len(wrapped_lines(line, columns)) for line in after)
        if used + self._picture.count("\n") + _OF_PYTEST > shutil.get_terminal_size().lines:
            self._picture = ""
        elif self._picture:  # it moves here, instead of being printed twice
            run.source.longrepr = _without(run.source.longrepr, self._picture)

    def write(self, reporter: pytest.TerminalReporter) -> None:
        reporter.write_sep("=", self._title, bold=True)
        for line in self._verdict:
            reporter.write_line(line, red=True, bold=True)
        for line in (*self._picture.splitlines(), *self._replay):
            reporter.write_line(line)


def _without(report: object, picture: str) -> object:
    """A report from a worker of pytest-xdist is a string. Any other also gives pytest its one-line summary."""
    if isinstance(report, str):
        return report.replace(picture, "")
    vars(report)["text"] = str(report).replace(picture, "")
    return report
