"""Finds the files that a course adds to a lab, stops those that have private text, and lists what students get."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from rich.console import Console

from tester.base.course_parts import FILE as COURSE
from tester.base.text import some
from tester.course.commands import say
from tester.course.settings.course_file import Course
from tester.course.update.changes import Release
from tester.course.update.marker import Marker
from tester.instructor.release.file_texts import FileTexts
from tester.instructor.release.folder_changes import FolderChanges
from tester.instructor.release.private_texts import Passage, Private, PrivateTexts
from tester.instructor.release.publication import PrivateFile, parts_named_in, stop_unless_published
from tester.instructor.release.release_rules import Manifest
from tester.instructor.release.solution_lines import stop_if_wrong
from tester.parts import LAB_PACKAGES, PARTS


def own_files(manifest: Manifest, release: Release) -> dict[str, bytes]:
    """Returns the files of `release` that the course has written: its rules, pages, tests, data and starter code."""
    places = {COURSE, "docs", "tests", *release.student} - {*LAB_PACKAGES}
    raftlabs_paths = {*manifest.released()} - {*release.course_pages}
    paths = sorted(release.files.keys() - raftlabs_paths)
    return {path: release.files[path] for path in paths if path.partition("/")[0] in places}


def check_own_files(
    manifest: Manifest, course: Course, tree: Collection[str], files: Mapping[str, bytes], earlier: Marker | None = None
) -> None:
    """Raises `UsageError` if one of `files` has private text, and `publish` does not let it go out today.

    No file may have the secret. `tree` has all paths of the course's lab, and `earlier` is that lab's marker.
    """
    if not files:
        return
    private = PrivateTexts(manifest, course, tree)
    file_by_path = {}
    for path, content in sorted(files.items()):
        passages = _passages(private, path, content)
        stop_if_wrong(
            [passage.message for passage in passages if passage.kind is Private.SECRET],
            "nothing was handed out, because these files contain your secret; remove it from them",
        )
        if passages:
            passages = _passages_as_written(private, course, path) or passages
        if passages or path in course.instructor.published_files:
            errors = [passage.message for passage in passages]
            file_by_path[path] = PrivateFile(errors, _parts_given_away(path, passages))
    reason = "your files would reveal private text; remove the passages below"
    stop_unless_published(course, file_by_path, reason, earlier)


def _parts_given_away(path: str, passages: Collection[Passage]) -> Collection[str]:
    """Returns the parts that a file gives away, if it has `passages` of private text or is listed under `publish`."""
    found_parts = {part for passage in passages for part in passage.parts}
    # The search misses a PDF file and the instructor's own answers, but to list a file is to say that it has some.
    return found_parts or parts_named_in(path) or PARTS


def _passages(private: PrivateTexts, path: str, content: bytes) -> list[Passage]:
    return private.passages_in(path, FileTexts(path, content).text_by_name)


def _passages_as_written(private: PrivateTexts, course: Course, path: str) -> list[Passage]:
    """Searches the instructor's own copy of a page, whose line numbers differ from those in the lab."""
    if course.path is None or not path.endswith(".md") or not (course.folder / path).is_file():
        return []
    return _passages(private, path, (course.folder / path).read_bytes())


def list_own_files(console: Console, course: Course, files: Mapping[str, bytes], changes: FolderChanges) -> None:
    """Prints what students get besides raftlab's own files. All of it has passed `check_own_files`.

    Args:
        files: the course's files that the command hands out.
        changes: what somebody has edited in or added to the folder that students get.
    """
    present_files = {**files, **changes.edited, **changes.added}
    if present_files:
        say(console, "students get these files of yours; raftlab cannot recognise private notes, so read the list:")
    for path, content in sorted(present_files.items()):
        if path in course.instructor.published_files:
            remark = "listed under `publish`"
        elif FileTexts(path, content).is_complete:
            remark = "no copy of private text found"
        else:
            remark = "not checked, because raftlab cannot read all of it as text"
        if path in changes.edited:
            remark += f"; edited in {changes.folder}, so students' `tester update` does not take it"
        elif path in changes.added:
            remark += f"; added to {changes.folder}"
        say(console, f"  {path} ({remark})")
    if unsearched := [*changes.of_tools, *changes.unread]:
        say(console, f"students also get these, which were not searched: {some(unsearched, 20)}")
