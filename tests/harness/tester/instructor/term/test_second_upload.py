"""A second upload has only the grades that must change, and names everybody whom it leaves out."""

from __future__ import annotations

import pytest

from tests.harness.tester.instructor.term.quick_commands import PARTIAL, File, QuickCourse

PEOPLE = ("Ann", "Bo", "Cid")
SUBMITTED, REOPENED = "Submitted for grading,5 May", "Reopened,16 May"


def worksheet(*states: str) -> str:
    """Each state has the cells for the status, the time of the submission and the grade of one of `PEOPLE`."""
    lines = [f"Participant {at},{PEOPLE[at]},{state},-" for at, state in enumerate(states)]
    return "\n".join(["Identifier,Full name,Status,Last modified (submission),Grade,Last modified (grade)", *lines])


def moodle(*cells: str) -> str:
    return worksheet(*(f"{SUBMITTED},{cell}" for cell in cells))


def canvas(*cells: str) -> str:
    return "\n".join(["ID,Student,Section,Lab 2A (7)", *(f"{at},{PEOPLE[at]},A,{it}" for at, it in enumerate(cells))])


def own_list(*cells: str) -> str:
    return "\n".join(["room,name,2A", *(f"1,{PEOPLE[at]},{cell}" for at, cell in enumerate(cells))])


def upload(course: QuickCourse, book: str, **options: bool) -> tuple[dict[str, str], str]:
    """Returns the written grades by name, and all that is said about earlier uploads."""
    filled = course.upload("2A", book, **options)
    at = filled.lines[0].index(filled.column)
    return {line[1]: line[at] for line in filled.lines[1:]}, " ".join((*filled.earlier, *filled.left_out))


def appeal(course: QuickCourse, name: str, points: int = 10) -> None:
    course.write("exceptions.csv", f"name,part,adjustment,reason\n{name},2A,{points},appeal")


@pytest.fixture(autouse=True)
def graded(course: QuickCourse) -> None:
    course.grade("2A", [File(name, PARTIAL) for name in PEOPLE])


ALL = dict.fromkeys(PEOPLE, "33.35")
EMPTY = "", "", ""
systems = pytest.mark.parametrize("book", [moodle, canvas, own_list])


@systems
def test_an_appeal_changes_one_grade_and_keeps_one_that_was_raised_by_hand(course, book):
    assert upload(course, book(*EMPTY)) == (ALL, "")
    appeal(course, "Bo")
    for _ in range(2):
        grades, said = upload(course, book("33.35", "33.35", "95"))
        assert grades == {"Bo": "43.35"}
        assert ("Ann" in said, "Cid (95 instead of 33.35)" in said) == (True, True)
    assert course.upload("2A", book("33.35", "43.35", "95")).left_out == ()


@systems
def test_a_file_that_was_never_uploaded_is_written_again(course, book):
    upload(course, book("", "12", ""))
    grades, said = upload(course, book("", "12", ""))
    assert grades == ALL
    assert "Ann; Bo; Cid" in said


@systems
def test_all_rows_writes_everybody_only_once(course, book):
    upload(course, book(*EMPTY))
    assert upload(course, book("33.35", "33.35", "95"), all_rows=True)[0] == ALL
    assert upload(course, book("33.35", "33.35", "95"))[0] == {}


def test_new_points_do_not_overwrite_a_grade_by_hand_until_the_two_agree(course):
    upload(course, canvas(*EMPTY))
    appeal(course, "Cid")
    filled = course.upload("2A", canvas("33.35", "33.35", "95"))
    assert (filled.count, [text[:4] for text in filled.left_out]) == (0, ["Cid:"])
    assert upload(course, canvas("33.35", "33.35", ""))[0] == {"Cid": "43.35"}


def test_a_grade_that_the_system_shows_rounded_has_arrived_but_its_correction_has_not(course):
    upload(course, moodle(*EMPTY))
    assert upload(course, moodle("33", "33.4", "33.35"))[0] == {}
    course.write("exceptions.csv", "name,part,adjustment,reason\nAnn,2A,0.1,appeal")
    for _ in range(2):
        assert upload(course, moodle("33", "33.4", "33.35"))[0] == {"Ann": "33.45"}


def test_a_correction_that_is_taken_back_is_written_although_an_old_export_shows_it(course):
    upload(course, canvas(*EMPTY))
    old = canvas(*ALL.values())
    for points, grade in ((10, "43.35"), (0, "33.35"), (0, "33.35")):
        appeal(course, "Bo", points)
        assert upload(course, old)[0] == {"Bo": grade}


def test_only_an_appeal_goes_on_an_attempt_that_the_upload_has_reopened(course):
    upload(course, moodle(*EMPTY))
    appeal(course, "Bo")
    grades, said = upload(course, worksheet(*[f"{REOPENED},"] * 3))
    assert grades == {"Bo": "43.35"}
    assert ("Ann (33.35); Cid (33.35)" in said, "as used: Bo." in said) == (True, True)


def test_an_appeal_that_was_written_into_the_old_worksheet_is_not_lost(course):
    upload(course, moodle(*EMPTY))
    appeal(course, "Bo")
    assert upload(course, moodle(*EMPTY))[0] == {**ALL, "Bo": "43.35"}
    assert upload(course, worksheet(*[f"{REOPENED},"] * 3))[0] == {"Bo": "43.35"}


def test_one_reopening_by_the_teacher_is_not_taken_for_an_upload(course):
    upload(course, moodle(*EMPTY))
    assert upload(course, worksheet(f"{REOPENED},", f"{SUBMITTED},", f"{SUBMITTED},"))[0] == ALL


def test_a_new_attempt_gets_the_same_grade_only_after_it_was_graded(course):
    upload(course, moodle(*EMPTY))
    later = worksheet("Submitted for grading,20 May,", "Draft (not submitted),20 May,", f"{REOPENED},")
    grades, said = upload(course, later)
    assert (grades, "new download: Ann (33.35); Bo (33.35)" in said) == ({}, True)
    course.grade("2A", [File("Ann", PARTIAL, version=1)])
    assert upload(course, later)[0] == {"Ann": "33.35"}


@pytest.mark.parametrize("zero_was_written", [True, False])
def test_a_student_whom_our_own_zero_has_reopened_has_no_ungraded_work(course, zero_was_written):
    course.grade("2A", [File("Ann", PARTIAL)], only=True)
    course.upload("2A", worksheet(f"{SUBMITTED},", "No submission,-,"), missing_as_zero=zero_was_written)
    filled = course.upload("2A", worksheet(f"{SUBMITTED},33.35", f"{REOPENED},"), missing_as_zero=True)
    assert (filled.count, not filled.left_out) == (0, zero_was_written)


def test_reports_and_new_comments_are_sent_although_the_grades_have_arrived(course):
    upload(course, moodle(*EMPTY))
    head, *lines = moodle(*ALL.values()).splitlines()
    assert len(course.upload("2A", moodle(*ALL.values()), with_reports=True).reports) == 3
    lines[0] += ",[Points: 2A 33.35 of 100.]"
    book = "\n".join([f"{head},Feedback comments", *lines])
    assert [*upload(course, book, with_comments=True)[0]] == ["Bo", "Cid"]
