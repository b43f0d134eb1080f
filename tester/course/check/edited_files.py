"""Finds the tests and rules in a student's lab that differ from the release, and says how to restore them.

`tester check` uses the lab's copies of these files, but the instructor's autograder never does.
"""

from __future__ import annotations

import hashlib
import subprocess
from collections.abc import Collection
from pathlib import Path

from raftlab.labs import HARNESS, is_small_lab
from tester.base.course_parts import FILE, released_files
from tester.base.material import LABS
from tester.base.shell_words import command_line, relative
from tester.parts import part_of

__all__ = ["edited_files"]

_MOST_COMMITS = 50
_MOST_SEARCHES = 10
"""The history of git is searched for at most this many files, because each search starts several processes."""


def edited_files(lab: Path, parts: Collection[str], course: Path | None) -> dict[str, str]:
    """Finds the released files that decide the points of `parts`, and that were changed or deleted in `lab`.

    Maps the path of each file to a sentence that says how to restore it. Returns {} if `lab` is not a release.

    Args:
        course: the course file that is used. The lab's own course.toml counts only if it is that file.
    """
    has_other_rules = course is not None and course.resolve() != (lab / FILE).resolve()
    edited = [
        (path, digest)
        for path, digest in sorted((released_files(lab) or {}).items())
        if digest and (_is_graded_code(path, parts) or (path == FILE and not has_other_rules))
        if not ((lab / path).is_file() and _has_hash((lab / path).read_bytes(), digest))
    ]
    return {
        relative(lab / path): _advice(lab, path, _commit_with(lab, path, digest) if number < _MOST_SEARCHES else "")
        for number, (path, digest) in enumerate(edited)
    }


def _is_graded_code(path: str, parts: Collection[str]) -> bool:
    is_test = path.startswith(f"{LABS}/") and part_of(path) in ("", *parts)
    return is_test or (path.partition("/")[0] in HARNESS and path.endswith(".py"))


def _has_hash(content: bytes, digest: str) -> bool:
    """Whether `content` has the SHA-256 `digest`, apart from line ends that Windows has changed."""
    return any(hashlib.sha256(form).hexdigest() == digest for form in (content, content.replace(b"\r\n", b"\n")))


def _advice(lab: Path, path: str, commit: str) -> str:
    is_there, place = (lab / path).exists(), relative(lab)
    if commit:
        elsewhere = [] if place == "." else ["-C", place]
        remedy = f"run: {command_line(['git', *elsewhere, 'restore', '--source', commit, path])}"
    elif is_small_lab(lab):
        update = command_line(["tester", "update", *[place] * (place != "."), "--restore"])
        remedy = f"{'delete the file, and then ' * is_there}run: {update}"
    else:
        remedy = "copy the file from the lab that your course handed out"
    if is_there:
        return f"{relative(lab / path)} differs from the released file; to discard the changes, {remedy}"
    return f"{relative(lab / path)} was released with the lab, but is missing; to restore it, {remedy}"


def _commit_with(lab: Path, path: str, digest: str) -> str:
    """Returns a commit in which the file is as it was released, or "". The student may have committed the edit."""
    commits = _git(lab, "log", f"-{_MOST_COMMITS}", "--format=%h", "--", path).decode(errors="replace").split()
    return next((commit for commit in commits if _has_hash(_git(lab, "show", f"{commit}:./{path}"), digest)), "")


def _git(lab: Path, *arguments: str) -> bytes:
    try:
        return subprocess.run(["git", *arguments], cwd=lab, capture_output=True, check=False).stdout
    except OSError:  # git is not installed
        return b""
