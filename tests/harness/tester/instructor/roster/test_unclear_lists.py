"""Lists that contradict each other withhold the grades in question, and an invalid list is refused."""

from __future__ import annotations

import json

import pytest

from labrpc.errors import UsageError
from tests.harness.tester.instructor.roster.quick_commands import PARTIAL, File, withheld

RED = "name,team\nAnn,red\nBo,red"


def canvas_list(*days: int) -> str:
    """Returns a list in which students 1, 2 and so on submit at the same time, but are late by these `days`."""
    entries = [
        {"user_id": number, "seconds_late": late * 86_400, "submitted_at": "2025-05-04T18:00:00Z"}
        for number, late in enumerate(days, 1)
    ]
    return json.dumps(entries)


CONTRADICTIONS = {
    "teams that Canvas spells alike": (
        ["teamred_1_91_lab.zip"],
        {"teams": "name,team\nAnn,Team Red\nBo,Team-Red!"},
        "Team Red or of the team Team-Red!",
    ),
    "an account of two students": (
        ["xk42"],
        {"names_file": "username,first_name,last_name,email,section,github_id\nxk42,Ann,Ames,,,\nxk42,Bo,Li,,,"},
        "assigns the account xk42 to Bo Li",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize(("files", "lists", "message"), CONTRADICTIONS.values(), ids=CONTRADICTIONS)
def test_a_contradiction_is_refused_and_changes_no_points(course, files, lists, message):
    course.grade("2A", [File("Cid")])
    before = course.stored()
    with pytest.raises(UsageError, match=message):
        course.grade("2A", [File(name) for name in files], **lists)
    assert course.stored() == before


@pytest.mark.slow
def test_different_days_for_one_team_withhold_its_grade_until_they_agree(course):
    said = course.grade("2A", [File("red"), File("Cid")], teams=RED, submitted="name,days_late\nAnn,1\nBo,2")
    assert (withheld(said).keys(), course.totals()) == ({"Ann", "Bo"}, {"Cid": 100})
    course.write("submitted.csv", "name,days_late\nAnn,1")
    assert course.upload("2A", "name,2A\nAnn,\nBo,").lines[1:] == (("Ann", "90"), ("Bo", "90"))


@pytest.mark.slow
@pytest.mark.parametrize(("chosen", "total"), [(File("red"), 100), (File("Ann", PARTIAL), 33.35)], ids=["red", "Ann"])
def test_a_member_with_own_work_beside_the_teams_is_withheld_until_one_is_chosen(course, chosen, total):
    assert [*withheld(course.grade("2A", [File("red"), File("Ann", PARTIAL)], teams=RED))] == ["Ann"]
    course.grade("2A", [chosen], "")
    assert course.totals() == {"Ann": total, "Bo": 100}


def test_two_lists_of_exceptions_are_refused(course):
    for name in ("exceptions.csv", "exceptions.xlsx"):
        course.write(name, "")
    with pytest.raises(UsageError, match="two lists of exceptions"):
        course.grade("2A", [File("Ann")])


@pytest.mark.slow
def test_an_upload_cannot_move_a_student_out_of_a_graded_team(course):
    course.grade("2A", [File("red"), File("blue", PARTIAL)], teams=f"{RED}\nCid,blue")
    filled = course.upload("2A", "name,2A\nAnn,\nBo,\nCid,", teams="name,team\nAnn,blue")
    assert "says blue, but 2A was graded with red" in withheld(filled.left_out)["Ann"]
    assert [line[-1] for line in filled.lines[1:]] == ["", "100", "33.35"]


@pytest.mark.slow
def test_a_known_student_with_another_canvas_id_is_withheld(course):
    book = 'Student,ID,SIS User ID,Section,2A\n"Ames, Ann",{},s1,A,'
    course.grade("2A", [File("amesann_1_91_lab.zip")])
    course.upload("2A", book.format(1))
    filled = course.upload("2A", book.format(2))
    assert (filled.count, "a different Canvas ID" in withheld(filled.left_out)["Ames, Ann"]) == (0, True)


@pytest.mark.slow
def test_two_students_with_the_name_of_one_team_member_are_withheld(course):
    late = canvas_list(0, 0)
    course.grade("2A", [File("red_1_91_lab.zip")], submitted=late, teams="name,team\nAnn Ames,red")
    filled = course.upload("2A", 'Student,ID,Section,2A\n"Ames, Ann",1,A,\n"Ames, Ann",2,A,')
    assert (filled.count, "both match the known student" in withheld(filled.left_out)["Ann Ames"]) == (0, True)


@pytest.mark.slow
def test_a_part_without_a_list_of_teams_uses_the_teams_of_the_part_before(course):
    course.grade("2A", [File("red")], teams=RED)
    course.grade("2B", [File("red")], teams="name,team\nAnn,red\nCid,red")

    said = course.grade("2C", [File("red")])

    assert course.totals() == {"Ann": 300, "Bo": 100, "Cid": 200}
    assert any("2C uses the teams of 2B" in line for line in said)


@pytest.mark.slow
def test_the_work_of_a_team_whose_members_have_all_left_counts_for_nobody(course):
    files = [File("red"), File("blue", PARTIAL)]
    course.grade("2A", files, teams="name,team\nAnn,red\nBo,blue")

    said = course.grade("2A", files, teams="name,team\nAnn,blue\nBo,blue")

    assert course.upload("2A", "name,2A\nAnn,\nBo,").lines[1:] == (("Ann", "33.35"), ("Bo", "33.35"))
    assert any("red counts for nobody" in line for line in said)


@pytest.mark.parametrize("sender", [1, 2], ids=["a member", "another student"])
def test_a_teams_work_counts_for_its_members_whoever_has_sent_it(course, sender):
    course.grade("2A", [File(f"red_{sender}_91_lab.zip")], teams="name,canvas_user_id,team\nAnn,1,red")
    assert course.totals() == {"Ann": 100}


@pytest.mark.slow
@pytest.mark.parametrize("days", [(1, 3), (3, 1)], ids=["least first", "least last"])
def test_a_team_gets_the_least_lateness_that_the_course_system_lists_for_a_member(course, days):
    late = canvas_list(*days)
    teams = "name,canvas_user_id,team\nAnn,1,red\nBo,2,red"

    course.grade("2A", [File("red_LATE_1_91_lab.zip")], teams=teams, submitted=late)

    assert course.totals() == {"Ann": 90, "Bo": 90}


def test_work_with_an_empty_cell_for_its_late_days_is_on_time(course):
    course.grade("2A", [File("Ann"), File("Bo")], submitted="name,days_late\nAnn,\nBo,1")
    assert course.totals() == {"Ann": 100, "Bo": 90}


def test_work_that_moodle_reopened_before_it_was_graded_needs_another_list(course):
    sheet = "Identifier,Full name,Status,Grade,Last modified (submission),Last modified (grade)\n"
    sheet += "Participant 11,Ann Ames,Reopened,,-,-"
    file = File("Ann Ames_11_assignsubmission_file")
    assert "has been reopened" in withheld(course.grade("2A", [file], submitted=sheet))["Ann Ames"]
    course.grade("2A", [file], "", submitted=course.write("ann.csv", "name,days_late\nAnn Ames,1"))
    assert course.upload("2A", sheet).lines[1][2] == "90"


def test_a_line_without_a_student_renames_nobody(course):
    said = course.grade("2A", [File("xk42"), File("quokka", PARTIAL)], names_file="name,student\nxk42,\nquokka,Liz")
    assert course.totals() == {"xk42": 100, "Liz": 33.35}
    assert any("is empty for xk42" in line for line in said)


def test_nobody_gets_0_for_missing_work_while_a_submission_matches_nobody(course):
    course.grade("2A", [File("Ann"), File("xk42")])
    filled = course.upload("2A", "name,2A\nAnn,\nKim,", missing_as_zero=True)
    assert (filled.count, "xk42 matches no line" in withheld(filled.left_out)["Kim"]) == (1, True)
    course.grade("2A", [File("Ann")], only=True)
    assert course.upload("2A", "name,2A\nAnn,\nKim,", missing_as_zero=True).lines[2] == ("Kim", "0")
