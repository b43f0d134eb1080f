"""The command line of `tester classroom`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from tester.grade.check_command import PARTS, names

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command("classroom", epilog="Exit codes: 0 written, 2 a usage error, 3 a harness error.")(classroom_command)


def classroom_command(
    tree: Annotated[
        Path, typer.Argument(metavar="DIR", help="The students' tree that tester release wrote.", show_default=False)
    ],
    parts: Annotated[str, PARTS] = "",
    runs: Annotated[int, typer.Option(min=1, help="Runs of each test for each push.")] = 3,
    minutes: Annotated[int, typer.Option(min=1, max=355, help="After so long, the points so far are reported.")] = 15,
    force: Annotated[bool, typer.Option("--force", help="Replace a workflow that is there.")] = False,
) -> None:
    """Write the workflow with which GitHub Classroom grades each push.

    Commit it to the assignment's template repository. It grades under public
    seeds, and students can change it: for grades that count, use tester grade.

    For example: tester classroom ../lab-2027 --parts 2A
    """
    from tester.instructor.grading.classroom_workflow import write_workflow

    path = write_workflow(tree, parts=names(parts), runs=runs, minutes=minutes, force=force)
    typer.echo(f"wrote {path}; commit it to the assignment's template repository")
