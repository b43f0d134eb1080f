"""Puts submissions through the roster, as `tester grade` does before it runs anything."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from tester.course.settings.course_file import NO_COURSE
from tester.course.submission.submission import Submission
from tester.instructor.roster.authors import by_author
from tester.instructor.roster.changes import withheld
from tester.instructor.roster.class_input import ClassInput
from tester.instructor.roster.matching import Matcher
from tester.instructor.roster.read_class import record_download
from tester.instructor.roster.semester import Semester
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.standings import derive


def recorded(course, taken, facts=None, **options):
    """The submissions with their days of lateness; and the warnings and doubts. `options` are those of the command."""
    facts, part = facts or SemesterRecords(), course.parts[0]
    semester = Semester(facts, NO_COURSE, course, (), Path("grades"))
    download, findings = record_download(semester, taken, ClassInput(**options), course, lambda digest: ())
    doubts = withheld(derive(facts, course, lambda digest: (), findings), [part])
    found = []
    for key, each in download.items():
        work = facts.work[key][part]
        if isinstance(work, Submission):
            work = replace(work, days_late=work.arrival.days_late(work.days_late, course.due_at(part), course.timezone))
        found.append(replace(each, result=work))
    return found, [*dict.fromkeys((*semester.notes, *findings.notes)), *doubts]


def by_file(path, course, taken, facts=None):
    return recorded(course, taken, facts, submitted=path)


def by_commit(course, taken):
    return recorded(course, taken, late_by_commit=True)


def of_students(taken, names=None):
    """The submissions under the keys and names of their students."""
    facts = SemesterRecords()
    download = by_author(Matcher(facts, ["2A"], names), taken)
    titles = facts.roster.titles()
    return [replace(it, result=replace(it.result, original=titles.get(key, ""))) for key, it in download.items()]
