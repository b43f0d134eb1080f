"""Finds the pages that a course has written itself. They lie beside course.toml, in the same layout as in a lab:

    docs/handouts/2a.md, docs/grading.md    replace raftlab's page of that name
    docs/handouts/2b-ours.md, 0-policy.md   are added to handout 2B or 0
    docs/handouts/7a.md                     is the handout of the course's own part 7A
    docs/slides/week-1.pdf                  is released if a released page of the course links to it

The folder may also hold the instructor's private notes, so any other file is not released, but named in a warning.
"""

from __future__ import annotations

import codecs
import re
from collections.abc import Collection, Iterator
from pathlib import Path

from raftlab.labs import is_lab
from tester.base.course_parts import FILE, course_files
from tester.base.text import some
from tester.course.commands import on_os_error
from tester.course.settings.course_file import Course
from tester.course.update.marker import digest_of, marker_in
from tester.instructor.release.handout_headers import HANDOUTS, handout_of
from tester.instructor.release.page_comments import myst_comments, without_comments
from tester.instructor.release.page_links import linked_paths
from tester.instructor.release.publication import is_awaited
from tester.instructor.release.release_rules import Manifest
from tester.instructor.release.solution_lines import stop_if_wrong
from tester.parts import PACKAGES, TABLE, is_among

_PAGE_OF_A_HANDOUT = re.compile(rf"{HANDOUTS}/[0-9][a-z]?(-[^/]*)?\.md")


def course_pages(manifest: Manifest, course: Course, parts: Collection[str] = ()) -> dict[str, bytes]:
    """Returns the pages of the active `course` without comments, and the files that they link to, by path in the lab.

    If `parts` are given, the pages of other parts are left out. So is a file whose date under `publish` has not come.

    Raises:
        UsageError: a file cannot be read, or a page is not UTF-8 or does not close a comment.
    """
    if course.path is None:
        return {}
    released = manifest.released()
    documents = _own_documents(course.folder)
    available = [path for path in documents if is_among(path, parts) and not is_awaited(course, path)]
    queue = [path for path in available if path in released or _is_page_of_a_handout(path)]
    pages = {}
    for path in queue:  # the loop appends the files that it finds links to
        content = _read(course.folder / path)
        if path not in pages and not _is_copy(manifest, path, content):
            pages[path] = without_comments(path, content)
            queue += [target for target in linked_paths(path, pages[path]).values() if target in available]
    return dict(sorted(pages.items()))


def _own_documents(folder: Path) -> list[str]:
    if not is_lab(folder):
        return _files(folder, "docs/**/*")
    marker = marker_in(folder)  # most of a lab's pages are raftlab's own, of some version
    paths = [*(marker.course_pages if marker else ()), *course_files(HANDOUTS)]
    return [path for path in paths if (folder / path).is_file()]


def _is_page_of_a_handout(path: str) -> bool:
    return bool(_PAGE_OF_A_HANDOUT.fullmatch(path)) and handout_of(path) in ("0", *TABLE)


def page_warnings(manifest: Manifest, course: Course, tree: Collection[str]) -> Iterator[str]:
    """Names the course's pages that replace raftlab's, and the files that seem meant for students but are left out."""
    if course.path is None:
        return
    pages = course_pages(manifest, course)
    if replaced := sorted(pages.keys() & manifest.released()):
        yield (
            f"students get your version of {some(replaced, 20)}, so raftlab's corrections will not reach them there; "
            f"if you only want to add text, use the key `notice` in {FILE} instead"
        )
    unused = [path for path in withheld_files(manifest, course, tree) if not is_awaited(course, path)]
    if unused:
        yield (
            f"students do not get your {', '.join(unused)}; to hand out a file, put it below docs in a course's folder "
            f"outside the lab, and link to it from a page such as {HANDOUTS}/2a-notes.md or {HANDOUTS}/0-rules.md"
        )
    for path in unused:
        if (name := _as_page_of_a_handout(path)) != path and _is_page_of_a_handout(name):
            yield f"{path} stays back because of a capital letter or `_` in its name; to hand it out, call it {name}"


def check_comments(manifest: Manifest, course: Course) -> None:
    """Raises `UsageError` if a page has a line that students would read, but that may have been meant as a comment."""
    pages = course_pages(manifest, course)
    stop_if_wrong(
        [f"{path}: {line}" for path, content in pages.items() for line in myst_comments(path, content)],
        "nothing was handed out, because these lines look like comments, but students would read them; put a private "
        "line between <!-- and -->, and begin a public one with a backslash",
    )


def withheld_files(manifest: Manifest, course: Course, tree: Collection[str]) -> list[str]:
    """Returns the course's files that seem meant for students, but are not in the lab with the paths `tree`."""
    used = {*course_pages(manifest, course), *(path for path in tree if path not in manifest.places)}
    later_packages = {*PACKAGES} - {path.partition("/")[0] for path in tree}  # the lab gets them with their parts
    paths = _meant_for_students(manifest, course.folder)
    return [path for path in paths if path not in used and path.partition("/")[0] not in later_packages]


def _as_page_of_a_handout(path: str) -> str:
    """Corrects a name such as docs/handouts/2B_notes.md to docs/handouts/2b-notes.md."""
    return re.sub(rf"(?<=^{HANDOUTS}/)[0-9][A-Za-z]?_?", lambda part: part[0].lower().replace("_", "-"), path)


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
    """Whether `content` is raftlab's own file at `path`, even if an editor has changed its line ends or added a BOM."""
    plain_content = content.removeprefix(codecs.BOM_UTF8).replace(b"\r\n", b"\n")
    return path in manifest.places and manifest.places[path].read_bytes() in (content, plain_content)


def _read(file: Path) -> bytes:
    with on_os_error(f"{file} cannot be read"):
        return file.read_bytes()
