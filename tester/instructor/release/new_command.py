"""`tester new`: writes a release without a course, for somebody who does the lab alone."""

from __future__ import annotations

import os
import shutil
import sys
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from labrpc.errors import UsageError
from raftlab.environment import ACTIVATE, ENVIRONMENT
from raftlab.install import FIRST_TEST, SET_UP
from tester.base.material import HARNESS_ROOT, reference_root
from tester.base.shell_words import quoted
from tester.course.commands import say
from tester.course.update.apply import write_lab
from tester.course.update.marker import marker_in
from tester.instructor.release.build_release import checked_release
from tester.instructor.release.issue_release import issued
from tester.instructor.release.write_release import check_place, has_only


def register(app: typer.Typer) -> None:
    app.command(
        "new",
        epilog="Exit codes: 0 if the lab was created, 2 for a usage error, and 3 for an internal error of raftlab.",
    )(new)


def new(
    folder: Annotated[
        Path,
        typer.Argument(
            metavar="DIR", help="The folder for the lab. It must be empty, or not exist yet.", show_default=False
        ),
    ],
) -> None:
    """Create a lab folder with starter code, tests and handouts.

    The lab has all parts. The command then prints how to set up the lab and run
    the first tests. The tests fail at first, and their messages tell you which
    method to write.

    For example:

      tester new lab
    """
    root = reference_root().resolve()
    check_place(root, folder)
    release = issued(checked_release(root), folder, marker_in(folder))
    if not has_only(folder, release):
        raise UsageError(f"{folder} is not empty; name a folder that is empty or does not exist yet")
    write_lab(folder, release)
    lines = [
        f"{folder} is your lab; next:",
        f"  cd {quoted(folder)}",
        *(f"  {command}" for command in _first_commands(folder / ENVIRONMENT)),
        "The tests fail for now, and say what to write first. docs/handouts/0.md shows how to pass the first test.",
        f"Your lab contains only starter code. The raftlab installation in {HARNESS_ROOT} has the reference solution, "
        "which `tester demo` and `kvraft serve` need.",
    ]
    for line in lines:
        say(Console(highlight=False), line)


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
