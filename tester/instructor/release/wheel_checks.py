"""Checks the students' wheel before it is written: it must contain no line of a solution, and no secret test.

The files in the wheel were already checked when they were released. But a wheel can be packed from an earlier release,
which somebody may have edited since.
"""

from __future__ import annotations

from collections.abc import Mapping

from labrpc.errors import UsageError
from tester.base.course_parts import files_of_tests
from tester.base.material import LABS
from tester.base.text import some
from tester.course.rules.course_file import NO_COURSE, Course
from tester.course.update.changes import GIVEN_RAFT
from tester.course.update.marker import MARKER, Marker, digest_of, read_marker
from tester.course.update.students_wheel import Wheel
from tester.engine.graded import secret_tests_in
from tester.instructor.release.own_files import check_own_files, own_files, without_published
from tester.instructor.release.own_parts import own_secret_lines
from tester.instructor.release.release_rules import Manifest
from tester.instructor.release.secret_tests import secret_tests_left
from tester.instructor.release.tree_checks import leaks, secret_lines, stop_if_wrong
from tester.parts import LAB_PACKAGES, LAB_PARTS, course_folder, part_of

__all__ = ["check_wheel", "edited_files"]


def check_wheel(manifest: Manifest, wheel: Wheel, course: Course = NO_COURSE) -> None:
    """Checks that the wheel has no solution line and no secret test, neither the project's nor the current course's.

    Raises:
        UsageError: the wheel contains such a line or test. Also raised if files were edited after a release with a
            course's own parts, and --course is missing: that course's solutions are then unknown.
    """
    files = wheel.files
    marker = read_marker(files[MARKER])
    assert marker is not None
    edited = edited_files(files)
    own = _files_of_own_parts(files, marker)
    if own and edited and course_folder() is None:
        raise UsageError(
            f"{some(sorted(edited))} changed after the release; give --course, so that raftlab can check that the "
            "edits reveal no solution of your own parts"
        )
    given = {file for file in marker.files if file.startswith(GIVEN_RAFT)}
    checked_before = (own | given) - edited.keys()  # these were checked when they were made
    searched = without_published(course, files)
    wrong = [
        *leaks(secret_lines(manifest), {file: searched[file] for file in searched.keys() - checked_before}),
        *leaks(own_secret_lines(), without_published(course, edited)),
        *_secret_tests_among(files),
    ]
    stop_if_wrong(
        wrong,
        "no wheel was made, because the lab contains code that students must not see; delete the code that is listed "
        "below, or release the lab into a new folder",
    )
    check_own_files(manifest, course, own_files(manifest, files) | edited)


def edited_files(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns those of a lab's `files` that differ from what its marker has recorded."""
    marker = read_marker(files[MARKER])
    assert marker is not None
    released = marker.files
    return {file: files[file] for file in released if file in files and digest_of(files[file]) != released[file]}


def _files_of_own_parts(files: Mapping[str, bytes], marker: Marker) -> set[str]:
    """Returns the paths that belong to a package or a part that the course has added."""
    own_packages = {*marker.student} - {*LAB_PACKAGES}
    lab_parts = {"", *(part.name for part in LAB_PARTS)}  # a file that belongs to no part has the part ""
    return {file for file in files if file.partition("/")[0] in own_packages or part_of(file) not in lab_parts}


def _secret_tests_among(files: Mapping[str, bytes]) -> list[str]:
    """Returns an error message for each secret test in the files of graded tests."""
    tests = {file: content for file, content in files.items() if file.startswith(f"{LABS}/") and file.endswith(".py")}
    secret_names = {name for file in files_of_tests() for name in secret_tests_in(file)}
    return secret_tests_left(tests, secret_names)
