"""`python -m raftlab.new DIR`, or `make lab`: creates a lab without the solution, in its own virtual environment.

    DIR/.venv with the dependencies --> tester new DIR --> the lab's wheel is installed in DIR/.venv

If DIR is a lab already, it is updated. This module needs only the standard library of Python 3.9, so it runs in a
fresh clone.
"""

from __future__ import annotations

import argparse
import os
from pathlib import Path

from raftlab.environment import ENVIRONMENT, Environment, run
from raftlab.find_python import SetUpError
from raftlab.install import add_python_option, exit_at_errors
from raftlab.labs import INSTALLED, WHEELS, is_lab, newest_wheel

BESIDE_A_LAB = (ENVIRONMENT, ".git", ".DS_Store", ".raftlab")
"""The names that may exist in a folder before a lab is written into it."""

_DEPENDENCIES = """
import sys, tomllib
with open(sys.argv[1], "rb") as file:
    print(*tomllib.load(file)["project"]["dependencies"], sep="\\n")
"""
"""Prints the dependencies in a pyproject.toml. The running Python may be too old to have tomllib."""


def _is_free(folder: Path) -> bool:
    """Whether a new lab may be written into `folder`: it is missing, or has only what is in `BESIDE_A_LAB`."""
    return not folder.exists() or (folder.is_dir() and {*os.listdir(folder)} <= {*BESIDE_A_LAB})


def main() -> None:
    """Creates or updates the lab. Exits with code 2 if that fails."""
    parser = argparse.ArgumentParser(
        prog="python -m raftlab.new",
        description="Create a lab folder with starter code, tests, handouts and its own virtual environment. If the "
        "folder is already a lab, update it.",
    )
    parser.add_argument(
        "folder",
        metavar="DIR",
        type=Path,
        help="a folder that is empty or does not exist yet, or an existing lab to update",
    )
    add_python_option(parser)
    options = parser.parse_args()
    named = options.folder.expanduser()
    folder = named.resolve()
    environment = Environment(folder, only_this_python=options.this_python)
    printed: list[str] = []
    with exit_at_errors():
        if folder.is_relative_to(INSTALLED):
            raise SetUpError(f"{named} is inside raftlab's own folder; name a folder outside it, such as ../lab")
        if not (is_lab(folder) or _is_free(folder)):
            raise SetUpError(f"{named} is neither empty nor a lab; name a folder that is empty or does not exist yet")
        environment.set_up(lambda: printed.append(_write_lab(named, environment)))
    print(printed[0], end="")


def _write_lab(named: Path, environment: Environment) -> str:
    """Writes or updates the lab, and installs it. Returns what `tester` has printed."""
    folder, python = named.resolve(), environment.python
    packed = INSTALLED / "tester" / "material"
    project = packed if packed.is_dir() else INSTALLED
    needed = run(python, "-I", "-c", _DEPENDENCIES, project / "pyproject.toml").splitlines()
    environment.pip_install("-c", project / "constraints.txt", *needed)
    # Only the `tester` process gets the project on its path. Otherwise pip would consider the project installed.
    tester = f"import sys; sys.path.insert(0, {str(INSTALLED)!r}); from tester.cli import main; main()"
    command = python, "-I", "-X", "utf8", "-c", tester
    # In another lab, `tester update` would exchange files with that lab.
    printed = run(*command, "update", folder=folder) if is_lab(folder) else run(*command, "new", "--", named)
    wheel = newest_wheel(map(str, (folder / WHEELS).glob("*.whl")))
    environment.pip_install("--no-deps", wheel)
    return printed


if __name__ == "__main__":
    main()
