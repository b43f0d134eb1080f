"""`tester new`: makes a lab to work in, which is what students are given."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.shell_words import quoted
from tester.course.grade.commands import say

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command("new", epilog="Exit codes: 0 made, 2 a usage error, 3 a harness error.")(new)


def new(
    folder: Annotated[
        Path,
        typer.Argument(metavar="DIR", help="The folder to make: not there yet, or empty.", show_default=False),
    ],
) -> None:
    """Make a lab with tests, handouts and code to complete.

    The folder is ready: cd into it and run pytest -m 2A. Each test fails at
    first, and says what to write. The lab runs on the installed harness.

    For example: tester new lab
    """
    from raftlab.new import ENVIRONMENT, is_free
    from tester.course.update.current_release import LAB, has_solutions, tree_to_start_from
    from tester.course.update.write_tree import write_tree

    tree = tree_to_start_from(folder)
    if folder.exists() and not folder.is_dir():
        raise UsageError(f"{folder} is a file; name a folder")
    if not is_free(folder):
        raise UsageError(f"{folder} is not empty; name a folder that is empty, or not there yet")
    write_tree(tree, folder)
    has_environment = Path(sys.prefix).resolve() == (folder / ENVIRONMENT).resolve()
    activate = rf"{ENVIRONMENT}\Scripts\activate" if os.name == "nt" else f". {ENVIRONMENT}/bin/activate"
    lines = [
        f"{folder} is your lab; next:",
        f"  cd {quoted(folder)}",
        *[f"  {activate:<22}  also in each new shell"] * has_environment,
        "  pytest -m 2A            fails, and says what to write first",
        "  docs/handouts/0.md      takes you to your first passing test",
    ]
    if has_solutions():
        lines.append(
            f"The lab has no solution. The full package in {LAB} has the reference solution, which `tester demo` and "
            "`kvraft serve` need."
        )
        if not has_environment:
            lines.append(f"For an environment without it, run: python -m raftlab.new {quoted(folder)}")
    for line in lines:
        say(Console(highlight=False), line)
