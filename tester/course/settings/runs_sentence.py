"""Says how many times a course's tests run, and where each number comes from."""

from __future__ import annotations

from tester.base.text import listed
from tester.course.settings.course_file import Course
from tester.course.settings.course_rules import Rules
from tester.course.settings.point_rules import TestRule
from tester.course.settings.run_counts import run_count


def runs_sentence(rules: Rules, course: Course, *, set_by: str = "") -> str:
    """Returns a sentence such as "each test runs 5 times (set by `runs` in course.toml)".

    Args:
        course: the course whose `rules` these are.
        set_by: what has overridden its file, such as "--runs", or "".
    """
    counts_by_source: dict[str, list[int]] = {}
    for rule in rules.tests:
        if set_by:
            source = f"set by {set_by}"
        elif course.inherited_by(rule.part, rule.test).runs is not None:
            source = f"set by `runs` in {course.path}"
        else:
            source = _kind_of_default(rule)
        counts_by_source.setdefault(source, []).append(rule.runs)
    clauses = [f"{_clause(counts, len(rules.tests))} ({source})" for source, counts in counts_by_source.items()]
    return listed(clauses) if clauses else "no test runs"


def _kind_of_default(rule: TestRule) -> str:
    if rule.runs != run_count(None, rule.part, rule.test, rule.policy):
        return "kept from the part's earlier grading; `runs` in course.toml overrides that"
    if rule.policy != "all":
        return f'the default for the policy "{rule.policy}"'
    if rule.runs > 1:
        return "the default for tests that may depend on chance"
    return "raftlab's default"


def _clause(counts: list[int], all_tests: int) -> str:
    """Describes the tests that have these `counts` of runs, as in "3 tests run 5 to 20 times"."""
    if len(counts) == all_tests:
        subject = "each test runs"
    elif len(counts) == 1:
        subject = "1 test runs"
    else:
        subject = f"{len(counts)} tests run"
    if min(counts) < max(counts):
        return f"{subject} {min(counts)} to {max(counts)} times"
    return f"{subject} once" if counts[0] == 1 else f"{subject} {counts[0]} times"
