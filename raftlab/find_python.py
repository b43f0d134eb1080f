"""Finds a Python that the lab can run on. This module itself runs on Python 3.9.

The order is: the running Python, each folder of PATH, and then the folders in which installers put a Python without
adding it to PATH. A candidate counts only if it starts, so a dead link or an empty shim of pyenv does no harm.
"""

from __future__ import annotations

import glob
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

OLDEST = (3, 15)

_DOWNLOADS = "https://www.python.org/downloads/"

_NAME = re.compile(r"python(?:3(?:\.(\d+))?)?(?:\.exe)?", re.IGNORECASE)

_USUAL_FOLDERS = {
    "darwin": [
        "/opt/homebrew/bin",
        "/usr/local/bin",
        "/Library/Frameworks/Python.framework/Versions/*/bin",
        "/opt/local/bin",
    ],
    "win32": [
        "$LOCALAPPDATA/Programs/Python/Python3*",
        "$LOCALAPPDATA/Python/*",
        "$ProgramFiles/Python3*",
        "$APPDATA/uv/python/*",
    ],
}
_OF_UV = ["~/.local/bin", "~/.local/share/uv/python/*/bin"]

_DESCRIBE = """
import importlib.util, json, sys
print(json.dumps([
    getattr(sys, "_base_executable", sys.executable), sys.prefix, sys.version_info[:2],
    sys.implementation.name == "cpython", importlib.util.find_spec("ensurepip") is not None,
]))
"""


class SetUpError(Exception):
    """The set-up cannot go on. The message says what to do."""


@dataclass(frozen=True)
class Python:
    """What a Python reports about itself.

    Attributes:
        base: its executable outside any virtual environment.
        prefix: its virtual environment, or else its installation.
        has_ensurepip: False on Debian and Ubuntu without the package python3-venv.
    """

    base: str
    prefix: str
    version: tuple[int, int]
    is_cpython: bool
    has_ensurepip: bool

    @property
    def short_version(self) -> str:
        return f"{self.version[0]}.{self.version[1]}"

    @property
    def runs_the_lab(self) -> bool:
        return self.is_cpython and self.version >= OLDEST


def output_of(*command: str | Path) -> str | None:
    """Returns what a short command prints, or None if it does not start, fails or hangs."""
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=True, timeout=120)
    except (OSError, subprocess.SubprocessError):
        return None
    return done.stdout.decode(errors="replace")


def examine(executable: str | Path) -> Python | None:
    """Starts `executable`. Returns None if it is not a working Python 3."""
    try:
        printed = output_of(executable, "-I", "-c", _DESCRIBE) or ""
        base, prefix, (major, minor), is_cpython, has_ensurepip = json.loads(printed.splitlines()[-1])
    except (IndexError, TypeError, ValueError):
        return None
    return Python(base, prefix, (major, minor), is_cpython, has_ensurepip)


def find_python(*, only_this: bool = False) -> Python:
    """Returns the first Python that runs the lab and can make an environment. `only_this` tries only the running one.

    Raises:
        SetUpError: there is none. The message has two lines: what is needed, and where to get it.
    """
    without_venv = None
    for executable in _candidates(only_this):
        python = examine(executable)
        if python is not None and python.runs_the_lab:
            if python.has_ensurepip:
                return python
            without_venv = without_venv or python
    if without_venv is not None:
        raise SetUpError(
            f"{without_venv.base} cannot make an environment, because it lacks the module ensurepip\n"
            f"on Debian and Ubuntu, run `sudo apt install python3.{without_venv.version[1]}-venv` and try again"
        )
    needed = f"the lab needs Python {OLDEST[0]}.{OLDEST[1]} or newer"
    found = f"{sys.executable} is {sys.version_info[0]}.{sys.version_info[1]}"
    if only_this:
        again = "run this again with it"
    else:
        found += ", and no newer one was found"
        again = "run this again"
    raise SetUpError(f"{needed}, but {found}\n{how_to_install(f'{OLDEST[0]}.{OLDEST[1]}')}, then {again}")


def how_to_install(version: str) -> str:
    """Says how to install Python `version`, such as "3.15", in a place where this module finds it."""
    if shutil.which("uv"):
        return f"install Python {version} with `uv python install {version}`"
    if sys.platform == "darwin":
        return f"install Python {version} from {_DOWNLOADS} or with `brew install python@{version}`"
    if sys.platform == "win32":
        return f"install Python {version} from {_DOWNLOADS}"
    # A distribution has few versions, python.org has only source code for Linux, and Debian's pip installs nothing.
    get_pipx = "" if shutil.which("pipx") else " (on Debian and Ubuntu, first run `sudo apt install pipx`)"
    return f"install Python {version} with `pipx run uv python install {version}`{get_pipx}"


def find_version(version: str) -> Python | None:
    """Returns the first Python that has `version`, such as "3.15", and can make an environment, or None."""
    for python in filter(None, map(examine, _candidates(only_this=False))):
        if python.short_version == version and python.runs_the_lab and python.has_ensurepip:
            return python
    return None


def _candidates(only_this: bool) -> Iterator[str]:
    if sys.version_info >= OLDEST:
        yield sys.executable
    if only_this:
        return
    path = [folder for folder in os.get_exec_path() if os.path.isabs(folder)]
    for folder in path:
        yield from _pythons_in(folder)
    if os.name == "nt":  # the launcher knows the Pythons of the registry
        yield from re.findall(r"[A-Za-z]:\\.*\.exe", output_of("py", "-0p") or "")
    # The shims of pyenv start only the version that is selected.
    patterns = [f"{glob.escape(folder)}/../versions/*/bin" for folder in path if Path(folder).name == "shims"]
    for pattern in (*patterns, *_USUAL_FOLDERS.get(sys.platform, ()), *_OF_UV):
        for folder in sorted(glob.glob(os.path.expanduser(os.path.expandvars(pattern)))):
            yield from _pythons_in(folder)


def _pythons_in(folder: str) -> list[str]:
    """Returns the folder's default Python, and then the others from old to new: the newest may lack binary packages."""
    try:
        names = [match for name in os.listdir(folder) if (match := _NAME.fullmatch(name))]
    except OSError:
        return []
    versions = sorted((int(match[1] or 0), match[0]) for match in names)
    return [os.path.join(folder, name) for minor, name in versions if not 0 < minor < OLDEST[1]]
