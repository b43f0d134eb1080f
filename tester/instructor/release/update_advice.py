"""Words what an instructor does about an update: the command to run, and what to give students afterwards."""

from __future__ import annotations

from pathlib import Path

from tester.base.course_parts import FILE as COURSE
from tester.base.shell_words import command_line
from tester.course.settings.course_file import Course


def is_courses_lab(course: Course, lab: Path) -> bool:
    """Whether `lab` is the lab that the course file names, or has by default."""
    own_lab = course.instructor.place("lab")
    return own_lab is not None and own_lab.resolve() == lab.resolve()


def update_command_for(course: Course, lab: Path) -> str:
    """Returns the shortest command that updates `lab` from `course`, if it is run in the current folder."""
    if course.path is None:
        return command_line(["tester", "update", str(lab)])
    if not is_courses_lab(course, lab):
        return command_line(["tester", "update", str(lab), "--course", str(course.path)])
    if course.path.resolve() != Path(COURSE).resolve():
        return command_line(["tester", "update", "--course", str(course.path)])
    return "tester update"


def what_to_give(lab: Path, handouts: Path | None) -> str:
    """Says how students get the updated `lab`, and the `handouts` if these were printed again."""
    if (lab / ".git").exists():
        advice = f"commit and push all changes in {lab}, so that students can pull them"
    else:
        advice = f"give students the folder {lab}, for example as a zip file"
    return advice if handouts is None else f"{advice}; publish the folder {handouts} again"
