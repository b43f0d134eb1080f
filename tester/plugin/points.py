"""The points that a session of pytest has earned, part by part, and how much time its runs have lived."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import pytest

from tester.parts import PARTS

__all__ = ["mark_points", "summary"]


def mark_points(items: Iterable[pytest.Item]) -> None:
    """Has the reports of graded tests say their part and what they are worth."""
    for item in items:
        points = item.get_closest_marker("points")
        part = next((name for name in PARTS if item.get_closest_marker(name)), None)
        if points is not None and part is not None:
            item.user_properties += [("part", part), ("points", str(points.args[0]))]


def summary(reports: Mapping[str, Sequence[Any]], clock: str) -> Iterator[str]:
    """A line a part, and one on all runs. A test earns its points if all its runs have passed.

    Args:
        reports: outcome -> pytest's reports.
        clock: the kind of time that the runs had: virtual or real.
    """
    passed: dict[tuple[str, str, int], bool] = {}
    runs, seconds = 0, 0.0
    for outcome in ("passed", "failed", "error"):
        for report in reports.get(outcome, ()):
            properties = dict(getattr(report, "user_properties", ()))
            if report.when == "call" and "virtual_seconds" in properties:
                runs += 1
                seconds += float(properties["virtual_seconds"])
            if "points" in properties and (report.when == "call" or outcome == "error"):
                test = (properties["part"], report.nodeid.partition("[")[0], int(properties["points"]))
                passed[test] = passed.get(test, True) and outcome == "passed"
    for part in PARTS:
        tests = {test: ok for test, ok in passed.items() if test[0] == part}
        if tests:
            earned = sum(test[2] for test, ok in tests.items() if ok)
            total = sum(test[2] for test in tests)
            which = "1 test" if len(tests) == 1 else f"{len(tests)} tests"
            yield f"part {part}, {PARTS[part]}: {earned} of {total} points in {which}"
    if runs:
        lived = f"{seconds / 3600:.2f} {clock} hours" if seconds >= 360 else f"{seconds:.1f} {clock} seconds"
        yield f"{runs} {'run' if runs == 1 else 'runs'} lived {lived}"
