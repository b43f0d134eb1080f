"""`python -m raftlab.new DIR`, or `make lab`: creates a lab without the solution, in its own virtual environment.

    DIR/.venv with the dependencies --> tester new DIR --> the students' wheel is installed in DIR/.venv

If DIR is a lab already, it is updated. This module needs only the standard library, so it runs in a fresh clone.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NoReturn

from raftlab.labs import INSTALLED, WHEELS, is_lab

__all__ = ["ENVIRONMENT", "is_free", "main"]

ENVIRONMENT = ".venv"


def is_free(folder: Path) -> bool:
    """Whether a new lab may be written into `folder`: it is missing, or has only `.venv`, `.git` or `.DS_Store`."""
    return not folder.exists() or (folder.is_dir() and {*os.listdir(folder)} <= {ENVIRONMENT, ".git", ".DS_Store"})


def main() -> None:
    """Creates or updates the lab. Exits with code 2 if that fails."""
    parser = argparse.ArgumentParser(prog="python -m raftlab.new", description="Make a lab and its environment.")
    parser.add_argument("folder", metavar="DIR", type=Path, help="a new folder, or a lab to update")
    named = parser.parse_args().folder.expanduser()
    folder = named.resolve()
    if sys.version_info < (3, 11):  # noqa: UP036  # nothing has checked it yet
        _stop(f"the lab needs Python 3.11 or newer, and {sys.executable} is older; run this with a newer one")
    if folder.is_relative_to(INSTALLED):
        _stop(f"{named} is inside the project; name a folder outside it, such as ../lab")
    if not (is_lab(folder) or is_free(folder)):
        _stop(f"{named} is neither empty nor a lab; name a folder that is empty, or not there yet")

    print(f"setting up {named / ENVIRONMENT}", flush=True)
    python = _environment(folder / ENVIRONMENT)
    # Only the `tester` process gets the project on its path. Otherwise pip would consider the project installed.
    tester = f"import sys; sys.path.insert(0, {str(INSTALLED)!r}); from tester.cli import main; main()"
    printed = _run(python, "-I", "-X", "utf8", "-c", tester, "update" if is_lab(folder) else "new", "--", named)
    wheels = [*(folder / WHEELS).glob("*.whl")]  # a whole tree has none, and installs itself
    _run(python, "-I", "-m", "pip", "install", "--no-deps", *(wheels or ["-e", str(folder)]))
    (folder / ENVIRONMENT / "ready").touch()  # for the lab's Makefile
    print(printed, end="")


def _environment(place: Path) -> Path:
    """Creates a virtual environment with the harness's dependencies, and returns the path of its Python."""
    import tomllib  # imported late, so that an older Python reaches the version check

    commands = place / ("Scripts" if os.name == "nt" else "bin")
    python = commands / ("python.exe" if os.name == "nt" else "python")
    if not (python.exists() and shutil.which("pip", path=commands)):
        _run(sys.executable, "-I", "-m", "venv", place)
    packed = INSTALLED / "tester" / "material"
    project = packed if packed.is_dir() else INSTALLED
    needed = tomllib.loads((project / "pyproject.toml").read_text(encoding="utf-8"))["project"]["dependencies"]
    _run(python, "-I", "-m", "pip", "install", "-c", project / "constraints.txt", *needed)
    return python


def _run(*command: str | Path) -> str:
    """Returns the command's output. If the command fails, shows its output and exits."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace")
    if done.returncode != 0:
        print(done.stdout.rstrip(), file=sys.stderr)
        _stop("the lab is not ready; fix the error above, and run the same command again")
    return done.stdout


def _stop(reason: str) -> NoReturn:
    print(f"raftlab: {reason}", file=sys.stderr)
    sys.exit(2)


if __name__ == "__main__":
    main()
