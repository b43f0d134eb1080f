"""Keeps the numbers of runs of a part that has been graded, so that late work is graded like the rest of the class."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

from tester.course.grading.grades_database import stored_fact
from tester.course.settings.course_file import Course
from tester.course.settings.course_rules import Rules
from tester.course.settings.point_rules import TestRule

GRADED_POLICIES = "policies"
"""The name of the stored fact {test: its policy when it was graded}. The stored rules follow each edit of the file."""


def with_stored_runs(rules: Rules, course: Course, results: Path | None) -> Rules:
    """Returns the `rules` of `course`, with the numbers of runs stored in `results` in place of the defaults."""
    if results is None:
        return rules
    stored_rules = json.loads(stored_fact(results, "course") or "{}").get("tests", ())
    stored_by_test = {rule["test"]: TestRule(**rule) for rule in stored_rules}
    policy_by_test = json.loads(stored_fact(results, GRADED_POLICIES) or "{}")

    def runs_of(rule: TestRule) -> int:
        stored = stored_by_test.get(rule.test)
        if stored is None or course.inherited_by(rule.part, rule.test).runs is not None:
            return rule.runs
        graded_by = policy_by_test.get(rule.test, stored.policy)  # older gradings lack the policies
        if rule.policy not in ("all", graded_by):  # a new policy that measures a pass rate needs enough runs
            return max(rule.runs, stored.runs)
        return stored.runs

    return replace(rules, tests=tuple(replace(rule, runs=runs_of(rule)) for rule in rules.tests))
