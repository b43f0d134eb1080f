"""What the lab assumes of Classroom 50: its download, its roster, and its autograder.

    ds-2a_submissions_2026_10_02_T_08_30_00/ds-2a-zoe     a repository: the classroom, the assignment, the account

A repository's name joins the classroom, the assignment and the student's account with hyphens. All three may contain
hyphens themselves, so the lab uses the name of the download's folder to find where the account begins. If that folder
is renamed, the whole name of the repository is used, and a student then has a different name in each assignment.

`tester.course.check.classroom50_result` writes the points in Classroom 50's format.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable
from itertools import takewhile
from pathlib import Path

from labrpc.analysis.replay.recorded_inbox import this_python
from labrpc.errors import UsageError
from raftlab.find_python import OLDEST
from tester.course.submission.submission_names import alike
from tester.instructor.platforms import github
from tester.instructor.platforms.owner import Owner
from tester.instructor.spreadsheets.safe_text import plain
from tester.instructor.spreadsheets.spreadsheet import SheetRow

ROSTER = frozenset(("username", "first name", "last name"))
"""The columns by which Classroom 50's roster.csv and scores.csv are recognised."""


def names_in_roster(rows: Iterable[SheetRow]) -> dict[str, str]:
    """Maps each account, without case and accents, to the student's name.

    If two students have the same name, each gets the account appended: `Wei Li (wli2)`.

    Raises:
        UsageError: an account has two names.
    """
    names: dict[str, str] = {}
    for row in rows:
        account, name = (
            alike(row.first(["username"])),
            f"{row.first(['first name'])} {row.first(['last name'])}".strip(),
        )
        if account and name and names.setdefault(account, name) != name:
            raise UsageError(
                f"{row.where}: this line assigns the account {account} to {name}, but an earlier line assigns that "
                f"account to {names[account]}; remove the wrong line"
            )
    all_names = [alike(name) for name in names.values()]
    return {
        account: name if all_names.count(alike(name)) == 1 else f"{name} ({account})" for account, name in names.items()
    }


def ids_in_roster(row: SheetRow) -> tuple[tuple[str, str], ...]:
    """Returns (kind, value) for each id in a row of the roster.

    The kinds are not named after the columns, because a student's `username` and `email` on GitHub often differ from
    those in a gradebook, which is no contradiction.
    """
    kinds = {"username": "github username", "email": "Classroom 50's address", "github id": github.ID}
    return tuple((kind, alike(row.cells[column])) for column, kind in kinds.items() if row.cells.get(column))


def all_new(names: Collection[str], earlier: Collection[str]) -> list[str]:
    """Returns a warning if a download has no student in common with earlier gradings, or else [].

    Probably the students are the same, and only their names in the download have changed.

    Args:
        names: the roster keys of the students in the download.
        earlier: the roster keys of the students who were graded before.
    """
    endings = {name.rpartition("-")[2] for name in earlier}
    is_like_one = any(name.rpartition("-")[2] in endings for name in names)
    if not earlier or not set(names).isdisjoint(earlier) or not (len(names) > 1 or is_like_one):
        return []
    words = zip(*(name.split("-")[:-1] for name in names), strict=False)
    assignment = "-".join(column[0] for column in takewhile(lambda column: len(set(column)) == 1, words))
    return [
        plain(
            f"none of these submissions' names occurs in earlier results, so, for example, {min(names)} and "
            f"{min(earlier)} count as two students"
        )
        + (
            "; if these are the same students, match their names, and grade each part again with --only; to match the "
            "names, use --names, or put each download in a "
        )
        + f"folder named after the common prefix of its repositories: {plain(assignment) or 'ASSIGNMENT'}-submissions"
    ]


def owners_in(names: Iterable[str], folder: str) -> dict[str, Owner]:
    return github.owners_in(names, folder, r"_submissions_\d{4}_\d\d_\d\d_T_\d\d_\d\d_\d\d")


_AUTOGRADER = '''\
"""Grades a submission as `tester check` does. Classroom 50 runs this in the student's repository."""

import glob
import os
import shutil
import subprocess
import sys
import tempfile

OPTIONS = {options}
MINUTES = {minutes}
VERSION = "{python}"


def stop(reason):
    print("::error::" + reason, flush=True)  # GitHub shows such a line on the page of the run
    sys.exit(2)


def find_python():
    """Returns the course's Python. A hosted runner has it in its tool cache, whatever the assignment's setting is."""
    if sys.version.startswith(VERSION + "."):
        return sys.executable
    tool_cache = glob.escape(os.environ.get("RUNNER_TOOL_CACHE", "/opt/hostedtoolcache"))
    cached = glob.glob(f"{{tool_cache}}/Python/{{VERSION}}.*/*/bin/python{{VERSION}}")
    for python in filter(None, [shutil.which("python" + VERSION), *sorted(cached)]):
        try:
            subprocess.run([python, "-I", "-c", "import ensurepip"], capture_output=True, check=True)
        except (OSError, subprocess.CalledProcessError):
            continue
        return python
    if sys.version_info >= {oldest}:
        return sys.executable  # `tester check` says that this is not the course's version
    stop(
        f"this runner has no Python {{VERSION}}, so the instructor must type {{VERSION}} as the assignment's Python "
        "under Advanced settings in Classroom 50"
    )


def install(folder):
    """Installs the lab in a new environment; returns its Python."""
    python = folder + "/bin/python"
    try:
        subprocess.run([find_python(), "-I", "-m", "venv", folder], check=True)
        subprocess.run([python, "-I", "-m", "pip", "install", "-q", "-c", "constraints.txt", "-e", "."], check=True)
    except subprocess.CalledProcessError:
        stop("the lab cannot be installed (see the error above); commit all its files, including .harness/")
    return python


def grade(python):
    """Writes result.json; returns 0, or another exit code if there are no points to report."""
    with subprocess.Popen([python, "-m", "tester", "check", "--github", *OPTIONS]) as check:
        try:
            check.wait(MINUTES * 60)
        except subprocess.TimeoutExpired:
            check.terminate()
    # There are points to report also if some are lost (1) or the time is over (130).
    return 0 if check.returncode in (0, 1, 130) else check.returncode


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as environment:
        sys.exit(grade(install(environment)))
'''


def write_autograder(out: Path, check: github.PushCheck, *, minutes: int, force: bool) -> Path:
    """Writes Classroom 50's autograder.py into the folder `out`, and returns the file's path.

    Raises:
        UsageError: a different autograder.py exists and `force` is False.
    """
    python = check.python or this_python()
    text = _AUTOGRADER.format(options=json.dumps(check.options), minutes=minutes, python=python, oldest=OLDEST)
    return github.write_new(out / "autograder.py", text, force)
