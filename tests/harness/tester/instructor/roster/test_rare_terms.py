"""Terms in which the model has found a fault, and which are too rare for its few terms in each run of the tests."""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest

from tests.harness.tester.instructor.roster.quick_commands import File, QuickCourse

EXCEPTIONS = "name,part,extension,points,adjustment,reason\n"


def canvas_list(days: int) -> str:
    """Student 1 is so many days late for 1 May."""
    return json.dumps([{"user_id": 1, "seconds_late": days * 86_400, "submitted_at": f"2025-05-0{1 + days}T18:00:00Z"}])


@pytest.mark.slow
def test_a_moved_date_holds_though_the_course_system_counts_from_the_old_one(course: QuickCourse) -> None:
    for due, days in ((1, 1), (3, 3)):
        course.write(
            "course.toml", f"runs = 1\n[late]\npercent_per_day = 10\n[part.2A]\ndue = 2025-05-0{due}T18:00:00Z"
        )
        course.grade("2A", [File("amesann_LATE_1_91_work.zip", version=days)], submitted=canvas_list(days))
        assert course.totals() == {"amesann": 90}


@pytest.mark.slow
def test_a_team_on_canvas_is_timed_by_its_name_or_by_its_sender(course: QuickCourse) -> None:
    course.grade("2A", [File("amesann_1_91_work.zip")])
    course.grade("2B", [File("teamred_LATE_1_92_work.zip")], submitted="name,days_late\nTeam Red,1")
    course.upload("2B", 'Student,ID,Section,2B\n"Ames, Ann",1,A,', teams="canvas_user_id,team\n1,Team Red")
    course.grade("2C", [File("teamred_LATE_2_93_work.zip")], submitted="name,days_late\nTeam Red,2")
    course.grade("2D", [File("teamred_LATE_1_94_work.zip")], submitted=canvas_list(3))
    assert course.totals() == {"Ames, Ann": 100, "teamred": 90 + 80 + 70}


def test_a_gradebook_joins_a_list_of_ids_and_a_list_of_names(course: QuickCourse) -> None:
    files = [File("teamred_LATE_1_91_work.zip")]
    course.grade("2A", files, submitted=canvas_list(1), teams="name,team\nAnn Ames,Team Red")
    filled = course.upload("2A", 'Student,ID,Section,2A\n"Ames, Ann",1,A,')
    assert filled.lines[1:] == (("Ames, Ann", "1", "A", "90"),)


def test_the_last_second_of_grace_after_a_new_deadline_is_on_time(course: QuickCourse) -> None:
    course.write("course.toml", "runs = 1\ndue = 2025-05-01T18:00:00Z\n[late]\npercent_per_day = 10\ngrace_hours = 1")
    course.write("exceptions.csv", f"{EXCEPTIONS}ann,2A,2025-05-02T20:00Z,,,\nbob,2A,2025-05-02T20:00Z,,,")
    times = "name,timestamp\nann,2025-05-02T21:00:00Z\nbob,2025-05-02T21:00:01Z"
    course.grade("2A", [File("ann"), File("bob")], submitted=times)
    assert course.totals() == {"ann": 100, "bob": 90}


@pytest.mark.slow
def test_an_adjustment_counts_when_the_teams_work_is_dropped(course: QuickCourse) -> None:
    course.write("exceptions.csv", f"{EXCEPTIONS}ann,2A,,,5,a talk")
    course.grade("2A", [File("red"), File("bob")], teams="name,team\nann,red")
    course.grade("2A", [File("bob")], only=True)
    assert course.totals() == {"ann": 5, "bob": 100}


def test_a_members_own_points_can_be_adjusted(course: QuickCourse) -> None:
    course.grade("2A", [File("red")])
    course.write("exceptions.csv", f"{EXCEPTIONS}ann,2A,,,5,a talk\nann,2A,,50,,an oral exam")
    filled = course.upload("2A", "name,team,2A\nann,red,\nbob,red,")
    assert [line[-1] for line in filled.lines[1:]] == ["55", "100"]
    assert [row["student"] for row in course.rows("students.csv")] == ["ann", "bob"]


@pytest.mark.slow
def test_a_new_policy_that_wants_more_runs_asks_for_another_grading(course: QuickCourse) -> None:
    course.grade("2A", [File("ann.zip")])
    for policy, is_asked in (("all", False), ("fraction", True), ("fraction", True)):
        course.write("course.toml", f'runs = "tuned-1"\npolicy = "{policy}"\npart.2B.runs = 1')
        said = course.grade("2B", [File("ann.zip")])
        assert any(each.startswith("2A has a new scoring policy") for each in said) == is_asked


@pytest.mark.slow
@pytest.mark.parametrize(("exception", "grades"), [("", []), ("Ann Ames,2B,,50,,an oral exam", ["50", "100"])])
def test_a_groups_slip_days_count_only_for_members_who_get_its_result(course: QuickCourse, exception, grades) -> None:
    course.write("course.toml", "runs = 1\n[late]\npercent_per_day = 10\nslip_days = 2")
    sheet = "Identifier,Full name,Status,Group,Grade,Last modified (submission),Last modified (grade)\n" + "".join(
        f"Participant {who},Submitted for grading - 1 day late - ,Red,,-,-\n" for who in ("11,Ann Ames", "12,Bo Li")
    )
    course.grade("2A", [File("Ann Ames_1_assignsubmission_file")], submitted="name,days_late\nAnn Ames,2")
    course.grade("2B", [File("Red_3_assignsubmission_file", version=1)], submitted=sheet)
    course.write("exceptions.csv", EXCEPTIONS + exception)

    head, *lines = course.upload("2B", sheet).lines

    assert [line[head.index("Grade")] for line in lines] == grades


def test_the_list_of_late_students_may_come_from_a_pipe(course):
    reader, writer = os.pipe()
    with open(reader, "rb"):
        with open(writer, "w") as pipe:
            pipe.write("name,days_late\nAnn,2\n")
        course.grade("2A", [File("Ann")], submitted=Path(f"/dev/fd/{reader}"))
    assert course.totals() == {"Ann": 80}


@pytest.mark.slow
def test_a_total_without_the_work_of_the_students_team_is_not_final(course):
    course.grade("2A", [File("Ann"), File("Cid")])
    course.grade("2B", [File("red"), File("Cid")])
    course.upload("2B", "name,2B\nAnn,\nCid,", teams="name,team\nAnn,red")
    assert {row["student"]: row["status"] for row in course.rows()} == {
        "Ann": "partial",
        "Cid": "final",
        "red": "partial",
    }
