"""Applies the current content of the course file to the parts that were graded with that file earlier.

So an edit to course.toml changes the points without a new grading. A part that was graded with another file, or with
none, keeps its stored rules. The number of runs of an earlier part never changes.
"""

from __future__ import annotations

import datetime
import json
import os
from collections.abc import Collection, Mapping
from dataclasses import replace
from pathlib import Path

import msgspec

from labrpc.errors import UsageError
from tester.course.grading.grades_database import Store
from tester.course.settings.course_file import Course
from tester.course.settings.course_rules import Rules, rules_of
from tester.course.settings.point_rules import TestRule
from tester.engine.graded import graded_parts
from tester.instructor.course_folder.course_stamp import Stamp, check_owner, stamp_of
from tester.instructor.course_folder.stored_runs import GRADED_POLICIES
from tester.instructor.roster.semester_records import stored_course

_FACT = "course file"
_STAMPS = "course stamps"
"""The name of the stored fact {part: the `Stamp` of its course file}. Each part may have a file of its own."""


class CourseFile(msgspec.Struct):
    """The stored record of where the course file is, and of the parts that were graded with it.

    Attributes:
        places: two paths of the file: one relative to the results folder, then the absolute one. The relative path
            still works if the whole course is moved. Empty if no course file was used.
    """

    places: list[str] = []
    parts: list[str] = []

    @classmethod
    def load(cls, store: Store) -> CourseFile:
        path = store.fact("exceptions version").partition(" ")[2]
        if store.fact(_FACT) or not path:
            return msgspec.json.decode(store.fact(_FACT, "{}"), type=cls)
        earlier = json.loads(store.fact("course"))  # of format 2
        return cls([path], [part for part, late in earlier["late_of"].items() if late == earlier["late"]])

    def find(self, out: Path) -> Path | None:
        """Returns the current path of the course file, or None if there was no file or it is gone.

        `out` is the results folder.
        """
        paths = [out.resolve() / place for place in self.places]
        paths += [folder / path.name for path in paths[:1] for folder in (out.resolve().parent, Path())]
        return next((path.resolve() for path in paths if path.is_file()), None)

    def after(self, store: Store, course: Course, graded: Collection[str]) -> CourseFile:
        """Returns an updated copy of this record: the parts in `graded` now belong to the file of `course`.

        So do the parts of that course that were graded with the same file, be it in another clone of its folder.
        """
        path, out = course.path, store.path.parent
        if path is None:
            return CourseFile(self.places, sorted({*self.parts} - {*graded}))
        kept = {*self.parts} if self.find(out) in (None, path.resolve()) else set()
        name = stamp_of(path, course).name
        of_this_file = {part for part, stamp in _stamps(store, course).items() if stamp.name == name}
        kept |= of_this_file.intersection(course.parts or of_this_file)
        return CourseFile(
            [os.path.relpath(path.resolve(), out.resolve()), str(path.resolve())], sorted({*kept, *graded})
        )

    def save(self, store: Store, course: Course) -> None:
        stamp_by_part = _stamps(store, course)
        if path := self.find(store.path.parent):
            stamp_by_part |= dict.fromkeys(self.parts, stamp_of(path, course))
        store.set_fact(_STAMPS, json.dumps(stamp_by_part))
        store.set_fact(_FACT, msgspec.json.encode(self).decode())


def check_course_file(store: Store, course: Course, governed: Collection[str]) -> list[str]:
    """Checks that `course` may set the rules of the `governed` parts. Returns warnings.

    Raises:
        UsageError: another course file in the same folder has graded one of these parts, or a newer copy has.
    """
    _check_not_outdated(store, course, governed)
    warnings = []
    for part, stamp in _stamps(store, course).items():
        if part in governed:
            warnings += check_owner(course, stamp, f"the results of {part} in {store.path.parent}", "results")
    return warnings


def _check_not_outdated(store: Store, course: Course, governed: Collection[str]) -> None:
    """Raises `UsageError` if the last command used another clone, whose course file has other and newer rules."""
    last = CourseFile.load(store)
    other = last.find(store.path.parent)
    if course.path is None or other is None or other.samefile(course.path) or {*last.parts}.isdisjoint(governed):
        return
    own_stamp, other_stamp = stamp_of(course.path, course), stamp_of(other, course)
    is_other_version = own_stamp.name == other_stamp.name and own_stamp.rules != other_stamp.rules
    if is_other_version and other.stat().st_mtime > course.path.stat().st_mtime:
        raise UsageError(
            f"the results in {store.path.parent} follow {other}, which is newer than {course.path} and has other "
            f"rules; update {course.path}, for example with `git pull`"
        )


def _stamps(store: Store, course: Course) -> dict[str, Stamp]:
    if stored := store.fact(_STAMPS):
        return msgspec.json.decode(stored, type=dict[str, Stamp])
    file = CourseFile.load(store)  # older gradings have only the place of the last file
    return {part: stamp_of(file.find(store.path.parent) or Path(file.places[-1]), course) for part in file.parts}


def with_todays_rules(
    store: Store, graded: Rules, course: Course, governed: Collection[str]
) -> tuple[Rules, list[str]]:
    """Returns the current rules of all parts, including the parts that were graded earlier, and a list of warnings.

    Args:
        graded: the rules of the parts that are being graded now.
        governed: the parts that take their rules from `course`.
    """
    stored = stored_course(store)
    whole = graded.with_parts_of(stored.as_json())
    named = rules_of(course).parts if course.path else ()
    parts = _earlier_parts(stored, graded, governed)
    if course.path is None or not parts:
        return whole, []
    today = rules_of(course, parts=parts).as_begun(stored.as_json())
    rules = {rule.test: rule for rule in today.tests}
    tests = _tests_with_stored_runs(whole, rules)

    # A course may change the date at the top of its file for each assignment. That must not move earlier due dates.
    # So that date moves only if its parts have always shared one date, and no new part has come with the change.
    common = _parts_with_common_date(governed, course, today, graded)
    had_one_date = len({stored.due.get(part) for part in common}) == 1
    has_new_part = not {*named, *graded.parts} <= {*stored.parts}
    fixed = common if has_new_part or not had_one_date else []
    due = {**whole.due, **{part: at for part, at in today.due.items() if part not in fixed}}

    warnings = _about_kept_dates(parts, due, today, course.path) if had_one_date else []
    warnings += (
        f"{part} has a new scoring policy, but was graded with fewer runs than {course.path} now asks for; grade "
        f"{part} again"
        for part in _parts_with_too_few_runs(store, whole, rules)
    )
    late = {**whole.late_before, **dict.fromkeys(parts, today.late)}
    slip_days = _slip_days(whole, today, governed)
    zone = today.timezone or whole.timezone
    return replace(whole, tests=tests, due=due, late_before=late, slip_days=slip_days, timezone=zone), warnings


def _earlier_parts(stored: Rules, graded: Rules, governed: Collection[str]) -> list[str]:
    """Returns the `governed` parts that were graded earlier, are not being graded now, and still have tests."""
    return [part for part in stored.parts if part in governed and part not in graded.parts and part in graded_parts()]


def _tests_with_stored_runs(whole: Rules, today: Mapping[str, TestRule]) -> tuple[TestRule, ...]:
    return tuple(replace(today.get(rule.test, rule), runs=rule.runs, all_runs=rule.all_runs) for rule in whole.tests)


def _parts_with_common_date(governed: Collection[str], course: Course, today: Rules, graded: Rules) -> list[str]:
    """Returns the `governed` parts that are due on the date at the top of the course file."""
    due = {**today.due, **graded.due}
    return [part for part in governed if due.get(part) == course.due]


def _about_kept_dates(
    parts: Collection[str], due: Mapping[str, datetime.datetime], today: Rules, path: Path
) -> list[str]:
    """Returns a warning for each of `parts` whose date in `due` is not the one that the course file gives today."""
    return [
        f"{part} was already graded, so it keeps its due date, {due[part]}; to change that date, set `due` under "
        f"[part.{part}] in {path}"
        for part in parts
        if part in due and part in today.due and due[part] != today.due[part]
    ]


def _slip_days(whole: Rules, today: Rules, governed: Collection[str]) -> int | None:
    """Returns the semester's slip days. A file that gives none removes them only if it governs all parts."""
    if today.slip_days is None and {*whole.parts} - {*governed}:
        return whole.slip_days
    return today.slip_days


def record_policies(store: Store, graded: Rules) -> None:
    """Records the policies with which the tests of `graded` are being graded."""
    policies = json.loads(store.fact(GRADED_POLICIES, "{}")) | {rule.test: rule.policy for rule in graded.tests}
    store.set_fact(GRADED_POLICIES, json.dumps(policies))


def _parts_with_too_few_runs(store: Store, whole: Rules, today: Mapping[str, TestRule]) -> list[str]:
    """Returns the parts in which a test has a new policy that measures a share, and has had too few runs for it."""
    policies, parts = json.loads(store.fact(GRADED_POLICIES, "{}")), []
    for rule in whole.tests:
        now = today.get(rule.test, rule)
        graded_by = policies.get(rule.test, rule.policy)  # older gradings lack the policies
        if now.policy not in ("all", graded_by) and rule.runs < now.runs and rule.part not in parts:
            parts.append(rule.part)
    return parts
