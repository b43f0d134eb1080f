"""Loads course.toml into a `Course`. A command does so once, and passes that value on.

    the top of the file --inherited by--> [part.2A] --inherited by--> [test.test_re_election]

Every key in the file is optional. An unknown key or an invalid value is an error that names the key. Loading imports no
test, so whether a [test.NAME] exists is checked later, by `rules_of`.
"""

from __future__ import annotations

import datetime
import re
import zoneinfo
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from labrpc.errors import UsageError
from raftlab.labs import PYTHON_VERSION, python_of
from tester.base.course_parts import KEYS, Declarations, active_course, use_course
from tester.base.course_table import INSTRUCTOR, CourseTable, suggestion
from tester.course.settings.instructor_table import InstructorTable
from tester.course.settings.point_rules import POLICIES, VISIBILITIES, LateRule
from tester.course.settings.run_counts import table_names
from tester.course.settings.semester_calendar import Dates, dates_from
from tester.parts import PARTS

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

    def checked_threshold(self) -> float:
        """Returns the value for `TestRule.threshold`. Raises `UsageError` if the policy needs one, but none is set."""
        if self.policy != "threshold":
            return 1.0
        if self.threshold is None:
            raise UsageError(f'{self.policy_at} is "threshold", which needs a threshold, such as threshold = 0.9')
        return self.threshold


@dataclass(frozen=True)
class _PartSettings:
    """A table such as [part.2A]. `overrides` has the fields of `Inherited` that the table sets."""

    overrides: Mapping[str, Any] = field(default_factory=dict)
    dates: Dates = field(default_factory=Dates)
    notice: str = ""


@dataclass(frozen=True)
class _TestSettings:
    """A table such as [test.test_re_election]. `overrides` has the fields of `Inherited` that the table sets."""

    overrides: Mapping[str, Any] = field(default_factory=dict)
    points: float | None = None


@dataclass(frozen=True, kw_only=True)
class Course(Declarations):
    """The checked content of a course file. `Rules` explains the settings that it shares with this class.

    Attributes:
        parts: the list `parts`, or () if the file has none.
        python: the key `python`, or "" if the file has none; see `python_for`.
        defaults: what the top of the file passes on to all parts.
        due: the due date of the parts that have none of their own.
        calendar: the dates that the key `start` supplies, by part.
        raft_date: the value of `given_raft`, if it is a date.
        publish_dates: the dates in the key `publish`, by the path of the file.
        of_part, of_test: the settings of the parts and of the tests that have a table.
    """

    name: str
    parts: tuple[str, ...]
    python: str
    defaults: Inherited
    timezone: zoneinfo.ZoneInfo | None
    due: datetime.datetime | None
    calendar: Mapping[str, Dates]
    raft_date: datetime.datetime | None
    publish_dates: Mapping[str, datetime.datetime]
    late: LateRule
    slip_days: int | None
    notice: str
    of_part: Mapping[str, _PartSettings]
    of_test: Mapping[str, _TestSettings]
    instructor: InstructorTable

    @property
    def folder(self) -> Path:
        """The folder of the file. `NO_COURSE` has none."""
        assert self.path is not None
        return self.path.parent

    @property
    def where(self) -> str:
        """The beginning of a message about the file."""
        return "" if self.path is None else f"{self.path}: "

    def python_for(self, lab: Path | None) -> str:
        """Returns the version of Python that grades the work from `lab`, such as "3.15", or "" if it is unknown.

        Raises:
            UsageError: the course names a version that is too old. Commands that run no code still accept such a file.
        """
        if self.python and not PYTHON_VERSION.fullmatch(self.python):
            raise UsageError(
                f'{self.where}python is "{self.python}", which is too old for raftlab; write "3.15" or newer'
            )
        if self.python or lab is None:
            return self.python
        return python_of(lab)

    def inherited_by(self, part: str, test: str) -> Inherited:
        of_part = replace(self.defaults, **self.of_part.get(part, _PartSettings()).overrides)
        return replace(of_part, **self.of_test.get(test, _TestSettings()).overrides)

    def due_of(self, part: str) -> datetime.datetime | None:
        return self.own_dates(part).due or self.due

    def own_dates(self, part: str) -> Dates:
        """Returns the dates from the part's table, or else from the calendar."""
        own, planned = self.of_part.get(part, _PartSettings()).dates, self.calendar.get(part, Dates())
        return Dates(own.opens or planned.opens, own.due or planned.due)

    def points_of(self, test: str, default: float) -> float:
        points = self.of_test.get(test, _TestSettings()).points
        return default if points is None else points

    def check_test_names(self, known: Sequence[str]) -> None:
        """Raises `UsageError` if the file has a table [test.NAME] whose name is not `known`."""
        _check_names(self.of_test, known, f"{self.where}test", "graded test")


def load_course(path: Path | None) -> Course:
    """Reads and checks the course file at `path`, and makes it the active course. None stands for no course.

    Raises:
        UsageError: the file cannot be read, or has an error.
    """
    use_course(path)
    return course_from(active_course())


def course_from(declared: Declarations) -> Course:
    """Checks the rest of a course file, whose `declared` parts must be active. Raises `UsageError` for a mistake."""
    instructor = InstructorTable(declared.data, declared.path)  # first, since it can say where one of its keys belongs
    top = CourseTable.top_of(declared.data, declared.path)
    part_tables = top.tables("part")
    _check_names(part_tables, [*PARTS], top.at("part"), "part", " (to define a new part, set `title` and `packages`)")
    timezone = top.zone("timezone")
    late, slip_days = _read_late(top.table("late"))
    course = Course(
        **vars(declared),
        name=top.text("name", ""),
        parts=top.names("parts", PARTS),
        python=_read_python(top),
        defaults=Inherited(**_overrides_in(top)),
        timezone=timezone,
        due=top.date("due", timezone),
        calendar=_read_calendar(top, timezone),
        raft_date=_read_raft_date(top.table(INSTRUCTOR), timezone),
        publish_dates=_read_publish_dates(top.table(INSTRUCTOR), timezone),
        late=late,
        slip_days=slip_days,
        notice=top.paragraphs("notice"),
        of_part={part: _read_part(table, timezone) for part, table in part_tables.items()},
        of_test={test: _read_test(table) for test, table in top.tables("test").items()},
        instructor=instructor,
    )
    top.done(INSTRUCTOR, "races", "risk_cost")  # the last two are among the declarations
    return course


def _overrides_in(table: CourseTable) -> dict[str, Any]:
    """Returns the fields of `Inherited` that `table` sets."""
    values = {
        "policy": table.word("policy", Inherited.policy, POLICIES),
        "runs": table.whole_or_word("runs", 1, _MOST_RUNS, table_names()),
        "threshold": table.number("threshold", None, 0, 1, above=True),
        "visibility": table.word("visibility", Inherited.visibility, VISIBILITIES),
    }
    places = {f"{key}_at": table.at(key) for key in ("policy", "threshold") if key in table.data}
    return {key: value for key, value in values.items() if key in table.data} | places


def _read_calendar(top: CourseTable, timezone: zoneinfo.ZoneInfo | None) -> dict[str, Dates]:
    start = top.beginning("start", timezone)
    if start is None:
        return {}
    if timezone is None:  # an offset from UTC does not hold for twelve weeks
        raise top.wrong("start", 'needs a time zone; add a line such as timezone = "Europe/Berlin"')
    if "due" in top.data:
        raise top.wrong("due", "contradicts the calendar of `start`; move a single deadline with part.2A.due = …")
    return dates_from(start.astimezone(timezone))


def _read_raft_date(instructor: CourseTable, timezone: zoneinfo.ZoneInfo | None) -> datetime.datetime | None:
    is_flag = isinstance(instructor.value("given_raft"), bool)
    return None if is_flag else instructor.beginning("given_raft", timezone)


def _read_publish_dates(instructor: CourseTable, timezone: zoneinfo.ZoneInfo | None) -> dict[str, datetime.datetime]:
    if not isinstance(instructor.value("publish"), dict):
        return {}
    table = instructor.table("publish")
    date_by_path = {}
    for path, value in table.data.items():
        if not isinstance(value, bool | datetime.date):
            raise table.wrong(path, f'is {value!r}, not a date; write a line such as "docs/answers.md" = 2026-11-16')
        if not isinstance(value, bool) and (date := table.beginning(path, timezone)):
            date_by_path[Path(path).as_posix()] = date
    return date_by_path


def _read_python(top: CourseTable) -> str:
    version = top.value("python")
    if version is None:
        return ""
    if not isinstance(version, str) or not re.fullmatch(r"3\.\d+", version):
        raise top.wrong("python", f'is {version!r}, not a version such as "3.15", with two numbers and in quotes')
    return version


def _read_part(table: CourseTable, timezone: zoneinfo.ZoneInfo | None) -> _PartSettings:
    notice = table.paragraphs("notice")
    dates = Dates(table.beginning("opens", timezone), table.date("due", timezone))
    settings = _PartSettings(_overrides_in(table), dates, notice)
    table.done(*KEYS)  # `use_course` reads the keys that declare a new part
    return settings


def _read_test(table: CourseTable) -> _TestSettings:
    settings = _TestSettings(_overrides_in(table), table.number("points", None, 0, _MOST_POINTS))
    table.done()
    return settings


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


def _check_names(names: Iterable[str], known: Sequence[str], table: str, what: str, hint: str = "") -> None:
    """Raises `UsageError` for the first of the `names` in `table` that is not `known`. `what` says what they denote."""
    for name in names:
        if name not in known:
            raise UsageError(f"{table}.{name}: there is no {what} {name}{hint}{suggestion(name, known)}")


NO_COURSE = course_from(Declarations())
"""What a command uses if it has no course file: the default rules, and no paths."""
