"""Finds out how late each submission is, from a list or from the dates of a repository's commits.

name,days_late            name,timestamp
student-42,1.5            student-42,2026-10-02T08:30:00+02:00      with due in course.toml
"""

from __future__ import annotations

import dataclasses
import time
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.grade.course_rules import Course
from tester.course.grade.days_late import days_between, depends_on_zone
from tester.course.grade.jobs_and_outcomes import Refusal, Submission
from tester.course.grade.one_for_each_student import Taken
from tester.instructor.grading.late_list import LateList, due_of, read_late_lists
from tester.instructor.grading.safe_text import plain
from tester.instructor.grading.spreadsheet import SheetRow
from tester.instructor.grading.students_in_list import HandIns, as_taken, name_in, near

__all__ = ["by_commit", "by_file", "by_system"]


def by_file(
    path: Path, course: Course, submissions: Sequence[Taken], earlier: Iterable[Submission | Refusal] = ()
) -> tuple[list[Taken], list[str]]:
    """Sets the lateness of each submission from the list at `path`; also returns warnings.

    A submission that the list does not name counts as on time, with a warning.

    Args:
        earlier: the work of students who were graded before, whom the list may also name.

    Raises:
        UsageError: the file cannot be read, a line is invalid, there is no due date, or somebody late cannot be found.
    """
    found = [(late_list, *_placed(late_list, submissions)) for late_list in read_late_lists(path, course)]
    late_list, late, strange, said = min(found, key=lambda each: len(each[2]))  # in a wrong encoding, names meet nobody
    by_fit = sorted(earlier, key=lambda each: not {*each.parts}.isdisjoint(course.parts))
    before = list({each.name: each for each in by_fit}.values())
    known = HandIns([as_taken(each) for each in before])
    lost, unknown, unchanged = [], [], []
    for row, days in strange:
        place = known.meant_by(row)
        if place is None and days > 0:
            lost.append(row)
        elif place is None and not late_list.is_whole_class:
            unknown.append(row)
        elif place is not None and _differs(before[place], days, course):
            unchanged.append(name_in(row))
    unnamed = [
        taken for place, taken in enumerate(submissions) if place not in late and isinstance(taken.result, Submission)
    ]
    if lost and (unnamed or not late_list.is_whole_class):
        names = some([name_in(row) + near(name_in(row), unnamed or submissions) for row in lost])
        raise UsageError(
            f"{lost[0].where}: there is no submission of {names}, so nobody knows who is late: write the names as the "
            "submissions have them, or remove these lines"
        )
    said += late_list.ignored
    said += _doubts(course) if late_list.has_times else []
    said += _without_zone(course, late_list.near_a_change)
    if late_list.empty:
        said.append(f"{path} does not say when {some(late_list.empty)} handed in, so that counts as on time")
    if lost or unknown:
        said.append(
            f"{path} names {some([name_in(row) for row in (*lost, *unknown)])}, but there is no such submission"
        )
    if unchanged:
        said.append(f"{path} gives {some(unchanged)} other days than before; to apply them, grade their work again")
    if unnamed:
        which = plain(unnamed[0].original) if len(unnamed) == 1 else f"{len(unnamed)} submissions"
        said.append(f"{path} does not name {which}, so it counts as on time")
    said += by_system(course, unnamed)
    return [_with(taken, late.get(place, 0.0)) for place, taken in enumerate(submissions)], said


def _differs(graded: Submission | Refusal, days: float, course: Course) -> bool:
    return isinstance(graded, Submission) and not {*graded.parts}.isdisjoint(course.parts) and graded.days_late != days


def _placed(
    late_list: LateList, submissions: Sequence[Taken]
) -> tuple[Mapping[int, float], list[tuple[SheetRow, float]], list[str]]:
    """The days of each submission that the list names, by its place; the lines that mean no submission; warnings."""
    known = HandIns(submissions)
    places, said = known.places_of([row for row, _ in late_list.lines])
    late: dict[int, float] = {}
    strange = []
    for (row, days), place in zip(late_list.lines, places, strict=True):
        if place is None:
            strange.append((row, days))
        elif late.setdefault(place, days) != days:
            both = f"{late[place]:g} and {days:g} days late"
            if known.team_of(row) != place:
                raise UsageError(f"{row.where}: {name_in(row)} occurs twice, and is {both}")
            differ = f"{row.where}: members of {plain(submissions[place].original)} are {both}"
            if not late_list.is_whole_class:
                raise UsageError(f"{differ}; give them all the same days")
            late[place] = min(late[place], days)  # one of them has an extension
            said.append(f"{differ}; the fewest days count for all")
    return late, strange, said


def by_commit(course: Course, submissions: Sequence[Taken]) -> tuple[list[Taken], list[str]]:
    """Sets the lateness of each submission from the last commit to its graded files; also returns warnings.

    Raises:
        UsageError: there is no due date.
    """
    due = due_of(course, "--late-by-commit")
    strange = _doubts(course)
    near_a_change = []
    found = []
    for taken in submissions:
        if taken.committed_at is None and isinstance(taken.result, Submission):
            strange.append(f"{plain(taken.original)} is not a git repository, so it counts as on time")
        at = due.timestamp() if taken.committed_at is None else taken.committed_at
        if course.timezone is None and depends_on_zone(due, at):
            near_a_change.append(plain(taken.original))
        found.append(_with(taken, days_between(due.timestamp(), at, course.timezone)))
    return found, [*strange, *_without_zone(course, near_a_change)]


def by_system(course: Course, submissions: Sequence[Taken]) -> list[str]:
    """Warnings about submissions that a course system marks as late, where no list says how late they are.

    Raises:
        UsageError: the course deducts points for lateness.
    """
    late = [plain(taken.original) for taken in submissions if any(owner.is_late for owner in taken.owners)]
    if not late:
        return []
    if course.late.percent_per_day:
        raise UsageError(
            f"handed in late: {some(late)}; the course deducts points for each day, but the names of the files do not "
            "say how many: say it with --submitted FILE, a list with the columns name,days_late"
        )
    return [f"handed in late: {some(late)}; the course deducts nothing for that"]


def _with(taken: Taken, days: float) -> Taken:
    if not isinstance(taken.result, Submission):
        return taken
    return dataclasses.replace(taken, result=dataclasses.replace(taken.result, days_late=days))


def _without_zone(course: Course, names: Sequence[str]) -> list[str]:
    """A warning about students who pay for a day more or less if summer time began or ended after the due date."""
    if not names or not course.late.percent_per_day:
        return []
    return [
        f"the late days of {some(names)} depend on summer time, and are counted as 24 hours each: name the course's "
        'time zone in course.toml, like timezone = "America/New_York", and grade again'
    ]


def _doubts(course: Course) -> list[str]:
    """A warning if nobody can be late yet: then the date in course.toml is probably that of the example."""
    due = course.due_date()
    if due is None or due.timestamp() <= time.time():
        return []
    return [f"part {', '.join(course.parts)} is due only on {due}, so everybody is on time: look at due in course.toml"]
