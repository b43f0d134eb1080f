"""Writes the results of the class: class.csv and class.xlsx for spreadsheets, class.json for programs."""

from __future__ import annotations

import io
import re
import zipfile
from collections.abc import Iterable, Sequence
from typing import Any

from tester.course.grading.one_test_score import TestScore
from tester.course.grading.scores import SubmissionScore
from tester.course.settings.point_rules import TestRule
from tester.course.settings.rounding import shown
from tester.course.submission.submission import Refusal, Submission
from tester.instructor.results.results_json import submission_json
from tester.instructor.spreadsheets.safe_text import LONGEST, cell, csv_text, is_formula, plain

_PENDING, _REFUSED, _WITHHELD = "pending", "refused", "withheld"
_WHO = ("student", "submission", "handed in as", "status")
_REMARKS = ("notes", "refused", "withheld")
_TEXTS = frozenset((*_WHO, *_REMARKS))
"""The columns that hold text; the others hold numbers."""
_LONGEST_DOUBTS = 32_000
"""A remedy must not be cut off like other texts, but Excel allows only 32,767 characters in a cell."""
_WIDTH = 24


def _table(
    scores: Sequence[SubmissionScore], refusals: Sequence[Refusal], rules: Sequence[TestRule]
) -> list[list[str]]:
    """Returns the header and one row for each submission, sorted by name.

    Points of unresolved tests are shown as `pending` and are not in any sum. A submission that is refused or whose
    grade is withheld has no total.
    """
    parts = list(dict.fromkeys(rule.part for rule in rules))
    sums = ["total", "of", "total at least", "total at most", "days late", "late deduction"]
    numbers = [*sums, *parts, *(f"{rule.part} {rule.test}" for rule in rules)]
    optional_cells = [_optional_cells(score) for score in scores]
    titles = dict.fromkeys(title for cells in optional_cells for title in cells)
    extras = [title for title in titles if any(cells.get(title) for cells in optional_cells)]
    lines = []
    for score, cells in zip(scores, optional_cells, strict=True):
        names = _names(score.name, score.original, [part.submission for part in score.parts])
        remarks = ["; ".join(score.notes), score.refused, _doubts(score)]
        lines.append([*names, *_points(score), *remarks, *(cells.get(title, "") for title in extras)])
    for refusal in refusals:
        names = _names(refusal.name, refusal.original, [refusal])
        remarks = ["", refusal.reason, ""]
        lines.append([*names, _REFUSED, *[""] * len(numbers), *remarks, *[""] * len(extras)])
    return [[*_WHO, *numbers, *_REMARKS, *extras], *sorted(lines, key=lambda line: line[1])]


def _optional_cells(score: SubmissionScore) -> dict[str, str]:
    """Returns the cells of the last columns, each of which appears only if some student has a value in it."""
    by_hand = shown(score.by_hand) if score.by_hand and not score.is_withheld else ""
    return {"by hand": by_hand, "slip days left": slip_days_cell(score), **grade_cells(score)}


def slip_days_cell(score: SubmissionScore) -> str:
    left = score.certain_slip_days_left
    return "" if left is None else str(left)


def _doubts(score: SubmissionScore) -> str:
    return " | ".join(f"{part.part}: {doubt}" for part in score.parts for doubt in part.doubts)


def _text(column: str, text: str) -> str:
    return plain(text, _LONGEST_DOUBTS if column == _WITHHELD else LONGEST)


def grade_cells(score: SubmissionScore) -> dict[str, str]:
    """Maps a column title, such as `2A grade of 10`, to the student's grade as it is uploaded to the gradebook.

    A grade is included only if it was scaled or capped. Any other grade equals the points, and needs no column.
    """
    return {
        f"{' '.join(grade.scale.parts)} grade of {shown(grade.scale.most(grade.of))}": shown(grade.value)
        for grade in score.grades
        if grade.is_cut or grade.scale.most(grade.of) != grade.of
    }


def _names(name: str, original: str, handed_in: Iterable[Submission | Refusal]) -> list[str]:
    files = dict.fromkeys(work.handed_in for work in handed_in if work.handed_in)
    return [original or name, name, "; ".join(files) or original or name]


def class_csv(scores: Sequence[SubmissionScore], refusals: Sequence[Refusal], rules: Sequence[TestRule]) -> bytes:
    """Returns the class's table as CSV.

    It begins with a byte-order mark, without which Excel misreads accents. An apostrophe precedes text that a
    spreadsheet would treat as a formula.
    """
    head, *rows = _table(scores, refusals, rules)
    lines = [[_csv_cell(column, text) for column, text in zip(head, row, strict=True)] for row in rows]
    return csv_text([head, *lines]).encode("utf-8-sig")


def _csv_cell(column: str, text: str) -> str:
    if column == _WITHHELD:  # `cell` would cut it off, and `csv_text` escapes its formulas
        return _text(column, text)
    return cell(text) if column in _TEXTS else text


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
            written = sheet.cell(number, place, float(text) if is_number else _text(column, text))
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
    if score.refused or score.is_withheld:
        sums = ["", shown(score.of), "", ""]
    else:
        sums = [shown(score.total), shown(score.of), shown(low), shown(high)]
    lateness = ["", ""] if score.is_withheld else [f"{score.days_late:g}", shown(score.deduction)]
    parts = [shown(part.points) if part.is_graded else "" for part in score.parts]
    tests = [_test(test) if part.is_graded else "" for part in score.parts for test in part.tests]
    return [_status(score), *sums, *lateness, *parts, *tests]


def _status(score: SubmissionScore) -> str:
    if score.refused:
        return _REFUSED
    if score.is_withheld:
        return _WITHHELD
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
    """Returns the content of class.json: the course's rules, every submission's results.json, and all doubts."""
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
        "withheld": {score.name: _doubts_json(score) for score in scores if score.is_withheld},
    }


def _doubts_json(score: SubmissionScore) -> list[dict[str, str]]:
    return [
        {"part": part.part, "question": doubt.question.value, "evidence": doubt.evidence, "remedy": doubt.remedy}
        for part in score.parts
        for doubt in part.doubts
    ]
