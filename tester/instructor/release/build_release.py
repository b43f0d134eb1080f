"""Builds the release that a course's lab gets today, and checks it.

    all parts --search for private text--> the open parts --given Raft--> the harness as a wheel

All parts are searched, so a part that is handed out later has passed the same checks.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from pathlib import Path, PurePosixPath

from labrpc.analysis.replay.recorded_inbox import this_python
from raftlab.labs import PYTHON_VERSION
from tester.base.material import SKELETON
from tester.course.settings.course_file import NO_COURSE, Course
from tester.course.settings.course_tests import check_course_tests
from tester.course.update.changes import Release
from tester.course.update.marker import Marker
from tester.instructor.release.course_pages import check_comments, course_pages
from tester.instructor.release.front_files import TUTORIAL, filled
from tester.instructor.release.given_raft import with_raft_if_due
from tester.instructor.release.harness_wheel import with_wheel
from tester.instructor.release.own_files import check_own_files, own_files
from tester.instructor.release.part_details import DETAILS, pages_with_details_of
from tester.instructor.release.release_rules import Manifest, load_manifest
from tester.instructor.release.schedule import chosen_parts
from tester.instructor.release.skeleton_files import skeleton_json
from tester.instructor.release.solution_lines import leaks, secret_lines, stop_if_wrong
from tester.instructor.release.students_data import students_data
from tester.instructor.release.students_tree import whole_release, without_dead_links
from tester.parts import LAB_PACKAGES, is_among, packages_of


def checked_release(root: Path, course: Course = NO_COURSE, earlier: Marker | None = None) -> Release:
    """Builds the release of the active `course` from the project at `root`.

    `earlier` is the marker of the lab that the release is for, if that lab exists already.

    Raises:
        UsageError: the release would reveal something private, release.toml does not match the project's files, or
            the course's rules are invalid.
    """
    return with_wheel(with_raft_if_due(unpacked_release(root, course, earlier), course, earlier))


def unpacked_release(root: Path, course: Course = NO_COURSE, earlier: Marker | None = None) -> Release:
    """Like `checked_release`, but the harness is still source code, and there is no given Raft."""
    manifest = load_manifest(root)
    check_course_tests(course)
    check_comments(manifest, course)
    parts = chosen_parts(course, earlier)
    release = whole_release(manifest, course, parts)
    courses_files = own_files(manifest, release)
    check_own_files(manifest, course, release.files, courses_files, earlier)
    raftlabs_files = {path: content for path, content in release.files.items() if path not in courses_files}
    stop_if_wrong(leaks(secret_lines(manifest), raftlabs_files), "nothing was released, since the lab has errors")
    return replace(_with_only(parts, release, manifest, course), python=_python_of(course, earlier))


def _python_of(course: Course, earlier: Marker | None) -> str:
    """Returns the course's version of Python. Unless the course names one, it is that of the lab's first release."""
    if course.path is None:
        return ""
    recorded = earlier.python if earlier and PYTHON_VERSION.fullmatch(earlier.python) else ""
    return course.python_for(None) or recorded or this_python()


def _with_only(parts: tuple[str, ...], release: Release, manifest: Manifest, course: Course) -> Release:
    """Returns `release` without the tests, data, pages and starter code that only other parts than `parts` need."""
    packages = {package for part in (TUTORIAL, *parts) for package in packages_of(part)}
    own_pages = course_pages(manifest, course, parts)
    left_out = {path for path in release.files if not is_among(path, parts)}
    left_out |= {path for path in release.files if path.partition("/")[0] in {*release.student} - packages}
    left_out |= release.course_pages.keys() - own_pages.keys()
    left_out |= students_data().given.keys() - students_data(parts).given.keys()
    files = {path: content for path, content in release.files.items() if path not in left_out}
    files |= {name: filled(manifest, name, course, parts).encode() for name in ("Makefile", "README.md")}
    if DETAILS not in own_pages:
        files |= pages_with_details_of(parts, files)
    _prune_pages(files, kept=own_pages)
    # This file is in the wheel. It keeps the starter code of raftlab's parts, so that adding one changes no wheel.
    with_skeleton = {*LAB_PACKAGES, *packages}
    skeletons = {path: content for path, content in release.files.items() if path.partition("/")[0] in with_skeleton}
    files[SKELETON] = skeleton_json(skeletons)
    return replace(
        release,
        student=tuple(package for package in release.student if package in packages),
        files=files,
        course_pages={path: release.course_pages[path] for path in own_pages},
        parts=parts,
    )


def _prune_pages(files: dict[str, bytes], kept: Collection[str]) -> None:
    """Removes the figures that no page shows, except those in `kept`, and the links to what is not among `files`."""
    pages = [path for path in files if path.endswith(".md") and not path.startswith("tests/")]
    text_of_pages = b"".join(files[page] for page in pages)
    for figure in [path for path in files if path.startswith("docs/figures/") and path not in kept]:
        if PurePosixPath(figure).name.encode() not in text_of_pages:
            del files[figure]
    for page in pages:
        files[page] = without_dead_links(page, files[page].decode(errors="replace"), files).encode()
