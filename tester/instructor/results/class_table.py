"""Writes the results of the class: class.csv and class.xlsx for spreadsheets, class.json for programs."""

from __future__ import annotations

import functools
import io
import re
import zipfile
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from tester.course.grading.one_test_score import TestScore
from tester.course.grading.scores import SubmissionScore
from tester.course.settings.point_rules import TestRule
from tester.course.settings.rounding import shown
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.results.results_json import submission_json
from tester.instructor.spreadsheets.safe_text import cell, csv_text, is_formula, plain

_PENDING, _REFUSED = "pending", "refused"
_WHO = ("student", "submission", "handed in as", "status")
_TEXTS = frozenset((*_WHO, "notes", "refused"))
"""The columns that hold text; the others hold numbers."""
_EXTRAS: dict[str, Callable[[SubmissionScore], str]] = {
    "by hand": lambda score: shown(score.by_hand) if score.by_hand else "",
    "slip days left": lambda score: "" if score.slip_days_left is None else str(score.slip_days_left),
}
"""Optional columns at the end of the table. Each appears only if some student has a value in it."""
_WIDTH = 24


def _table(
    scores: Sequence[SubmissionScore], refusals: Sequence[Refusal], rules: Sequence[TestRule]
) -> list[list[str]]:
    """Returns the header and one row for each submission, sorted by name.

    Points of unresolved tests are shown as `pending` and are not in any sum. A refused submission has no total.
    """
    parts = list(dict.fromkeys(rule.part for rule in rules))
    sums = ["total", "of", "total at least", "total at most", "days late", "late deduction"]
    head = [*_WHO, *sums, *parts, *(f"{rule.part} {rule.test}" for rule in rules), "notes", "refused"]
    last = _EXTRAS | {column: functools.partial(_grade, column) for score in scores for column in grade_cells(score)}
    extras = [column for column, value in last.items() if any(map(value, scores))]
    lines = []
    for score in scores:
        names = _names(score.name, score.original, [part.submission for part in score.parts])
        extra_cells = [last[column](score) for column in extras]
        lines.append([*names, *_points(score), "; ".join(score.notes), score.refused, *extra_cells])
    for refusal in refusals:
        names = _names(refusal.name, refusal.original, [refusal])
        lines.append([*names, _REFUSED, *[""] * (len(head) - len(names) - 2), refusal.reason, *[""] * len(extras)])
    return [[*head, *extras], *sorted(lines, key=lambda line: line[1])]


def grade_cells(score: SubmissionScore) -> dict[str, str]:
    """Maps a column title, such as `2A grade of 10`, to the student's grade as it is uploaded to the gradebook.

    A grade is included only if it was scaled or capped. Any other grade equals the points, and needs no column.
    """
    return {
        f"{' '.join(grade.scale.parts)} grade of {shown(grade.scale.most(grade.of))}": shown(grade.value)
        for grade in score.grades
        if grade.is_cut or grade.scale.most(grade.of) != grade.of
    }


def _grade(column: str, score: SubmissionScore) -> str:
    return grade_cells(score).get(column, "")


def _names(name: str, original: str, handed_in: Iterable[Submission | Refusal]) -> list[str]:
    files = dict.fromkeys(work.handed_in for work in handed_in if work.handed_in)
    return [original or name, name, "; ".join(files) or original or name]


def class_csv(scores: Sequence[SubmissionScore], refusals: Sequence[Refusal], rules: Sequence[TestRule]) -> bytes:
    """Returns the class's table as CSV.

    It begins with a byte-order mark, without which Excel misreads accents. An apostrophe precedes text that a
    spreadsheet would treat as a formula.
    """
    head, *rows = _table(scores, refusals, rules)
    lines = [[cell(text) if column in _TEXTS else text for column, text in zip(head, row, strict=True)] for row in rows]
    return csv_text([head, *lines]).encode("utf-8-sig")


def class_workbook(
    scores: Sequence[SubmissionScore], refusals: Sequence[Refusal], rules: Sequence[TestRule]
) -> bytes | None:
    """Returns the class's table as an Excel workbook, or None if openpyxl is not installed.

    Cells are typed as text or number, so they read the same in every locale. The same table gives the same bytes.
    """
    try:
        import openpyxl
    except ImportError:
        return None
    book = openpyxl.Workbook()
    sheet = book.active
    lines = _table(scores, refusals, rules)
    head = lines[0]
    for number, line in enumerate(lines, 1):
        for place, (column, text) in enumerate(zip(head, line, strict=True), 1):
            if not text:
                continue
            is_number = number > 1 and column not in _TEXTS and text != _PENDING
            written = sheet.cell(number, place, float(text) if is_number else plain(text))
            if not is_number:
                written.data_type = "s"  # also for =…, which would be a formula
                written.quotePrefix = is_formula(plain(text))
    for place, column in enumerate(head, 1):
        sheet.column_dimensions[openpyxl.utils.get_column_letter(place)].width = _WIDTH if column in _TEXTS else 10
    sheet.freeze_panes = "B2"
    out = io.BytesIO()
    book.save(out)
    return _without_dates(out.getvalue())


def _without_dates(workbook: bytes) -> bytes:
    out = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(workbook)) as old, zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as new:
        for info in old.infolist():
            content = old.read(info)
            if info.filename == "docProps/core.xml":
                content = re.sub(rb"\d{4}-\d\d-\d\dT[\d:.]+Z", b"2000-01-01T00:00:00Z", content)
            new.writestr(zipfile.ZipInfo(info.filename, (2000, 1, 1, 0, 0, 0)), content, zipfile.ZIP_DEFLATED)
    return out.getvalue()


def _points(score: SubmissionScore) -> list[str]:
    """Returns a row's cells from the status to the last test."""
    low, high = score.bounds
    if score.refused:
        sums = ["", shown(score.of), "", ""]
    else:
        sums = [shown(score.total), shown(score.of), shown(low), shown(high)]
    lateness = [f"{score.days_late:g}", shown(score.deduction)]
    parts = [shown(part.points) if part.is_graded else "" for part in score.parts]
    tests = [_test(test) if part.is_graded else "" for part in score.parts for test in part.tests]
    return [_status(score), *sums, *lateness, *parts, *tests]


def _status(score: SubmissionScore) -> str:
    if score.refused:
        return _REFUSED
    if score.unresolved:
        return _PENDING
    if score.is_provisional:
        return "provisional"
    return "partial" if score.is_partial else "final"


def _test(test: TestScore) -> str:
    return _PENDING if test.points is None else shown(test.points)


def class_json(
    scores: Sequence[SubmissionScore], refusals: Sequence[Refusal], course: str, rules: Sequence[TestRule]
) -> dict[str, Any]:
    """Returns the content of class.json: the course's rules, and every submission's results.json."""
    return {
        "version": 1,
        "course": course,
        "rules": [
            {"part": rule.part, "test": rule.test, "points": float(rule.worth), "runs": rule.runs} for rule in rules
        ],
        "submissions": {score.name: submission_json(score) for score in scores},
        "refused": {
            **{score.name: plain(score.refused) for score in scores if score.refused},
            **{refusal.name: plain(refusal.reason) for refusal in refusals},
        },
    }
