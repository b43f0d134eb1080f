"""Creates a course's secret, from which the hidden seeds are derived, when the course releases its lab."""

from __future__ import annotations

import os
import secrets
from pathlib import Path

from rich.console import Console

from labrpc.errors import UsageError
from raftlab.labs import MARKER
from tester.base.material import is_packed
from tester.course.commands import say, warn
from tester.course.runs.grades_database import FILE as GRADES
from tester.instructor.instructor_table import InstructorTable, path_in

__all__ = ["check_secret", "create_secret"]


def create_secret(console: Console, course: Path, lab: Path) -> None:
    """Creates the secret at its default path, unless the course has a secret or names another source of seeds.

    The lab does not need the secret, so whatever prevents its creation is only a warning.
    """
    path = InstructorTable(course).default("hidden_seed_file")
    if path is None or os.path.lexists(path) or _is_handed_out(path, lab):
        return
    if reason := _why_no_new_secret(course):
        warn(console, f"there is no secret in {path}, and none was created, because {reason}")
        return
    try:
        _write(path)
    except OSError as error:
        warn(console, f"cannot create the secret {path}: {error.strerror}; you need a secret to grade")
        return
    say(console, f"{path}: a new secret, from which the seeds for grading are derived; keep it private, and back it up")


def check_secret(course: Path, path: Path) -> None:
    """Raises `UsageError` if there is no secret at `path`, which is the default path of the course's secret."""
    if not path.exists():
        remedy = _why_no_new_secret(course) or "run `tester release`, which creates it, or give --hidden-seed-file FILE"
        raise UsageError(f"there is no secret in {path}; {remedy}")


def _why_no_new_secret(course: Path) -> str:
    """Returns the reason why a new secret would change the seeds in the middle of a semester, or ""."""
    results = path_in(course, "results")
    for used in (results and results / GRADES, course.parent / "autograder.zip"):
        if used and used.exists():
            return f"grading has begun with {used}; restore the secret, or name its file with `hidden_seed_file`"
    return ""


def _is_handed_out(path: Path, lab: Path) -> bool:
    """Whether a file at `path` would lie in a students' lab, or among the files of the installed raftlab."""
    return path.resolve().is_relative_to(lab.resolve()) or (path.parent / MARKER).exists() or is_packed(path)


def _write(path: Path) -> None:
    # O_EXCL never replaces a file or follows a link. With the mode given here, others cannot read it at any moment.
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    try:
        with os.fdopen(descriptor, "w", encoding="ascii") as file:
            file.write(f"{secrets.token_hex()}\n")
    except OSError:  # an empty file would never be replaced
        path.unlink()
        raise
