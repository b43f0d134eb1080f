"""Reads the grading rules in `course.toml`, on its three levels: the course, a part and a test.

    the top of the file --inherited by--> [part.2A] --inherited by--> [test.test_re_election]

Every key in the file is optional. An unknown key or an invalid value is an error that names the key. The table
[instructor] holds no rules, and is not read here.
"""

from __future__ import annotations

import datetime
import zoneinfo
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from labrpc.errors import UsageError
from tester.base.course_parts import KEYS, RISK_COST
from tester.course.rules.course_table import INSTRUCTOR, CourseTable, suggestion
from tester.course.rules.point_rules import POLICIES, VISIBILITIES, LateRule
from tester.course.rules.run_counts import table_names
from tester.parts import PARTS

__all__ = ["CourseFile", "CourseSettings", "Inherited"]

_MOST_RUNS = 100_000
_MOST_POINTS = 1_000_000


@dataclass(frozen=True)
class Inherited:
    """The settings that are inherited: from the course to each part, and from a part to each of its tests.

    Attributes:
        runs: a number, the name of a table of numbers, or None if the file sets neither; see `run_count`.
        policy_at, threshold_at: the place in the file that has set the value, for messages; "" for the default.
    """

    runs: int | str | None = None
    policy: str = "all"
    threshold: float | None = None
    visibility: str = "visible"
    policy_at: str = ""
    threshold_at: str = ""

    def overridden_by(self, table: CourseTable) -> Inherited:
        policy = table.word("policy", self.policy, POLICIES)
        return Inherited(
            runs=table.whole_or_word("runs", self.runs, 1, _MOST_RUNS, table_names()),
            policy=policy,
            threshold=table.number("threshold", self.threshold, 0, 1, above=True),
            visibility=table.word("visibility", self.visibility, VISIBILITIES),
            policy_at=table.at("policy") if "policy" in table.data else self.policy_at,
            threshold_at=table.at("threshold") if "threshold" in table.data else self.threshold_at,
        )

    def checked_threshold(self) -> float:
        """Returns the value for `TestRule.threshold`. Raises `UsageError` if the policy needs one, but none is set."""
        if self.policy != "threshold":
            return 1.0
        if self.threshold is None:
            raise UsageError(f'{self.policy_at} is "threshold", which needs a threshold, such as threshold = 0.9')
        return self.threshold


class CourseSettings(NamedTuple):
    """The settings for the whole course. `Rules` explains most of them."""

    parts: list[str]
    inherited: Inherited
    timezone: zoneinfo.ZoneInfo | None
    due: datetime.datetime | None
    late: LateRule
    slip_days: int | None
    risk_cost: float
    notices: Mapping[str, str]


class _PartSettings(NamedTuple):
    inherited: Inherited
    due: datetime.datetime | None


class _TestSettings(NamedTuple):
    inherited: Inherited
    points: float


class CourseFile:
    """The parsed TOML `data` of a course file. A mistake raises a `UsageError` whose message begins with `where`."""

    def __init__(self, data: dict[str, Any], where: str) -> None:
        self._where = where
        self._top = CourseTable(data, where)
        self.name = self._top.text("name", "")
        self._part_tables = self._top.tables("part")
        self._test_tables = self._top.tables("test")
        _check_names(self._part_tables, [*PARTS], "part", " (to define a new part, set `title` and `packages`)")
        self._used_thresholds: set[str] = set()
        """The places in the file whose threshold applies to one of the tests that have been read."""

    def read_top(self, default_parts: list[str]) -> CourseSettings:
        top = self._top
        parts = top.names("parts", PARTS, default_parts)
        inherited = Inherited().overridden_by(top)
        timezone = top.zone("timezone")
        due = top.date("due", timezone)
        late, slip_days = _read_late(top.table("late"))
        risk_cost = top.number("risk_cost", RISK_COST, 0, 1)
        notices = {"": top.paragraphs("notice")}
        for part, table in self._part_tables.items():
            notices[part] = table.paragraphs("notice")
        top.done(INSTRUCTOR, "races")  # `use_course` reads the key `races`
        return CourseSettings(parts, inherited, timezone, due, late, slip_days, risk_cost, notices)

    def read_part(self, part: str, course: CourseSettings) -> _PartSettings:
        table = self._part_tables.get(part, CourseTable({}, self._where))
        inherited = course.inherited.overridden_by(table)
        due = table.date("due", course.timezone) or course.due
        table.done(*KEYS)  # `use_course` reads the keys that declare a new part
        return _PartSettings(inherited, due)

    def read_test(self, test: str, of_part: Inherited, default_points: float) -> _TestSettings:
        table = self._test_tables.get(test, CourseTable({}, self._where))
        inherited = of_part.overridden_by(table)
        points = table.number("points", default_points, 0, _MOST_POINTS)
        table.done()
        if inherited.policy == "threshold":
            self._used_thresholds.add(inherited.threshold_at)
        return _TestSettings(inherited, points)

    def check_test_names(self, known: Sequence[str]) -> None:
        """Raises `UsageError` if the file has a table [test.NAME] whose name is not `known`."""
        _check_names(self._test_tables, known, "graded test")

    def unused_thresholds(self, parts: Collection[str], tests: Collection[str]) -> Iterator[str]:
        """Yields a sentence for each threshold that applies to no test. Call it after all tests have been read.

        Only the tables of the known `parts` and `tests` are checked, because the tests of the others were not read.
        """
        tables = [self._top]
        tables += [table for part, table in self._part_tables.items() if part in parts]
        tables += [table for test, table in self._test_tables.items() if test in tests]
        for table in tables:
            place = table.at("threshold")
            if "threshold" in table.data and place not in self._used_thresholds:
                yield f'{place} has no effect: none of its tests has policy = "threshold"'

    def unused_late_rule(self, course: CourseSettings) -> Iterator[str]:
        """Yields a sentence if the table [late] sets something, but never deducts any points."""
        sets_something = course.late != LateRule() or course.slip_days
        if sets_something and not course.late.percent_per_day:
            yield (
                f"{self._where}[late] has no effect without percent_per_day; add a line such as `percent_per_day = 10`"
            )


def _read_late(table: CourseTable) -> tuple[LateRule, int | None]:
    """Returns the rule in the table [late], and the number of slip days, which is None if the table lacks it."""
    rule = LateRule(
        percent_per_day=table.number("percent_per_day", 0.0, 0, 100),
        most_percent=table.number("most_percent", 100.0, 0, 100),
        grace_hours=table.number("grace_hours", 0.0, 0, 24 * 365),
    )
    slip_days = table.whole("slip_days", 0, 0, 365)
    table.done()
    if "slip_days" not in table.data:
        return rule, None
    return rule, slip_days


def _check_names(tables: Mapping[str, CourseTable], known: Sequence[str], what: str, hint: str = "") -> None:
    """Raises `UsageError` for the first of `tables` whose name is not `known`. `what` says what such a name denotes."""
    for name, table in tables.items():
        if name not in known:
            place = table.where + table.path.removesuffix(".")
            raise UsageError(f"{place}: there is no {what} {name}{hint}{suggestion(name, known)}")
