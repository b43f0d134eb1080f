"""Lays out the end of pytest's output in a terminal: one failure to begin with, and then the points.

    ===== start here: test_rejoin, seed 1 =====
    the box with the verdict and its best clue
    the sequence diagram, or as much of its end as fits
    the replay command

Everything before that may have scrolled away by the time the student looks.
"""

from __future__ import annotations

import re
import shutil
from collections.abc import Sequence
from typing import NamedTuple

import pytest

from tester.base.shell_words import folded
from tester.base.text import clauses, wrapped_lines
from tester.report.failures.failure_kinds import FailedRun
from tester.report.failures.log_lines import ESCAPES

__all__ = ["LastScreen", "Opening"]

_OF_PYTEST = 4
"""pytest ends with its totals and up to two lines about stopping early, and then the shell prints its prompt."""

_TIME = re.compile(r" {0,6}[\d…↻]")
"""Matches the first line of an event in a sequence diagram. Headings have nothing in the column of times."""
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
    starts = [number for number, line in enumerate(story) if _TIME.match(ESCAPES.sub("", line))]
    if not starts:
        return []
    headings = story[: starts[0]]
    rows = room - len(headings) - 1
    # An event may take several lines, which must stay together.
    fitting = [start for start in starts if len(story) - start <= rows]
    if rows < _FEWEST_ROWS or not fitting:
        return []
    return [*headings, "      … (the report above has the earlier events)", *story[fitting[0] :]]
