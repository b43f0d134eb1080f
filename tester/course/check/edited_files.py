"""Finds the tests and rules in a student's lab that differ from the release, and the released versions of them.

`tester check` uses the lab's copies of these files, but the instructor's autograder never does.
"""

from __future__ import annotations

import subprocess
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from raftlab.labs import is_lab, lab_above
from tester.base.course_parts import FILE
from tester.base.material import HARNESS_ROOT, place_of
from tester.base.shell_words import command_line, relative
from tester.base.text import some
from tester.course.update.content_hash import decides_points
from tester.course.update.marker import Marker, marker_in
from tester.course.update.released_copies import copy_in
from tester.parts import is_among

_MOST_COMMITS = 50
_MOST_SEARCHES = 10
"""For a warning, the history of git is searched for at most this many files, because each search starts processes."""


def edited_files(lab: Path, parts: Collection[str] = (), course: Path | None = None) -> list[str]:
    """Returns the released files that decide points, and that were changed or deleted in `lab`, by their paths there.

    Formatting is not a change. Returns [] if `lab` is not a release.

    Args:
        parts: the parts whose tests count. If it is empty, all tests count.
        course: the course file that is used. The lab's own course.toml counts only if it is that file.
    """
    marker = marker_in(lab)
    if marker is None or not is_lab(lab):
        return []
    has_other_rules = course is not None and course.resolve() != (lab / FILE).resolve()
    return [
        path
        for path, digest in sorted(marker.files.items())
        if digest and decides_points(path) and not (path == FILE and has_other_rules)
        if is_among(path, parts)
        if not ((lab / path).is_file() and marker.matches(path, (lab / path).read_bytes()))
    ]


def edits_warning(lab: Path, edited: Sequence[str]) -> list[str]:
    """Returns one warning that names the `edited` files and the command that restores them, or [] without any."""
    if not edited or (marker := marker_in(lab)) is None:
        return []
    if all(released_version(lab, marker, path) is not None for path in edited[:_MOST_SEARCHES]):
        remedy = f"run: {command_line(['tester', 'restore', *{relative(lab)} - {'.'}])}"
    else:
        remedy = from_a_fresh_copy(lab)
    files, verb = some([relative(lab / path) for path in edited]), "differs" if len(edited) == 1 else "differ"
    return [f"{files} {verb} from what your course released; to restore your lab, {remedy}"]


def from_a_fresh_copy(lab: Path) -> str:
    """Returns the remedy for a lab whose released files are not on this machine."""
    command = command_line(["python", "-m", "tester", "restore", str(lab.resolve())])
    return f"go to a fresh copy of the lab that your course handed out, and run: {command}"


def released_version(lab: Path, marker: Marker, path: str) -> bytes | None:
    """Returns the released content of a file, from the harness, the last update or the history of git, or None."""
    return next((content for content in _versions(lab, path) if marker.matches(path, content)), None)


def _versions(lab: Path, path: str) -> Iterator[bytes]:
    for root in filter(None, (lab_above(Path.cwd()), HARNESS_ROOT)):  # a fresh copy of the lab, or the full package
        if (own := place_of(root, path)).is_file():
            yield own.read_bytes()
    if (copy := copy_in(lab, path)) is not None:
        yield copy
    # The student may have committed the edit.
    for commit in _git(lab, "log", f"-{_MOST_COMMITS}", "--format=%h", "--", path).decode(errors="replace").split():
        yield _git(lab, "show", f"{commit}:./{path}")


def _git(lab: Path, *arguments: str) -> bytes:
    try:
        return subprocess.run(["git", *arguments], cwd=lab, capture_output=True, check=False).stdout
    except OSError:  # git is not installed
        return b""
