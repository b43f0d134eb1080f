"""Builds the section "Where points were lost" of a student's report.

Its rows add up to the difference between the points at the top of the report and their maximum.
"""

from __future__ import annotations

from collections.abc import Iterator
from decimal import Decimal
from typing import NamedTuple

from tester.base.pages.markup import Markup, join, tag
from tester.course.grading.lost_points import Loss, losses
from tester.course.grading.scores import PartScore, sum_of
from tester.course.settings.rounding import shown
from tester.instructor.results.html_elements import Column, anchor, code, difference, table
from tester.instructor.results.shown_score import ShownScore
from tester.instructor.results.similar_failures import verdict_of
from tester.instructor.spreadsheets.safe_text import plain


class _Row(NamedTuple):
    """`points` is negative for points that the instructor has added."""

    cause: str
    points: Decimal


def lost_points_section(seen: ShownScore) -> list[Markup]:
    """Returns the heading and the table, or [] if no points were lost."""
    rows = [row for row in _rows(seen) if row.points]
    if not any(row.points > 0 for row in rows):
        return []
    caption = "One bug often fails many tests, so the lost points are grouped by their cause."
    if not seen.has_total:
        caption += " Only the tests that this report shows are counted."
    columns = [Column("cause, with an example"), Column("points lost", "number")]
    cells = [[row.cause, _figure(row.points)] for row in rows]
    foot = ["sum", _figure(sum_of(row.points for row in rows))] if len(rows) > 1 else []
    return [tag("h2", "Where points were lost"), table(caption, columns, cells, foot, stacked=True)]


def _rows(seen: ShownScore) -> Iterator[_Row]:
    parts = seen.counted_parts
    if seen.has_total:  # the tests of a part whose points are set by hand cost nothing
        parts = [part for part in parts if part.score.allowed.points is None]
    for loss in losses(test for part in parts for test in part.tests):
        yield _Row(_cause(loss), loss.points)
    if seen.has_total:
        yield _Row("Late deductions", seen.score.deduction)
        for part in seen.score.parts:
            yield from _rows_by_hand(part)


def _cause(loss: Loss) -> Markup:
    if loss.example is None:
        parts = ", ".join(dict.fromkeys(test.rule.part for test in loss.tests))
        return join([f"{loss.extent} of {parts}", tag("p", plain(loss.cause), class_="soft")])
    failed_test = next(test for test in loss.tests if test.failed)  # only such a test has a section to link to
    name = tag("a", code(plain(loss.rule)) if loss.rule else loss.cause, href=f"#{anchor(failed_test)}")
    return join([name, f" in {loss.extent}", tag("p", verdict_of(loss.example), class_="soft")])


def _rows_by_hand(part: PartScore) -> Iterator[_Row]:
    if part.allowed.points is not None:
        yield _Row(f"{part.part}: points set by your instructor", part.of - part.allowed.points)
    yield _Row(f"{part.part}: adjustment by your instructor", -part.allowed.adjustment - part.raised_to_zero)


def _figure(points: Decimal) -> str:
    return difference(points) if points < 0 else shown(points)
