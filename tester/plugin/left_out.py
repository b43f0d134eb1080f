"""Tells `pytest -v` which rules the judge could not apply, and which scripted situations were not reached."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

import msgspec
import pytest

from tester.base.text import listed, some
from tester.clusters.cluster import Cluster
from tester.clusters.run import Run

_SKIPPED_RULE, _MISSED_SITUATION = "skipped_rule", "missed_situation"


def properties_of(run: Run) -> list[tuple[str, object]]:
    """Returns the properties that carry these facts to the summary, even from a worker of pytest-xdist."""
    judges = (judge for cluster in run.clusters if isinstance(cluster, Cluster) for judge in cluster.rafts)
    skipped_rules = dict.fromkeys(skipped for judge in judges for skipped in judge.reason_by_skipped_rule.items())
    return [
        *((_SKIPPED_RULE, msgspec.json.encode(skipped).decode()) for skipped in skipped_rules),
        *((_MISSED_SITUATION, msgspec.json.encode(missed).decode()) for missed in run.missed_situations),
    ]


def summary(reports: Iterable[pytest.TestReport]) -> Iterator[str]:
    """Yields a heading, a line for each reason to skip rules, and one for each situation. It may yield nothing."""
    rules_by_reason: dict[str, set[str]] = {}
    tests_by_reason: dict[str, set[str]] = {}
    missed_situations: set[tuple[str, str, str]] = set()
    for report in reports:
        test = report.nodeid.rpartition("::")[2].partition("[")[0]
        for name, value in report.user_properties:
            if name == _SKIPPED_RULE:
                rule, reason = msgspec.json.decode(str(value))
                rules_by_reason.setdefault(reason, set()).add(rule)
                tests_by_reason.setdefault(reason, set()).add(test)
            elif name == _MISSED_SITUATION:
                action, step = msgspec.json.decode(str(value))
                missed_situations.add((test, action, step))
    if rules_by_reason or missed_situations:
        yield "Some checks did not apply to your design. This costs no points, but a mistake may go unnoticed:"
    for reason, rules in sorted(rules_by_reason.items()):
        subject = f"rules {listed(sorted(rules))} were" if len(rules) > 1 else f"rule {listed(rules)} was"
        yield f"  {subject} off in {some(sorted(tests_by_reason[reason]), 3)}, because {reason}"
    for test, action, step in sorted(missed_situations):
        yield f"  {test} missed the situation in which it {action}; expected, but not seen: {step}"
