"""The three properties of a semester, and the checks that compare a command's answer with the model.

1. Each written grade equals the model's, whatever commands came before (`WrongGrade`).
2. Following the printed remedies ends with all grades written (`Unsettled`).
3. Files that are neither out of date nor contradictory meet no doubt and no refusal (`NeedlessDoubt`).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace
from decimal import Decimal

from tests.harness.tester.instructor.semesters.command_line import Answer
from tests.harness.tester.instructor.semesters.plain_course import Entry, Files, Staff, System, Truth
from tests.harness.tester.instructor.semesters.plain_part import PlainPart
from tests.harness.tester.instructor.semesters.plain_results import PlainResults


class WrongGrade(AssertionError):
    pass


class Unsettled(AssertionError):
    pass


class NeedlessDoubt(AssertionError):
    pass


def check_upload(
    grades: Mapping[str, Decimal], withheld: Collection[str], results: PlainResults, part: str, *, missing_as_zero: bool
) -> None:
    """Checks that each student has the model's grade, or else an empty cell and a line that says why."""
    for student in results.section.students:
        written = grades.get(student)
        expected = results.grade_of(student, part)
        if expected is None and missing_as_zero:
            expected = Decimal(0)
        if student in withheld:
            assert written is None, f"the grade of {student} is withheld, but the upload has {written}"
        elif written is None:
            assert expected is None, f"the upload lacks the grade of {student}, and no line says that it is withheld"
        elif results.are_slip_days_unknown(student, part):
            raise WrongGrade(f"{student} gets {written} in {part}, but these results do not show the slip days")
        elif written != expected:
            raise WrongGrade(f"{student} gets {written} in {part}, but the model gives {expected}")


def check_total(total: Decimal, results: PlainResults, student: str) -> None:
    """Checks the student's total in class.csv, which covers all graded parts."""
    parts = [name for name, part in results.parts.items() if part.graded]
    if any(results.are_slip_days_unknown(student, part) for part in parts):
        raise WrongGrade(f"{student} has the total {total}, but these results do not show the slip days")
    expected = sum(results.grade_of(student, part) or 0 for part in parts)
    if total != expected:
        raise WrongGrade(f"{student} has the total {total}, but the model gives {expected}")


def check_refusal(answer: Answer, results: PlainResults, truth: Truth, files: Files, part: str) -> None:
    """Checks that the command has stopped for something that concerns everybody."""
    is_course_outdated = results.setup.staff is Staff.SHARED_RESULTS and files.course.content != truth.due_dates
    has_list = part in files.late_lists or results.parts[part].late_list is not None
    lacks_named_list = results.setup.names_its_lists and not has_list
    if not (is_course_outdated or lacks_named_list):
        raise NeedlessDoubt(f"nothing concerns the whole class, but the command stops: {answer.refusal}")


def check_doubts(answer: Answer, results: PlainResults, truth: Truth, part: str) -> None:
    """Checks that each doubt has a cause, and that the exit code says whether `part` has one."""
    # After several upload files, Moodle's export may not show which one it got. The grade is written, with a question.
    needs_a_look = answer.withheld_in(part) or "cannot tell which of the earlier files" in answer.stderr
    assert answer.exit_code == (1 if needs_a_look else 0), f"the exit code is wrong:\n{answer.stderr}"
    for line in answer.withheld:
        if is_in_order(results, truth, line.part):
            raise NeedlessDoubt(f"the files of {line.part} are in order, but {line.names} must wait: {line.reason}")


def is_in_order(results: PlainResults, truth: Truth, part: str) -> bool:
    """Whether all that decides the grades of `part` is up to date, and agrees."""
    exceptions = results.exceptions.content if results.exceptions else {}
    if results.course.content != truth.due_dates or exceptions != truth.exceptions:
        return False
    return all(_is_part_in_order(results, truth, name) for name in (part, *results.parts_with_first_claim(part)))


def _is_part_in_order(results: PlainResults, truth: Truth, part: str) -> bool:
    assignment = truth.assignments[part]
    if assignment.due != truth.due_dates[part]:
        return False
    if results.parts[part].late_list is None and not results.setup.expects_nobody_late:
        return False
    # A name that no download has shown could be a misspelling.
    if any(name == part and not results.has_met(student) for student, name in truth.exceptions):
        return False
    if any(name == part and 0 < line.until <= assignment.due for (_, name), line in truth.exceptions.items()):
        return False
    for student in results.section.students:
        team = results.setup.team_of(results.section, student)
        authors = {results.setup.author_of(results.section, person) for person in team}
        if (student, part) in truth.exceptions and authors & assignment.extensions.keys():
            return False
    return all(_is_up_to_date(results.parts[part], author, entry) for author, entry in assignment.entries().items())


def _is_up_to_date(part: PlainPart, author: str, entry: Entry) -> bool:
    """Whether the author's newest work is graded, and the list describes it as `entry` does."""
    if author not in part.graded or part.graded[author].entry.hand_in != entry.hand_in:
        return False
    if entry.hand_in.number in part.taken_for_earlier_work:
        return False
    if author in part.older_files_came_last and part.system is not System.CANVAS:  # only Canvas numbers its files
        return False
    if part.late_list is None:  # the course says that nobody is late
        return not entry.minutes_late and not part.graded[author].entry.minutes_late
    line = part.lines.get(author)
    if not part.system.has_own_list:
        return line == entry
    if part.is_list_older_than_work(author) or part.has_days_from_old_deadline(author):
        return False
    if line is None:
        return not entry.minutes_late
    return replace(line, is_in_days=False) == entry
