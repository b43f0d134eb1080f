"""Finds the release of the running lab: the files that students are given, and that an update installs."""

from __future__ import annotations

import importlib
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.material import HARNESS_ROOT, place_of
from tester.course.rules.run_counts import DEFAULT_RUNS
from tester.course.update.changes import WORKFLOWS, Release
from tester.course.update.marker import MARKER, marker_in, read_marker
from tester.course.update.small_lab import small_lab

__all__ = ["LAB", "current_release", "has_solutions", "tree_to_start_from"]

LAB = HARNESS_ROOT
"""The folder that holds this lab."""

_RELEASES = "tester.instructor.release.write_release"
"""The module that makes releases. Students do not have it."""


def current_release(course: Path | None = None, default_runs: int = DEFAULT_RUNS) -> Release:
    """Returns this lab's release. A student's copy of the lab already is one; a checkout of the project builds one.

    Args:
        course: a course file, whose rules and own parts are included in the release.
        default_runs: the default number of runs in the lab that is to be updated, which keeps that number.

    Raises:
        UsageError: this lab has no release, or cannot build one for a course.
    """
    marker = marker_in(place_of(LAB, MARKER).parent)
    if marker is not None:
        if course is not None:
            raise UsageError(
                f"--course needs the instructor's version of raftlab, but {LAB} has the students' version; leave out "
                "--course"
            )
        named = (*marker.files, *WORKFLOWS)
        files = {file: place.read_bytes() for file in named if (place := place_of(LAB, file)).is_file()}
        return Release(
            marker.student,
            files,
            absent=marker.files.keys() - files,
            is_courses_own=True,
            default_runs=max(default_runs, marker.default_runs),  # the course may have begun before that lab did
            course_pages=marker.course_pages,
        )
    if not has_solutions():
        raise UsageError(
            f"the lab in {LAB} has no {MARKER}, which lists the released files; run this command from a fresh copy of "
            "the lab"
        )
    return _release_of(importlib.import_module(_RELEASES).checked_tree(LAB, course, default_runs))


def has_solutions() -> bool:
    """Whether this is the full package or a project checkout, rather than a release for students."""
    return (LAB / "tester" / "instructor").is_dir()


def tree_to_start_from(folder: Path) -> dict[str, bytes]:
    """Returns the files for a new small lab in `folder`, including release.json.

    Raises:
        UsageError: this harness cannot make a lab, or not in that folder.
    """
    release = _release_of(importlib.import_module(_RELEASES).tree_for(folder)) if has_solutions() else current_release()
    return small_lab(release).with_marker()


def _release_of(tree: dict[str, bytes]) -> Release:
    marker = read_marker(tree[MARKER])
    assert marker is not None
    files = {file: content for file, content in tree.items() if file != MARKER}
    return Release(marker.student, files, default_runs=marker.default_runs, course_pages=marker.course_pages)
