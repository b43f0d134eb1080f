"""Two course files in one folder keep their results apart, but one file may be edited, renamed and moved."""

from __future__ import annotations

import shutil

import pytest

from labrpc.errors import UsageError
from tester.course.grading.grades_database import Store
from tester.course.settings.course_file import load_course
from tester.instructor.course_folder.course_stamp import about_other_lab
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.instructor.roster.quick_commands import File, QuickCourse, stand_ins

RULES = "runs = 1\nlate.percent_per_day = {}\ninstructor.submitted = false\n"


@pytest.fixture
def course(tmp_path):
    with stand_ins():
        course = QuickCourse(tmp_path / "course")
        course.write("course.toml", RULES.format(10))
        course.write("monday.toml", RULES.format(50))
        course.grade("2A", [File("Bo")], submitted="name,days_late\nBo,1")
        yield course


@pytest.mark.slow
@pytest.mark.parametrize("history", ["none", "edited", "renamed", "moved", "another part", "version 0.8.0"])
def test_a_second_course_file_does_not_change_the_points(course, tmp_path, history):
    if history == "edited":
        course.write("course.toml", RULES.format(20))
    elif history == "renamed":
        (course.folder / "course.toml").rename(course.folder / "thursday.toml")
    elif history == "moved":
        course.folder = course.folder.rename(tmp_path / "moved")
    elif history == "another part":
        course.grade("2B", [File("Ann")], course=course.folder / "monday.toml")
    elif history == "version 0.8.0":
        with Store(course.folder / "grades") as store:
            store.set_fact("course stamps", "")

    with pytest.raises(UsageError, match="would overwrite"):
        course.grade("2A", [File("Ann")], course=course.folder / "monday.toml")
    with pytest.raises(UsageError, match="would overwrite"):
        course.upload("2A", "name,2A\nBo,", course=course.folder / "monday.toml")
    assert course.totals()["Bo"] == 90


@pytest.mark.slow
@pytest.mark.parametrize("name", ["course.toml", "renamed.toml"])
@pytest.mark.parametrize("percent", [10, 20])
def test_a_course_file_keeps_its_results_in_a_copy_of_the_folder(course, tmp_path, name, percent):
    course.folder = shutil.copytree(course.folder, tmp_path / "copy")
    (course.folder / "course.toml").unlink()

    said = course.grade("2A", [File("Ann")], course=course.write(name, RULES.format(percent)))

    assert course.totals() == {"Ann": 100, "Bo": 100 - percent}
    assert any("another name" in line for line in said) == (name != "course.toml")


def test_a_backup_does_not_claim_the_results_of_an_edited_file(course):
    course.write("backup.toml", RULES.format(10))
    course.write("course.toml", RULES.format(20))
    course.upload("2A", "name,2A\nBo,", course=course.folder / "course.toml")
    assert course.totals() == {"Bo": 80}


def test_the_lab_of_another_course_file_is_not_replaced_in_silence(tmp_path):
    make_folder(tmp_path, {"a.toml": b"runs = 1", "b.toml": b"runs = 2", "lab/course.toml": b"runs = 1\n"})
    assert about_other_lab(load_course(tmp_path / "a.toml"), tmp_path / "lab") == []
    assert "a.toml" in about_other_lab(load_course(tmp_path / "b.toml"), tmp_path / "lab")[0]
