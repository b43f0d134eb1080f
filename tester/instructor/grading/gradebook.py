"""Writes points into the list of students that a course system exported, so that it can be uploaded again.

worksheet.csv, grades.sqlite --fill--> Filled --write--> upload.csv: the columns that the system needs, and the points
                                   `--write_reports--> feedback.zip
"""

from __future__ import annotations

import csv
import io
import json
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from decimal import ROUND_HALF_UP, Decimal
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.grade.commands import on_os_error
from tester.course.grade.course_rules import Course
from tester.course.grade.grades_database import FILE, Store
from tester.course.grade.jobs_and_outcomes import Submission
from tester.course.grade.one_for_each_student import Taken
from tester.course.grade.scores import SubmissionScore, shown
from tester.course.grade.submission_names import alike
from tester.instructor.grading.archives import zipped
from tester.instructor.grading.exceptions_list import has_changed
from tester.instructor.grading.feedback import name_for_canvas, name_for_moodle, report_of, with_summary
from tester.instructor.grading.results_folder import is_edited, keep_copy
from tester.instructor.grading.safe_text import plain
from tester.instructor.grading.spreadsheet import SheetRow, Table, read_tables
from tester.instructor.grading.students_in_list import TEAM, WHO, HandIns, as_taken, is_named_like, name_in
from tester.instructor.grading.teams import with_teams
from tester.instructor.grading.write_results import parts_without_points, scores_of

__all__ = ["Filled", "fill"]

_MOODLE = {"identifier", "grade", "last modified grade"}
_MOODLES_MOST = "maximum grade"
_MOODLES_LOCK = "grade can be changed"
_MOODLES_COMMENT = "feedback comments"
_CANVAS = {"id", "section"}
_CANVAS_MOST = "points possible"
_ASSIGNMENT = re.compile(r".*\(\d+\)\s*", re.DOTALL)
"""Canvas writes the number of an assignment behind its name."""


@dataclass(frozen=True)
class Filled:
    """A list with points.

    Attributes:
        lines: the columns' names, then the students who have points.
        column: the name of the column with the points.
        count: the number of students who have points.
        left_out: why others have none, if they should.
        notes: warnings about points that were written.
        reports: the students' reports, by the names under which the course system takes them.
    """

    lines: tuple[tuple[str, ...], ...]
    column: str
    count: int
    left_out: tuple[str, ...]
    notes: tuple[str, ...] = ()
    reports: Mapping[str, bytes] = field(default_factory=dict)

    def write(self, path: Path) -> Path | None:
        """Writes the list as CSV, in the form that Moodle and Canvas read.

        Returns:
            the copy of a file with other content that was there, such as the export itself; None if there was none.

        Raises:
            UsageError: the file cannot be written.
        """
        text = io.StringIO()
        csv.writer(text, lineterminator="\n").writerows(self.lines)
        return _write(path, text.getvalue().encode(), "--out")

    def write_reports(self, path: Path) -> Path | None:
        """Writes the reports as a zip; otherwise like `write`."""
        return _write(path, zipped(self.reports), "--feedback")


def _write(path: Path, content: bytes, option: str) -> Path | None:
    with on_os_error(f"{option} {path} cannot be written"):
        is_other = path.is_file() and path.read_bytes() not in (b"", content)
        copy = keep_copy(path, path.with_stem(f"{path.stem}-before")) if is_other else None
        path.write_bytes(content)
    return copy


def fill(
    gradebook: Path,
    *,
    grades: Path,
    parts: Sequence[str],
    column: str = "",
    most: float | None = None,
    teams: Path | None = None,
    with_reports: bool = False,
) -> Filled:
    """Writes the points of some parts into a list, and a summary of them into Moodle's column for comments.

    Args:
        gradebook: the file that was exported.
        grades: the folder with the results of the gradings.
        column: the name of the column for the points; "" for the one that is named like the part.
        most: scales the points so that this is the most; None to leave them as they are.
        teams: a list of who is in which team, for a gradebook that does not say it.
        with_reports: whether to pack the reports of those who get points.

    Raises:
        UsageError: there is no such grading, part or column; the column has another number of points; or a line may
            mean several students; or there can be no reports.
    """
    course, scores, taken, refused = _graded(grades, parts)
    of = sum(map(course.points_of, parts), Decimal(0))
    known = HandIns(taken)
    tables = read_tables(gradebook, "", lambda columns: bool(WHO.intersection(columns)), "name, and one for the points")
    readings = [(table, *_lines_of(table, known, teams)) for table in tables]
    table, rows, notes = max(readings, key=lambda each: sum(map(len, each[1].values())))
    at = _column(table, column, parts, gradebook)
    heads = [row for row in table.rows if row.written[0].strip().lower() == _CANVAS_MOST]
    _check_most(table, at, heads, of if most is None else Decimal(str(most)))
    is_moodle = _MOODLE.issubset(table.columns)
    if with_reports and not is_moodle and not _CANVAS.issubset(table.columns):
        raise UsageError(
            f"--feedback needs Moodle's grading worksheet or Canvas's gradebook, and {gradebook} is neither; "
            f"hand out the reports in {grades / 'submissions'} yourself"
        )
    name_for = name_for_moodle if is_moodle else name_for_canvas
    reports: dict[str, bytes] = {}
    shared = Counter(each.handed_in for each in taken if each.owners)
    left_out = [f"{name}: refused, so there are no points" for name in refused]
    filled: dict[str, tuple[str, ...]] = {}
    for place, score in enumerate(scores):
        if score.unresolved:
            left_out.append(f"{plain(score.original)}: some points are pending; repeat the grading")
            continue
        if place not in rows:
            left_out.append(f"{plain(score.original)}: not in {gradebook}")
        scaled = score.total if most is None else score.total / of * Decimal(str(most))
        new = scaled.quantize(Decimal("0.01"), ROUND_HALF_UP)
        for row in rows.get(place, ()):
            if why := _why_kept(row, at):
                left_out.append(
                    f"{name_in(row)}: {why}, so {shown(new)} points are not written; enter them yourself if they count"
                )
                continue
            file = name_for(row, score) if with_reports else ""
            if file and shared[taken[place].handed_in] > 1:
                file = ""
                left_out.append(
                    f"{name_in(row)}: no report, since the course system would show it to the whole team; "
                    f"hand out {grades / 'submissions' / score.name} yourself"
                )
            elif file and file not in reports:
                reports[file] = report_of(grades, score, file)
            elif with_reports and not file:
                left_out.append(
                    f"{name_in(row)}: no report, since the course system needs a number from its own download; "
                    f"grade that download, or attach {grades / 'submissions' / score.name} yourself"
                )
            line = row.written
            if is_moodle and _MOODLES_COMMENT in table.columns:
                comment = table.columns.index(_MOODLES_COMMENT)
                out_of = "" if most is None else f"{shown(new)} of {shown(Decimal(str(most)))}"
                line = _with(line, comment, with_summary(line[comment], score, scaled=out_of, has_report=bool(file)))
            filled[row.where] = _with(line, at, shown(new))
            if _number(row.written[at]) not in (None, new):
                notes.append(f"{name_in(row)}: {shown(new)} replaces {row.written[at].strip()}")
            if known.team_of(row) != place:
                notes += _if_of_a_team(row, taken[place])
    notes += [
        f"{grades / file} was changed by hand; these changes are not in the points"
        for file in ("class.csv", "class.xlsx", "class.json")
        if is_edited(grades, file)
    ]
    lines = [table.written, *(row.written for row in heads)]
    lines += [filled[row.where] for row in table.rows if row.where in filled]
    kept = _kept(table, at)
    return Filled(
        lines=tuple(tuple(line[each] for each in kept) for line in lines),
        column=table.written[at],
        count=len(filled),
        left_out=tuple(left_out),
        notes=tuple(notes),
        reports=reports,
    )


def _with(line: tuple[str, ...], at: int, text: str) -> tuple[str, ...]:
    return (*line[:at], text, *line[at + 1 :])


def _lines_of(table: Table, known: HandIns, teams: Path | None) -> tuple[dict[int, list[SheetRow]], list[str]]:
    """The lines of the student or the team of each submission, by its place; and warnings."""
    rows, of_teams = (table.rows, []) if teams is None else with_teams(table.rows, teams)
    places, notes = known.places_of(rows)
    found: dict[int, list[SheetRow]] = {}
    for row, place in zip(rows, places, strict=True):
        if place is None:
            continue
        first = next(iter(found.setdefault(place, [])), row)
        in_team = place in (known.team_of(row), known.team_of(first))
        if in_team and alike(row.first(TEAM)) != alike(first.first(TEAM)):
            raise UsageError(
                f"{row.where}: {name_in(row)} and {name_in(first)} would get the points of one submission, but are "
                "not listed in the same team: correct their teams, or their names in the list of teams"
            )
        if first is not row and not in_team:
            raise UsageError(
                f"{row.where}: {name_in(row)} may be the same student as in {first.where}: remove the line of "
                "the one who handed in nothing"
            )
        found[place].append(row)
    return found, [*of_teams, *notes]


def _why_kept(row: SheetRow, at: int) -> str:
    """Why a student's cell must stay as it is; "" if it may get points. Canvas writes EX for who is excused."""
    text = row.written[at].strip()
    if row.cells.get(_MOODLES_LOCK, "").lower() == "no":
        return "Moodle says that the grade cannot be changed"
    return f"the cell says {plain(text)!r}" if text not in ("", "-") and _number(text) is None else ""


def _number(text: str) -> Decimal | None:
    """A number, also with a decimal comma; None for any other text."""
    found = re.fullmatch(r"-?\d*[.,]?\d+", text.strip())
    return Decimal(found[0].replace(",", ".")) if found else None


def _if_of_a_team(row: SheetRow, taken: Taken) -> list[str]:
    """A warning if Canvas's file has another name than its student: a team's has the number of one member."""
    return [
        f"{plain(owner.student)} counts for {name_in(row)} alone, by Canvas's ID; if it is a team, name its members "
        "with --teams FILE"
        for owner in taken.owners
        if owner.system == "Canvas" and not is_named_like(row, owner) and taken.original == owner.student
    ]


def _graded(grades: Path, parts: Sequence[str]) -> tuple[Course, list[SubmissionScore], list[Taken], list[str]]:
    """The rules; the scores for `parts` alone of those who handed in some, and their submissions; who was refused."""
    if not (grades / FILE).exists():
        raise UsageError(f"{grades} has no results of tester grade; name the folder that was its --out")
    with Store(grades) as store:
        course = Course("", ()).with_parts_of(json.loads(store.fact("course", "{}")))
        if not parts or not set(parts) <= set(course.parts):
            raise UsageError(f"--parts must name some of the parts in {grades}: {', '.join(course.parts)}")
        if has_changed(store.fact("exceptions version")):
            raise UsageError(
                "the list of exceptions has changed since the last grading; repeat that tester grade command"
            )
        scores, _ = scores_of(store, course)
        ids = store.ids
        refused = {
            each.name: plain(each.original or each.name)
            for each in store.refusals()
            if {*parts_without_points(each, store)} & {*parts}
        }
    found = []
    for score in scores:
        its = tuple(part for part in score.parts if part.part in parts)
        if score.name not in refused and any(part.is_graded for part in its):
            found.append(SubmissionScore(its))
    taken = [as_taken(_submission(score), ids.get(score.name, ())) for score in found]
    return course, found, taken, list(refused.values())


def _submission(score: SubmissionScore) -> Submission:
    return next(part.submission for part in score.parts if part.is_graded)


def _column(table: Table, column: str, parts: Sequence[str], gradebook: Path) -> int:
    """The place of the column for the points."""
    names = [name.strip() for name in table.written]
    if column:
        if names.count(column) != 1:
            raise UsageError(f"{gradebook} has no column {column!r}; there are {', '.join(filter(None, names))}")
        return names.index(column)
    if set(table.columns) >= _MOODLE:
        return table.columns.index("grade")
    found = [place for place, name in enumerate(names) if any(part.lower() in name.lower() for part in parts)]
    if len(found) != 1:
        which = ", ".join(name for name in names if _ASSIGNMENT.fullmatch(name)) or ", ".join(filter(None, names))
        raise UsageError(
            f"which column of {gradebook} is for the points of {', '.join(parts)}? Add --column with one of: {which}"
        )
    return found[0]


def _check_most(table: Table, at: int, heads: Sequence[SheetRow], of: Decimal) -> None:
    """Checks that a full score is one in the course system, too."""
    texts = [row.written[at] for row in heads] or [row.cells.get(_MOODLES_MOST, "") for row in table.rows[:1]]
    for text in texts:
        most = _number(text)
        if most is not None and most != of:
            raise UsageError(
                f"{table.written[at]!r} is out of {shown(most)} points, but the points are out of {shown(of)}: change "
                f"that in the course system, or scale them with --of {shown(most)}"
            )


def _kept(table: Table, at: int) -> list[int]:
    """The columns to upload. Of Canvas's only this assignment's: the others may have changed since the export."""
    if not _CANVAS.issubset(table.columns):
        return list(range(len(table.columns)))
    return [*range(table.columns.index("section") + 1), at]
