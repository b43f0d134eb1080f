"""`tester update` in the instructor's version of raftlab, which can build the release itself."""

from __future__ import annotations

import typer
from rich.console import Console

from tester.base.material import HARNESS_ROOT
from tester.course.settings.course_file import Course, load_course
from tester.course.update import update_tree
from tester.course.update.student_tree import last_marker
from tester.course.update.update_tree import Update, UpdateRequest, check_course_stays, newer_lab, update_from_lab
from tester.instructor.course_folder.course_defaults import course_here
from tester.instructor.course_folder.course_secret import keep_private
from tester.instructor.release.build_release import checked_release
from tester.instructor.release.hand_out import announce_dates, check_hand_out


def register(app: typer.Typer) -> None:
    update_tree.register(app, _update)


def _update(out: Console, err: Console, request: UpdateRequest) -> int:
    if request.course is None and newer_lab(request.folder):
        return update_from_lab(out, err, request)
    course = _course_of(request)
    earlier = last_marker(request.folder)
    if earlier is not None:
        check_course_stays(request.folder.resolve(), earlier, has_course=course.path is not None)
    release = checked_release(HARNESS_ROOT, course, earlier)
    update = Update(request, release)
    if course.path is not None:  # a lab without a course is somebody's own, and may have their solution
        check_hand_out(out, course, release, request.folder, earlier)
    update.carry_out(out)
    announce_dates(out, course, release)
    if not request.dry_run:
        keep_private(out, course)
    return 0


def _course_of(request: UpdateRequest) -> Course:
    """Loads the course that --course names, or else the course in this folder if the lab is its lab."""
    if request.course is not None:
        return load_course(request.course)
    course = load_course(course_here())
    lab = course.instructor.place("lab")
    if lab is not None and lab.resolve() == request.folder.resolve():
        return course
    return load_course(None)
