"""The addresses and IDs in a roster are kept, and its staff are named and left out."""

from __future__ import annotations

import pytest

from tests.harness.tester.instructor.roster.quick_commands import PARTIAL, File, QuickCourse

ROSTER = """username,first_name,last_name,email,section,github_id,role
xk42,,,kim@example.edu,,14,student
quokka,Liz,Lund,lund@example.edu,,15,
,New,Student,new@example.edu,,,student
tom,Tom,Tutor,tom@example.edu,,16,ta
prof,Liz,Lund,prof@example.edu,,17,Teacher
"""
BOOK = "name,email,2A\nKim Kay,kim@example.edu,\nElizabeth Lund,lund@example.edu,"


def grade(course: QuickCourse, *more: str, **options: str) -> list[str]:
    files = [File("lab-xk42"), File("lab-quokka", PARTIAL), *(File(f"lab-{account}") for account in more)]
    return course.grade("2A", files, "lab-submissions", **options)


def grades(course: QuickCourse, book: str = BOOK, **options: str) -> list[str]:
    return [line[-1] for line in course.upload("2A", book, missing_as_zero=True, **options).lines[1:]]


@pytest.mark.slow
@pytest.mark.parametrize(
    "names",
    [ROSTER, "username,email,student\nxk42,kim@example.edu,K.\nquokka,lund@example.edu,Liz Lund"],
    ids=["Classroom 50's roster", "the instructor's list"],
)
@pytest.mark.parametrize("command", ["grade", "gradebook"])
def test_an_address_in_the_list_of_names_finds_the_student_later(course, names, command):
    grade(course, names_file=command == "grade" and names)
    if command == "gradebook":
        assert grades(course, names=names) == ["100", "33.35"]
    assert grades(course) == ["100", "33.35"]


@pytest.mark.slow
def test_other_addresses_logins_and_numbers_in_the_gradebook_do_not_contradict_the_roster(course):
    grade(course, names_file=ROSTER)
    book = "name,email,username,id number,2A\nLiz Lund,ll@uni.edu,ll7,14,\nKim Kay,kim@example.edu,kk1,15,"
    assert grades(course, book) == ["33.35", "100"]


@pytest.mark.slow
def test_a_renamed_account_keeps_its_student(course):
    grade(course, names_file=ROSTER.replace("kim@example.edu", ""))
    course.grade("2B", [File("lab-kim")], "lab-submissions", names_file=ROSTER.replace("xk42", "kim"))
    assert sorted(course.totals().values()) == [33.35, 200]


@pytest.mark.parametrize("option", ["names_file", "class_list"])
def test_the_staff_are_named_and_neither_graded_nor_missed(course, option):
    said = grade(course, "tom", "prof", **{option: ROSTER})
    assert course.totals().keys() - {"xk42", "kim@example.edu"} == {"Liz Lund"}
    assert [text.partition("staff: ")[2][:34] for text in said if "Tom" in text] == [
        "Tom Tutor (ta); Liz Lund (Teacher)"
    ]
    assert "no submission for 2A: New Student" in said


def test_a_team_that_is_named_after_a_tutor_is_graded(course):
    course.grade("2A", [File("lab-tom")], "lab-submissions", names_file=ROSTER, teams="name,team\nquokka,tom")
    assert course.totals() == {"Liz Lund": 100}


@pytest.mark.slow
def test_the_staff_in_a_gradebook_get_no_zero(course):
    course.grade("2A", [File("Ann")])
    filled = course.upload("2A", "name,role,2A\nAnn,Student,\nTom,TA,\nBo,auditor,", missing_as_zero=True)
    assert [line[-1] for line in filled.lines[1:]] == ["100", "", "0"]
    assert any("Tom (TA)" in note for note in filled.notes)
