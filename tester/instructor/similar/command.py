"""The command line of `tester similar`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from tester.course.commands import names, say, warn
from tester.course.rules.course_rules import load_course
from tester.instructor.course_defaults import with_course_defaults
from tester.instructor.similar import similar_export
from tester.instructor.similar.similar_code import LEAST, comparisons, pairs_in
from tester.instructor.term.facts import open_grading

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    epilog = "Exit codes: 0 compared, with or without flags; 2 a usage error; 3 a harness error."
    app.command("similar", epilog=epilog)(with_course_defaults(similar_command, "least", grades="results"))


def similar_command(
    grades: Annotated[Path, typer.Option(help="The folder with the results of tester grade.", show_default=False)],
    parts: Annotated[str, typer.Option(help="The parts to compare, such as 2A.", show_default="all graded")] = "",
    least: Annotated[
        int | None, typer.Option(min=1, max=100, help="Flag pairs that share this percentage.", show_default="60")
    ] = None,
    teams: Annotated[
        Path | None,
        typer.Option(help="Who is in which team, if the grading does not know: name,team.", show_default=False),
    ] = None,
    course: Annotated[
        Path | None, typer.Option(help="The course's file, for its defaults and its own parts.", show_default=False)
    ] = None,
    export: Annotated[
        Path | None,
        typer.Option(help="A new folder for the code, as JPlag, Dolos and MOSS read it.", show_default=False),
    ] = None,
) -> None:
    """List submissions that may contain copied code.

    Names, comments, layout, the order of functions and the skeleton are ignored.
    A flagged pair is only a hint to read both submissions. It changes no points,
    and appears in no student's report.

    A part's own package is compared, with the modules that it imports. No code
    is run. A fingerprint is the shortest run of statements with 16 syntax nodes,
    without constants and log lines. Other code contains it if a function has
    these statements in this order, with anything between them.

    The percentage is the share of one submission's fingerprints that the other
    contains, in the direction where it is larger. "equal" means the same
    fingerprints. Fewer than 8 shared ones, about 15 lines, are never flagged.

    For example: tester similar --grades grades --parts 2A
    """
    if course is not None:
        load_course(course)
    with open_grading(grades) as store:
        found, notes = comparisons(store, names(parts), teams)
    commands = [] if export is None else similar_export.export(found, export)
    out = Console(highlight=False)
    for comparison in found:
        pairs, unread = pairs_in(comparison, least or LEAST)
        notes += unread
        counts = f"submissions: {len(comparison.works)}, flagged pairs: {len(pairs)}"
        say(out, f"{', '.join(comparison.parts)} ({comparison.package}/): {counts}", "bold")
        for pair in pairs:
            say(out, f"  {'equal' if pair.is_equal else f'{pair.percent} %':>5}  {pair.first} and {pair.second}")
    if commands:
        say(out, f"{export} has the code for JPlag, Dolos and MOSS. MOSS sends it, with the names, to its server.")
    for command in commands:
        say(out, f"  {command}")
    warn(Console(stderr=True, highlight=False), *dict.fromkeys(notes))
