"""Late days follow the course's clocks."""

from __future__ import annotations

import datetime
import math
import tomllib
from fractions import Fraction

import pytest

from labrpc.errors import UsageError
from tester.course.settings.course_rules import Rules
from tester.course.settings.days_late import depends_on_zone
from tester.course.submission.submission import Submission
from tester.instructor.roster.downloads.one_for_each_student import HandIn
from tests.harness.courses import rules_from
from tests.harness.tester.instructor.recorded import by_commit

NEW_YORK = 'timezone = "America/New_York"\n'


def course(text: str) -> Rules:
    return rules_from(tomllib.loads(text), ["2A"])


def days(rules: Rules, at: str) -> float:
    committed = HandIn(Submission("ann", "d", {}), datetime.datetime.fromisoformat(at).timestamp())
    [found], _ = by_commit(rules, [committed])
    assert isinstance(found.result, Submission)
    return found.result.days_late


@pytest.mark.slow
@pytest.mark.parametrize(
    ("due", "at", "started_days", "needs_zone"),
    [
        ("2026-10-31T20:00:00", "2026-11-01T20:00:00-05:00", 1, True),
        ("2026-10-31T20:00:00", "2026-11-01T20:00:01-05:00", 2, False),
        ("2026-10-29T20:00:00", "2026-11-03T19:30:00-05:00", 5, True),
        ("2026-03-07T20:00:00", "2026-03-08T20:00:00-04:00", 1, False),
        ("2026-03-07T20:00:00", "2026-03-08T20:00:01-04:00", 2, True),
        ("2026-11-01T01:30:00-04:00", "2026-11-01T01:10:00-05:00", 1, False),
        ("2026-07-01T20:00:00", "2026-07-02T20:30:00-04:00", 2, False),
        ("2026-07-01T20:00:00", "2026-07-01T20:00:00-04:00", 0, False),
    ],
)
def test_a_late_day_ends_at_the_deadlines_time_of_day(due, at, started_days, needs_zone):
    rules = course(f"{NEW_YORK}due = {due}")
    assert math.ceil(days(rules, at)) == started_days
    assert depends_on_zone(rules.due["2A"], datetime.datetime.fromisoformat(at).timestamp()) == needs_zone


def test_hours_of_grace_are_elapsed_hours():
    rules = course(f"{NEW_YORK}due = 2026-03-08T01:30:00\n[late]\npercent_per_day = 10\ngrace_hours = 1")
    costs = [rules.late.taken(Fraction(100), days(rules, f"2026-03-08T03:30:0{second}-04:00")) for second in (0, 1)]
    assert costs == [0, 10]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('timezone = "America/NewYork"', "did you mean America/New_York"),
        ('timezone = "../x"', "not a time zone"),
        (f"{NEW_YORK}due = 2026-11-15T23:59:00-04:00", "which is 22:59 in America/New_York"),
        (f"{NEW_YORK}due = 2026-03-08T02:30:00", "add a UTC offset"),
    ],
)
def test_a_zone_or_due_date_that_cannot_be_right_is_an_error(text, expected):
    with pytest.raises(UsageError, match=expected):
        course(text)
