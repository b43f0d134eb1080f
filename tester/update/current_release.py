"""Finds what students are given by the lab that runs this: the release that a tree can be brought up to."""

from __future__ import annotations

import importlib
from pathlib import Path

from labrpc.errors import UsageError
from tester.parts import PACKAGES
from tester.update.changes import Release
from tester.update.marker import MARKER, marker_in

__all__ = ["LAB", "current_release"]

LAB = Path(__file__).resolve().parents[2]
"""The folder that holds this lab."""


def current_release(course: Path | None = None) -> Release:
    """The release of this lab: a student's tree is one, and a checkout of the project makes one.

    Args:
        course: the file of a course, whose rules and own parts are to be in it.

    Raises:
        UsageError: this lab has none, or cannot make one for a course.
    """
    marker = marker_in(LAB)
    if marker is not None:
        if course is not None:
            raise UsageError(f"--course needs the instructor's lab; the one in {LAB} is a release, so leave it out")
        files = {file: (LAB / file).read_bytes() for file in marker.files if (LAB / file).is_file()}
        return Release(marker.student, files, absent=marker.files.keys() - files, is_courses_own=True)
    if not (LAB / "tester" / "instructor").is_dir():  # see tester/cli.py
        raise UsageError(f"the lab in {LAB} has no {MARKER}, so nobody knows what belongs to it; take another copy")
    module = importlib.import_module("tester.instructor.release.write_release")
    tree = module.checked_tree(LAB, course)
    return Release(tuple(PACKAGES), {file: content for file, content in tree.items() if file != MARKER})
