"""The command line of `tester update`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command("update", epilog="Exit codes: 0 up to date, 2 a usage error, 3 a harness error.")(update_command)


def update_command(
    folder: Annotated[
        Path, typer.Argument(metavar="DIR", help="The tree that you work in.", show_default="the current folder")
    ] = Path(),
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only show what would change.")] = False,
    restore: Annotated[
        bool, typer.Option("--restore", help="Add also parts that your course left out, and files that you deleted.")
    ] = False,
    course: Annotated[
        Path | None,
        typer.Option(help="For instructors: also renew the course's rules and its own parts.", show_default=False),
    ] = None,
) -> None:
    """Update the lab's tests and handouts, and keep your code.

    The lab, the graded tests and the handouts become those of the lab that runs
    this command. So install a newer package first; or go to the folder of a newer
    lab, and run: python -m tester update DIR

    Your solution, your own files and the settings that you changed stay
    as they are. If you edited a file of the lab that has changed, your version is
    kept in kept-edits/, and named.

    For example: tester update --dry-run
    """
    from tester.course.update.update_tree import update_tree

    update_tree(Console(highlight=False), folder=folder, dry_run=dry_run, restore=restore, course=course)
