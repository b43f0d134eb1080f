"""The command line of `tester similar`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from tester.course.commands import names, say, warn
from tester.course.settings.course_file import NO_COURSE, Course
from tester.instructor.course_folder.course_defaults import with_course_defaults
from tester.instructor.roster.migrate import open_grading
from tester.instructor.similar import similar_export
from tester.instructor.similar.pairs import LEAST, pairs_in
from tester.instructor.similar.similar_code import comparisons


def register(app: typer.Typer) -> None:
    epilog = (
        "Exit codes: 0 if the submissions were compared (even if some were flagged), 2 for a usage error, "
        "and 3 for an internal error of raftlab."
    )
    app.command("similar", epilog=epilog)(with_course_defaults(similar_command, "least", grades="results"))


def similar_command(
    grades: Annotated[
        Path, typer.Option(help="The folder in which tester grade saved its results.", show_default=False)
    ],
    parts: Annotated[
        str, typer.Option(help="The parts to compare, such as 2A.", show_default="all parts that were graded")
    ] = "",
    least: Annotated[
        int | None,
        typer.Option(
            min=1,
            max=100,
            help="Flag a pair of submissions if their similarity is at least N per cent.",
            metavar="N",
            show_default="60",
        ),
    ] = None,
    teams: Annotated[
        Path | None,
        typer.Option(
            help="A table of teams, with the columns name and team. You need it only if you did not give the teams to "
            "tester grade.",
            show_default=False,
        ),
    ] = None,
    course: Annotated[
        Course,
        typer.Option(
            help="Your course's settings file, course.toml. The command reads the defaults for its options from this "
            "file, as well as any parts that your course has added.",
            show_default=False,
        ),
    ] = NO_COURSE,
    export: Annotated[
        Path | None,
        typer.Option(
            help="Also copy the code into this new folder, in the layout that the plagiarism checkers JPlag, Dolos "
            "and MOSS expect.",
            show_default=False,
        ),
    ] = None,
) -> None:
    """List submissions that may contain copied code.

    The command flags pairs of similar submissions. A flag only means that you
    should read both submissions. It does not change any points, and it does not
    appear in the students' reports. The class page shows the shared passages.

    The command compares the submissions separately for each part (assignment). It
    reads the part's package, such as raft/, and the modules that this package
    imports. It does not run any code. It ignores names, comments, layout,
    constants, logging, the order of functions and the starter code. If your
    course has given_raft = true, it ignores that Raft too, except in part 2.

    The comparison uses fingerprints. A fingerprint is a short sequence of
    consecutive statements from one submission. Statements are added to the
    sequence until their syntax trees have at least 16 nodes in total. Another
    submission contains the fingerprint if one of its functions has the same
    statements in the same order. The statements do not have to be consecutive in
    that function.

    For each submission of a pair, the command calculates the percentage of its
    fingerprints that the other submission contains. The similarity of the pair is
    the higher of these two percentages. A pair is shown as "equal" only if the
    compared files are the same, byte for byte. Equal submissions share one line,
    and "Ann = Bo and Cid" compares two equal submissions with a third. A pair
    that shares fewer than 8 fingerprints (about 15 lines) is never flagged.

    For example:

      tester similar --grades grades --parts 2A
    """
    with open_grading(grades) as store:
        found, notes = comparisons(store, names(parts), teams, gives_raft=bool(course.instructor.value("given_raft")))
    commands = [] if export is None else similar_export.export(found, export)
    out = Console(highlight=False)
    for comparison in found:
        pairs, unread = pairs_in(comparison, least or LEAST)
        notes += unread
        counts = f"submissions: {len(comparison.works)}, flagged pairs: {len(pairs)}"
        say(out, f"{', '.join(comparison.parts)} ({comparison.package}/): {counts}", "bold")
        for pair in pairs:
            say(out, f"  {pair.similarity:>5}  {pair.title}")
    if commands:
        say(
            out,
            f"the folder {export} has the code for JPlag, Dolos and MOSS. The MOSS command uploads the code and the "
            "students' names to the MOSS server.",
        )
    for command in commands:
        say(out, f"  {command}")
    warn(Console(stderr=True, highlight=False), *dict.fromkeys(notes))
