"""Prints a course's handouts again after an update, in the form in which they were printed before."""

from __future__ import annotations

import re
import zlib
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.shell_words import quoted
from tester.course.commands import on_os_error
from tester.course.settings.course_file import Course
from tester.instructor.release.handouts.command import handouts_command

_LETTER_PAGE = re.compile(rb"/MediaBox\s*\[0 0 612 792\]")
"""Matches the size of US letter paper in a PDF file, in points."""

_PACKED_OBJECTS = re.compile(rb"/ObjStm.*?stream\r?\n(.*?)endstream", re.DOTALL)


def printed_handouts(course: Course) -> Path | None:
    """Returns the folder of the course's handouts, or None if they have not been printed."""
    folder = course.instructor.place("handouts")
    return folder if folder is not None and (folder / "index.html").is_file() else None


def print_again(course: Course, folder: Path) -> None:
    """Runs `tester handouts` for `folder`. Raises `UsageError` if that fails."""
    pdf = folder / "all.pdf"
    try:
        paper = course.instructor.value("paper") or _paper_of(pdf)
        handouts_command(out=folder, course=course, paper=paper, pdf=pdf.is_file())
    except UsageError as error:
        raise UsageError(
            f"the lab is updated, but the handouts in {quoted(folder)} are not; repeat the command once this is "
            f"settled: {error}"
        ) from None


def _paper_of(pdf: Path) -> str:
    """Returns the size of paper in a file that `tester handouts` has printed, or the default if there is none."""
    if not pdf.is_file():
        return "a4"
    with on_os_error(f"{pdf} cannot be read"):
        content = pdf.read_bytes()
    try:
        objects = [zlib.decompress(packed) for packed in _PACKED_OBJECTS.findall(content)]
    except zlib.error:  # the file is damaged, and is about to be replaced
        objects = []
    return "letter" if any(map(_LETTER_PAGE.search, (content, *objects))) else "a4"
