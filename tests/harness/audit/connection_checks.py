"""Checks against the raw journal which lanes of a story are drawn as disconnected."""

from __future__ import annotations

from labrpc.wire import journal
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.failures import Failure


def examine(failure: Failure, audit: Audit) -> None:
    story = failure.report.story
    faults = [(order, event) for order, event in enumerate(failure.events, 1) if type(event) is journal.Faulted]
    for row in story.events:
        hosts = _disconnected_after([fault for order, fault in faults if order <= row.order])
        audit.add(Check.LANE_CONNECTION, set(row.disconnected) == hosts & {lane.host for lane in story.lanes}, row)


def _disconnected_after(faults: list[journal.Faulted]) -> set[str]:
    hosts = set()
    for fault in faults:
        if fault.kind == "disconnect":
            hosts.add(fault.detail)
        elif fault.kind == "connect":
            hosts.discard(fault.detail)
        elif fault.kind == "heal":
            hosts.clear()
    return hosts
