"""The command line of `tester check`, and options that other grading commands share."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

__all__ = ["ALL_RUNS", "PARTS", "WALL_LIMIT", "WORKERS", "names", "register"]

PARTS = typer.Option(help="The parts to grade, such as 2A,2B.", show_default="those in course.toml, or 2A to 4B")
ALL_RUNS = typer.Option("--all-runs", help="Go on when the points of a test are certain, to see how often it passes.")
WALL_LIMIT = typer.Option(min=1, help="The most seconds of real time for a run.")
WORKERS = typer.Option(
    "--workers", "-n", min=1, help="How many runs at the same time.", show_default="one per CPU, as memory allows"
)


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command("check", epilog="Exit codes: 0 all points, 1 some points lost, 2 a usage error, "
                "3 a harness error, 130 stopped by Ctrl-C.")(check_command)  # fmt: skip


def names(text: str) -> list[str]:
    """The names in a list separated by commas."""
    return [name.strip() for name in text.split(",") if name.strip()]


def check_command(
    folder: Annotated[
        Path,
        typer.Argument(
            metavar="DIR", help="The folder that holds your packages, such as raft/.", show_default="the current folder"
        ),
    ] = Path(),
    parts: Annotated[str, PARTS] = "",
    runs: Annotated[int | None, typer.Option(min=1, help="Runs of each test.", show_default="20")] = None,
    seeds: Annotated[
        Path | None, typer.Option(help="A file with one seed on each line.", show_default="1, 2, 3, …")
    ] = None,
    course: Annotated[
        Path | None,
        typer.Option(
            help="The course's rules.", show_default="course.toml beside the lab; without it, every run must pass"
        ),
    ] = None,
    workers: Annotated[int | None, WORKERS] = None,
    wall_limit: Annotated[float, WALL_LIMIT] = 600.0,
    all_runs: Annotated[bool, ALL_RUNS] = False,
    github: Annotated[bool, typer.Option("--github", help="Also report the points to GitHub Actions.")] = False,
) -> None:
    """Grade your own work as your instructor will, but under public seeds.

    The files, the rules and the tester are the same. For each test the command
    shows how many runs passed, the points, the first failure, and the command
    that repeats the failing run.

    For example: tester check --parts 2A,2B --runs 50
    """
    from tester.grade.check import check

    code = check(
        Console(highlight=False),
        Console(stderr=True, highlight=False),
        folder=folder,
        parts=names(parts),
        runs=runs,
        seeds=seeds,
        course_file=course,
        workers=workers,
        wall_limit_s=wall_limit,
        all_runs=all_runs,
        github=github,
    )
    raise typer.Exit(code)
