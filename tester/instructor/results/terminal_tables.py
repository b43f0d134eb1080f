"""Prints the table of points with which `tester grade` ends."""

from __future__ import annotations

from collections.abc import Sequence

from rich.cells import cell_len
from rich.console import Console
from rich.table import Table
from rich.text import Text

from tester.base.text import wrapped_lines
from tester.course.commands import say
from tester.course.grading.scores import SubmissionScore
from tester.course.settings.course_rules import Rules
from tester.course.settings.rounding import shown
from tester.instructor.results.class_table import slip_days_cell
from tester.instructor.results.score_sentences import signed
from tester.instructor.results.similar_failures import kinds
from tester.instructor.spreadsheets.safe_text import plain

_MOST_NAMES = 8
_FAILING = "tests that fail"
_COLUMN_FRAME = 3
"""The characters that a column needs besides its text: a space on each side, and a line."""


def print_points(out: Console, rules: Rules, scores: Sequence[SubmissionScore]) -> None:
    """Prints each submission's points, and the pass counts of its failing tests.

    The failing tests are the table's last column if their longest name fits into it. Otherwise they follow the table.
    """
    failing = [_failing(score) for score in scores]
    table = points_table(rules, scores)
    room = out.width - out.measure(table).maximum - _COLUMN_FRAME
    unbreakable = [_FAILING, *(word for text in failing for word in text.split())]
    if max(map(cell_len, unbreakable)) <= room:
        out.print(points_table(rules, scores, failing, room))
        return
    out.print(table)
    if any(failing):
        say(out, f"{_FAILING}:")
    for score, text in zip(scores, failing, strict=True):
        if text:
            say(out, f"  {plain(score.original)}")
            say(out, "\n".join(wrapped_lines(f"    {text}", out.width)))


def points_table(rules: Rules, scores: Sequence[SubmissionScore], failing: Sequence[str] = (), room: int = 0) -> Table:
    """Returns a table with a row for each submission, which has its points by part.

    If `failing` is given, its texts are a last column, which is at most `room` characters wide.
    """
    extras = _optional_columns(scores)
    table = Table(title=rules.name or None)
    table.add_column("submission", overflow="fold")
    for column in (*(f"{part} of {shown(rules.points_of(part))}" for part in rules.parts), "late", *extras, "points"):
        table.add_column(column, justify="right")
    if failing:
        table.add_column(_FAILING, max_width=room)
    for place, score in enumerate(scores):
        points = [shown(part.points) if part.is_graded else "" for part in score.parts]
        more = [cells[place] for cells in extras.values()]
        late = "" if score.is_withheld else signed(-score.deduction)
        last = [Text(failing[place])] if failing else []
        table.add_row(Text(plain(score.original)), *points, late, *more, _total(score), *last)
    return table


def _optional_columns(scores: Sequence[SubmissionScore]) -> dict[str, list[str]]:
    """Maps the title of each optional column to its cells. A column appears only if some student has a value in it."""
    columns = {
        "slip days left": [slip_days_cell(score) for score in scores],
        "by hand": ["" if score.is_withheld else signed(score.by_hand) for score in scores],
    }
    return {title: cells for title, cells in columns.items() if any(cells)}


def _total(score: SubmissionScore) -> str:
    if score.refused:
        return "refused"
    if score.is_withheld:
        return "withheld"
    return f"{shown(score.total)} ?" if score.unresolved else shown(score.total)


def _failing(score: SubmissionScore) -> str:
    failing = [test for test in score.tests if test.failed]
    if failing and not any(test.passed for test in score.tests):
        return f"all runs: {kinds(failing[0].failed)[0].verdict}"
    names = [f"{test.rule.test} {len(test.passed)}/{test.counted}" for test in failing]
    more = [f"and {len(names) - _MOST_NAMES} more"] if len(names) > _MOST_NAMES else []
    return ", ".join([*names[:_MOST_NAMES], *more])
