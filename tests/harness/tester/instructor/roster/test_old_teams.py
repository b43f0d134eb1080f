"""A grading of format 2 has a copy of a team's work for each member, and no teams. It goes on as if it had them."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tester.course.grading.grades_database import Store
from tests.harness.tester.instructor.roster.quick_commands import PARTIAL, File, QuickCourse

pytestmark = pytest.mark.slow

DOWNLOAD = "lab-submissions"
FILES = {"folders": "{}", "GitHub": "lab-{}", "Moodle": "{}_1_assignsubmission_file"}
TEAMS = {"ann": "team-red", "bob": "team-red", "cid": "team-blue"}


@pytest.fixture(params=FILES)
def file(request: pytest.FixtureRequest, course: QuickCourse) -> str:
    """Stores 2A as format 2 does. Returns the form of the files' names."""
    course.grade("2A", [File(name) for name in TEAMS])
    with Store(course.folder / "grades") as store:
        form = FILES[request.param]
        store.replace_all([replace(it, handed_in=form.format(TEAMS[it.name])) for it in store.submissions()])
        store.set_fact("roster", "{}")
    return form


def test_exceptions_find_its_teams(course: QuickCourse, file: str) -> None:
    course.write("exceptions.csv", "name,part,points,reason\nteam-red,2A,10,copied\nteam-blue,2A,20,copied")
    course.upload("2A", "name,2A\nann,\nbob,\ncid,")
    assert course.totals() == {"ann": 10, "bob": 10, "cid": 20}


def test_new_work_of_a_team_replaces_the_copies(course: QuickCourse, file: str) -> None:
    course.grade("2A", [File(file.format("team-red"), PARTIAL)], DOWNLOAD)
    assert course.totals() == {"ann": 33.35, "bob": 33.35, "cid": 100}


def test_a_team_of_one_is_not_its_member(course: QuickCourse, file: str) -> None:
    lists = {"teams": "name,team\nann,team-blue\ncid,", "submitted": "name,days_late\nteam-blue,1"}
    course.grade("2B", [File(file.format("team-blue"))], DOWNLOAD, **lists)
    course.grade("2A", [File(file.format("team-blue"), PARTIAL)], DOWNLOAD)
    assert course.totals() == {"ann": 190, "bob": 100, "cid": 33.35}
