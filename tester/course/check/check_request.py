"""The arguments, options and help of `tester check`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer

from tester.course.commands import ALL_RUNS, PARTS, WALL_LIMIT, WORKERS

__all__ = ["CheckRequest"]


@dataclass(frozen=True)
class CheckRequest:
    """Grade your work as your course will, under public seeds.

    The files, the rules and the tester are the same. For each test the command
    shows how many runs passed, the points, the first failure, and the command
    that repeats the failing run. If your course has secret tests, it says how
    many points they add; it cannot run them.

    With --hand-in, the files that were graded are packed for you to upload.

    For example: tester check --parts 2A --hand-in hand-in.zip
    """

    folder: Annotated[
        Path,
        typer.Argument(
            metavar="DIR", help="The folder that holds your packages, such as raft/.", show_default="the current folder"
        ),
    ] = Path()
    parts: Annotated[str, PARTS] = ""
    runs: Annotated[
        int | None, typer.Option(min=1, help="Runs of each test.", show_default="as in course.toml, or 20")
    ] = None
    seeds: Annotated[
        Path | None, typer.Option(help="A file with one seed on each line.", show_default="1, 2, 3, …")
    ] = None
    course: Annotated[
        Path | None,
        typer.Option(
            help="The course's rules.", show_default="course.toml beside the lab; without it, every run must pass"
        ),
    ] = None
    workers: Annotated[int | None, WORKERS] = None
    wall_limit: Annotated[float, WALL_LIMIT] = 600.0
    all_runs: Annotated[bool, ALL_RUNS] = False
    github: Annotated[bool, typer.Option("--github", help="Also report the points to GitHub Actions.")] = False
    hand_in: Annotated[
        Path | None, typer.Option(metavar="ZIP", help="Also pack the graded files into this zip.", show_default=False)
    ] = None
