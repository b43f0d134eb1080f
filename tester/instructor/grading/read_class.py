"""Reads what a grading is about: who handed in what and how late, and the instructor's exceptions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from rich.console import Console

from tester.base.text import some
from tester.course.grade.commands import warn
from tester.course.grade.course_rules import Course
from tester.course.grade.days_late import time_after
from tester.course.grade.download_names import Owner, owners_in
from tester.course.grade.grades_database import Store
from tester.course.grade.jobs_and_outcomes import Refusal, Submission
from tester.course.grade.read_submissions import Taken, doubtful, passed_over, take_all
from tester.course.grade.submission_names import safe_name
from tester.instructor.grading import lateness
from tester.instructor.grading.classroom50_names import all_new
from tester.instructor.grading.exceptions_list import Exceptions, exceptions_beside, read_exceptions
from tester.instructor.grading.grade_request import GradeRequest
from tester.instructor.grading.late_list import due_of
from tester.instructor.grading.safe_text import plain
from tester.instructor.grading.students_in_list import as_taken, read_names
from tester.instructor.grading.teams import for_each_member

__all__ = ["in_canvas", "read_class"]

_MOST_NAMES = 8


def read_class(
    err: Console, store: Store, request: GradeRequest, course: Course, term: Course
) -> tuple[list[Taken], Exceptions]:
    """The submissions with their lateness, and the exceptions of the whole term. Warnings go to `err`.

    Args:
        term: `course` with the parts that were graded before.

    Raises:
        UsageError: a submission does not exist, or a list is invalid.
    """
    names = {} if request.names_file is None else read_names(request.names_file, lambda text: warn(err, text))
    due = due_of(course, "--at-deadline").timestamp() if request.at_deadline else None
    taken = take_all(request.submissions, names, parts=course.parts, until=lambda name: due)
    earlier = store.handed_in()
    ids = store.ids
    known = [as_taken(each, ids.get(each.name, ())) for each in earlier]

    def of_students(taken: list[Taken]) -> list[Taken]:
        by_name = {each.result.name: each for each in known}
        return taken if request.teams is None else for_each_member(taken, request.teams, list(by_name.values()))

    exceptions, of_exceptions = _exceptions(store, request, course, term, known, of_students(taken))
    if due is not None and (later := _later_deadlines(due, course, of_students(taken), exceptions)):
        taken = take_all(request.submissions, names, parts=course.parts, until=lambda name: later.get(name, due))
    met = {each.result.name for each in taken} | {each.name for each in earlier if {*each.parts} & {*course.parts}}
    if unmet := [plain(student) for student in dict.fromkeys(names.values()) if safe_name(student) not in met]:
        warn(
            err, f"{request.names_file} names {some(unmet, _MOST_NAMES)}, but no submission has the name in their lines"
        )
    if beside := passed_over(request.submissions):
        text = f"ignored: {', '.join(beside)}; a submission is a folder, an archive or a repository, "
        warn(err, f"{text}but not a hidden one, nor a grading")
    taken, strange = _with_lateness(request, course, taken, earlier)
    taken = of_students(taken)
    submissions = [each.result for each in taken if isinstance(each.result, Submission)]
    notes = [f"{plain(each.original or each.name)}: {note}" for each in submissions for note in each.notes]
    new = all_new([each.result.name for each in taken], {each.name for each in earlier})
    warn(err, *doubtful(taken), *new, *strange, *of_exceptions, *notes)
    return taken, exceptions


def in_canvas(file: str) -> list[Owner]:
    """The owner of a file, if its name is one that Canvas gives, with the student's number."""
    return [owner for owner in owners_in([file]).values() if owner.system == "Canvas" and owner.number]


def _with_lateness(
    request: GradeRequest, course: Course, taken: list[Taken], earlier: Sequence[Submission | Refusal]
) -> tuple[list[Taken], list[str]]:
    if request.submitted is not None:
        return lateness.by_file(request.submitted, course, taken, earlier)
    if request.late_by_commit or request.at_deadline:
        return lateness.by_commit(course, taken)
    strange = lateness.by_system(course, taken)
    if course.late.percent_per_day and not any(in_canvas(each.handed_in) for each in taken):
        strange.append("[late] is not applied: without --submitted or --late-by-commit everybody counts as on time")
    return taken, strange


def _exceptions(
    store: Store, request: GradeRequest, course: Course, term: Course, earlier: Sequence[Taken], taken: Sequence[Taken]
) -> tuple[Exceptions, list[str]]:
    """Those in the list beside --course, and warnings. Without a list, the stored ones stay."""
    path = exceptions_beside(request.course)
    if path is None:
        kept = "there is no exceptions.csv beside --course, so the exceptions of the last grading stay"
        return store.exceptions, [kept] if store.exceptions else []
    files = {each.handed_in for each in taken if each.owners}
    known = [each for each in earlier if each.handed_in not in files]
    known += [replace(each, result=replace(each.result, parts=course.parts)) for each in taken]
    students = {
        part: list({each.result.name: each for each in sorted(known, key=lambda it: part in it.result.parts)}.values())
        for part in term.parts
    }
    return read_exceptions(path, term, students)


def _later_deadlines(due: float, course: Course, taken: Sequence[Taken], exceptions: Exceptions) -> Mapping[str, float]:
    """The name of a repository's folder -> its deadline, for students with an extension in all graded parts.

    A team's repository has the latest deadline of its members.
    """
    found: dict[str, float] = {}
    for each in taken:
        its = exceptions.get(each.result.name, {})
        if days := min(its[part].extension if part in its else 0.0 for part in course.parts):
            found[each.handed_in] = max(found.get(each.handed_in, due), time_after(due, days, course.timezone))
    return found
