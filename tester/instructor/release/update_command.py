"""`tester update` in the instructor's version of raftlab, which can build the release itself."""

from __future__ import annotations

from pathlib import Path

import typer
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.material import HARNESS_ROOT
from tester.course.commands import say
from tester.course.settings.course_file import Course, load_course
from tester.course.update import update_tree
from tester.course.update.student_tree import last_marker
from tester.course.update.update_tree import (
    Update,
    UpdateRequest,
    check_course_stays,
    lab_here,
    names_another_copy,
    update_from_lab,
)
from tester.instructor.course_folder.course_defaults import course_here
from tester.instructor.course_folder.course_secret import keep_private
from tester.instructor.release.build_release import checked_release
from tester.instructor.release.hand_out import announce_dates, check_hand_out
from tester.instructor.release.issue_release import issued
from tester.instructor.release.printed_handouts import print_again, printed_handouts
from tester.instructor.release.update_advice import is_courses_lab, what_to_give


def register(app: typer.Typer) -> None:
    update_tree.register(app, _update)


def _update(out: Console, err: Console, request: UpdateRequest) -> int:
    if request.course is None and names_another_copy(request):
        return update_from_lab(out, err, request)
    course = load_course(request.course or course_here())
    lab = request.folder or lab_here() or _lab_of(course)
    if request.course is None and not is_courses_lab(course, lab):
        course = load_course(None)

    earlier = last_marker(lab)
    if earlier is not None:
        check_course_stays(lab.resolve(), earlier, has_course=course.path is not None)
    release = checked_release(HARNESS_ROOT, course, earlier)
    update = Update(lab, issued(release, lab, earlier), is_dry_run=request.dry_run)
    if course.path is None:  # a lab without a course is somebody's own, and may have their solution
        update.carry_out(out)
        if not request.dry_run:
            keep_private(out, course)
        return 0

    check_hand_out(out, course, release, lab, earlier)
    update.carry_out(out)
    # A command that names a folder changes only that folder.
    handouts = printed_handouts(course) if request.folder is None and is_courses_lab(course, lab) else None
    if not request.dry_run:
        keep_private(out, course)
        if handouts is not None:
            print_again(course, handouts)
        say(out, what_to_give(lab, handouts))
    elif handouts is not None:
        say(out, f"without --dry-run, the handouts in {handouts} are printed again too")
    announce_dates(out, course, release, lab)
    return 0


def _lab_of(course: Course) -> Path:
    """Returns the lab of a command that names none, and is not run in one."""
    if course.path is None:
        return Path()
    lab = course.instructor.place("lab")
    if lab is None:
        raise UsageError(f"{course.where}the key lab is false; name the lab to update, as in: tester update DIR")
    if not lab.exists():
        raise UsageError(f"the course has no lab in {lab} yet; create it with `tester release`")
    return lab
