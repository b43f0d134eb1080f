"""Students get the reference Raft only when a copy of it can no longer earn points for a part 2."""

from __future__ import annotations

import datetime
import io
import re
from pathlib import Path
from types import SimpleNamespace

import pytest
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.course_parts import use_course
from tester.course.grading.allowances import Allowance
from tester.course.grading.grades_database import Store
from tester.course.settings.course_file import load_course
from tester.course.update.changes import Release
from tester.course.update.marker import Marker
from tester.instructor.release import given_raft, publication
from tester.instructor.release.given_raft import announce_raft, with_raft_if_due
from tester.instructor.roster.semester_records import SemesterRecords
from tests.harness.tester.course.handed_in import make_folder

pytestmark = pytest.mark.slow

COURSE = Path("course.toml")
RULES = """\
parts = ["2A", "2B", "3B"]
timezone = "UTC"
part.2A.due = 2030-10-01T12:00:00
part.2B.due = 2030-10-10T12:00:00
part.3B.due = 2090-10-10T12:00:00
late.percent_per_day = 100
instructor.given_raft = true
"""
EXCEPTIONS = "name,part,extension\n"
GIVEN = "THE SOLUTION OF PART 2"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    use_course(None)


@pytest.fixture
def set_time(monkeypatch):
    def set_to(day_in_october: str, seconds: int = 0) -> None:
        now = datetime.datetime.fromisoformat(f"2030-10-{day_in_october}Z").timestamp() + seconds
        for module in (given_raft, publication):
            monkeypatch.setattr(module, "time", SimpleNamespace(time=lambda: now))

    return set_to


def announced(parts: tuple[str, ...] = ("2A", "2B", "2C", "2D", "3B"), earlier: Marker | None = None) -> str:
    printed, course = io.StringIO(), load_course(COURSE)
    release = with_raft_if_due(Release((), {}, parts=parts), course, earlier)
    announce_raft(Console(file=printed), course, release)
    assert ("given/raft/raft.py" in release.files) == (GIVEN in printed.getvalue())
    return printed.getvalue()


@pytest.mark.parametrize(
    ("rules", "lists", "end"),
    [
        pytest.param(RULES, {}, "10 12:00", id="the last due date"),
        pytest.param(RULES + "late.grace_hours = 2", {}, "10 14:00", id="grace"),
        pytest.param(RULES + "late.slip_days = 3", {}, "13 12:00", id="slip days"),
        pytest.param(RULES.replace("= 100", "= 30") + "late.slip_days = 1", {}, "14 12:00", id="late work"),
        pytest.param(RULES + "part.2D.due = 2030-10-20T12:00:00", {}, "20 12:00", id="a part that comes later"),
        pytest.param(RULES, {"exceptions.csv": f"{EXCEPTIONS}ann,2A,11\nbo,3B,9"}, "12 12:00", id="an earlier part"),
        pytest.param(
            RULES + "late.slip_days = 1",
            {"Exceptions.csv": f"\ufeff{EXCEPTIONS}Team Red,2a 2b,2030-10-15 18:00\r\n"},
            "16 18:00",
            id="a date and slip days",
        ),
        pytest.param(RULES, {"2B/late.csv": "name,days_late,extension\nann,0,4"}, "14 12:00", id="the late list"),
        pytest.param(RULES.replace("true", "2030-10-05T08:00:00"), {}, "05 07:59", id="a date of its own"),
    ],
)
def test_the_raft_waits_until_no_student_can_earn_points(set_time, rules, lists, end):
    make_folder(Path(), {path: text.encode() for path, text in {"course.toml": rules, **lists}.items()})
    set_time(end)
    assert f"the first update after 2030-10-{end[:2]}" in announced()
    set_time(end, seconds=60)
    assert GIVEN in announced()


def test_an_extension_still_counts_after_its_file_is_deleted(set_time):
    COURSE.write_text(RULES)
    Path("grades").mkdir()
    with Store(Path("grades")) as store:
        SemesterRecords(exceptions={"ann": {"2B": Allowance(extension=5)}}).save(store)
    set_time("14 12:00")
    assert "after 2030-10-15 12:00" in announced()


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"course.toml": RULES.replace('"3B"]', '"2C"]')}, "part 2C has no due date"),
        ({"course.toml": RULES, "exceptions.csv": f"{EXCEPTIONS}ann,2B,soon"}, "exceptions.csv"),
        ({"course.toml": RULES.replace("late.percent_per_day = 100", "")}, "never loses all its points"),
        ({"course.toml": RULES + "late.most_percent = 80"}, "never loses all its points"),
    ],
    ids=["no due date", "an unreadable extension", "free late days", "a capped penalty"],
)
def test_a_date_is_asked_for_if_the_time_is_unknown_or_never_comes(set_time, files, expected):
    make_folder(Path(), {path: text.encode() for path, text in files.items()})
    set_time("31 12:00")
    with pytest.raises(UsageError, match=f"{expected}.*given_raft = 20"):
        announced()
    COURSE.write_text(COURSE.read_text().replace("true", "2030-10-31"))
    assert GIVEN in announced()


def test_last_semesters_date_stops_the_release_until_the_advice_is_followed(set_time):
    COURSE.write_text(RULES.replace("true", "2030-03-01"))
    set_time("11 12:00")
    assert GIVEN in announced(), "no work can earn points any more"
    set_time("01 12:00")
    with pytest.raises(UsageError, match="before this semester") as refusal:
        announced()
    [advice] = re.findall(r"`(given_raft = .*?)`", str(refusal.value))
    COURSE.write_text(RULES.replace("given_raft = true", advice))
    assert GIVEN in announced()


def test_the_raft_waits_for_a_part_that_builds_on_it(set_time):
    COURSE.write_text(RULES)
    set_time("31 12:00")
    assert "once the lab has a part that builds on 2D" in announced(("2A", "2B", "2C", "2D", "3A"))


@pytest.mark.parametrize("has_key", [True, False])
def test_a_course_without_part_2_gets_the_raft_at_once_if_it_asks(has_key):
    COURSE.write_text(f'parts = ["3B"]\ndue = 2090-10-10T12:00:00Z\ninstructor.given_raft = {str(has_key).lower()}')
    assert (GIVEN in announced()) == has_key


@pytest.mark.parametrize("rules", [RULES, ""], ids=["a later deadline", "no key"])
def test_a_given_raft_is_never_taken_back(set_time, rules):
    COURSE.write_text(rules)
    set_time("01 12:00")
    assert GIVEN in announced(earlier=Marker((), {"given/raft/raft.py": ""}))
