"""`tester new` and `tester update` in the instructor's version of raftlab, which must build the release first."""

from __future__ import annotations

from pathlib import Path

import typer
from rich.console import Console

from tester.base.material import reference_root
from tester.base.shell_words import relative
from tester.course.commands import say
from tester.course.rules.course_file import Course, load_course
from tester.course.rules.run_counts import FULL_RUNS
from tester.course.update import new_command, update_tree
from tester.course.update.changes import Release
from tester.course.update.current_release import LAB, current_release, source_marker
from tester.course.update.marker import Marker
from tester.course.update.new_command import NewRequest, create_lab
from tester.course.update.update_tree import Update, UpdateRequest, check_folder
from tester.instructor.course_secret import keep_private
from tester.instructor.release.drift import drift_from_course
from tester.instructor.release.given_raft import announce_raft
from tester.instructor.release.release_rules import load_manifest
from tester.instructor.release.students_tree import make_tree
from tester.instructor.release.write_release import check_place, checked_tree, describe_course, describe_lab

__all__ = ["new", "register", "release_for", "update"]


def register(app: typer.Typer) -> None:
    new_command.register(app, new)
    update_tree.register(app, update)


def new(out: Console, err: Console, request: NewRequest) -> int:
    root = reference_root().resolve()
    check_place(root, request.folder)
    create_lab(out, request.folder, Release.of(make_tree(load_manifest(root), with_contents=False)))
    say(
        out,
        f"Your lab contains only starter code. The raftlab installation in {LAB} has the reference solution, which "
        "`tester demo` and `kvraft serve` need.",
    )
    return 0


def update(out: Console, err: Console, request: UpdateRequest) -> int:
    marker = check_folder(request.folder)
    folder = request.folder.resolve()
    course = load_course(request.course)
    release = release_for(course, marker)
    planned = Update(request, release)
    if course.path is None:
        planned.carry_out(out)
        planned.conclude(out, drift_from_course(folder))  # only --course updates the course's files
    else:
        tree = release.with_marker(with_contents=False)
        describe_course(out, course, tree, folder, recorded_in=folder)
        planned.carry_out(out)
        describe_lab(out, course, tree, Path(relative(folder)))
        announce_raft(out, course, tree)
        planned.conclude(out)
    if not request.dry_run:
        keep_private(out, course)
    return 0


def release_for(course: Course, earlier: Marker | None) -> Release:
    """Returns the release of the active `course` for the lab with the marker `earlier`, which keeps its parts."""
    default_runs = FULL_RUNS if earlier is None else earlier.default_runs
    if source_marker() is not None:  # an update has turned this clone of raftlab into a lab
        return current_release(course.path, default_runs)
    return Release.of(checked_tree(LAB, course, default_runs, earlier))
