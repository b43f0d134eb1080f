"""The arguments, options and help of `tester grade`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer

from tester.course.commands import ALL_RUNS, PARTS, WALL_LIMIT, WORKERS

__all__ = ["GradeRequest"]


@dataclass(frozen=True)
class GradeRequest:
    """Grade submissions under many seeds, and write reports.

    Only the Python files in the packages of parts, such as raft/, are graded.
    Each server runs in its own process, on the virtual clock.
    To repeat a failing run: tester replay TEST --seed N

    Each result is saved in OUT/grades.sqlite at once. If the command is stopped,
    by Ctrl-C or a crash, the same command continues from there.

    Earlier results in OUT are kept, so you can grade each part when it is due,
    and late submissions by themselves.

    Extensions and points by hand are read from exceptions.csv beside --course.

    For example, with a secret that is made once and kept:

    python3 -c 'import secrets; print(secrets.token_hex())' > secret

    tester grade hand-ins/ --parts 2A,2B --runs 20 --hidden-seed-file secret --out grades

    course.toml can hold the options; see docs/guides/instructor.md.
    Then, in its folder: tester grade --parts 2A
    """

    submissions: Annotated[
        list[str],
        typer.Argument(
            metavar="SUBMISSION…",
            help="A folder, .zip, .tar(.gz, .xz, .bz2) or git repository, or a folder or archive of many. PATH@REV "
            "names a commit or tag of the repositories.",
            show_default=False,
        ),
    ]
    out: Annotated[Path, typer.Option(help="The folder for the results.", show_default=False)]
    parts: Annotated[str, PARTS] = ""
    runs: Annotated[
        int | None,
        typer.Option(min=1, help="Runs of each test, each under its own seed.", show_default="as in --course, or 20"),
    ] = None
    seeds: Annotated[
        Path | None, typer.Option(help="A file with public seeds, one on each line.", show_default=False)
    ] = None
    hidden_seed_file: Annotated[
        Path | None,
        typer.Option(
            help="A file with a secret of 16 characters or more, from which hidden seeds are made.", show_default=False
        ),
    ] = None
    hidden_seed: Annotated[
        str | None, typer.Option(help="The secret itself. Others on this machine can see it.", show_default=False)
    ] = None
    course: Annotated[
        Path | None,
        typer.Option(help="The course's rules; docs/course.toml shows every rule.", show_default="every run must pass"),
    ] = None
    submitted: Annotated[
        Path | None,
        typer.Option(
            help="A list of who is late: name,days_late or name,timestamp, or the course system's own list.",
            show_default=False,
        ),
    ] = None
    names_file: Annotated[
        Path | None,
        typer.Option(
            "--names", help="A list that gives submissions the names of students: name,student.", show_default=False
        ),
    ] = None
    teams: Annotated[
        Path | None,
        typer.Option(
            help="Count a team's work for each of its members: name,team, or Moodle's worksheet.", show_default=False
        ),
    ] = None
    late_by_commit: Annotated[
        bool,
        typer.Option(
            "--late-by-commit", help="Take lateness from the last commit to a graded file. Students can set its date."
        ),
    ] = False
    at_deadline: Annotated[
        bool,
        typer.Option("--at-deadline", help="Grade each repository at its last commit before the student's deadline."),
    ] = False
    dry_run: Annotated[
        bool,
        typer.Option("--dry-run", help="Only list who handed in what and how late, and what the runs cost and catch."),
    ] = False
    workers: Annotated[int | None, WORKERS] = None
    scheduler: Annotated[
        str | None,
        typer.Option(
            help="Run on the Dask cluster at tcp://HOST:PORT; see docs/grading-at-scale.md.", show_default=False
        ),
    ] = None
    wall_limit: Annotated[float, WALL_LIMIT] = 600.0
    allow_unsandboxed: Annotated[
        bool, typer.Option("--allow-unsandboxed", help="Grade even where submissions cannot be sandboxed.")
    ] = False
    as_json: Annotated[bool, typer.Option("--json", help="Print class.json on one line instead of the table.")] = False
    only: Annotated[
        bool, typer.Option("--only", help="Drop the other submissions that were graded for these parts before.")
    ] = False
    all_runs: Annotated[bool, ALL_RUNS] = False
    class_list: Annotated[
        Path | None,
        typer.Option(help="A list of all students, so that those without a submission are named.", show_default=False),
    ] = None
