"""Reads one untrusted hand-in, in child processes with limits on time and memory. Checks and gradings both use it.

The first of these that exists is the submission:

1. packages at the top or one folder down (`graded_files`),
2. in a folder, an archive that has such packages,
3. untidy work with only one reading (`untidy_work`, `one_of_several`). It gets a note.
"""

from __future__ import annotations

import hashlib
import os
import shutil
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from raftlab.handed_in import ARCHIVES
from tester.course.submission.folders_and_archives import (
    MOST_ARCHIVE,
    FileType,
    FolderSource,
    Member,
    Refused,
    SubmissionSource,
    archive_source,
    is_archive,
    plain_name,
)
from tester.course.submission.git_repositories import GitSource
from tester.course.submission.given_files import completed, given_paths, own_files
from tester.course.submission.graded_files import OTHER_ARCHIVES, files_of, one_line
from tester.course.submission.imported_modules import imported_modules, module_of
from tester.course.submission.limited_process import apart
from tester.course.submission.member_paths import is_passed_over, plain_path
from tester.course.submission.one_of_several import choose
from tester.course.submission.package_root import NothingToGrade
from tester.course.submission.skeleton import skeleton
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import readable, safe_name
from tester.course.submission.untidy_work import BUNDLE, Candidate, Moved, candidates_in, why_nothing, why_unreadable
from tester.parts import packages_of

_MOST_ARCHIVES = 8
"""At most this many archives in a student's folder are opened to find the submission."""

Opener = Callable[[], SubmissionSource]
"""A function that opens a source. It is called in the child process."""


def take_folder(folder: Path, *, parts: Collection[str] = (), without: Path | None = None) -> Submission | Refusal:
    """Reads the files that are in `folder` now. In a git repository, that is the working tree, not the last commit.

    Args:
        without: a file at the top of `folder` that is ignored.
    """
    ignored = without.name if without is not None and without.resolve().parent == folder.resolve() else ""
    name, source = folder.resolve().name, FolderSource(folder, ignored)

    def look() -> dict[str, Any]:
        found = read_files(lambda: source, parts)
        if "nothing" in found:
            found["archives"] = [os.fsencode(member.path) for member in source.members() if _is_archive(member)]
        return found

    found = in_child(look)
    if "nothing" not in found:
        return result_of(name, found)
    return take_archives(name, lambda: source, found["archives"], parts, lambda: source)


def take_file(path: Path, parts: Collection[str]) -> Submission | Refusal:
    """Reads a file that holds the work of one student."""
    if is_archive(path):
        return _read(plain_name(path.name), lambda: archive_source(path), parts)
    place = path.resolve()
    source = Moved(FolderSource(place.parent), [(path.name, Member(place.name, FileType.FILE))])
    return take_loose(path.name, lambda: source, parts)


def take_loose(file: str, make_source: Opener, parts: Collection[str]) -> Submission | Refusal:
    """Reads the file called `file`, which is no supported archive. `make_source` opens a source with only that file."""
    if file.lower().endswith(".py"):  # if it fits no package, it may still be a module that another file imports
        found = in_child(lambda: _read_untidy(make_source(), parts, opens_archive=False)) | {"empty": False}
    else:
        found = {"refused": why_unreadable(file), "empty": not file.lower().endswith((*OTHER_ARCHIVES, BUNDLE))}
    return result_of(Path(file).stem, found)


def take_archives(
    name: str, holder: Opener, archives: Sequence[bytes], parts: Collection[str], folder: Opener | None
) -> Submission | Refusal:
    """Finds the submission called `name` among a student's archives, or else elsewhere in the student's folder.

    Args:
        holder: opens the folder or the class's archive that contains `archives`.
        archives: their paths. They are bytes, because a file name may not be valid UTF-8.
        folder: opens the student's folder, which has no package at its top or one folder down. None if there is none.
    """
    works: dict[str, Submission | Refusal] = {}
    for path in map(os.fsdecode, archives[:_MOST_ARCHIVES]):
        work = _read(name, partial(_archive_in, holder, path), parts)
        file = readable(path.rpartition("/")[2])
        file = readable(path) if file in works and not _is_tidy(work) else file
        works[file] = replace(work, reason=one_line(f"{file}: {work.reason}")) if isinstance(work, Refusal) else work
    if folder is not None and not any(map(_is_tidy, works.values())):
        rest = result_of(name, in_child(lambda: _read_untidy(folder(), parts, opens_archive=not archives)))
        if isinstance(rest, Submission):
            works[rest.found_in] = rest
        elif not (works and rest.is_empty):
            works["the rest of the folder"] = rest
    return choose(works)[1]


def _archive_in(holder: Opener, path: str) -> SubmissionSource:
    return archive_source(holder().read([path], MOST_ARCHIVE)[path])


def _is_archive(member: Member) -> bool:
    is_named_so = member.kind is FileType.FILE and member.path.lower().endswith(ARCHIVES)
    return is_named_so and not is_passed_over(plain_path(member.path).split("/"))


def _is_tidy(work: Submission | Refusal) -> bool:
    return isinstance(work, Submission) and not work.found_in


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


def read_work(make_source: Opener, parts: Collection[str]) -> dict[str, Any]:
    """Reads an archive or a repository, tidy or not. Returns plain data for `result_of`."""
    found = in_child(lambda: read_files(make_source, parts))
    return in_child(lambda: _read_untidy(make_source(), parts, opens_archive=True)) if "nothing" in found else found


def read_files(make_source: Opener, parts: Collection[str]) -> dict[str, Any]:
    """Reads tidy work; returns plain data, which `result_of` turns into a `Submission` in the parent process."""
    try:
        source = make_source()
        files, left_out, notes = files_of(source, parts)
        committed_at = source.changed_at(_used(files, parts)) if isinstance(source, GitSource) else None
        files = completed(files, skeleton())
        needed = {package for part in parts for package in packages_of(part)} & {path.split("/")[0] for path in files}
        if added := [path for path in given_paths(files) if path.partition("/")[0] in needed]:
            notes.append(f"not in the submission, so taken from the starter code: {', '.join(added)}")
        return {"files": files, "left_out": left_out, "notes": notes, "committed_at": committed_at}
    except NothingToGrade as error:
        return {"refused": one_line(str(error)), "nothing": True}
    except Refused as error:
        return {"refused": one_line(str(error))}


def _read_untidy(source: SubmissionSource, parts: Collection[str], *, opens_archive: bool) -> dict[str, Any]:
    """Like `read_files`, for a source in which that has found nothing."""
    candidates, files = candidates_in(source, parts, opens_archive=opens_archive)
    if not candidates:
        return {"refused": one_line(why_nothing(files)), "empty": True}
    read = {one_line(candidate.place): _read_candidate(candidate, parts) for candidate in candidates}
    place, work = choose({place: result_of(place, found) for place, found in read.items()})
    if isinstance(work, Refusal):
        return {"refused": work.reason, "empty": work.is_empty}
    found = read[place] | {"notes": [*work.notes]}
    if isinstance(source, GitSource):
        used = _used(work.files, parts)
        is_root = place.endswith("/") and any(place + path in files for path in used)
        found["committed_at"] = source.changed_at(used, place) if is_root else source.changed_at(None)
    return found


def _read_candidate(candidate: Candidate, parts: Collection[str]) -> dict[str, Any]:
    source, place = candidate.source, one_line(candidate.place)
    try:
        if isinstance(source, Refused):
            raise source
        found = read_files(lambda: source, parts)
        if "nothing" in found and candidate.is_archive:
            found = _read_untidy(source, parts, opens_archive=False)
    except Refused as error:
        found = {"refused": str(error)}
    if reason := found.get("refused"):
        return found | {"refused": one_line(reason if place in reason else f"{place}: {reason}")}
    return found | {"notes": [one_line(candidate.note), *found["notes"]], "found_in": place}


def _used(files: Mapping[str, bytes], parts: Collection[str]) -> list[str]:
    """Returns the files that the graded parts may use. Only their dates count, so work on a later part is not late."""
    packages = {package for part in parts for package in packages_of(part)}
    modules = imported_modules(packages, files)
    return [path for path in files if not parts or path.partition("/")[0] in packages or module_of(path) in modules]


def _original(name: str) -> str:
    return "" if safe_name(name) == name else readable(name)


def _read(name: str, make_source: Opener, parts: Collection[str]) -> Submission | Refusal:
    return result_of(name, read_work(make_source, parts))


def result_of(name: str, found: dict[str, Any]) -> Submission | Refusal:
    """Turns the plain data from `read_files` into the submission called `name`, or into its refusal."""
    if "refused" in found:
        return Refusal(safe_name(name), one_line(found["refused"]), _original(name), is_empty=found.get("empty", False))
    files, left_out, notes = found["files"], tuple(found["left_out"]), tuple(found["notes"])
    work = Submission(safe_name(name), digest_of(files), files, left_out, notes, original=_original(name))
    return replace(work, found_in=found.get("found_in", ""))
