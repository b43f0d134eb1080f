"""Creates a course's secret, from which the hidden seeds are derived, and sees to it that there is no second one.

Git ignores the secret, but takes its fingerprint. So a clone knows that the course has a secret, and which one.
Git also ignores the course's other private files, whichever release has created them.
"""

from __future__ import annotations

import contextlib
import os
import secrets
from collections.abc import Collection
from pathlib import Path

from rich.console import Console

from labrpc.errors import UsageError
from raftlab.handed_in import REPLAYED, SOURCES
from raftlab.labs import MARKER
from tester.base.course_parts import FILE
from tester.base.material import is_packed
from tester.base.stored_files import decoded
from tester.base.text import listed
from tester.course.commands import say, warn
from tester.course.grading.grades_database import FILE as GRADES
from tester.course.grading.passed_runs import FILE as PASSED_RUNS
from tester.course.settings.course_file import Course
from tester.course.settings.seeds import read_secret
from tester.course.update.marker import marker_in
from tester.instructor.course_folder.git_ignore import GITIGNORE, ignore_file, ignore_in

WORK = ".raftlab-work"
"""The name of the workers' scratch folder in --out.

The folder is deleted after the grading, so its name must not clash with a folder of the user's.
"""
_RESULTS = (
    "grades*.sqlite*", "grades.lock", f"{PASSED_RUNS}*", "class.csv", "class.xlsx", "class.json", "students.csv",
    "index.html", "made.json", "made.log", "submissions", "results-json", "kept-edits", REPLAYED, SOURCES, WORK,
    "similar-code",
)  # fmt: skip
"""What git must ignore in --out. That folder may also have files of the user's, so `*` would be too much."""
_OUTPUTS = ("autograder.zip", "[0-9][A-Z]/upload.*", "[0-9][A-Z]/upload-before*")
_FINGERPRINT = "seeds.fingerprint"


def create_secret(console: Console, course: Course, lab: Path) -> None:
    """Creates the secret at its default path, unless the course has a secret or names another source of seeds.

    Call it before `lab` is written. The lab does not need the secret, so any obstacle is only a warning.
    """
    path = course.instructor.place("hidden_seed_file")
    if path is None or _is_handed_out(path, lab) or os.path.lexists(path):
        return
    if path != course.instructor.default("hidden_seed_file"):
        return
    if signs := _signs_of_a_secret(course, lab):
        warn(console, _secret_is_elsewhere(path, signs))
        return
    try:
        _write(path)
    except OSError as error:
        warn(console, f"cannot create the secret {path}: {error.strerror}; you need a secret to grade")
        return
    say(console, f"{path}: a new secret, from which the seeds for grading are derived; keep it private, and back it up")
    guard_secret(console, course.path, path)


def keep_private(
    console: Console, course: Course, *, results: Path | None = None, besides: Collection[Path] = ()
) -> None:
    """Makes git ignore the course's secret, results, autograder and uploads, as far as they exist.

    Args:
        course: `NO_COURSE` stands for the course in the current folder, if there is one. Its file may then be a
            student's, so it is not read, and only the usual paths are tried.
        results: a further folder of results.
        besides: the paths that the command itself protects.
    """
    secret, folders, outputs = None, [results], []
    file = course.path or Path(FILE)
    if file.is_file() and not (file.parent / MARKER).exists():  # a lab's .gitignore is one of its released files
        secret = course.instructor.place("hidden_seed_file") if course.path else Path("secret")
        folders += [course.instructor.place("results"), *(path.parent for path in file.parent.glob(f"*/{GRADES}"))]
        outputs = sorted(path for pattern in _OUTPUTS for path in file.parent.glob(pattern))
    done = {path.resolve() for path in besides}
    if secret and secret.is_file() and secret.resolve() not in done:
        guard_secret(console, file, secret)
    for folder in folders:
        if folder and (folder / GRADES).is_file() and folder.resolve() not in done:
            done.add(folder.resolve())
            ignore_results(console, folder)
    for output in outputs:
        if output.resolve() not in done:
            ignore_file(console, output, file)


def ignore_results(console: Console, folder: Path) -> None:
    patterns = _RESULTS if (folder / GITIGNORE).exists() else (*_RESULTS, GITIGNORE)
    ignore_in(console, folder, patterns, "the results")


def guard_secret(console: Console, course_file: Path | None, path: Path) -> None:
    """Keeps the secret at `path` out of git. If it is the course's file `secret`, checks that it has not changed."""
    ignore_file(console, path, course_file)
    if course_file is None or path.resolve() != (course_file.parent / "secret").resolve() or is_packed(path):
        return
    record = course_file.parent / _FINGERPRINT
    # The course's folder may be read-only, and the commands that need the secret say what is wrong with it.
    with contextlib.suppress(OSError, UsageError):
        fingerprint = read_secret(path).fingerprint
        if not record.exists():
            record.write_text(f"{fingerprint}\n", encoding="ascii")
            say(console, f"{record}: tells copies of this folder that the course has a secret; you may commit it")
        elif fingerprint.encode() not in record.read_bytes():
            warn(
                console,
                f"{path} differs from the course's original secret, so it gives other seeds; restore the original, or "
                f"delete {record} if a new semester begins",
            )


def check_secret(course: Course, path: Path, *, is_default: bool) -> None:
    """Raises `UsageError` if there is no secret at `path`, and there is more to say than that the file is missing."""
    if path.exists():
        return
    if signs := _signs_of_a_secret(course):
        raise UsageError(_secret_is_elsewhere(path, signs))
    if is_default:
        raise UsageError(
            f"there is no secret in {path}; if the course already has one, copy it here or give --hidden-seed-file "
            "FILE; in a new course, run `tester release`, which creates it"
        )


def secret_text(course: Course) -> str:
    """Returns the course's secret, or "" if there is no valid secret that is text."""
    path = course.instructor.place("hidden_seed_file")
    if path is None or not path.is_file():
        return ""
    try:
        read_secret(path)
        return decoded(path.read_bytes()).strip()
    except UsageError, UnicodeDecodeError:
        return ""


def _signs_of_a_secret(course: Course, lab: Path | None = None) -> list[str]:
    """Returns the paths that show that the course has a secret. `lab` is a further place where its lab may be."""
    results = course.instructor.place("results")
    files = (course.folder / _FINGERPRINT, results and results / GRADES, course.folder / "autograder.zip")
    signs = [file for file in files if file and file.exists()]
    if course.instructor.default("hidden_seed_file"):  # otherwise, a release creates no secret
        signs += [folder for folder in (course.instructor.place("lab"), lab) if folder and _came_with_a_secret(folder)]
    return [*dict.fromkeys(map(str, signs))]


def _came_with_a_secret(lab: Path) -> bool:
    """Whether `lab` was released for a course. Such a release creates the course's secret."""
    marker = marker_in(lab)
    return marker is not None and FILE in marker.files


def _secret_is_elsewhere(path: Path, signs: list[str]) -> str:
    return (
        f"the file {path} is missing, but the course already has a secret, which belongs to {listed(signs)}; restore "
        "the secret from the course's original folder or a backup, because a second one would give other seeds (for "
        "a new semester, see docs/teaching/course.md)"
    )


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
