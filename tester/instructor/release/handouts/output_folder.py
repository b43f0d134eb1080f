"""Writes the website and the PDF files into a folder, in place of those of an earlier command.

The front page records the course file that the folder belongs to, and lists the written files. Other files are left
alone.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from urllib.parse import quote

from labrpc.errors import UsageError
from tester.course.commands import on_os_error
from tester.course.settings.course_file import Course
from tester.instructor.course_folder.course_stamp import Stamp, check_owner, stamp_of
from tester.instructor.release.handouts.pages import ATTACHMENTS, GENERATOR
from tester.instructor.release.handouts.story_runs import TIMELINES
from tester.instructor.release.handouts.website import STATIC

FRONT_PAGE = "index.html"
SEARCH_INDEX = "searchindex.js"

_STAMP = '<meta name="course" content="{} {}">'


def check_folders_owner(course: Course, out: Path) -> list[str]:
    """Raises `UsageError` if `out` has the handouts of another course file. Returns warnings."""
    stamp = re.search(_STAMP.format(r"(\w+)", r"(\w+)"), _front_page(out))
    return check_owner(course, Stamp(*stamp.groups()), f"the handouts in {out}", "handouts") if stamp else []


def earlier_files(out: Path) -> list[Path]:
    """Returns the files that this command has written into `out` before, which are those that its front page lists.

    Raises:
        UsageError: `out` is a file, or has pages of another origin, as a results folder does.
    """
    if out.exists() and not out.is_dir():
        raise UsageError(f"{out} is a file; name a folder")
    with on_os_error(f"{out} cannot be read"):
        pages = [*out.glob("*.html"), *out.glob("*.pdf")]
        patterns = (SEARCH_INDEX, *(f"{folder}/**/*" for folder in (ATTACHMENTS, STATIC, TIMELINES)))
        other_files = [file for pattern in patterns for file in out.glob(pattern)]
    front = _front_page(out)
    if pages and GENERATOR not in front:
        raise UsageError(f"{out} has web pages or PDF files that might be overwritten; name another folder")
    return [file for file in (*pages, *other_files) if _reference_to(file.relative_to(out).as_posix()) in front]


def write_files(course: Course, out: Path, files: Mapping[str, bytes], earlier: Iterable[Path]) -> None:
    """Writes `files` by their paths, and removes the other `earlier` files, which would keep their old deadlines."""
    front = files[FRONT_PAGE].replace(b"</head>", f"{_record(course, files)}</head>".encode(), 1)
    with on_os_error(f"the handouts cannot be written into {out}"):
        out.mkdir(parents=True, exist_ok=True)
        for file in earlier:
            if file != out / FRONT_PAGE:
                file.unlink()
        # It is written first, so that the next command recognises the files even if this one is interrupted.
        (out / FRONT_PAGE).write_bytes(front)
        for path in files.keys() - {FRONT_PAGE}:
            (out / path).parent.mkdir(parents=True, exist_ok=True)
            (out / path).write_bytes(files[path])


def _record(course: Course, paths: Iterable[str]) -> str:
    stamp = _STAMP.format(*stamp_of(course.path, course)) if course.path else ""
    links = "".join(f"<a {_reference_to(path)}></a>" for path in sorted(paths))
    return f"{GENERATOR}{stamp}<template>{links}</template>"


def _reference_to(path: str) -> str:
    return f'href="{quote(path)}"'


def _front_page(out: Path) -> str:
    with on_os_error(f"{out} cannot be read"):
        return (out / FRONT_PAGE).read_text("utf-8", "replace") if (out / FRONT_PAGE).exists() else ""
