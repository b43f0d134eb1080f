"""An assistant who does what the printed remedies say, and nothing else."""

from __future__ import annotations

import re

from tests.harness.tester.instructor.semesters.command_line import Withheld
from tests.harness.tester.instructor.semesters.desk import Desk
from tests.harness.tester.instructor.semesters.plain_course import PARTS
from tests.harness.tester.instructor.semesters.properties import Unsettled

_MOST_ROUNDS = 6
"""One remedy can bring another doubt to light, as when a new list shows work that has not been downloaded."""


def settle(desk: Desk, part: str) -> None:
    """Writes the upload of `part`, and follows its remedies until no grade is withheld."""
    if not desk.results.parts[part].graded:
        _grade(desk, part)
    for _ in range(_MOST_ROUNDS):
        answer = desk.upload(part, missing_as_zero=True)
        if answer.exit_code == 0:
            return
        if answer.refusal:
            _follow_refusal(desk, part, answer.refusal)
        for line in answer.withheld_in(part):
            desk.tally["remedies"] += 1
            _follow_remedy(desk, line)
    raise Unsettled(f"the remedies have not helped: {answer.refusal or answer.withheld[0].reason}")


def _grade(desk: Desk, part: str, *options: str) -> None:
    for _ in range(_MOST_ROUNDS):
        refusal = desk.grade(part, *options).refusal
        if not refusal:
            return
        _follow_refusal(desk, part, refusal)
    raise Unsettled(f"the remedies have not helped: {refusal}")


def _follow_refusal(desk: Desk, part: str, refusal: str) -> None:
    desk.tally["refusals"] += 1
    if "`git pull`" in refusal:
        desk.clone.pull()
    elif f"{desk.formats.late_path(part)} cannot be read" in refusal:
        desk.save_list(part)
    else:
        raise Unsettled(f"this refusal has no known remedy: {refusal}")


# ------------------------------------------------------------------ what each remedy asks for


def _download_and_grade(desk: Desk, line: Withheld) -> None:
    desk.download(line.part)
    _grade(desk, line.part)


def _grade_download(desk: Desk, line: Withheld) -> None:
    _grade(desk, line.part)


def _save_list(desk: Desk, line: Withheld) -> None:
    desk.save_list(line.part)


def _correct_lines(desk: Desk, line: Withheld) -> None:
    for author in _authors_in(desk, line):
        desk.write_line(line.part, author)


def _correct_days(desk: Desk, line: Withheld) -> None:
    """Counts the days again. If that gives the same number, which shows nothing, enters the time in its place."""
    entries = desk.truth.assignments[line.part].entries()
    for author in _authors_in(desk, line):
        old_line = desk.results.parts[line.part].lines.get(author)
        is_unchanged = old_line is not None and old_line.days_late == entries[author].days_late
        desk.write_line(line.part, author, as_time=is_unchanged)


def _make_dates_agree(desk: Desk, line: Withheld) -> None:
    desk.clone.pull()
    desk.truth.assignments[line.part].move(desk.truth.due_dates[line.part])
    desk.save_list(line.part)


def _remove_extension(desk: Desk, line: Withheld) -> None:
    """Removes the line from exceptions.csv, and keeps any extension in the course system."""
    for student in desk.students_in(line.names):
        desk.truth.exceptions.pop((student, line.part), None)
    desk.commit_exceptions()


def _grade_other_part(desk: Desk, line: Withheld) -> None:
    _grade(desk, _other_part(line))


def _settle_other_part(desk: Desk, line: Withheld) -> None:
    settle(desk, _other_part(line))


def _introduce_student(desk: Desk, line: Withheld) -> None:
    """The name is right, so this grades the student's work in the student's section, or else gives a class list."""
    for place in desk.of_all_sections:
        for student in place.section.students:
            if f"names {student}," not in line.reason:
                continue
            if student in place.truth.assignments[line.part].hand_ins:
                _download_and_grade(place, line)
            else:
                _grade(place, line.part, "--class-list", place.save_class_list())


def _authors_in(desk: Desk, line: Withheld) -> list[str]:
    """Returns those who have handed in the work of the students in `line`."""
    people = [
        person for student in desk.students_in(line.names) for person in desk.setup.team_of(desk.section, student)
    ]
    authors = {desk.setup.author_of(desk.section, person) for person in people}
    return sorted(authors & desk.truth.assignments[line.part].hand_ins.keys())


def _other_part(line: Withheld) -> str:
    [part] = (part for part in PARTS if part != line.part)
    return part


# ------------------------------------------------------------------ the table


_ACTION_BY_REMEDY = {
    "; download the submissions again, and grade them": _download_and_grade,
    "; run `tester grade --parts": _grade_download,
    "; download that list again": _save_list,
    "; save a list of late work": _save_list,
    "; add or correct the student's line": _correct_lines,
    "; correct or remove the wrong line": _correct_lines,
    "; correct the days in .*, or replace them by the time": _correct_days,
    "; make the two due dates and time zones agree, and download the list": _make_dates_agree,
    "; keep the whole extension in one place": _remove_extension,
    "; correct or remove the extension": _remove_extension,
    "; grade 2. into these results too": _grade_other_part,
    "; settle the grade of 2.": _settle_other_part,
    "; correct the name; if it is right, first grade that student's work": _introduce_student,
}
"""The keys are patterns. Each begins with the semicolon that ends the evidence."""


def _follow_remedy(desk: Desk, line: Withheld) -> None:
    for pattern, action in _ACTION_BY_REMEDY.items():
        if re.search(pattern, line.reason):
            action(desk, line)
            return
    raise Unsettled(f"this remedy is not known: {line.reason}")
