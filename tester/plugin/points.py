"""Sums up the points that a pytest session has earned, part by part, and the virtual time that its runs took."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import pytest

from tester.engine.graded import part_and_points
from tester.engine.status import Status, counts_as
from tester.parts import PARTS

__all__ = ["mark_points", "summary"]


def mark_points(items: Iterable[pytest.Item]) -> None:
    """Adds each graded test's part and points to the properties of its reports."""
    for item in items:
        part, points = part_and_points(item.iter_markers())
        if part and item.get_closest_marker("points"):
            item.user_properties += [("part", part), ("points", str(points))]


def summary(reports: Mapping[str, Sequence[Any]], clock: str) -> Iterator[str]:
    """Yields a line with the points of each part, then one with the time of all runs.

    A test earns its points if all its runs have passed.

    Args:
        reports: pytest's reports, by outcome.
        clock: the clock that the runs used, "virtual" or "real".
    """
    statuses: dict[tuple[str, str, int], set[Status]] = {}
    runs, seconds = 0, 0.0
    for report in (entry for found in reports.values() for entry in found if isinstance(entry, pytest.TestReport)):
        properties: dict[str, Any] = dict(report.user_properties)
        if report.when == "call" and "virtual_seconds" in properties:
            runs += 1
            seconds += float(properties["virtual_seconds"])
        status = Status("failed" if report.failed else properties.get("status", report.outcome))
        # As in a grading, a test that is skipped before its first cluster, or expected to fail, does not apply.
        applies = status is not Status.SKIPPED or ("journal_hash" in properties and "xfail" not in report.keywords)
        if "points" in properties and applies and (report.when == "call" or report.failed):
            test = (properties["part"], report.nodeid.partition("[")[0], int(properties["points"]))
            statuses.setdefault(test, set()).add(status)
    passed = {test: all(counts_as(result, seen) is Status.PASSED for result in seen) for test, seen in statuses.items()}
    for part in PARTS:
        tests = {test: ok for test, ok in passed.items() if test[0] == part}
        if tests:
            earned = sum(test[2] for test, ok in tests.items() if ok)
            total = sum(test[2] for test in tests)
            which = "1 test" if len(tests) == 1 else f"{len(tests)} tests"
            yield f"part {part}, {PARTS[part]}: {earned} of {total} points in {which}"
    if runs:
        took = f"{seconds / 3600:.2f} {clock} hours" if seconds >= 360 else f"{seconds:.1f} {clock} seconds"
        yield f"{runs} {'run' if runs == 1 else 'runs'} took {took}"
