"""An uploaded report covers the parts of its assignment, and a team's report has nothing personal about a member."""

from __future__ import annotations

import re

import pytest

from tester.instructor.gradebook import feedback
from tester.instructor.results import student_page, write_results
from tests.harness.tester.instructor.gradebook.test_feedback import unzipped
from tests.harness.tester.instructor.roster.quick_commands import PARTIAL, File, QuickCourse

pytestmark = pytest.mark.slow

TEAMS = "name,team\nAnn Ames,Red\nBo Booth,Red"
MOODLE = "Identifier,Full name,Group,Grade,Last modified (grade)\nParticipant 21,Ann Ames,Red,,-\n"
MOODLE += "Participant 22,Bo Booth,Red,,-"
CANVAS = 'Student,ID,Section,Lab 2B (7)\n"Ames, Ann",1,A,\n"Booth, Bo",2,A,'
OWN_LIST = "name,2B\nAnn Ames,\nBo Booth,"
SYSTEMS = {"Moodle": ("Red_1_assignsubmission_file", MOODLE), "Canvas": ("red_1_9_lab.zip", CANVAS)}
systems = pytest.mark.parametrize(("file", "book"), SYSTEMS.values(), ids=SYSTEMS)


@pytest.fixture(autouse=True)
def after_a_part_done_alone(course: QuickCourse, monkeypatch: pytest.MonkeyPatch):
    with monkeypatch.context() as real_pages:
        real_pages.setattr(write_results, "student_page", student_page.student_page)
        real_pages.setattr(feedback, "refusal_page", student_page.refusal_page)
        course.grade("2A", [File("Ann Ames"), File("Bo Booth", version=1)])
        yield


def text_of(page: bytes) -> str:
    return " ".join(re.sub(r"<[^>]+>", " ", page.decode().partition("<main")[2]).split())


def reports(course: QuickCourse, book: str, parts: str = "2B", **options: str) -> list[str]:
    filled = course.upload(parts, book, with_reports=True, graded_individually=True, **options)
    assert not any("no report" in text for text in filled.left_out)
    return [text_of(unzipped(report)["report.html"]) for report in filled.reports.values()]


def except_for(course: QuickCourse, *lines: str) -> None:
    course.write("exceptions.csv", "\n".join(["name,part,extension,points,adjustment,reason", *lines]))


@systems
@pytest.mark.parametrize("is_shared", [True, False], ids=["graded with --teams", "graded like one student"])
def test_a_team_gets_one_report_on_its_own_part(course, file, book, is_shared):
    course.grade("2B", [File(file, PARTIAL)], teams=is_shared and TEAMS)
    [text] = reports(course, book, teams=TEAMS)
    assert "red 33.35 of 100 points" in text.lower()
    assert [word for word in ("2B", "2A", "Ann", "Bo ") if word in text] == ["2B"]


@systems
@pytest.mark.parametrize("who", ["Red", "Ann Ames", "Bo Booth"])
@pytest.mark.parametrize(("line", "sign"), [("1,,,", "extension of"), (",,-5,sick", "sick"), (",0,,sick", "sick")])
def test_a_team_sees_an_exception_only_if_all_members_have_it(course, file, book, who, line, sign):
    course.grade("2B", [File(file)], teams=TEAMS, submitted="team,days_late\nRed,2")
    except_for(course, f"{who},2B,{line}")
    [text] = reports(course, book)
    assert (sign in text) == (who == "Red")


@pytest.mark.parametrize("is_shared", [True, False], ids=["graded with --teams", "graded like one student"])
def test_with_an_own_list_each_member_gets_a_file(course, is_shared):
    course.grade("2B", [File("Red", PARTIAL)], teams=is_shared and TEAMS)
    found = course.upload("2B", OWN_LIST, with_reports=True, teams=TEAMS).reports
    assert list(found) == ["Ann_Ames_report.zip", "Bo_Booth_report.zip"]
    assert all("33.35 of 100 points" in text_of(unzipped(report)["report.html"]) for report in found.values())


def test_with_an_own_list_only_the_member_sees_an_exception(course):
    course.grade("2B", [File("Red")], teams=TEAMS)
    except_for(course, "Bo Booth,2B,,,-5,sick")
    ann, bo = reports(course, OWN_LIST)
    assert ("sick" in ann, "100 of 100" in ann) == (False, True)
    assert ("sick" in bo, "95 of 100" in bo) == (True, True)


def test_with_an_own_list_namesakes_get_their_own_reports_under_their_addresses(course):
    names = "name,student,email\nli1,Wei Li (a),a@uni.edu\nli2,Wei Li (b),b@uni.edu"
    course.grade("2B", [File("li1"), File("li2", None)], names_file=names)
    found = course.upload("2B", "name,email,2B\nWei Li,b@uni.edu,\nWei Li,a@uni.edu,", with_reports=True).reports
    is_refused = {name: "not graded" in text_of(unzipped(report)["report.html"]) for name, report in found.items()}
    assert is_refused == {"Wei_Li_a@uni.edu_report.zip": False, "Wei_Li_b@uni.edu_report.zip": True}


def test_the_instructor_learns_whose_points_the_teams_report_does_not_show(course):
    course.grade("2B", [File(SYSTEMS["Moodle"][0])], teams=TEAMS)
    except_for(course, "Bo Booth,2B,,,-5,sick")
    notes = course.upload("2B", MOODLE, with_reports=True).notes
    assert [("Ann" in note, "Bo Booth" in note) for note in notes if "team's report" in note] == [(False, True)]


@systems
def test_a_team_learns_why_its_work_was_refused_even_if_a_member_has_points_by_hand(course, file, book):
    course.grade("2B", [File(file, None)], teams=TEAMS)
    except_for(course, "Ann Ames,2B,,50,,oral exam")
    [text] = reports(course, book)
    assert [word for word in ("damaged", "--parts 2B", "oral", "Ann", "Bo ") if word in text] == [
        "damaged",
        "--parts 2B",
    ]


def test_an_upload_of_two_parts_does_not_show_the_team_what_a_member_did_alone(course):
    course.grade("2B", [File(SYSTEMS["Moodle"][0], PARTIAL)], teams=TEAMS)
    [text] = reports(course, MOODLE, "2A,2B")
    assert ("33.35 of 100 points" in text, "2A" in text) == (True, False)


@pytest.mark.parametrize(("parts", "has_a_grade"), [("2B", True), ("2A,2B", False)])
def test_a_teams_report_has_the_uploaded_grade_only_if_the_team_did_all_its_parts(course, parts, has_a_grade):
    course.grade("2B", [File(SYSTEMS["Moodle"][0])])
    [text] = reports(course, MOODLE, parts, teams=TEAMS, most=7)
    assert (" of 7" in text) == has_a_grade


def test_in_an_assignment_without_groups_each_member_gets_a_report_of_their_own(course):
    course.grade("2B", [File("lab-2b-red")], "lab-2b-submissions", teams=TEAMS)
    except_for(course, "Bo Booth,2B,,,-5,sick")
    ann, bo = reports(course, MOODLE.replace("Group,", "").replace("Red,", ""))
    assert ("Ann Ames 100 of 100" in ann, "Bo Booth 95 of 100" in bo, "sick" in ann, "sick" in bo) == (1, 1, 0, 1)


def test_the_results_do_not_say_that_work_in_another_row_is_missing(course):
    course.grade("2A", [File("Cid")])
    course.grade("2B", [File("Red", PARTIAL)])
    course.upload("2B", "name,2B\nAnn Ames,\nBo Booth,\nCid,", teams=TEAMS)
    assert [row["student"] for row in course.rows() if "nothing was submitted" in row["notes"]] == ["Cid"]
    for row in course.rows():
        text = text_of((course.folder / "grades/submissions" / row["submission"] / "report.html").read_bytes())
        assert ("of 200 points" in text) == (row["student"] == "Cid")
