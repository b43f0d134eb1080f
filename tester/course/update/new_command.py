"""`tester new`: creates a lab to work in, with the files that students are given."""

from __future__ import annotations

import os
import shutil
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from labrpc.errors import UsageError
from raftlab.environment import ACTIVATE, ENVIRONMENT
from raftlab.install import FIRST_TEST, SET_UP
from raftlab.new import is_free
from tester.base.shell_words import quoted
from tester.course.commands import Runner, as_command, say
from tester.course.update.changes import Release
from tester.course.update.current_release import current_release
from tester.course.update.small_lab import small_lab
from tester.course.update.write_tree import write_tree

__all__ = ["NewRequest", "create_lab", "register"]


@dataclass(frozen=True)
class NewRequest:
    """Create a lab folder with starter code, tests and handouts.

    The command then prints how to set up the lab and run the first tests. The
    tests fail at first, and their messages tell you which method to write.

    For example:

      tester new lab
    """

    folder: Annotated[
        Path,
        typer.Argument(
            metavar="DIR", help="The folder for the lab. It must be empty, or not exist yet.", show_default=False
        ),
    ]


def _new(out: Console, err: Console, request: NewRequest) -> int:
    create_lab(out, request.folder, current_release())
    return 0


def register(app: typer.Typer, run: Runner[NewRequest] = _new) -> None:
    app.command(
        "new",
        epilog="Exit codes: 0 if the lab was created, 2 for a usage error, and 3 for an internal error of raftlab.",
    )(as_command(NewRequest, run))


def create_lab(console: Console, folder: Path, release: Release) -> None:
    """Writes `release` into `folder` as a small lab, and prints the next steps."""
    if folder.exists() and not folder.is_dir():
        raise UsageError(f"{folder} is a file; name a folder")
    if not is_free(folder):
        raise UsageError(f"{folder} is not empty; name a folder that is empty or does not exist yet")
    write_tree(small_lab(release).with_marker(), folder)
    lines = [f"{folder} is your lab; next:", f"  cd {quoted(folder)}"]
    lines += (f"  {command}" for command in _first_commands(folder / ENVIRONMENT))
    lines.append(
        "The tests will fail for now, and say what to write first. docs/handouts/0.md shows how to pass the first test."
    )
    for line in lines:
        say(console, line)


def _first_commands(environment: Path) -> list[str]:
    """Returns the commands that lead from a new lab to its first test. They have no remarks, so they can be pasted.

    The lab needs its own environment, because under pipx or uvx this package's pytest is not on the PATH.
    """
    if Path(sys.prefix).resolve() == environment.resolve():
        return [ACTIVATE, FIRST_TEST]
    if "UV" in os.environ:  # uv has started this command
        return [f"uv run {FIRST_TEST}"]
    python = getattr(sys, "_base_executable", sys.executable)
    launcher, script = SET_UP.split()
    return [SET_UP if shutil.which(launcher) else f"{quoted(python)} {script}", ACTIVATE, FIRST_TEST]
