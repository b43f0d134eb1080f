"""Writes points into the list of students that a course system exported, so that it can be uploaded again.

worksheet.csv, grades.sqlite --fill--> Filled --write--> upload.csv: the columns that the system needs, and the points
                                   `--write_reports--> feedback.zip

An instructor's own list is not reduced to an upload. It keeps its format, and only the cells of the points change.
"""

from __future__ import annotations

import glob
import itertools
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from labrpc.base.output_paths import (
    DASH_HELP,
    STDOUT,
    check_no_terminal,
    check_one_stdout,
    name_of,
    output_path,
    write_output,
)
from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.commands import names as split
from tester.course.commands import on_os_error, say, warn
from tester.course.grading.scores import Scale
from tester.course.settings.course_file import NO_COURSE, Course
from tester.instructor.course_folder.course_defaults import with_course_defaults
from tester.instructor.course_folder.git_ignore import ignore_file
from tester.instructor.gradebook.canvas_groups import check_groups_known, check_one_grade_per_group
from tester.instructor.gradebook.exported_list import Export, column_for_points, table_in
from tester.instructor.gradebook.feedback import Reports
from tester.instructor.gradebook.filled_rows import FilledRows
from tester.instructor.gradebook.upload import Upload
from tester.instructor.gradebook.written_grades import is_written_file, record_file
from tester.instructor.platforms import canvas, moodle
from tester.instructor.results.class_page import REPORT
from tester.instructor.results.results_folder import edited, keep_copy, make_private
from tester.instructor.results.unrun_work import unrun_causes, unrun_lines
from tester.instructor.roster.downloads.students_in_list import staff_warning, students_of
from tester.instructor.roster.migrate import open_grading
from tester.instructor.spreadsheets.archives import zipped
from tester.instructor.spreadsheets.own_list import CannotFill, OwnList
from tester.instructor.spreadsheets.safe_text import csv_text
from tester.instructor.spreadsheets.spreadsheet import list_bytes
from tester.instructor.spreadsheets.workbook import is_workbook

_WORKBOOK_SUFFIXES = (".xlsx", ".xlsm", ".xltx", ".xltm", ".xlsb", ".xls", ".ods", ".fods", ".numbers")


@dataclass(frozen=True)
class Filled:
    """A course system's list of students, with the points filled in.

    Attributes:
        lines: the cells of the file to upload: the header, then a row for each student whose grade is uploaded.
            An instructor's own list keeps its other rows too.
        column: the name of the column with the points.
        count: the number of students whose grades are written.
        left_out: a message for each student whose points or report could not be written, or whose grade the
            instructor must check because of an earlier upload.
        notes: warnings that did not stop any points from being written.
        reports: maps each report's file name, as the course system expects it, to the report's content.
        missing: the names of the students who have neither a submission nor points set by hand.
        unrun: messages about work that gets 0 because it never ran.
        steps: instructions that tell the instructor how to upload the files to the course system.
        earlier: messages that name the students whose grades are left out or repeated because of an earlier upload.
        above: the lines above the header of an instructor's own list, such as a title.
        own_list: the file of an instructor's own list, or None for a list from Moodle or Canvas.
    """

    lines: tuple[tuple[str, ...], ...]
    column: str
    count: int
    left_out: tuple[str, ...]
    notes: tuple[str, ...] = ()
    reports: Mapping[str, bytes] = field(default_factory=dict)
    missing: tuple[str, ...] = ()
    unrun: tuple[str, ...] = ()
    steps: tuple[str, ...] = ()
    earlier: tuple[str, ...] = ()
    above: tuple[tuple[str, ...], ...] = ()
    own_list: OwnList | None = None

    def write(self, path: Path) -> Path | None:
        """Writes the list. An instructor's own list keeps its format, unless it is a workbook and `path` is not.

        Any other list is written as CSV, in the form that Moodle and Canvas read.

        If `path` already has other content, such as the export itself, it is backed up first. Returns the path of the
        backup, or None if none was needed.

        Raises:
            CannotFill: writing to `path` would lose something. Nothing was written.
            UsageError: the file cannot be written.
        """
        return _write(path, self._content_for(path), "--out")

    def write_beside(self, path: Path) -> Path:
        """Writes the list as CSV into a file beside `path`, without replacing any file. Returns that file's path."""
        content = self._as_csv()
        # The first free name is taken. A file with the same content counts as free, since nothing in it is lost.
        endings = itertools.chain([""], (f"-{number}" for number in itertools.count(2)))
        files = (path.with_name(f"{path.stem}-points{ending}.csv") for ending in endings)
        with on_os_error(f"the points cannot be written beside {path}"):
            beside = next(file for file in files if not file.exists() or file.read_bytes() == content)
            beside.touch(mode=0o600)
            write_output(beside, content)
        return beside

    def _content_for(self, path: Path) -> bytes:
        own = self.own_list
        if not _is_for_workbook(path):
            if own is not None and not own.is_workbook:
                return own.filled()  # the list is a text file, and keeps its format
            return self._as_csv()
        if own is None:
            raise CannotFill("an upload for Moodle or Canvas must be a CSV file")
        # Excel refuses to open a workbook with the wrong suffix, such as one with macros that ends in .xlsx.
        if path.suffix.lower() not in (own.suffix, ""):
            raise CannotFill(f"{own.path} cannot be converted to the format {path.suffix}")
        # The suffix does not settle the format, because some course systems export text as .xls.
        if not own.is_workbook and _holds_workbook(path):
            raise CannotFill(f"it is a workbook, but {own.path} is a text file")
        return own.filled()

    def _as_csv(self) -> bytes:
        return csv_text((*self.above, *self.lines)).encode()

    def write_reports(self, path: Path) -> Path | None:
        """Writes the reports as a zip archive. Backs up an existing file as `write` does."""
        return _write(path, zipped(self.reports), "--feedback")


def _is_for_workbook(path: Path) -> bool:
    return path.suffix.lower() in _WORKBOOK_SUFFIXES or _holds_workbook(path)


def _holds_workbook(path: Path) -> bool:
    with on_os_error(f"--out {path} cannot be written"):
        return path != STDOUT and path.is_file() and is_workbook(path.read_bytes())


def _write(path: Path, content: bytes, option: str) -> Path | None:
    """Writes the file that `option` names. Returns the path of a backup, or None if nothing needed one."""
    with on_os_error(f"{option} {path} cannot be written"):
        has_other_content = path != STDOUT and path.is_file() and path.read_bytes() not in (b"", content)
        copy = keep_copy(path, path.with_stem(f"{path.stem}-before")) if has_other_content else None
        if path != STDOUT and not path.exists():
            path.touch(mode=0o600)
        write_output(path, content, must_be_whole=True)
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
    course: Course = NO_COURSE,
    names: Path | None = None,
    missing_as_zero: bool = False,
    with_comments: bool = False,
    all_rows: bool = False,
    old_tests: bool = False,
    graded_individually: bool = False,
) -> Filled:
    """Reads a course system's list of students, and returns it with the points of `parts` filled in.

    Args:
        gradebook: the path of the list that the course system exported.
        grades: the folder with the results of `tester grade`.
        column: the name of the column for the points. "" selects Moodle's column Grade, or in other lists the column
            whose name contains the part's name.
        most: the grade that full points are scaled to, or None to leave the points unscaled.
        teams: the path of a list of teams. It is needed only if neither the grading nor the gradebook knows the teams.
        with_reports: whether to pack the reports of the students who get points, or whose work was refused.
        course: the active course, or `NO_COURSE` to load the file that the grading used.
        names: the path of the `--names` file, which says which student a row or a submission belongs to.
        missing_as_zero: whether to write 0 into the empty cells of students without a submission.
        with_comments: whether to upload Moodle's feedback comments too, each with a summary of the points.
        all_rows: whether to write also the grades that an earlier upload makes needless or harmful.
        old_tests: whether to accept points from tests that have changed since the grading.
        graded_individually: whether Canvas keeps different grades for the members of a group.

    Raises:
        UsageError: the results, a part or the column does not exist; the column's maximum differs from that of the
            points; or a row fits several students.
    """
    with open_grading(grades) as store:
        upload = Upload(store, parts, course, names)
        if course.path is None:
            upload.check_no_key_ignored(of=most, column=column, names=names)
        of = _full_points(upload, parts, most)
        export = _read_export(gradebook, upload, teams, column, parts)
        if upload.outdated and not old_tests:
            raise UsageError(f"{upload.outdated[0]}; grade that work again, or add --old-tests to keep these points")
        if canvas.is_export(export.table) and not graded_individually:
            check_one_grade_per_group(upload, export.keys_of_rows, parts)
            if missing_as_zero:
                check_groups_known(upload, export.rows, export.keys_of_rows)
        out_of = None if most is None else Decimal(str(most))
        scale = Scale(tuple(sorted(parts)), out_of, is_capped=export.is_moodle)
        export.check_maximum(scale.most(of))
        upload.set_scale(scale)
        if with_comments:
            export.check_takes_comments()
        if missing_as_zero:
            _check_zeros(upload, export)
        make_private(grades)
        upload.store()  # only after the checks, so that a command with wrong arguments changes no results
        reports = Reports(store, upload, scale, system=export.system) if with_reports else None
        filled = FilledRows(
            store,
            upload,
            export.table,
            export.at,
            scale,
            reports,
            missing_as_zero=missing_as_zero,
            with_comments=with_comments,
            all_rows=all_rows,
            is_written_file=is_written_file(store, export.data),
        )
        filled.fill(export.rows, export.keys_of_rows)
        if filled.is_own_list:
            own_list = export.as_own_list(filled)
            lines = export.all_lines(filled)
        else:
            own_list = None
            lines = export.lines_to_upload(filled, with_comments=with_comments)
            with store.transaction():  # a later command must recognise this file, if it is given as the export
                record_file(store, csv_text(lines).encode())
    not_written = _why_not_written(upload, export)
    notes = [
        *upload.notes,
        *staff_warning(gradebook, export.table.rows),
        *filled.notes,
        *_notes_on_edited_files(grades, reports),
    ]
    return Filled(
        lines=tuple(lines),
        column=export.table.written[export.at],
        count=len(filled.lines),
        left_out=(*dict.fromkeys(not_written), *filled.left_out),
        notes=tuple(dict.fromkeys(notes)),
        reports=reports.files if reports else {},
        missing=tuple(filled.missing),
        unrun=tuple(unrun_lines((score, unrun_causes(score)) for score in filled.scores.values())),
        steps=tuple(export.steps(filled, has_reports=with_reports, has_comments=with_comments)),
        earlier=tuple(filled.earlier),
        above=export.table.above if filled.is_own_list else (),
        own_list=own_list,
    )


def _full_points(upload: Upload, parts: Sequence[str], most: float | None) -> Decimal:
    """Returns what `parts` are worth. Raises `UsageError` if these points cannot be scaled to the grade `most`."""
    of = sum(map(upload.rules.points_of, parts), Decimal(0))
    if most is not None and not of:
        raise UsageError(
            f"part {', '.join(parts)} is worth 0 points, which cannot be scaled to {most:g}; leave out --of, or "
            f"write `of = false` under [instructor.{parts[0]}] in course.toml"
        )
    return of


def _read_export(path: Path, upload: Upload, teams: Path | None, column: str, parts: Sequence[str]) -> Export:
    """Reads the exported list, and finds each row's points and the column for them. The arguments are as in `fill`."""
    data = list_bytes(path, "")
    with moodle.english_only(path):
        table = moodle.with_true_groups(table_in(path, data))
        rows = students_of(table.rows)
        keys_of_rows = upload.match(rows, teams)
        at = column_for_points(table, column, parts, path)
    return Export(path, data, table, at, rows, keys_of_rows)


def _why_not_written(upload: Upload, export: Export) -> list[str]:
    """Returns a message for each graded part whose points cannot be uploaded, or have no row in the list."""
    listed = export.listed_work()
    messages = []
    for (key, part), name in upload.graded().items():
        if obstacle := upload.obstacle(key, part):
            messages.append(f"{name}: {obstacle}")
        elif (key, part) not in listed:
            messages.append(f"{name}: not in {export.path}")
    return messages


def _check_zeros(upload: Upload, export: Export) -> None:
    """Raises `UsageError` if a student who seems to have submitted nothing may be an author of graded work."""
    if export.is_moodle or all(export.keys_of_rows):  # Moodle's worksheet shows who has submitted something
        return
    teams_by_part = upload.matcher.records.roster.teams
    of_teams = {(team.author, part) for part, teams in teams_by_part.items() for team in teams if team.members}
    with_authors = export.listed_work() | of_teams
    if names := sorted({name for work, name in upload.graded().items() if work not in with_authors}):
        raise UsageError(
            f"the work of {some(names)} matches no line of {export.path}, so --missing-as-zero may give its author 0; "
            "say whose work it is with --names or --teams, or leave out --missing-as-zero"
        )


def _notes_on_edited_files(grades: Path, reports: Reports | None) -> Iterator[str]:
    """Yields a warning for each result file in `grades` that was edited, since the edit does not reach the upload."""
    folders = dict.fromkeys(reports.folders if reports else ())
    pages = [f"submissions/{folder}/{REPORT}" for folder in folders]
    for file in edited(grades, ("class.csv", "class.xlsx", "class.json", *pages)):
        what = "feedback" if file in pages else "points"
        yield (
            f"{grades / file} was changed by hand; `tester gradebook` ignores these changes, so they are not in the "
            f"{what}"
        )


_FROM_COURSE = ("gradebook", "feedback", "column", "of", "names", "missing_as_zero", "comments")
"""The options that course.toml can supply. `teams` is left out, since `tester grade` has already stored the teams."""


def register(app: typer.Typer) -> None:
    app.command(
        "gradebook",
        epilog="Exit codes: 0 if all points were written or had been uploaded before, 1 if some students' points or "
        "reports could not be written, the points had to go into another file than --out, or it is unclear what you "
        "uploaded earlier, 2 for a usage error, and 3 for an internal error of raftlab.",
    )(with_course_defaults(gradebook_command, *_FROM_COURSE, grades="results", out="upload"))


def gradebook_command(
    gradebook: Annotated[
        Path,
        typer.Argument(
            help="The list that you exported, which can be Moodle's grading worksheet, Canvas's gradebook or any "
            "other table of students.",
            show_default=False,
        ),
    ],
    grades: Annotated[
        Path, typer.Option(help="The folder in which tester grade saved its results.", show_default=False)
    ],
    parts: Annotated[str, typer.Option(help="The parts whose points to enter, such as 2A.", show_default=False)],
    out: Annotated[
        Path,
        typer.Option(
            parser=output_path,
            help="The CSV file to write, which you then upload. For a list of your own, this can also be the list "
            f"itself, even if it is an Excel workbook. {DASH_HELP}",
            show_default=False,
        ),
    ],
    column: Annotated[
        str,
        typer.Option(
            help="The name of the column in which to enter the points.",
            show_default="Grade in Moodle, or else the column whose name contains the part's name",
        ),
    ] = "",
    of: Annotated[
        float | None,
        typer.Option(
            min=0, help="Scale the points so that the maximum grade is N.", metavar="N", show_default="no scaling"
        ),
    ] = None,
    teams: Annotated[
        Path | None,
        typer.Option(
            help="A table that says who is in which team. Give a table with the columns name,team, or Canvas's "
            "export of a group set.",
            show_default=False,
        ),
    ] = None,
    feedback: Annotated[
        Path | None,
        typer.Option(
            parser=output_path,
            help="Pack the students' reports into this zip file, which you can upload to Moodle or Canvas. With any "
            f"other list, it has one file for each student, which you hand out. {DASH_HELP}",
            show_default=False,
        ),
    ] = None,
    course: Annotated[
        Course,
        typer.Option(help="The file with the course's grading rules.", show_default="the file that tester grade used"),
    ] = NO_COURSE,
    names: Annotated[
        Path | None,
        typer.Option(
            help="A table that says which student a row or a submission belongs to. It has the columns name,student.",
            show_default=False,
        ),
    ] = None,
    missing_as_zero: Annotated[
        bool,
        typer.Option(
            "--missing-as-zero", help="Enter 0 for each student who has submitted nothing and whose cell is empty."
        ),
    ] = False,
    comments: Annotated[
        bool,
        typer.Option(
            "--comments",
            help="Add a summary of the points to Moodle's feedback comments. This has two risks. First, your own "
            "comments lose their links and lists. Second, if Moodle grants further attempts automatically, the "
            "upload can reopen a submission, which erases that student's grade.",
        ),
    ] = False,
    all_rows: Annotated[
        bool,
        typer.Option(
            "--all-rows",
            help="Write every student's grade, even if it was uploaded before. Uploading the file then overwrites "
            "any grades that somebody has entered in your course system. In Moodle, the upload can use up one of a "
            "student's attempts at the assignment.",
        ),
    ] = False,
    old_tests: Annotated[
        bool,
        typer.Option(
            "--old-tests",
            help="Write the stored points although the tests have changed since the grading, for example because you "
            "have upgraded raftlab.",
        ),
    ] = False,
    graded_individually: Annotated[
        bool,
        typer.Option(
            "--graded-individually",
            help="Allow different grades within a team on Canvas. Use this only if the assignment is no group "
            "assignment, or has the setting 'Assign grades to each student individually'.",
        ),
    ] = False,
) -> None:
    """Enter the points in a gradebook from Moodle or Canvas.

    The command reads the list of students that you exported from your course
    system, such as Moodle. It writes a new file with the students' points, which
    you then upload. The points are calculated with the current rules in
    course.toml and the current exceptions in exceptions.csv. Every member of a
    team gets the team's points.

    For Moodle and Canvas, the new file lists only the students who get points,
    so uploading it does not change anyone else's grade. In any other list, only
    the cells of the points change. A cell that contains text, such as EX for an
    excused student, or a grade that was entered by hand, is not overwritten.

    Before you upload grades a second time, export the list of students again.
    The command then keeps any grade that somebody has changed since your upload.
    For Moodle, it also leaves out the grades that have already arrived. It
    prints the names of all the students whose grades it does not write.

    For example, if tester grade has saved its results in the folder grades:

      tester gradebook worksheet.csv --grades grades --parts 2A --out upload.csv

    In a folder with a course.toml, all paths have defaults (see
    docs/teaching/index.md). The command is then just:

      tester gradebook --parts 2A
    """
    check_one_stdout({"--out": out, "--feedback": feedback})
    check_no_terminal(feedback, "a zip")
    if feedback and feedback != STDOUT:
        _check_name_of_feedback(feedback, out)
    found = fill(
        gradebook,
        grades=grades,
        parts=split(parts),
        column=column,
        most=of,
        teams=teams,
        with_reports=feedback is not None,
        course=course,
        names=names,
        missing_as_zero=missing_as_zero,
        with_comments=comments,
        all_rows=all_rows,
        old_tests=old_tests,
        graded_individually=graded_individually,
    )
    err = Console(stderr=True, highlight=False)
    written = _write_list(err, found, gradebook, out)
    students = "1 student" if found.count == 1 else f"{found.count} students"
    say(err, f"{name_of(written)}: wrote the column {found.column!r} for {students}")
    if feedback is not None:
        if copy := found.write_reports(feedback):
            warn(err, f"{feedback} was replaced; its previous content is now in {copy}")
        say(err, f"{name_of(feedback)}: {len(found.reports)} reports")
        _keep_out_of_git(err, feedback, course)
    if written.resolve() != gradebook.resolve():  # where the instructor's own list belongs is not for us to say
        _keep_out_of_git(err, written, course)
    _print_remarks(err, found, missing_as_zero=missing_as_zero)
    raise typer.Exit(1 if found.left_out or written != out else 0)


def _keep_out_of_git(err: Console, file: Path, course: Course) -> None:
    """Makes git ignore a file with points, and the backups that `_write` has made of it."""
    for private_file in (file, *sorted(file.parent.glob(f"{glob.escape(file.stem)}-before*"))):
        ignore_file(err, private_file, course.path)


def _check_name_of_feedback(feedback: Path, out: Path) -> None:
    if feedback.suffix.lower() != ".zip" or feedback.resolve() == out.resolve():
        raise UsageError(
            f"--feedback {feedback} must end in .zip and differ from --out; name a file such as feedback.zip"
        )


def _print_remarks(err: Console, found: Filled, *, missing_as_zero: bool) -> None:
    """Prints the warnings about the list, followed by the instructions for uploading it."""
    warn(err, *found.earlier, *found.notes, *found.left_out)
    if found.missing:
        if missing_as_zero:
            what = "their empty cells get 0"
        else:
            what = "give them 0 with --missing-as-zero, or points in exceptions.csv"
        warn(err, f"no submission: {'; '.join(found.missing)}; {what}")
    for line in found.unrun:
        say(err, line, "red")
    for step in found.steps:
        say(err, step)


def _write_list(err: Console, found: Filled, gradebook: Path, out: Path) -> Path:
    """Writes the list to `out`, or beside it if that would lose something. Returns the path of the written file."""
    own = found.own_list
    only_values = f"has only the values of one sheet of {gradebook}, and results of formulas do not include the points"
    try:
        copy = found.write(out)
    except CannotFill as why:
        beside = found.write_beside(out)
        warn(err, f"{name_of(out)} was not written, because {why}; the list with the points is in {beside} instead")
        if own and own.is_workbook:
            warn(err, f"{beside} {only_values}")
        return beside
    if copy:
        _tell_of_backup(err, copy, out, gradebook, is_own_list=own is not None)
    if own and own.is_workbook and not _is_for_workbook(out):
        warn(err, f"{name_of(out)} {only_values}; to get the whole workbook, end the name of --out with {own.suffix}")
    return out


def _tell_of_backup(err: Console, copy: Path, out: Path, gradebook: Path, *, is_own_list: bool) -> None:
    """Says that the previous content of `out` is in `copy`."""
    if not out.samefile(gradebook):
        warn(err, f"{out} was replaced; its previous content is now in {copy}")
    elif is_own_list:
        say(err, f"the previous version of {out} is saved as {copy}")
    else:  # with all its rows and columns, the upload would overwrite grades that have changed since the export
        warn(err, f"{out} now has only the rows and columns to upload; the complete export is saved as {copy}")
