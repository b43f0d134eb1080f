"""The state machine finds each wrong grade of version 0.11.0 when its cause is put back."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import strategies as st
from msgspec import structs

from tester.course.grading.grades_database import Store
from tester.course.settings.course_file import Course
from tester.course.settings.instructor_table import InstructorTable
from tester.instructor.platforms import canvas
from tester.instructor.platforms.owner import Owner
from tester.instructor.roster import late_lines, late_lists, lateness
from tester.instructor.roster.downloads.late_list import LateLine
from tester.instructor.roster.listed_lateness import ListedAuthor
from tester.instructor.roster.newest_work import Work
from tester.instructor.roster.semester import Semester
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.todays_rules import CourseFile
from tester.instructor.roster.unknown_names import OtherSections
from tester.instructor.roster.whose_work import Counted
from tests.harness.tester.instructor.semesters import desk
from tests.harness.tester.instructor.semesters.plain_course import Setup, Staff, System, Teamwork
from tests.harness.tester.instructor.semesters.properties import Unsettled, WrongGrade
from tests.harness.tester.instructor.semesters.semester_runs import run_semesters

pytestmark = pytest.mark.slow


def a_worksheet_is_read_only_for_a_grading(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(late_lists.LateLists, "offer", lambda *_: None)


def days_outlive_their_due_date(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(lateness, "_about_days", lambda *_: None)


def a_file_has_no_number_and_no_mark(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(canvas, "_owner", lambda student, number, _: Owner(student, canvas.NAME, number))


def a_file_graded_alone_has_the_listed_time(patch: pytest.MonkeyPatch) -> None:
    subjects = ListedAuthor._subjects

    def with_chosen_work(listed: ListedAuthor, line: LateLine) -> list[Work]:
        return [*subjects(listed, line), *(work for work in listed.hand_ins if work.receipt.chosen_in)]

    patch.setattr(ListedAuthor, "_subjects", with_chosen_work)


def a_line_without_a_file_means_nothing(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(late_lines._LineSorter, "_add_student_without_work", lambda *_, **__: None)


def a_members_file_counts_only_for_that_member(patch: pytest.MonkeyPatch) -> None:
    whose_work = SemesterRecords.whose_work

    def only_own_work(records: SemesterRecords, part: str) -> dict[str, Counted]:
        return {key: counted for key, counted in whose_work(records, part).items() if counted.author == key}

    patch.setattr(SemesterRecords, "whose_work", only_own_work)


def a_teammates_empty_row_is_on_time(patch: pytest.MonkeyPatch) -> None:
    timed = ListedAuthor._timed

    def least_late(listed: ListedAuthor, work: Work, line: LateLine) -> Work:
        if not all(row.has_work for row in listed.lines):
            line = replace(line, days=0.0, arrival=structs.replace(line.arrival, own_due=line.arrival.at))
        return timed(listed, work, line)

    patch.setattr(ListedAuthor, "_timed", least_late)


def the_results_are_the_whole_semester(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Semester, "_ungraded_parts", lambda _: {})


def a_course_file_is_known_by_its_path(patch: pytest.MonkeyPatch) -> None:
    after = CourseFile.after

    def without_other_clones_parts(file: CourseFile, store: Store, course: Course, graded: list[str]) -> CourseFile:
        updated = after(file, store, course, graded)
        is_same_path = file.find(store.path.parent) == course.path.resolve()
        return CourseFile(updated.places, sorted({*file.parts, *graded} if is_same_path else graded))

    patch.setattr(CourseFile, "after", without_other_clones_parts)


def false_switches_the_list_off(patch: pytest.MonkeyPatch) -> None:
    default = InstructorTable.default

    def unless_off(table: InstructorTable, key: str, part: str = "") -> Path | None:
        return None if table.is_off(key, part) else default(table, key, part)

    patch.setattr(InstructorTable, "default", unless_off)


def another_sections_student_is_a_mistake(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(OtherSections, "know", lambda *_: False)


CAUSES = [
    (a_worksheet_is_read_only_for_a_grading, Setup(System.MOODLE), WrongGrade),
    (days_outlive_their_due_date, Setup(System.DAYS), WrongGrade),
    (a_file_has_no_number_and_no_mark, Setup(System.CANVAS), WrongGrade),
    (a_file_graded_alone_has_the_listed_time, Setup(System.CANVAS), WrongGrade),
    (a_line_without_a_file_means_nothing, Setup(System.CANVAS), WrongGrade),
    (a_members_file_counts_only_for_that_member, Setup(System.DAYS, Teamwork.MEMBERS), WrongGrade),
    (a_teammates_empty_row_is_on_time, Setup(System.MOODLE, Teamwork.MEMBERS), WrongGrade),
    (the_results_are_the_whole_semester, Setup(System.DAYS, staff=Staff.OWN_RESULTS, slip_days=2), WrongGrade),
    (a_course_file_is_known_by_its_path, Setup(System.TIMES, staff=Staff.SHARED_RESULTS, slip_days=2), WrongGrade),
    (false_switches_the_list_off, Setup(System.DAYS, expects_nobody_late=True), WrongGrade),
    (another_sections_student_is_a_mistake, Setup(System.DAYS, has_sections=True), Unsettled),
]


@pytest.mark.parametrize(("put_back", "setup", "broken"), CAUSES, ids=[case[0].__name__ for case in CAUSES])
def test_the_machine_finds_an_old_cause(
    put_back: Callable[[pytest.MonkeyPatch], None],
    setup: Setup,
    broken: type[AssertionError],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Each setup has what its cause needs, so that the search takes only a few semesters."""
    put_back(monkeypatch)
    monkeypatch.setattr(desk, "check_doubts", lambda *_: None)  # a needless doubt would end the search too early

    with pytest.raises(broken):
        run_semesters(st.just(setup), count=300, first_seed=1, shrinks=False)
