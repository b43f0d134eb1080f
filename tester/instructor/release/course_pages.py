"""Finds the pages that a course has written itself. They lie beside course.toml, in the same layout as in a lab:

    docs/handouts/2a.md, docs/grading.md            replace raftlab's page of that name
    docs/handouts/2b-ours.md, 0-policy.md, 2b.png   are added to handout 2B or 0

The folder may also hold the instructor's private notes, so any other file is not released, but named in a warning.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from pathlib import Path

from labrpc.errors import UsageError
from raftlab.labs import is_lab
from tester.base.course_parts import FILE
from tester.base.stored_files import decoded
from tester.base.text import some
from tester.course.commands import on_os_error
from tester.course.update.handout_headers import HANDOUTS, handout_of
from tester.course.update.marker import digest_of, marker_in
from tester.instructor.release.release_rules import Manifest
from tester.parts import LAB_PARTS, PACKAGES

__all__ = ["course_pages", "page_warnings"]

_OF_THE_LAB = {"0", *(part.name for part in LAB_PARTS)}
"""The handouts to which a course can add pages here. The pages of its own parts are among `files_of_own_parts`."""


def course_pages(manifest: Manifest, course: Path | None) -> dict[str, bytes]:
    """Returns the course's own pages and their pictures, by their path in the lab.

    Raises:
        UsageError: a file cannot be read, or a page is not UTF-8.
    """
    if course is None:
        return {}
    folder, released = course.parent, manifest.released()
    if is_lab(folder):  # most of a lab's pages are raftlab's own, of some version
        marker = marker_in(folder)
        paths = [path for path in (marker.course_pages if marker else ()) if (folder / path).is_file()]
    else:
        paths = [path for path in _files(folder, "docs/**/*") if path in released or handout_of(path) in _OF_THE_LAB]
    pages = {path: _content(folder / path) for path in paths}
    return {path: content for path, content in pages.items() if not _is_copy(manifest, path, content)}


def page_warnings(manifest: Manifest, course: Path | None, tree: Collection[str]) -> Iterator[str]:
    """Names the course's pages that replace raftlab's, and the files that seem meant for students but are left out."""
    if course is None:
        return
    pages = course_pages(manifest, course)
    if replaced := [path for path in pages if path in manifest.places]:
        yield (
            f"students get your version of {some(replaced, 20)}, so raftlab's corrections will not reach them there; "
            f"if you only want to add text, use the key `notice` in {FILE} instead"
        )
    used = {*pages, *(path for path in tree if path not in manifest.places)}
    if unused := [path for path in _meant_for_students(manifest, course.parent) if path not in used]:
        yield (
            f"students do not get your {some(unused, 20)}; to hand out a page or a picture, name it after a handout, "
            f"as in {HANDOUTS}/2a-notes.md or {HANDOUTS}/0-rules.md, in a course's folder outside the lab"
        )


def _meant_for_students(manifest: Manifest, folder: Path) -> list[str]:
    """Returns the pages and the packages' files in `folder`, except those that raftlab has put there."""
    if is_lab(folder):
        marker = marker_in(folder)
        if marker is None:  # a clone of raftlab
            return []
        paths = _files(folder, "docs/**/*")
        return [path for path in paths if digest_of(_read(folder / path)) != marker.files.get(path)]
    patterns = ("docs/**/*", "*.md", "handouts/*.md", *(f"{package}/**/*" for package in PACKAGES))
    ours = {place.resolve() for place in manifest.places.values()}
    paths = [path for path in _files(folder, *patterns) if (folder / path).resolve() not in ours]
    return [path for path in paths if not _is_copy(manifest, path, _read(folder / path))]


def _files(folder: Path, *patterns: str) -> list[str]:
    """Returns the relative paths of the matching files, without hidden files, backups and Python's caches."""
    found = (file.relative_to(folder) for pattern in patterns for file in folder.glob(pattern) if file.is_file())
    return sorted(file.as_posix() for file in found if not any(map(_is_clutter, file.parts)))


def _is_clutter(name: str) -> bool:
    return name.startswith((".", "#")) or name.endswith(("~", ".bak", ".orig")) or name == "__pycache__"


def _is_copy(manifest: Manifest, path: str, content: bytes) -> bool:
    return path in manifest.places and manifest.places[path].read_bytes() == content


def _content(file: Path) -> bytes:
    """Returns a picture as it is, and a page as UTF-8 with the line ends of raftlab's own pages."""
    if file.suffix != ".md":
        return _read(file)
    try:
        return decoded(_read(file)).replace("\r\n", "\n").encode()
    except UnicodeDecodeError as error:
        raise UsageError(f"{file} is not UTF-8 (byte {error.start}); save it as UTF-8") from None


def _read(file: Path) -> bytes:
    with on_os_error(f"{file} cannot be read"):
        return file.read_bytes()
