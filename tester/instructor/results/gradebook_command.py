"""The command line of `tester gradebook`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from labrpc.errors import UsageError
from tester.course.commands import names as split
from tester.course.commands import say, warn
from tester.instructor.course_defaults import with_course_defaults

__all__ = ["register"]

_FROM_COURSE = ("gradebook", "feedback", "column", "of", "names", "missing_as_zero")
"""Not the teams: the grading has stored them."""


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command(
        "gradebook",
        epilog="Exit codes: 0 written; 1 written, but some points are left out; 2 a usage error; 3 a harness error.",
    )(with_course_defaults(gradebook_command, *_FROM_COURSE, grades="results", out="upload"))


def gradebook_command(
    gradebook: Annotated[
        Path,
        typer.Argument(
            help="Moodle's grading worksheet, Canvas's gradebook, or another list of students.", show_default=False
        ),
    ],
    grades: Annotated[Path, typer.Option(help="The folder with the results of tester grade.", show_default=False)],
    parts: Annotated[str, typer.Option(help="The parts whose points to write, such as 2A.", show_default=False)],
    out: Annotated[Path, typer.Option(help="The CSV file to write.", show_default=False)],
    column: Annotated[
        str, typer.Option(help="The column for the points.", show_default="the one that is named like the part")
    ] = "",
    of: Annotated[
        float | None,
        typer.Option(min=0, help="Scale the points, so that this is the most.", show_default="the points of the parts"),
    ] = None,
    teams: Annotated[
        Path | None,
        typer.Option(help="Who is in which team: name,team, or Canvas's export of a group set.", show_default=False),
    ] = None,
    feedback: Annotated[
        Path | None,
        typer.Option(help="A zip to write, with the students' reports for Moodle or Canvas.", show_default=False),
    ] = None,
    course: Annotated[
        Path | None, typer.Option(help="The course's rules.", show_default="the file that the grading used")
    ] = None,
    names: Annotated[
        Path | None, typer.Option(help="A list that says which student a line is: name,student.", show_default=False)
    ] = None,
    missing_as_zero: Annotated[
        bool, typer.Option("--missing-as-zero", help="Write 0 into the empty cells of students without a submission.")
    ] = False,
) -> None:
    """Fill in the points in a course system's exported list.

    Points follow today's course.toml and exceptions.csv. The new file has only
    students with points, so that uploading it changes nobody else's grade. Each
    member of a team gets its points. A cell with text, such as EX, is left alone.
    Moodle's feedback comments get a summary of the points, after your own text.

    For example, after tester grade … --parts 2A --out grades:

    tester gradebook worksheet.csv --grades grades --parts 2A --out upload.csv

    course.toml can hold the options; see docs/guides/instructor.md.
    Then, in its folder: tester gradebook --parts 2A
    """
    from tester.instructor.results.gradebook import fill

    if feedback is not None and (feedback.suffix.lower() != ".zip" or feedback.resolve() == out.resolve()):
        raise UsageError(f"--feedback {feedback} must be a zip file of its own; name one such as feedback.zip")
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
    )
    err = Console(stderr=True, highlight=False)
    if copy := found.write(out):
        warn(err, f"{out} had other content, which is now in {copy}")
    say(err, f"{out}: {found.column!r} of {found.count} students")
    if feedback is not None:
        if copy := found.write_reports(feedback):
            warn(err, f"{feedback} had other content, which is now in {copy}")
        say(err, f"{feedback}: {len(found.reports)} reports")
    warn(err, *found.notes, *found.left_out)
    if found.missing:
        what = (
            "their empty cells get 0"
            if missing_as_zero
            else "give them 0 with --missing-as-zero, or points in exceptions.csv"
        )
        warn(err, f"no submission: {'; '.join(found.missing)}; {what}")
    for line in found.unrun:
        say(err, line, "red")
    for step in found.steps:
        say(err, step)
    raise typer.Exit(1 if found.left_out else 0)
