"""A final grade is right, or it is withheld, or the command stops before it stores anything."""

from __future__ import annotations

import json
import stat
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace

import pytest

from labrpc.errors import UsageError
from tester.course.settings import course_rules
from tester.instructor.grade.command import grade
from tester.instructor.grade.request import GradeRequest
from tests.harness.tester.instructor.roster import quick_commands
from tests.harness.tester.instructor.roster.quick_commands import PARTIAL, File, QuickCourse, withheld

pytestmark = pytest.mark.slow

RULES = 'runs = 1\ntimezone = "UTC"\ndue = 2025-05-01T18:00:00\nlate.percent_per_day = 10\n'
ANN, BOOK = File("Ann"), "name,2A\nAnn,"
IN_MOODLE = "Ann_11_assignsubmission_file"
CANVAS = 'Student,ID,SIS Login ID,Section,Lab 2A (7)\n"Ames, Ann",1,ann,A,\n"Booth, Bo",2,bo,A,\n'
RED = 'name,canvas_user_id,group_name\n"Ames, Ann",1,Red\n"Booth, Bo",2,Red'


@pytest.fixture(autouse=True)
def with_due_date(course: QuickCourse) -> None:
    course.write("course.toml", RULES)


def refusal(course: QuickCourse, command: Callable[[], object]) -> str:
    """Returns the message with which `command` stops, and checks that no stored result has changed."""
    before = course.stored()
    with pytest.raises(UsageError) as caught:
        command()
    assert course.stored().items() >= before.items()
    assert (course.folder / "grades/class.csv").exists() == bool(before)
    return str(caught.value)


def worksheet(status: str, day: int | None) -> str:
    time = f'"Thursday, {day} May 2025, 6:00 PM"' if day else "-"
    head = "Identifier,Full name,Status,Last modified (submission),Last modified (grade),Grade"
    return f"{head}\nParticipant 11,Ann,{status},{time},-,"


# ------------------------------------------------------------------ the course file and the list of late work


@pytest.mark.parametrize("part", ["2A", "2B"])
def test_results_of_a_course_file_are_not_graded_without_it(course, part):
    course.grade("2A", [ANN], submitted="name,days_late\nAnn,3")
    request = GradeRequest(["x"], course.folder / "grades", parts=part, seeds=course.folder / "seeds")
    console = SimpleNamespace(print=lambda *_, **__: None)
    assert "add --course" in refusal(course, lambda: grade(console, console, request))


def test_a_course_file_in_the_current_folder_is_not_ignored(course, monkeypatch):
    monkeypatch.chdir(course.folder)
    request = GradeRequest(["x"], Path("grades"), parts="2A", seeds=Path("seeds"))
    assert "add --course course.toml" in refusal(course, lambda: grade(None, None, request))


def test_an_upload_does_not_ignore_the_courses_scale(course):
    course.write("course.toml", f"{RULES}instructor.of = 10")
    course.grade("2A", [ANN], submitted="name,days_late\nAnn,0")
    assert "`of`" in refusal(course, lambda: course.upload("2A", BOOK))
    assert course.upload("2A", BOOK, most=10).lines[1] == ("Ann", "10")


@pytest.mark.parametrize(
    ("key", "is_off"),
    [("", False), ("2B.submitted = false", False), ("2A.submitted = false", True), ("submitted = false", True)],
)
def test_a_late_rule_needs_a_list_unless_the_course_has_none(course, key, is_off):
    course.write("course.toml", f"{RULES}[instructor]\n{key}")
    if is_off:
        course.grade("2A", [ANN])
        assert course.totals() == {"Ann": 100}
    else:
        assert "no list says" in withheld(course.grade("2A", [ANN]))["Ann"]
        (course.folder / "2A").mkdir()
        course.write("2A/late.csv", "name,days_late\n")
        assert course.upload("2A", BOOK).lines[1] == ("Ann", "100")


def test_a_late_rule_that_is_added_after_the_grading_needs_a_list(course):
    course.write("course.toml", "runs = 1")
    course.grade("2A", [ANN])
    course.write("course.toml", RULES)
    assert "no list says" in withheld(course.upload("2A", BOOK).left_out)["Ann"]
    course.grade("2A", [ANN], submitted="name,days_late\nAnn,1")
    assert course.upload("2A", BOOK).lines[1] == ("Ann", "90")


def test_without_a_list_known_files_keep_their_lateness_and_new_ones_are_withheld(course):
    course.grade("2A", [File("Ann", None), File("Bo")], submitted="name,days_late\nAnn,2")
    course.grade("2A", [File("Ann", version=1)], "")
    assert course.totals() == {"Ann": 80, "Bo": 100}
    assert [*withheld(course.grade("2A", [File("Ann", None), File("Bo", version=2)]))] == ["Bo"]
    assert course.totals() == {"Ann": 80}


@pytest.mark.parametrize(
    ("file", "late_list", "said"),
    [
        (IN_MOODLE, worksheet("No submission", None), "does not show when"),
        ("amesann_LATE_1_91_a.zip", {"submitted_at": None}, "does not show when"),
        ("amesann_1_91_a.zip", {"submitted_at": "2025-05-01T06:00Z", "late_policy_status": "late"}, "status Late"),
    ],
    ids=["an old worksheet", "an old list from Canvas", "late without days"],
)
def test_work_whose_lateness_is_unknown_does_not_count_as_on_time(course, file, late_list, said):
    if isinstance(late_list, dict):
        late_list = json.dumps([{"user_id": 1, "seconds_late": 0} | late_list])
    [doubt] = withheld(course.grade("2A", [File(file)], submitted=late_list)).values()
    assert said in doubt
    assert course.totals() == {}


# ------------------------------------------------------------------ exceptions


@pytest.mark.parametrize("listed", ["2", "2025-05-03 18:00"])
@pytest.mark.parametrize("granted", ["2", "2025-05-03 18:00"])
def test_an_extension_in_the_list_and_in_the_exceptions_withholds_the_grade(course, listed, granted):
    late_list = course.write("late-2A.csv", f"name,days_late,extension\nAnn,4,{listed}")
    course.grade("2A", [ANN], submitted=late_list)
    course.write("exceptions.csv", f"name,part,extension\nAnn,2A,{granted}")
    for said in (course.grade("2A", [ANN], submitted=late_list), course.upload("2A", BOOK).left_out):
        assert "both the exceptions and the list of late work" in withheld(said)["Ann"]
    late_list.write_text("name,days_late\nAnn,4")
    course.upload("2A", BOOK)
    assert course.totals() == {"Ann": 80}


def test_days_are_not_added_to_an_extension_from_the_course_system(course):
    sheet = worksheet("Submitted for grading - 1 day 12 hours late", 5)
    course.grade("2A", [File(IN_MOODLE)], submitted=sheet)
    course.write("exceptions.csv", "name,part,extension\nAnn,2A,2")
    assert "and the course system" in withheld(course.upload("2A", sheet).left_out)["Ann"]
    course.write("exceptions.csv", "name,part,extension\nAnn,2A,2025-05-04 18:00")
    assert course.upload("2A", sheet).lines[1][-1] == "90"


def test_an_extension_that_ends_before_the_due_date_withholds_only_late_work(course):
    course.write("exceptions.csv", "name,part,extension\nAnn,2A,2024-05-03 18:00\nBo,2A,2024-05-03 18:00")
    said = course.grade("2A", [ANN, File("Bo")], submitted="name,days_late\nAnn,2")
    assert ([*withheld(said)], course.totals()) == (["Ann"], {"Bo": 100})
    course.write("exceptions.csv", "name,part,extension\nAnn,2A,2025-05-03 18:00")
    assert course.upload("2A", BOOK).lines[1] == ("Ann", "100")


def test_an_extension_may_have_an_exponent(course):
    course.grade("2A", [ANN], submitted="name,days_late,extension\nAnn,3,1E+00")
    assert course.totals() == {"Ann": 80}


def test_an_exception_for_an_unknown_student_withholds_only_the_similar_names_in_its_part(course):
    course.write("exceptions.csv", "name,part,points,reason\nAnna,2A,0,copied")
    for part in ("2A", "2B"):
        course.grade(part, [ANN, File("Bo")], submitted="name,days_late\nAnn,0")
    assert [*withheld(course.upload("2A", BOOK).left_out)] == ["Ann"]
    assert course.upload("2B", "name,2B\nAnn,").count == 1


# ------------------------------------------------------------------ older work and other tests


@pytest.mark.parametrize("points", [PARTIAL, None], ids=["graded", "refused"])
def test_an_older_download_replaces_newer_work_only_on_request(course, points):
    course.grade("2A", [File("Ann", points, 2)], submitted="name,timestamp\nAnn,2025-05-01 17:00")
    older = {"submitted": "name,timestamp\nAnn,2025-05-01 16:00"}
    assert any("graded before still counts" in line for line in course.grade("2A", [ANN], **older))
    assert [row["total"] for row in course.rows()] == [str(points or "")]
    course.grade("2A", [ANN], only=True, **older)
    assert course.totals() == {"Ann": 100}


def test_an_older_download_with_the_newer_worksheet_is_withheld(course):
    sheet = worksheet("Submitted for grading", 1)
    course.grade("2A", [File(IN_MOODLE, version=2)], submitted=sheet)
    assert "Ann" in withheld(course.grade("2A", [File(IN_MOODLE, PARTIAL)], submitted=sheet))


def test_a_newer_gradebook_replaces_a_worksheet_that_was_saved_after_the_grading(course):
    course.write("course.toml", f"{RULES}instructor.submitted = false")
    course.grade("2A", [File(IN_MOODLE)])
    (course.folder / "2A").mkdir()
    course.write("2A/late.csv", worksheet("Submitted for grading", 1))
    newer = worksheet("Submitted for grading - 7 days late", 8)
    assert course.upload("2A", newer).lines[1][-1] == "20"


def test_the_numbers_of_canvas_files_show_that_a_download_is_older(course):
    course.grade("2A", [File("amesann_1_100_a.zip", version=2)])
    course.grade("2A", [File("amesann_1_99_a.zip", PARTIAL, 1)])
    assert course.totals() == {"amesann": 100}
    course.grade("2A", [File("amesann_1_101_a.zip", PARTIAL)])
    assert course.totals() == {"amesann": float(PARTIAL)}


def test_a_renamed_test_does_not_lose_its_points(course, monkeypatch):
    course.grade("2A", [ANN], submitted="name,days_late\nAnn,0")

    def renamed(part: str) -> list[SimpleNamespace]:
        easy, hard = quick_commands._tests(part)
        return [easy, SimpleNamespace(**vars(hard) | {"name": f"test_{part}_harder"})]

    with monkeypatch.context() as patch:
        patch.setattr(course_rules, "graded_here", renamed)
        said = refusal(course, lambda: course.grade("2A", [ANN], submitted="name,days_late\nAnn,0"))
    assert "test_2A_hard, but now has test_2A_harder" in said


def test_a_secret_test_that_is_missing_does_not_lose_its_points(course, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(course_rules, "withheld_tests", lambda: {"test_trap": ("2A", 5)})
        assert "test_trap" in refusal(course, lambda: course.grade("2A", [ANN], submitted="name,days_late\nAnn,0"))


# ------------------------------------------------------------------ course systems


@pytest.mark.parametrize("line", ["2,,,", ",0,,absent", ",,-5,absent"], ids=["extension", "points", "adjustment"])
@pytest.mark.parametrize("has_teams", [True, False], ids=["--teams for grade", "--teams for gradebook"])
def test_different_grades_in_a_canvas_group_need_the_setting(course, line, has_teams):
    course.grade("2A", [File("red_LATE_1_91_a.zip")], teams=has_teams and RED, submitted="team,days_late\nRed,2")
    assert course.upload("2A", CANVAS, teams=RED).count == 2
    course.write("exceptions.csv", f'name,part,extension,points,adjustment,reason\n"Booth, Bo",2A,{line}')
    if not has_teams and not line.startswith(",0"):
        filled = course.upload("2A", CANVAS)
        assert (filled.count, "graded like one student" in withheld(filled.left_out)["Red"]) == (0, True)
        return
    filled = course.upload("2A", CANVAS)
    assert (filled.count, "each student individually" in withheld(filled.left_out)["Ames, Ann"]) == (0, True)
    _, ann, bo = course.upload("2A", CANVAS, graded_individually=True).lines
    assert ann[-1] == "80" != bo[-1]


def test_a_0_for_a_member_of_an_unknown_canvas_group_is_withheld(course):
    course.grade("2A", [File("red_1_91_a.zip")])
    filled = course.upload("2A", CANVAS, missing_as_zero=True)
    assert (filled.count, "may be a group's" in withheld(filled.left_out)["Booth, Bo"]) == (1, True)
    assert [line[-1] for line in course.upload("2A", CANVAS, missing_as_zero=True, teams=RED).lines[1:]] == ["100"] * 2


@pytest.mark.parametrize("name", ["Demir, İbrahim", "शर्मा, प्रिया", "ใจดี, สมศักดิ์", "Ọ̀ṣun, Adé"])
def test_canvas_keeps_combining_marks_in_the_name_of_a_file(course, name):
    file = File(f"{name.lower().replace(', ', '')}_LATE_2_92_a.zip")
    course.grade("2A", [file], submitted=f'name,days_late\n"{name}",1')
    assert course.upload("2A", CANVAS.replace("Booth, Bo", name)).lines[1][-1] == "90"


@pytest.mark.parametrize("exception", ["", "Ann,2A,0,copied"], ids=["missing", "by hand"])
def test_moodle_gets_a_number_that_php_takes_for_true_and_that_is_stored_as_0(course, exception):
    course.grade("2A", [File("Bo")], submitted="name,days_late\nBo,0")
    course.write("exceptions.csv", f"name,part,points,reason\n{exception}")
    sheet = worksheet("No submission", None) + "\nParticipant 12,Bo,Submitted for grading,-,-,"
    number = float(course.upload("2A", sheet, missing_as_zero=True).lines[1][-1])
    assert (bool(number), round(number, 5)) == (True, 0)


# ------------------------------------------------------------------ privacy


def mode_of(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


def test_only_the_owner_can_read_the_grades_unless_they_open_them_to_a_group(course):
    grades, late_list = course.folder / "grades", "name,days_late\nAnn,0"
    course.grade("2A", [ANN], submitted=late_list)
    assert mode_of(grades) == 0o700
    for before, after in ((0o755, 0o700), (0o770, 0o770), (0o775, 0o770), (0o750, 0o750)):
        grades.chmod(before)
        course.upload("2A", BOOK).write(course.folder / "upload.csv")
        assert (mode_of(grades), mode_of(course.folder / "upload.csv")) == (after, 0o600)


def test_new_results_are_open_to_the_group_of_the_results_folder(course):
    grades = course.folder / "grades"
    course.grade("2A", [ANN], submitted="name,days_late\nAnn,0")
    grades.chmod(0o775)
    course.grade("2A", [ANN, File("Bo")], submitted="name,days_late\nAnn,1")
    assert all(mode_of(grades / path) & stat.S_IWGRP for path in ("class.csv", "submissions/Bo"))


def test_an_open_folder_with_other_files_gets_no_grades(course):
    (course.folder / "grades").mkdir()
    (course.folder / "grades").chmod(0o755)
    course.write("grades/notes", "for everybody")
    assert "open to all users" in refusal(course, lambda: course.grade("2A", [ANN], submitted="name,days_late\nAnn,0"))
    assert mode_of(course.folder / "grades") == 0o755


def test_a_students_folder_has_only_the_report(course):
    course.grade("2A", [ANN, File("Bo", None)], submitted="name,days_late\nAnn,0")
    assert {file.name for file in course.folder.glob("grades/submissions/*/*")} == {"report.html"}
