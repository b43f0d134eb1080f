"""Decides whether a release may go into the folder that students get, and tells the instructor what they get there."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path

from rich.console import Console

from tester.base.course_parts import files_of_tests
from tester.base.material import reference_root
from tester.base.text import listed
from tester.course.commands import say, warn
from tester.course.settings.course_file import Course
from tester.course.settings.course_tests import check_course_tests
from tester.course.settings.runs_sentence import runs_sentence
from tester.course.update.changes import GIVEN_RAFT, Release
from tester.course.update.marker import Marker
from tester.engine.graded import secret_tests_in
from tester.instructor.course_folder.course_stamp import about_other_lab
from tester.instructor.release.folder_changes import FolderChanges, changes_in
from tester.instructor.release.front_files import TUTORIAL
from tester.instructor.release.given_raft import announce_raft
from tester.instructor.release.handout_headers import announced_rules
from tester.instructor.release.own_files import check_own_files, list_own_files, own_files
from tester.instructor.release.own_parts import own_secret_lines
from tester.instructor.release.page_checks import MOST_QUOTED
from tester.instructor.release.private_texts import parts_solved_in
from tester.instructor.release.publication import PrivateFile, is_awaited, parts_named_in, stop_unless_published
from tester.instructor.release.release_rules import Manifest, load_manifest
from tester.instructor.release.schedule import calendar_lines, short_time
from tester.instructor.release.solution_lines import leaks, secret_lines
from tester.instructor.release.students_tree import course_warnings
from tester.instructor.release.trial_runs import try_own_tests
from tester.instructor.release.update_advice import update_command_for
from tester.parts import PACKAGES, PARTS


def check_hand_out(console: Console, course: Course, release: Release, lab: Path, earlier: Marker | None) -> None:
    """Checks what students would get in `lab`, and prints it. Call it before `release` is written there.

    Args:
        earlier: the lab's present marker, if it has one.

    Raises:
        UsageError: `lab` contains something private, or one of the course's tests does not pass on its solution.
    """
    manifest = load_manifest(reference_root().resolve())
    changes = changes_in(lab, earlier.files if earlier else {}, release.marker.files)
    file_by_path = {
        path: PrivateFile([f"{lab / path} {error}"], parts_solved_in(path) or parts_named_in(path) or PARTS)
        for path, error in _suspects(manifest, release, changes)
    }
    stop_unless_published(
        course,
        file_by_path,
        f"{lab} may contain a solution or a withdrawn test; move the files below out of that folder and repeat the "
        "command, or release the lab into a new folder",
        earlier,
    )
    check_own_files(manifest, course, release.files, changes.edited | changes.added, earlier)
    try_own_tests(console, course, release.parts)

    warn(console, *check_course_tests(course), *course_warnings(course, release.files), *about_other_lab(course, lab))
    if TUTORIAL not in release.parts:
        warn(
            console,
            f"handout 0 uses the tests of part {TUTORIAL}, but the lab has only {listed(release.parts)}; if students "
            f"should follow that handout, add {TUTORIAL} to `parts`",
        )
    say(console, runs_sentence(announced_rules(course), course))
    list_own_files(console, course, own_files(manifest, release), changes)


def announce_dates(console: Console, course: Course, release: Release, lab: Path) -> None:
    """Prints the course's calendar, when to update `lab` next, and which solutions are still to come."""
    if course.path is not None:
        for line in calendar_lines(course, release.parts, update_command_for(course, lab)):
            say(console, line)
        announce_raft(console, course, release)
        for path, date in course.publish_dates.items():
            if is_awaited(course, path):
                say(console, f"{path} comes with the first update after {short_time(date)}")


def _suspects(manifest: Manifest, release: Release, changes: FolderChanges) -> Iterator[tuple[str, str]]:
    """Yields (path, reason) for what a search of the files' text would not find."""
    for path in sorted({*changes.edited, *changes.added}):
        # A search knows only some of the possible solutions. A copy counts too, such as raft/raft.py.orig.
        if ".py" in Path(path).suffixes and {*Path(path).parts} & {*PACKAGES}:
            yield path, "is not the starter code"
        elif path in changes.edited and path.startswith("tests/") and path not in release.files:
            yield path, "is withdrawn, but was edited, so an update would keep a copy"
    for path in changes.unread:
        yield path, "cannot be searched, because it is a link, too large or unreadable"
    for path in changes.of_tools:
        if any((changes.folder / path).glob("*/**/site-packages/tester/instructor")):
            yield path, "has raftlab's full package, with the solutions"
    if ".git" in changes.of_tools and (secret := _private_in_history(manifest, changes.folder)):
        yield ".git", f"has {secret} in its history"


def _private_in_history(manifest: Manifest, lab: Path) -> str:
    """Returns what the commits in `lab` have that students must not get, or ""."""
    command = ["git", "log", "--all", "--patch", "--format=", "--", ".", f":!{GIVEN_RAFT}", ":!labrpc", ":!tester"]
    history = subprocess.run(command, cwd=lab, capture_output=True, check=False).stdout
    for name in (name for file in files_of_tests() for name in secret_tests_in(file)):
        if f"def {name}(".encode() in history:
            return f"the secret test {name}"
    # Earlier starter code may share a few lines with today's solution.
    has_solution = len(leaks(secret_lines(manifest), {"": history})) > MOST_QUOTED
    return "solution code" if has_solution or leaks(own_secret_lines(), {"": history}) else ""
