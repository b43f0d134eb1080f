"""Applies a course's settings to the graded tests, which gives the rules of a grading.

Course, the graded tests --rules_of--> Rules: tests, numbers of runs, policies, points, late deductions
"""

from __future__ import annotations

import datetime
import zoneinfo
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from typing import Any, NamedTuple

from labrpc.errors import UsageError
from tester.base.course_parts import FILE, active_course, course_files
from tester.base.material import LABS
from tester.course.settings.course_file import Course
from tester.course.settings.grading_options import graded_here
from tester.course.settings.point_rules import LateRule, TestRule
from tester.course.settings.run_counts import run_count
from tester.engine.graded import graded_parts, withheld_tests
from tester.parts import ELECTIVE, PARTS, part_of


@dataclass(frozen=True)
class Rules:
    """The rules of a grading.

    Attributes:
        name: the course's name, or "".
        tests: the graded tests, in the order of their parts.
        due: the due date of each part that has one.
        late_before: the late rules of the parts that `with_parts_of` has copied from an earlier grading.
        timezone: the time zone in which late days are counted; None if the course names none.
        unused: a sentence for each setting in the file that has no effect.
        slip_days: each student's free late days, for all parts together; None if the file does not set them.
        withheld: the secret tests that are missing from this copy of the lab. They count in the instructor's grading.
        sets_risk_cost: whether the file has the key `risk_cost`.
        predates_risk_cost: whether a release without that key began the grading. Its default is then 1.
        notices: the course's own words for each part's handout. Those for all handouts are under "".
    """

    name: str
    tests: tuple[TestRule, ...]
    late: LateRule = field(default_factory=LateRule)
    due: Mapping[str, datetime.datetime] = field(default_factory=dict)
    late_before: Mapping[str, LateRule] = field(default_factory=dict)
    timezone: zoneinfo.ZoneInfo | None = None
    unused: tuple[str, ...] = ()
    slip_days: int | None = None
    withheld: tuple[TestRule, ...] = ()
    sets_risk_cost: bool = False
    predates_risk_cost: bool = False
    notices: Mapping[str, str] = field(default_factory=dict)

    @property
    def parts(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(rule.part for rule in self.tests))

    def of_part(self, part: str) -> tuple[TestRule, ...]:
        return tuple(rule for rule in self.tests if rule.part == part)

    def for_part(self, part: str) -> Rules:
        """Returns a copy that has only the tests, the due date and the late rule of `part`."""
        due = {part: self.due[part]} if part in self.due else {}
        return replace(self, tests=self.of_part(part), due=due, late=self.late_of(part), late_before={})

    def late_of(self, part: str) -> LateRule:
        return self.late_before.get(part, self.late)

    def due_at(self, part: str) -> float | None:
        """Returns the due date of a part in seconds since 1970, or None if it has none."""
        return self.due[part].timestamp() if part in self.due else None

    def points_of(self, part: str) -> Decimal:
        return sum((rule.worth for rule in self.of_part(part)), Decimal(0))

    def secret_points(self, parts: Collection[str]) -> Decimal:
        """Returns the points of the `withheld` tests in `parts`."""
        return sum((rule.worth for rule in self.withheld if rule.part in parts), Decimal(0))

    def as_json(self) -> dict[str, Any]:
        """Returns all rules as plain data that can be stored as JSON."""
        return {
            "name": self.name,
            "tests": [vars(rule) for rule in self.tests],
            "late": vars(self.late),
            "late_of": {part: vars(self.late_of(part)) for part in self.parts},
            "due": {part: date.isoformat() for part, date in self.due.items()},
            "slip_days": self.slip_days,
            "timezone": self.timezone.key if self.timezone else None,
            "predates_risk_cost": self.predates_risk_cost,
        }

    def with_parts_of(self, earlier: Mapping[str, Any]) -> Rules:
        """Returns a copy that adds the parts of the `earlier` course (from `as_json`) that this course lacks."""
        copied = [TestRule(**rule) for rule in earlier.get("tests", ()) if rule["part"] not in self.parts]
        late_before = {rule.part: LateRule(**_stored_late_rule(earlier, rule.part)) for rule in copied}
        due_before = {}
        for part, date in earlier.get("due", {}).items():
            if part in late_before:
                due_before[part] = datetime.datetime.fromisoformat(date)
        return replace(
            self,
            tests=tuple(sorted([*self.tests, *copied], key=lambda rule: rule.part)),
            late_before=late_before,
            due={**due_before, **self.due},
            slip_days=earlier.get("slip_days") if self.slip_days is None else self.slip_days,
            timezone=self.timezone or _stored_timezone(earlier),
            predates_risk_cost=_predates_risk_cost(earlier),
        )

    def keeps_full_cost(self, earlier: Mapping[str, Any]) -> bool:
        """Whether risks cost all points only because they did so when the `earlier` course (from `as_json`) began."""
        is_default = not self.sets_risk_cost and any(rule.risk_cost < 1 for rule in self.tests)
        return is_default and _predates_risk_cost(earlier)

    def added_since(self, earlier: Mapping[str, Any]) -> list[str]:
        """Returns the tests that were added to existing parts since the `earlier` course (from `as_json`)."""
        known = {rule["test"] for rule in earlier.get("tests", ())}
        parts = {rule["part"] for rule in earlier.get("tests", ())}
        return [rule.test for rule in self.tests if rule.part in parts and rule.test not in known]

    def gone_since(self, earlier: Mapping[str, Any], part: str) -> list[str]:
        """Returns the tests that `part` had in the `earlier` course (from `as_json`), but has no longer."""
        tests = {rule.test for rule in self.of_part(part)}
        return [rule["test"] for rule in earlier.get("tests", ()) if rule["part"] == part and rule["test"] not in tests]

    def as_begun(self, earlier: Mapping[str, Any]) -> Rules:
        """Returns a copy without the tests that were added since the `earlier` course; see `added_since`.

        When a test is added, the other tests of its part give up some points to it. They get those points back here,
        unless course.toml sets their points explicitly. The copy also obeys `keeps_full_cost`.
        """
        added = self.added_since(earlier)
        grown_parts = {rule.part for rule in self.tests if rule.test in added}
        default_points = {(test.name, test.points) for part in grown_parts for test in graded_here(part)}
        points_before = {rule["test"]: rule["points"] for rule in earlier.get("tests", ())}
        tests = []
        for rule in self.without(added).tests:
            if (rule.test, rule.points) in default_points:
                tests.append(replace(rule, points=points_before[rule.test]))
            else:
                tests.append(rule)
        if self.keeps_full_cost(earlier):
            tests = [replace(rule, risk_cost=1.0) for rule in tests]
        return replace(self, tests=tuple(tests))

    def without(self, tests: Collection[str]) -> Rules:
        return replace(self, tests=tuple(rule for rule in self.tests if rule.test not in tests))

    def with_all_runs(self) -> Rules:
        return replace(self, tests=tuple(replace(rule, all_runs=True) for rule in self.tests))

    def changed_since(self, earlier: Mapping[str, Any]) -> list[str]:
        """Returns the parts whose rules have changed since the `earlier` course (from `as_json`)."""
        now = self.as_json()
        changed = []
        for part in self.parts:
            before = _stored_rules_of(earlier, part)
            if before is not None and before != _stored_rules_of(now, part):
                changed.append(part)
        return changed

    def due_date(self) -> datetime.datetime | None:
        """Returns the due date that all graded parts share, or None if none of them has one.

        Raises:
            UsageError: the parts have different due dates.
        """
        dates = {self.due.get(part) for part in self.parts}  # a part without a date differs from one that has a date
        if len(dates) > 1:
            raise UsageError(
                f"the parts {', '.join(self.parts)} have different due dates: grade them one by one (--parts), "
                "or give the days for which each submission is late (--submitted with days_late)"
            )
        return next(iter(dates), None)


def _predates_risk_cost(course: Mapping[str, Any]) -> bool:
    """Whether a release without the key `risk_cost` began the grading of a stored course.

    Such a release did not store the field `predates_risk_cost` either. A course without tests has not begun.
    """
    return bool(course.get("tests") and course.get("predates_risk_cost", True))


def _stored_late_rule(course: Mapping[str, Any], part: str) -> Any:
    """Returns the fields of the `LateRule` that a stored course has for `part`."""
    return course.get("late_of", {}).get(part, course["late"])


def _stored_timezone(course: Mapping[str, Any]) -> zoneinfo.ZoneInfo | None:
    name = course.get("timezone")
    return zoneinfo.ZoneInfo(name) if name else None


class _PartRules(NamedTuple):
    tests: list[TestRule]
    late: Mapping[str, float]


def _stored_rules_of(course: Mapping[str, Any], part: str) -> _PartRules | None:
    """Returns the rules that affect the points of `part`, for comparison. Returns None if `course` lacks the part."""
    stored = [TestRule(**rule) for rule in course.get("tests", ()) if rule["part"] == part]
    if not stored:
        return None
    tests = [replace(rule, all_runs=False, is_secret=False) for rule in stored]  # these two fields affect no points
    return _PartRules(tests, _stored_late_rule(course, part))


def rules_of(course: Course, *, parts: Sequence[str] = (), runs: int | None = None) -> Rules:
    """Returns the rules by which the active `course` grades. This imports its tests.

    Args:
        parts: the parts to grade. The default is the parts that the file names, or else all but the `ELECTIVE` ones.
        runs: the number of runs of each test; overrides the file.

    Raises:
        UsageError: the course's settings do not fit the tests, or there is no such part.
    """
    handed_out = _handed_out_parts()
    assigned = course.parts or _default_parts(handed_out)
    _check_parts_exist(parts, has_file=course.path is not None)
    chosen = _chosen_parts(parts, assigned, handed_out)
    tests = _KnownTests({*handed_out, *chosen})
    if len(handed_out) == len(PARTS):  # otherwise an unknown test may come with a part that is handed out later
        course.check_test_names(tests.names)

    # Every test gets its rule, so that a mistake is reported whichever parts are graded.
    all_rules = [_rule_of(course, test, runs) for part in PARTS for test in tests.of_part(part)]
    rules = [rule for rule in all_rules if rule.part in chosen]
    withheld = tuple(rule for rule in rules if rule.test in tests.withheld)
    unused = (
        *_unused_thresholds(course, tests, all_rules),
        *_unused_late_rule(course),
        *_ungraded_secret_tests(withheld, course.where),
        *_ungraded_added_tests(tests, {*assigned, *chosen}, course.where),
    )
    return Rules(
        name=course.name,
        tests=tuple(rule for rule in rules if rule.test not in tests.withheld),
        late=course.late,
        due={part: due for part in PARTS if part in chosen and (due := course.due_of(part))},
        timezone=course.timezone,
        unused=unused,
        slip_days=course.slip_days,
        withheld=withheld,
        sets_risk_cost="risk_cost" in course.data,
        notices={"": course.notice} | {part: settings.notice for part, settings in course.of_part.items()},
    )


def _handed_out_parts() -> list[str]:
    """Returns the parts whose tests are in this copy of the lab, or in the course's folder."""
    # A course's file counts even if it has no tests, so that `graded_here` reports this mistake.
    return sorted({*graded_parts(), *map(part_of, course_files(LABS))})


def _default_parts(handed_out: list[str]) -> list[str]:
    """Returns the parts of a course whose file has no list of parts. The result is never empty."""
    required = [part for part in handed_out if part not in ELECTIVE]
    return required or handed_out or [*PARTS]


def _check_parts_exist(parts: Sequence[str], *, has_file: bool) -> None:
    for part in parts:
        if part not in PARTS:
            hint = "" if has_file else "; if your course defines this part, add `--course course.toml`"
            raise UsageError(f"there is no part {part}; there are {', '.join(PARTS)}{hint}")


def _chosen_parts(asked_for: Sequence[str], of_course: Sequence[str], handed_out: Sequence[str]) -> set[str]:
    """Returns the parts to grade: those that the user has asked for, or else the course's parts so far."""
    if asked_for:
        return {*asked_for}
    available = {*of_course} & {*handed_out}
    return available or {*of_course}


class _Test(NamedTuple):
    """What a test says about itself, before course.toml is applied."""

    part: str
    name: str
    points: float
    is_secret: bool
    gives_partial_credit: bool


class _KnownTests:
    """The graded tests of some parts, and the secret tests that are missing from this copy of the lab.

    Raises:
        UsageError: two files define a test of the same name.
    """

    def __init__(self, parts: Collection[str]) -> None:
        self.by_part = {part: graded_here(part) for part in PARTS if part in parts}
        file_of: dict[str, str] = {}
        for tests in self.by_part.values():
            for test in tests:
                first_file = file_of.setdefault(test.name, test.file)
                if first_file != test.file:
                    raise UsageError(f"{first_file} and {test.file} both define {test.name}; rename one of the two")
        self.withheld = {name: entry for name, entry in withheld_tests().items() if name not in file_of}
        """The part and the points of each missing secret test, by the test's name."""
        self.names = [*file_of, *self.withheld]

    def of_part(self, part: str) -> list[_Test]:
        """Returns the tests of `part`. The withheld ones come last."""
        tests = [
            _Test(part, test.name, test.points, test.is_secret, test.topics.scope.gives_partial_credit)
            for test in self.by_part.get(part, ())
        ]
        for name, (its_part, points) in self.withheld.items():
            if its_part == part:
                tests.append(_Test(part, name, points, is_secret=True, gives_partial_credit=False))
        return tests


def _rule_of(course: Course, test: _Test, runs: int | None) -> TestRule:
    """Combines a test's settings in the course file with the caller's `runs`; see `rules_of`."""
    settings = course.inherited_by(test.part, test.name)
    return TestRule(
        part=test.part,
        test=test.name,
        points=course.points_of(test.name, test.points),
        runs=run_count(settings.runs if runs is None else runs, test.part, test.name, settings.policy),
        policy=settings.policy,
        threshold=settings.checked_threshold(),
        visibility=settings.visibility,
        all_runs=False,
        is_secret=test.is_secret,
        risk_cost=course.risk_cost if test.gives_partial_credit else 1.0,
    )


def _unused_thresholds(course: Course, tests: _KnownTests, rules: Sequence[TestRule]) -> Iterator[str]:
    """Yields a sentence for each threshold that applies to none of the `rules` of the known `tests`."""
    used = {course.inherited_by(rule.part, rule.test).threshold_at for rule in rules if rule.policy == "threshold"}
    tables = [settings.overrides for part, settings in course.of_part.items() if part in tests.by_part]
    tables += [settings.overrides for test, settings in course.of_test.items() if test in tests.names]
    for place in (course.defaults.threshold_at, *(table.get("threshold_at") for table in tables)):
        if place and place not in used:
            yield f'{place} has no effect: none of its tests has policy = "threshold"'


def _unused_late_rule(course: Course) -> Iterator[str]:
    """Yields a sentence if the table [late] sets something, but never deducts any points."""
    sets_something = course.late != LateRule() or course.slip_days
    if sets_something and not course.late.percent_per_day:
        yield f"{course.where}[late] has no effect without percent_per_day; add a line such as `percent_per_day = 10`"


def _ungraded_secret_tests(withheld: Sequence[TestRule], where: str) -> Iterator[str]:
    for rule in withheld:
        yield (
            f"{where}the secret test {rule.test} is not graded, since the students' lab lacks it; grade with your own "
            f"installation of raftlab and your own {FILE}"
        )


def _ungraded_added_tests(tests: _KnownTests, graded: Collection[str], where: str) -> Iterator[str]:
    """Yields a sentence for each test that the course has added to a part which is not among the `graded` parts."""
    for part, part_tests in tests.by_part.items():
        if part in graded:
            continue
        for test in part_tests:
            if test.file in active_course().added_tests:
                yield (
                    f"{where}{test.name} in {test.file} is not graded, since the course leaves out part {part}; add "
                    f"{part} to the `parts` list"
                )
