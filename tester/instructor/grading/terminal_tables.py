"""The tables that `tester grade` prints: the points, and for a dry run the submissions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from decimal import Decimal
from fractions import Fraction

from rich.table import Table
from rich.text import Text

from tester.base.text import some
from tester.course.grade.allowances import Allowance, with_slip_days
from tester.course.grade.course_rules import Course
from tester.course.grade.jobs_and_outcomes import Refusal, Submission
from tester.course.grade.one_for_each_student import Taken
from tester.course.grade.scores import SubmissionScore, shown
from tester.instructor.grading.exceptions_list import Exceptions
from tester.instructor.grading.results_json import days_sentence, signed
from tester.instructor.grading.safe_text import plain
from tester.instructor.grading.similar_failures import kinds

__all__ = ["points_table", "submissions_table"]

_MOST_NAMES = 8


def points_table(course: Course, scores: Sequence[SubmissionScore]) -> Table:
    """A table with a row for each submission: its points by part, and its failing tests with their passing runs."""
    extras = {
        "slip days left": ["" if score.slip_days_left is None else str(score.slip_days_left) for score in scores],
        "by hand": [signed(score.by_hand) for score in scores],
    }
    extras = {column: cells for column, cells in extras.items() if any(cells)}
    table = Table(title=course.name or None)
    table.add_column("submission", overflow="fold")
    for column in (*(f"{part} of {shown(course.points_of(part))}" for part in course.parts), "late", *extras, "points"):
        table.add_column(column, justify="right")
    table.add_column("tests that fail", overflow="fold")
    for place, score in enumerate(scores):
        points = [shown(part.points) if part.is_graded else "" for part in score.parts]
        total = "refused" if score.refused else shown(score.total) + (" ?" if score.unresolved else "")
        more = [cells[place] for cells in extras.values()]
        table.add_row(
            Text(plain(score.original)), *points, signed(-score.deduction), *more, total, Text(_failing(score))
        )
    return table


def _failing(score: SubmissionScore) -> str:
    failing = [test for test in score.tests if test.failed]
    if failing and not any(test.passed for test in score.tests):
        return f"all runs: {kinds(failing[0].failed)[0].verdict}"
    names = [f"{test.rule.test} {len(test.passed)}/{test.counted}" for test in failing]
    more = [f"and {len(names) - _MOST_NAMES} more"] if len(names) > _MOST_NAMES else []
    return ", ".join([*names[:_MOST_NAMES], *more])


def submissions_table(
    course: Course, term: Course, taken: Sequence[Taken], earlier: Sequence[Submission], exceptions: Exceptions
) -> Table:
    """A table with a row for each submission: whose it is, its graded files and its lateness, or why it is refused.

    Args:
        term: `course` with the parts that were graded before.
        earlier: the submissions that were graded before. They may have spent slip days.
    """
    table = Table(title=course.name or None)
    for column in ("student", "handed in as", "graded files", "late"):
        table.add_column(column, overflow="fold")
    for each in taken:
        result, late = each.result, ""
        if isinstance(result, Refusal):
            files = Text(f"refused: {result.reason}", "red")
        else:
            files = Text(some(sorted(result.files), _MOST_NAMES))
            its = [*(it for it in earlier if it.name == result.name), replace(result, parts=course.parts)]
            allowed, _ = with_slip_days(exceptions.get(result.name, {}), its, term)
            texts = {part: _late(course, result.days_late, allowed.get(part, Allowance())) for part in course.parts}
            is_alike = len({*texts.values()}) == 1
            late = texts[course.parts[0]] if is_alike else "\n".join(map(": ".join, texts.items()))
        table.add_row(Text(plain(each.original)), Text(plain(each.handed_in)), files, late)
    return table


def _late(course: Course, days: float, allowed: Allowance) -> str:
    if allowed.points is not None:
        return f"{shown(allowed.points)} points by hand"
    if not days:
        return "on time"
    percent = course.late.taken(Fraction(100), allowed.days_that_cost(days))
    return f"{days_sentence(days, allowed.extension, allowed.slip_days)}: {shown(Decimal(float(percent)))} % off"
