"""Reads one untrusted submission, in a child process with limits on time and memory."""

from __future__ import annotations

import hashlib
import shutil
from collections.abc import Callable, Collection, Mapping
from pathlib import Path
from typing import Any

from tester.course.submission.folders_and_archives import (
    FolderSource,
    Refused,
    SubmissionSource,
)
from tester.course.submission.git_repositories import GitSource
from tester.course.submission.given_files import completed, given_paths, own_files
from tester.course.submission.graded_files import (
    NothingToGrade,
    files_of,
    one_line,
)
from tester.course.submission.imported_modules import imported_modules, module_of
from tester.course.submission.limited_process import apart
from tester.course.submission.skeleton import skeleton
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import readable, safe_name
from tester.parts import packages_of

__all__ = ["differing_files", "digest_of", "in_child", "read_files", "result_of", "take_folder", "uncommitted"]


def take_folder(folder: Path, *, parts: Collection[str] = (), without: Path | None = None) -> Submission | Refusal:
    """Reads the files that are in `folder` now. In a git repository, that is the working tree, not the last commit.

    Args:
        without: a file at the top of `folder` that is ignored.
    """
    ignored = without.name if without is not None and without.resolve().parent == folder.resolve() else ""
    return _read(folder.resolve().name, lambda: FolderSource(folder, ignored), parts)


def uncommitted(folder: Path, submission: Submission, parts: Collection[str]) -> list[str]:
    """Returns the graded files in `folder` that differ from its last commit, or [] if it has no gradable commit."""
    if not ((folder / ".git").is_dir() and shutil.which("git")):
        return []
    committed = _read(folder.name, lambda: GitSource(folder / ".git"), parts)
    return differing_files(committed, submission)


def digest_of(files: Mapping[str, bytes]) -> str:
    """Hashes the paths and contents of a submission's files with SHA-256."""
    digest = hashlib.sha256()
    for path, content in sorted(files.items()):
        for part in (path.encode(), content):
            digest.update(len(part).to_bytes(8, "big"))
            digest.update(part)
    return digest.hexdigest()


def differing_files(first: Submission | Refusal, second: Submission | Refusal) -> list[str]:
    if isinstance(first, Refusal) or isinstance(second, Refusal):
        return []
    return sorted({path for path, _ in own_files(first.files).items() ^ own_files(second.files).items()})


def in_child(look: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    """Calls `look` in a child process. Returns its result, or {"refused": reason} on `Refused` or an exceeded limit."""
    try:
        return dict(apart(look))
    except Refused as error:
        return {"refused": str(error)}


def read_files(make_source: Callable[[], SubmissionSource], parts: Collection[str]) -> dict[str, Any]:
    """Reads one submission; returns plain data, which `result_of` turns into a `Submission` in the parent process."""
    try:
        source = make_source()
        files, left_out, notes = files_of(source, parts)
        committed_at = source.changed_at(_used(files, parts)) if isinstance(source, GitSource) else None
        files = completed(files, skeleton())
        needed = {package for part in parts for package in packages_of(part)} & {path.split("/")[0] for path in files}
        if added := [path for path in given_paths(files) if path.partition("/")[0] in needed]:
            notes.append(f"not in the submission, so taken from the skeleton: {', '.join(added)}")
        return {"files": files, "left_out": left_out, "notes": notes, "committed_at": committed_at}
    except NothingToGrade as error:
        return {"refused": one_line(str(error)), "nothing": True}
    except Refused as error:
        return {"refused": one_line(str(error))}


def _used(files: Mapping[str, bytes], parts: Collection[str]) -> list[str]:
    """Returns the files that the graded parts may use. Only their dates count, so work on a later part is not late."""
    packages = {package for part in parts for package in packages_of(part)}
    modules = imported_modules(packages, files)
    return [path for path in files if not parts or path.partition("/")[0] in packages or module_of(path) in modules]


def _original(name: str) -> str:
    return "" if safe_name(name) == name else readable(name)


def _read(name: str, make_source: Callable[[], SubmissionSource], parts: Collection[str]) -> Submission | Refusal:
    return result_of(name, in_child(lambda: read_files(make_source, parts)))


def result_of(name: str, found: dict[str, Any]) -> Submission | Refusal:
    """Turns the plain data from `read_files` into the submission called `name`, or into its refusal."""
    if "refused" in found:
        return Refusal(safe_name(name), one_line(found["refused"]), _original(name))
    files, left_out, notes = found["files"], tuple(found["left_out"]), tuple(found["notes"])
    return Submission(safe_name(name), digest_of(files), files, left_out, notes, original=_original(name))
