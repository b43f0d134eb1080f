"""A lab has the course's open parts, gains parts during the semester, and never loses one."""

from __future__ import annotations

import datetime
import re
import time
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.base.course_parts import use_course
from tester.course.settings.course_file import load_course
from tester.course.update.marker import Marker
from tester.instructor.release.schedule import calendar_lines, chosen_parts, schedule_of
from tester.parts import LAB_PARTS, with_foundations
from tests.harness.conftest import ROOT
from tests.harness.courses import rules_in
from tests.harness.tester.instructor.echo_course import echo_course

COURSE = Path("course.toml")
START = 'timezone = "Europe/Berlin"\nstart = 2030-09-02\n'


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    use_course(None)


def course_with(rules: str):
    COURSE.write_text(rules)
    return load_course(COURSE)


def lab_with(*parts: str) -> Marker:
    return Marker((), {}, parts=parts)


def test_parts_build_on_each_other_as_handout_0_says():
    rows = re.findall(r"(?m)^\| \[(\w\w)\].*?\|.*?\|(.*?)\|", (ROOT / "docs/handouts/0.md").read_text(encoding="utf-8"))
    needed_by_part: dict[str, set[str]] = {}
    for part, earlier in rows:
        needed_by_part[part] = {part}.union(*(needed_by_part[other] for other in re.findall(r"\w\w", earlier)))
    assert {part.name: {*with_foundations([part.name])} for part in LAB_PARTS} == needed_by_part


def test_a_lab_keeps_its_parts():
    course = course_with('parts = ["3A"]\ninstructor.small_lab = false')
    assert chosen_parts(course, None) == ("3A",)
    assert chosen_parts(course, lab_with("2A", "2B")) == ("2A", "2B", "3A")
    with pytest.raises(UsageError, match="has part 7A"):
        chosen_parts(course, lab_with("7A"))


def test_a_part_of_the_course_builds_on_the_parts_of_its_packages():
    echo_course(Path())
    rules = COURSE.read_text().replace('"7A", "7B"', '"7B"')
    assert chosen_parts(course_with(rules), None) == ("7A", "7B")
    with_raft = rules.replace('["echo"]', '["raft", "echo"]')
    assert chosen_parts(course_with(with_raft), None) == ("2A", "2B", "2C", "2D", "7A", "7B")


@pytest.mark.parametrize(
    ("rules", "now", "parts"),
    [
        ("", "2030-06-01 12:00", "2A 3A"),
        ("", "2030-09-22 21:59", "2A 3A"),
        ("", "2030-09-22 22:00", "2A 2B 3A"),
        ("", "2030-10-27 22:59", "2A 2B 2C 2D 3A"),
        ("", "2030-10-27 23:00", "2A 2B 2C 2D 3A 3B 4A"),
        ("part.2B.opens = 2030-09-30", "2030-09-23 12:00", "2A 3A"),
        ("part.2C.opens = 2030-09-03T08:00:00", "2030-09-03 06:00", "2A 2B 2C 3A"),
        ('parts = ["2A", "2B"]', "2031-01-01 00:00", "2A 2B"),
    ],
)
def test_a_part_opens_at_its_local_time(monkeypatch, rules, now, parts):
    monkeypatch.setattr(time, "time", datetime.datetime.fromisoformat(f"{now}Z").timestamp)
    assert chosen_parts(course_with(START + rules), None) == tuple(parts.split())


def test_grading_uses_the_calendars_deadlines_unless_a_part_has_its_own():
    COURSE.write_text(f"{START}part.2B.due = 2030-10-15T18:00:00")
    due = {part: date.isoformat() for part, date in rules_in(COURSE).due.items()}
    assert due == {
        "3A": "2030-09-16T23:59:00+02:00",
        "2A": "2030-09-23T23:59:00+02:00",
        "2B": "2030-10-15T18:00:00+02:00",
        "2C": "2030-10-14T23:59:00+02:00",
        "2D": "2030-10-21T23:59:00+02:00",
        "3B": "2030-11-04T23:59:00+01:00",
        "4A": "2030-11-11T23:59:00+01:00",
        "4B": "2030-11-18T23:59:00+01:00",
    }
    assert [each.part for each in schedule_of(load_course(COURSE))][:4] == ["3A", "2A", "2C", "2B"]


def test_the_calendar_ends_with_the_next_date():
    *_, last = calendar_lines(course_with(START), ("2A", "2B", "2C", "2D", "3A"), "tester update")
    assert last == "next: on 2030-10-28 00:00 CET, run `tester update` to hand out 3B and 4A"


@pytest.mark.parametrize(
    ("rules", "complaint"),
    [
        ("start = 2030-09-02", "timezone"),
        ('timezone = "UTC"\nstart = "next Monday"', "start"),
        (f"{START}due = 2030-12-01T12:00:00", "due"),
        (f'{START}parts = ["2A", "1A"]', "no dates for part 1A"),
        (f"{START}part.2C.due = 2030-09-10T12:00:00", "before it opens"),
    ],
)
def test_dates_that_do_not_fit_together_are_refused(rules, complaint):
    with pytest.raises(UsageError, match=complaint):
        chosen_parts(course_with(rules), None)
