"""Lays out the end of pytest's output in a terminal: one failure to begin with, and then the points.

    ===== start here: test_rejoin, seed 1 =====
    the box with the verdict and its best clue
    the sequence diagram, or as much of its end as fits
    the replay command

Everything before that may have scrolled away by the time the student looks.
"""

from __future__ import annotations

import shutil
from collections.abc import Sequence
from typing import NamedTuple

import pytest

from tester.base.shell_words import folded
from tester.base.text import clauses, wrapped_lines
from tester.report.failures.failure_kinds import FailedRun

__all__ = ["LastScreen", "Opening"]

_OF_PYTEST = 4
"""pytest ends with its totals and up to two lines about stopping early, and then the shell prints its prompt."""

_HEADINGS = 3
"""The lines of a sequence diagram above its first event."""
_FEWEST_ROWS = 4


class Opening(NamedTuple):
    """The beginning of a report as it is printed, which the last screen repeats."""

    box: str = ""
    story: str = ""


class LastScreen:
    """The block about `run`, above the lines `after`."""

    def __init__(self, run: FailedRun, after: Sequence[str], columns: int) -> None:
        opening = Opening(*getattr(run.source, "raftlab_opening", ()))
        self._title = f"start here: {run.test.rpartition('::')[2]}, seed {run.seed}"
        # A report that was interrupted has no box.
        verdict = [line for clause in clauses(run.verdict.text) for line in wrapped_lines(clause, columns)]
        self._box = opening.box.splitlines() or verdict
        self._replay = f"replay   {folded(run.replay, columns, indent=9)}".splitlines()
        used = 1 + len(self._box) + len(self._replay) + sum(len(wrapped_lines(line, columns)) for line in after)
        self._story = _fitted(
            opening.story.strip("\n").splitlines(), shutil.get_terminal_size().lines - used - _OF_PYTEST
        )

    def write(self, reporter: pytest.TerminalReporter) -> None:
        reporter.write_sep("=", self._title, bold=True)
        for line in (*self._box, *self._story, *self._replay):
            reporter.write_line(line)


def _fitted(story: list[str], room: int) -> list[str]:
    """Returns the diagram in at most `room` lines. If it is longer, its end stays, because that is the failure."""
    if len(story) <= room:
        return story
    rows = room - _HEADINGS - 1
    if rows < _FEWEST_ROWS:
        return []
    return [*story[:_HEADINGS], "      … (the report above has the earlier events)", *story[-rows:]]
