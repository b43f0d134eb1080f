"""The figures of the class page add up, and those of a part count only the students who have work in it."""

from __future__ import annotations

import re
from decimal import Decimal

from tester.course.grading.allowances import Allowance
from tester.course.grading.scores import SubmissionScore
from tester.instructor.results.class_page import class_page
from tests.harness.tester.instructor.results.made_up_scores import Runs, a_part, a_part_without_work, rows_under


def student(name: str, in_2a: str, in_3a: str) -> SubmissionScore:
    """Returns a score with the given results of two runs. "" stands for a part without work."""
    parts = [
        a_part(part, [Runs(results)], name=name) if results else a_part_without_work(part, [Runs("..")], name=name)
        for part, results in {"2A": in_2a, "3A": in_3a}.items()
    ]
    return SubmissionScore(tuple(parts))


def statistics_of_2a(*scores: SubmissionScore) -> list[object]:
    page = class_page(scores, [], "").decode()
    tables = [rows_under(heading, page) for heading in ("Parts", "Hardest tests", "All tests")]
    rows = [row for table in tables for row in table if row.title.startswith("2A")]
    return [*rows, *re.findall(r"<h3>Part 2A: .*?</div>", page)]


def test_work_for_a_later_part_changes_no_statistic_of_an_earlier_one() -> None:
    ann = student("ann", ".F", "")

    before = statistics_of_2a(ann, student("bo", "FF", ""))
    after = statistics_of_2a(ann, student("bo", "FF", ".."), student("cy", "", ".."))

    assert len(before) == 4
    assert before == after


def test_the_median_counts_only_students_with_all_parts() -> None:
    page = class_page([student("ann", "..", ".F"), student("bo", "..", "")], [], "").decode()
    assert "<dt>median of 1 complete total</dt><dd>15 of 20</dd>" in page


def test_a_row_adds_up_with_the_points_by_hand() -> None:
    part = a_part("2A", [Runs("..")], days_late=2, allowed=Allowance(adjustment=Decimal("1.5")))
    head, row = rows_under("Submissions", class_page([SubmissionScore((part,))], [], "").decode())
    cells = dict(zip(head.cells, row.cells, strict=True))
    assert [cells[title] for title in ("2A", "late", "by hand", "total")] == ["10", "−2", "+1.5", "9.5"]


def test_only_graded_work_has_0_points() -> None:
    parts = a_part("2A", [Runs("FF")], name="bo"), a_part_without_work("3A", [Runs("..")], why="it was refused")
    scores = [student("ann", "", "FF"), SubmissionScore(parts, refused="3A: it is empty")]
    _, ann, bo = rows_under("Submissions", class_page(scores, [], "").decode())
    assert (ann.cells[:3], bo.cells[:3]) == (["0", "–", "0"], ["refused", "0", "–"])
