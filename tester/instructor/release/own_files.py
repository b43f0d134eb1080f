"""Finds the files that a course adds to a lab, stops those that have private text, and lists what students get."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from rich.console import Console

from tester.base.course_parts import FILE as COURSE
from tester.base.material import SKELETON
from tester.base.text import listed, some
from tester.course.commands import say, warn
from tester.course.rules.course_file import Course
from tester.course.update.marker import MARKER, read_marker
from tester.instructor.release.file_texts import FileTexts
from tester.instructor.release.folder_changes import FolderChanges
from tester.instructor.release.private_texts import Passage, Private, PrivateTexts
from tester.instructor.release.release_rules import Manifest
from tester.instructor.release.tree_checks import stop_if_wrong
from tester.parts import LAB_PACKAGES, PACKAGES

__all__ = ["check_own_files", "list_own_files", "own_files", "without_published"]


def own_files(manifest: Manifest, tree: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns the files of `tree` that the course has written: its rules, pages, tests, data and starter code."""
    marker = read_marker(tree[MARKER])
    assert marker is not None
    places = {COURSE, "docs", "tests", *marker.student} - {*LAB_PACKAGES}
    raftlabs_paths = {*manifest.released()} - {*marker.course_pages}
    return {path: tree[path] for path in sorted(tree.keys() - raftlabs_paths) if path.partition("/")[0] in places}


def without_published(course: Course, tree: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns `tree` without the files under `publish`, and without their copies in the file of all starter code."""
    published = course.instructor.published_files
    files = {path: tree[path] for path in tree.keys() - published}
    if published and SKELETON in files:
        sources = {path: source for path, source in json.loads(files[SKELETON]).items() if path not in published}
        files[SKELETON] = json.dumps(sources, indent=1).encode()
    return files


def check_own_files(manifest: Manifest, course: Course, files: Mapping[str, bytes]) -> None:
    """Raises `UsageError` if one of `files` has the secret, or has a solution, an answer or a secret test.

    A file under `publish` may have all of these but the secret.
    """
    if not files:
        return
    private = PrivateTexts(manifest, course, files)
    published = course.instructor.published_files
    errors_by_path = {}
    for path, content in sorted(files.items()):
        passages = _certain_passages(private, path, content)
        stop_if_wrong(
            [passage.message for passage in passages if passage.kind is Private.SECRET],
            "nothing was handed out, because these files contain your secret; remove it from them",
        )
        if passages and path not in published:
            passages = _passages_as_written(private, course, path) or passages
            errors_by_path[path] = [passage.message for passage in passages]
    paths = ", ".join(f'"{path}"' for path in sorted({*published, *errors_by_path}))
    stop_if_wrong(
        [error for errors in errors_by_path.values() for error in errors],
        "nothing was handed out, because your files would reveal solution code, answers or secret tests; remove the "
        f"passages below, or, if students should have them, write `publish = [{paths}]` under [instructor] in "
        f"{course.path or 'the --course file'}",
    )


def _certain_passages(private: PrivateTexts, path: str, content: bytes) -> list[Passage]:
    passages = private.passages_in(path, FileTexts(path, content).text_by_name)
    return [passage for passage in passages if not passage.kind.may_be_chance]


def _passages_as_written(private: PrivateTexts, course: Course, path: str) -> list[Passage]:
    """Searches the instructor's own copy of a page, whose line numbers differ from those in the lab."""
    if course.path is None or not path.endswith(".md") or not (course.folder / path).is_file():
        return []
    return _certain_passages(private, path, (course.folder / path).read_bytes())


def list_own_files(
    console: Console,
    manifest: Manifest,
    course: Course,
    tree: Collection[str],
    files: Mapping[str, bytes],
    changes: FolderChanges,
) -> None:
    """Prints what students get besides raftlab's own files, and warns of private text in it.

    Args:
        tree: all paths in the course's lab.
        files: the course's files that the command hands out. They have passed `check_own_files`.
        changes: what somebody has edited in or added to the folder that students get.
    """
    warnings = []
    if present_files := {**files, **changes.edited, **changes.added}:
        private = PrivateTexts(manifest, course, tree)
        published = course.instructor.published_files
        say(console, "students get these files of yours; raftlab cannot recognise private notes, so read the list:")
        for path, content in sorted(present_files.items()):
            texts = FileTexts(path, content)
            passages = private.passages_in(path, texts.text_by_name)
            remarks = [_what_was_found(passages, is_complete=texts.is_complete), *_origin(path, changes)]
            if path in published:
                remarks.append("listed under `publish`")
                passages = [passage for passage in passages if passage.kind is Private.SECRET]
            say(console, f"  {path} ({'; '.join(remarks)})")
            warnings += [f"students get private text: {passage.message}" for passage in passages[:1]]
    warn(console, *warnings, *_about_starter_code(changes))
    if changes.unread:
        say(console, f"students also get these, which were not searched: {some(changes.unread, 20)}")


def _what_was_found(passages: Sequence[Passage], *, is_complete: bool) -> str:
    if passages:
        return f"contains {listed([*dict.fromkeys(passage.kind.value for passage in passages)])}"
    if not is_complete:
        return "not checked, because raftlab cannot read all of it as text"
    return "no copy of private text found"


def _origin(path: str, changes: FolderChanges) -> list[str]:
    if path in changes.edited:
        return [f"edited in {changes.folder}"]
    if path in changes.added:
        return [f"added to {changes.folder}"]
    return []


def _about_starter_code(changes: FolderChanges) -> list[str]:
    """Warns of all code in the students' packages, because the search knows only some of the possible solutions."""
    changed_paths = sorted({*changes.edited, *changes.added})
    # A copy counts too, such as kept-edits/…/raft/raft.py or raft/raft.py.orig.
    code_paths = [path for path in changed_paths if ".py" in Path(path).suffixes and {*Path(path).parts} & {*PACKAGES}]
    if not code_paths:
        return []
    return [
        f"{changes.folder} may contain a solution, because this is not the starter code: {some(code_paths, 20)}; "
        "before you give the folder to a class, delete these files and run `tester update --restore` on it, or "
        "release the lab into a new folder"
    ]
