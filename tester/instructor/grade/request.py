"""The arguments and options of `tester grade`, with their help."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer

from tester.course.commands import ALL_RUNS, FRESH, PARTS, WALL_LIMIT, WORKERS
from tester.course.settings.course_file import NO_COURSE, Course


@dataclass(frozen=True)
class GradeRequest:
    """Grade the students' submissions, and write reports.

    Each test runs once or more on each submission, every time with a different
    random seed. The command grades only the Python files in the parts' packages
    (such as raft/), together with the modules that these files import. The runs
    use simulated time, and each server runs in its own process. To repeat a
    failing run, use tester replay TEST --student NAME.

    Each result is saved immediately in grades.sqlite in the --out folder. If
    grading is interrupted by Ctrl-C or a crash, run the command again, without
    --fresh, to continue. Earlier results in that folder are kept, so you can
    grade each part when it is due and add late submissions afterwards. Deadline
    extensions and points that you set by hand are read from exceptions.csv. Put
    that file in the same folder as the file that you pass to --course.

    To keep students from predicting the seeds, derive the seeds from a secret
    random string. The first command below writes such a string to the file
    secret, which only you can read. Run it only once, and keep the file. The
    second command grades a class:

      (umask 077; python3 -c 'import os; print(os.urandom(32).hex())' > secret)
      tester grade hand-ins/ --parts 2A,2B \\
          --hidden-seed-file secret --out grades

    In a folder with a course.toml, all paths have defaults, and tester release
    creates the secret (see docs/teaching/index.md). In that folder, write:

      tester grade --parts 2A
    """

    submissions: Annotated[
        list[str],
        typer.Argument(
            metavar="SUBMISSION",
            help="A submission is a folder, a git repository or an archive (.zip, .tar, .tar.gz, .tar.xz or "
            ".tar.bz2). You can also give a folder or an archive that contains many submissions. To grade "
            "repositories at a commit or tag, write PATH@REV.",
            show_default=False,
        ),
    ]
    out: Annotated[Path, typer.Option(help="The folder in which to save the results and reports.", show_default=False)]
    parts: Annotated[str, PARTS] = ""
    runs: Annotated[
        int | None,
        typer.Option(
            min=1,
            help="How many times to run each test, each time with a different seed.",
            metavar="N",
            show_default="as in the --course file, or else as in the part's last grading, or else 1 for most tests",
        ),
    ] = None
    seeds: Annotated[
        Path | None,
        typer.Option(
            help="Read the seeds from this file, one on each line, instead of deriving them from a secret. These "
            "seeds are treated as public.",
            show_default=False,
        ),
    ] = None
    hidden_seed_file: Annotated[
        Path | None,
        typer.Option(
            help="A file that contains a secret of at least 16 characters. The seeds are derived from this secret, "
            "so students cannot predict them.",
            show_default=False,
        ),
    ] = None
    course: Annotated[
        Course,
        typer.Option(
            help="The file with the course's grading rules. docs/course.toml shows all the settings.",
            show_default="a test earns points only if all its runs pass",
        ),
    ] = NO_COURSE
    submitted: Annotated[
        Path | None,
        typer.Option(
            help="A table that says which submissions were late. It has the columns name,days_late or "
            "name,timestamp. You can also use the list that your course system exports.",
            show_default=False,
        ),
    ] = None
    names_file: Annotated[
        Path | None,
        typer.Option(
            "--names",
            help="A table that says which student each submission belongs to. It has the columns name,student.",
            show_default=False,
        ),
    ] = None
    teams: Annotated[
        Path | None,
        typer.Option(
            help="A table of teams, so that a team's submission counts for all its members. Give a table with the "
            "columns name,team, or Moodle's grading worksheet.",
            show_default=False,
        ),
    ] = None
    late_by_commit: Annotated[
        bool,
        typer.Option(
            "--late-by-commit",
            help="Use the date of the last commit that changed a graded file as the time of submission. Note that "
            "students can forge this date.",
        ),
    ] = False
    at_deadline: Annotated[
        bool,
        typer.Option("--at-deadline", help="Grade each repository at its last commit before the student's deadline."),
    ] = False
    dry_run: Annotated[
        bool,
        typer.Option(
            "--dry-run",
            help="Do not run any tests, but list the submissions with their problems and their lateness. Also estimate "
            "how much CPU time grading would take.",
        ),
    ] = False
    workers: Annotated[int | None, WORKERS] = None
    scheduler: Annotated[
        str | None,
        typer.Option(
            help="Run the tests on the Dask cluster at tls://HOST:PORT. See docs/teaching/grading-a-class.md.",
            show_default=False,
        ),
    ] = None
    wall_limit: Annotated[float, WALL_LIMIT] = 600.0
    allow_unsandboxed: Annotated[
        bool,
        typer.Option(
            "--allow-unsandboxed",
            help="Grade even if the sandbox that isolates the students' code is not available. Their code then runs "
            "with your permissions.",
        ),
    ] = False
    as_json: Annotated[
        bool,
        typer.Option(
            "--json",
            help="Instead of the table of points, print all results as one line of JSON, as in the file class.json.",
        ),
    ] = False
    only: Annotated[
        bool,
        typer.Option(
            "--only",
            help="Discard the stored results of every submission that you do not pass to this command. This affects "
            "only the parts that you are grading.",
        ),
    ] = False
    all_runs: Annotated[bool, ALL_RUNS] = False
    class_list: Annotated[
        Path | None,
        typer.Option(
            help="A list of all your students. The command then reports who has submitted nothing.",
            show_default=False,
        ),
    ] = None
    fresh: Annotated[bool, FRESH] = False
