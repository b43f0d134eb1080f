"""Students get the reference Raft only when none of them can still submit a part 2 on time."""

from __future__ import annotations

import datetime
import io
from pathlib import Path
from types import SimpleNamespace

import pytest
from rich.console import Console

from tester.base.course_parts import use_course
from tester.course.rules.course_file import load_course
from tester.course.runs.allowances import Allowance
from tester.course.runs.grades_database import Store
from tester.instructor.release import given_raft
from tester.instructor.release.given_raft import announce_raft, is_raft_due
from tester.instructor.term.facts import Facts
from tests.harness.own_pytest import run_tester
from tests.harness.tester.course.handed_in import make_folder

COURSE = Path("course.toml")
RULES = """\
parts = ["2A", "2B", "3B"]
timezone = "UTC"
part.2A.due = 2030-10-01T12:00:00
part.2B.due = 2030-10-10T12:00:00
part.3B.due = 2090-10-10T12:00:00
instructor.given_raft = true
"""
EXCEPTIONS = "name,part,extension\n"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    use_course(None)


@pytest.fixture
def set_time(monkeypatch):
    def set_to(day_in_october: str, seconds: int = 0) -> None:
        now = datetime.datetime.fromisoformat(f"2030-10-{day_in_october}Z").timestamp() + seconds
        monkeypatch.setattr(given_raft, "time", SimpleNamespace(time=lambda: now))

    return set_to


def announced() -> str:
    printed = io.StringIO()
    announce_raft(
        Console(file=printed), load_course(COURSE), ["given/raft/raft.py"] if is_raft_due(load_course(COURSE)) else []
    )
    return printed.getvalue()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rules", "lists", "end"),
    [
        pytest.param("", {}, "10 12:00", id="the last due date"),
        pytest.param("late.grace_hours = 2", {}, "10 14:00", id="grace"),
        pytest.param("late.slip_days = 3", {}, "13 12:00", id="slip days"),
        pytest.param("part.2D.due = 2030-10-20T12:00:00", {}, "20 12:00", id="a part that comes later"),
        pytest.param("", {"exceptions.csv": f"{EXCEPTIONS}ann,2A,11\nbo,3B,9"}, "12 12:00", id="an earlier part"),
        pytest.param(
            "late.slip_days = 1",
            {"Exceptions.csv": f"\ufeff{EXCEPTIONS}Team Red,2a 2b,2030-10-15 18:00\r\n"},
            "16 18:00",
            id="a date and slip days",
        ),
        pytest.param("", {"2B/late.csv": "name,days_late,extension\nann,0,4"}, "14 12:00", id="the late list"),
    ],
)
def test_the_raft_waits_for_the_last_deadline_of_any_student(set_time, rules, lists, end):
    make_folder(Path(), {path: text.encode() for path, text in {"course.toml": RULES + rules, **lists}.items()})
    set_time(end)
    assert not is_raft_due(load_course(COURSE))
    assert f"until 2030-10-{end} UTC" in announced()
    set_time(end, seconds=1)
    assert is_raft_due(load_course(COURSE))


@pytest.mark.slow
def test_an_extension_still_counts_after_its_file_is_deleted(set_time):
    COURSE.write_text(RULES)
    Path("grades").mkdir()
    with Store(Path("grades")) as store:
        Facts(exceptions={"ann": {"2B": Allowance(extension=5)}}).save(store)
    set_time("14 12:00")
    assert "until 2030-10-15 12:00" in announced()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"course.toml": RULES.replace('"3B"]', '"2C"]')}, "part 2C has no due date"),
        ({"course.toml": RULES, "exceptions.csv": f"{EXCEPTIONS}ann,2B,soon"}, "exceptions.csv"),
    ],
    ids=["no due date", "an unreadable extension"],
)
def test_the_raft_waits_for_a_deadline_that_is_unknown(set_time, files, expected):
    make_folder(Path(), {path: text.encode() for path, text in files.items()})
    set_time("31 12:00")
    assert not is_raft_due(load_course(COURSE))
    assert expected in announced()


@pytest.mark.parametrize("has_key", [True, False])
def test_a_course_without_part_2_gets_the_raft_at_once_if_it_asks(has_key):
    COURSE.write_text(f'parts = ["3B"]\ndue = 2090-10-10T12:00:00Z\ninstructor.given_raft = {str(has_key).lower()}')
    assert is_raft_due(load_course(COURSE)) == has_key
    assert ("THE SOLUTION OF PART 2" in announced()) == has_key


@pytest.mark.parametrize(
    ("late", "expected"),
    [
        ("{}", "is still accepted, and course.toml deducts nothing"),
        ("{percent_per_day = 50, most_percent = 80}", "is still accepted, and loses at most 80%"),
        ("{percent_per_day = 30, slip_days = 1}", "is still accepted, and earns points until 2030-10-14 12:00"),
        ("{percent_per_day = 50}", "has earned no points since 2030-10-11 12:00"),
    ],
    ids=["free", "capped", "falling", "over"],
)
def test_the_instructor_is_told_whether_late_work_still_earns_points(set_time, late, expected):
    COURSE.write_text(f"{RULES}late = {late}")
    set_time("12 12:00")
    assert expected in announced()


@pytest.mark.weekly
def test_a_whole_lab_keeps_the_raft_unless_its_course_takes_it_back(set_time):
    COURSE.write_text(RULES)
    set_time("12 12:00")
    assert "THE SOLUTION OF PART 2" in run_tester("release")[1]
    assert run_tester("release", "--wheel", "wheels")[0] == 0
    assert "is up to date" in run_tester("update", "lab")[1]
    assert len([*Path("lab/given/raft").iterdir()]) == 5

    Path("exceptions.csv").write_text(f"{EXCEPTIONS}ann,2B,3")
    assert "is left out for now" in run_tester("update", "lab", "--course", "course.toml")[1]
    assert not Path("lab/given").exists()
