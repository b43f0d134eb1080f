"""A doubt withholds only the grades that it is about, and its remedy settles it.

The state machine in ../semesters follows the remedies for stale files. These tests have the cases that it lacks.
"""

from __future__ import annotations

import os
import shutil
import time
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.instructor.platforms.owner import Owner
from tests.harness.tester.instructor.roster.quick_commands import FULL, PARTIAL, File, QuickCourse, withheld

pytestmark = pytest.mark.slow

SLIP_DAYS = 'runs = 1\nparts = ["2A", "2B"]\n[late]\npercent_per_day = 10\nslip_days = 2\n'


def uploaded(course: QuickCourse, part: str, *names: str, **options: object) -> dict[str, str]:
    gradebook = f"name,{part}\n" + "".join(f"{name},\n" for name in names)
    return {name: grade for name, grade in course.upload(part, gradebook, **options).lines[1:] if grade}


def save_again(path: Path, text: str) -> None:
    """Gives the file a later date even on a file system with a coarse clock."""
    path.write_text(text)
    os.utime(path, (time.time(), time.time() + 2))


def test_points_by_hand_settle_a_doubt(course):
    course.write("course.toml", "runs = 1\n[late]\npercent_per_day = 10")
    said = course.grade("2A", [File("Ann"), File("Bo")], submitted="name,days_late\nAnn,1\nAnn,2\n")
    assert ([*withheld(said)], uploaded(course, "2A", "Ann", "Bo")) == (["Ann"], {"Bo": "100"})

    course.write("exceptions.csv", "name,part,points,reason\nAnn,2A,85,as agreed")

    assert uploaded(course, "2A", "Ann", "Bo") == {"Ann": "85", "Bo": "100"}


def test_a_doubt_lasts_while_other_parts_are_graded_and_withholds_their_slip_days(course):
    course.write("course.toml", SLIP_DAYS)
    late_list = course.write("first.csv", "name,days_late\nAnn,1\nAnn,2\n")
    course.grade("2A", [File("Ann"), File("Bo")], submitted=late_list)
    said = course.grade("2B", [File("Ann"), File("Bo")], submitted="name,days_late\nAnn,1\nBo,1\n")
    assert "settle the grade of 2A" in withheld(said)["Ann"]
    assert uploaded(course, "2B", "Ann", "Bo") == {"Bo": "100"}

    save_again(late_list, "name,days_late\nAnn,2\n")

    assert uploaded(course, "2B", "Ann", "Bo") == {"Ann": "90", "Bo": "100"}


def test_a_part_that_is_not_assigned_stops_withholding_slip_days(course):
    course.write("course.toml", SLIP_DAYS)
    said = course.grade("2B", [File("Ann"), File("Bo")], submitted="name,days_late\nAnn,1\n")
    assert [*withheld(said)] == ["Ann"]
    assert "take it out of `parts`" in withheld(said)["Ann"]

    course.write("course.toml", SLIP_DAYS.replace('"2A", ', ""))

    assert uploaded(course, "2B", "Ann", "Bo") == {"Ann": "100", "Bo": "100"}


def test_the_lists_may_keep_a_student_who_has_left(course):
    late_list = "name,days_late\nAnn,2\nAnna,1\n"
    course.write("exceptions.csv", "name,part,adjustment,reason\nAnna,2A,5,a talk")
    course.grade("2A", [File("Ann"), File("Anna"), File("Bo")], submitted=late_list)
    uploaded(course, "2A", "Ann", "Anna", "Bo")

    said = course.grade("2A", [File("Ann"), File("Bo")], submitted=late_list, only=True)

    assert (withheld(said), uploaded(course, "2A", "Ann", "Bo")) == ({}, {"Ann": "80", "Bo": "100"})


def test_a_changed_list_of_teams_withholds_only_the_student_who_has_moved(course):
    files, everybody = [File("red"), File("blue", PARTIAL)], ("Ann", "Bo", "Cid")
    teams = course.write("groups.csv", "name,team\nAnn,red\nBo,red\nCid,blue\n")
    course.grade("2A", files, teams=teams)
    save_again(teams, "name,team\nAnn,red\nBo,blue\nCid,blue\n")
    assert uploaded(course, "2A", *everybody) == {"Ann": "100", "Cid": "33.35"}

    course.grade("2A", files, teams=teams)

    assert uploaded(course, "2A", *everybody) == {"Ann": "100", "Bo": "33.35", "Cid": "33.35"}


@pytest.mark.parametrize(("teams", "grade"), [("Ann,red\nBo,red", "100"), ("Ann,\nBo,", "0")], ids=["team", "alone"])
def test_an_earlier_teammates_work_is_in_doubt_until_the_teams_of_the_part_are_listed(course, teams, grade):
    course.grade("2A", [File("red")], teams="name,team\nAnn,red\nBo,red")
    assert [*withheld(course.grade("2B", [File("Ann")]))] == ["Bo"]
    assert uploaded(course, "2B", "Ann", "Bo", missing_as_zero=True) == {"Ann": "100"}

    course.grade("2B", [File("Ann")], teams=f"name,team\n{teams}")

    assert uploaded(course, "2B", "Ann", "Bo", missing_as_zero=True) == {"Ann": "100", "Bo": grade}


@pytest.mark.parametrize("name", ["Group_7", "Group 7"])
def test_a_team_on_canvas_may_have_numbers_in_its_name(course, name):
    file = File(f"{name.lower().replace(' ', '')}_101_9001_hand-in.zip")
    course.grade("2A", [file], teams=f"name,canvas_user_id,group_name\nAnn,101,{name}\nBo,102,{name}")

    filled = course.upload("2A", "Student,ID,Section,2A\nAnn,101,A,\nBo,102,A,")

    assert [line[-1] for line in filled.lines[1:]] == ["100", "100"]


def test_a_clone_with_an_old_course_file_is_refused_until_it_has_pulled(course, tmp_path):
    stale = QuickCourse(tmp_path / "clone")
    os.utime(shutil.copy(course.folder / "course.toml", stale.folder), (1, 1))
    rules = course.write("course.toml", "runs = 1\n[late]\npercent_per_day = 20")
    course.grade("2A", [File("Ann")], submitted="name,days_late\nAnn,1")
    with pytest.raises(UsageError, match="git pull"):
        stale.grade("2A", [File("Ann")], out=course.folder / "grades")

    shutil.copy(rules, stale.folder)
    stale.grade("2A", [File("Ann")], out=course.folder / "grades")

    assert course.totals() == {"Ann": 80}


def test_misspelt_points_by_hand_withhold_the_student_who_is_meant(course):
    course.grade("2A", [File("Ann Ames")])
    course.write("exceptions.csv", "name,part,points,reason\nEve Eats,2A,80,an oral exam")
    everybody = "Ann Ames", "Eve East"
    assert uploaded(course, "2A", *everybody, missing_as_zero=True) == {"Ann Ames": "100"}

    course.write("exceptions.csv", "name,part,points,reason\nEve East,2A,80,an oral exam")

    assert uploaded(course, "2A", *everybody, missing_as_zero=True) == {"Ann Ames": "100", "Eve East": "80"}


@pytest.mark.parametrize(("part", "grades"), [("2A", {"Ann": "100", "Bo": "80"}), ("2B", {"Ann": "70", "Bo": "100"})])
def test_an_overwritten_list_belongs_to_the_part_that_is_graded_with_it(course, part, grades):
    files = [File("Ann"), File("Bo"), File("Cid")]
    course.grade("2A", files, submitted="name,days_late\nAnn,3")
    save_again(course.folder / "submitted.csv", "name,days_late\nBo,2")
    assert uploaded(course, "2A", "Ann", "Bo", "Cid") == {"Cid": "100"}

    course.grade(part, files, submitted=course.folder / "submitted.csv")

    assert uploaded(course, "2A", "Ann", "Bo") == grades


def test_a_list_for_the_next_single_student_does_not_make_the_first_one_punctual(course):
    course.grade("2A", [File("Ann")], "", submitted="name,days_late\nAnn,3")
    said = course.grade("2A", [File("Bo")], "", submitted="name,days_late\nBo,2")
    assert ([*withheld(said)], course.totals()) == (["Ann"], {"Bo": 80})

    course.grade("2A", [File("Ann")], "", submitted=course.write("ann.csv", "name,days_late\nAnn,3"))

    assert course.totals() == {"Ann": 70, "Bo": 80}


def test_parts_that_were_handed_in_together_keep_their_common_slip_days_and_list(course):
    course.write("course.toml", SLIP_DAYS)
    files = [File("Ann"), File("Bo")]
    course.grade("2A,2B", files, submitted="name,days_late\nAnn,2")
    course.grade("2B", [File("Ann", version=1)], "")

    course.grade("2B", files, submitted="name,days_late\nAnn,2\nBo,4")

    assert course.totals() == {"Ann": 200, "Bo": 160}


def test_gradescope_may_remove_a_member_and_activate_an_earlier_submission(course):
    def submission(number: int, *names: str) -> File:
        owners = tuple(Owner(name, "Gradescope", f"{name}@example.edu") for name in names)
        return File(f"submission_{number}", PARTIAL if number == 2 else FULL, number, owners)

    def export(ann: int, dee: str = "3,2025-05-01 12:00 +0000,00:00:00") -> str:
        return (
            "First Name,Last Name,SID,Email,Submission ID,Submission Time,Lateness (H:M:S)\n"
            f"Ann,,,Ann@example.edu,{ann},2025-05-0{ann} 12:00 +0000,00:00:00\n"
            f"Bo,,,Bo@example.edu,3,2025-05-01 12:00 +0000,00:00:00\nDee,,,Dee@example.edu,{dee}\n"
        )

    course.write("course.toml", "runs = 1\ndue = 2025-05-03T12:00:00Z\n[late]\npercent_per_day = 10")
    course.grade("2A", [submission(2, "Ann"), submission(3, "Bo", "Dee")], submitted=export(2))
    said = course.grade("2A", [submission(1, "Ann"), submission(3, "Bo")], submitted=export(1, ",,"))
    assert ([*withheld(said)], course.totals()) == (["Ann"], {"Bo": 100})

    course.grade("2A", [submission(1, "Ann")], "")

    assert course.totals() == {"Ann": 100, "Bo": 100}


def test_days_from_an_old_deadline_are_in_doubt_for_new_files_too(course):
    rules = "runs = 1\npart.2A.due = 2025-05-0{}T12:00:00Z\n[late]\npercent_per_day = 10"
    course.write("course.toml", rules.format(1))
    course.grade("2A", [File("Ann")], submitted="name,days_late\nAnn,2")
    course.write("course.toml", rules.format(2))
    said = course.grade("2A", [File("Ann", version=1)], submitted="name,days_late\nAnn,2\nBo,0")
    assert "were counted from 2025-05-01" in withheld(said)["Ann"]

    course.grade("2A", [File("Ann", version=1)], submitted="name,timestamp\nAnn,2025-05-03T12:00:00Z")

    assert course.totals() == {"Ann": 90}


def test_files_that_were_taken_for_a_repair_need_their_own_time_once_the_download_has_them(course):
    late_list = course.write("late-2A.csv", "name,days_late\nAnn,1")
    os.utime(late_list, (1, 1))
    course.grade("2A", [File("Ann")], submitted=late_list)
    course.grade("2A", [File("Ann", version=1)], "")
    assert [*withheld(course.grade("2A", [File("Ann", version=1)], submitted=late_list))] == ["Ann"]

    save_again(late_list, "name,days_late\nAnn,3")

    assert uploaded(course, "2A", "Ann") == {"Ann": "70"}


def test_days_that_were_listed_before_the_date_moved_are_in_doubt_for_a_later_download_too(course):
    rules = "runs = 1\npart.2A.due = 2025-05-0{}T12:00:00Z\n[late]\npercent_per_day = 10"
    course.write("course.toml", rules.format(1))
    course.grade("2A", [File("Bo")], submitted="name,days_late\nAnn,4")
    course.write("course.toml", rules.format(2))
    files = [File("Ann"), File("Bo")]
    assert [*withheld(course.grade("2A", files, submitted="name,days_late\nAnn,4\nBo,0"))] == ["Ann"]

    course.grade("2A", files, submitted="name,days_late\nAnn,3")

    assert course.totals() == {"Ann": 70, "Bo": 100}


@pytest.mark.parametrize(
    ("name", "wrong", "right"),
    [
        ("late-2A.csv", "name,days_late\nAnn,two", "name,days_late\nAnn,2"),
        ("exceptions.csv", "name,part,adjustment,reason\nAnn,2A,-2O,x", "name,part,adjustment,reason\nAnn,2A,-20,x"),
        ("exceptions.csv", "name,part,adjustment,reason\nAnn,A2,-20,x", "name,part,adjustment,reason\nAnn,2A,-20,x"),
    ],
    ids=["days", "points", "part"],
)
def test_a_mistyped_line_withholds_only_its_students_grade(course, name, wrong, right):
    late_list = course.write("late-2A.csv", "name,days_late")
    path = course.write(name, wrong)
    assert [*withheld(course.grade("2A", [File("Ann"), File("Bo")], submitted=late_list))] == ["Ann"]

    save_again(path, right)

    assert uploaded(course, "2A", "Ann", "Bo") == {"Ann": "80", "Bo": "100"}


def test_a_student_in_two_teams_is_withheld_until_one_line_is_removed(course):
    files, teams = [File("red"), File("blue", PARTIAL)], "name,team\nBo,red\nCid,blue\nAnn,red\n"
    course.grade("2A", files, teams=f"{teams}Ann,blue")
    assert uploaded(course, "2A", "Ann", "Bo", "Cid") == {"Bo": "100", "Cid": "33.35"}

    course.grade("2A", files, teams=teams)

    assert uploaded(course, "2A", "Ann", "Bo", "Cid")["Ann"] == "100"


def test_two_rows_for_one_student_withhold_only_that_grade(course):
    course.grade("2A", [File("Ann"), File("Bo")])
    assert uploaded(course, "2A", "Ann", "Ann", "Bo") == {"Bo": "100"}
    assert uploaded(course, "2A", "Ann", "Bo") == {"Ann": "100", "Bo": "100"}
