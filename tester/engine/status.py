"""How a run has ended. Points, findings and exit codes all follow from it."""

from __future__ import annotations

from collections.abc import Collection
from enum import StrEnum


class Status(StrEnum):
    """The outcome of a run, as decided by `tester.engine.attempt.status_of`."""

    PASSED = "passed"
    FAILED = "failed"
    """The code under test is at fault; the verdict says why."""
    SKIPPED = "skipped"
    """The test does not apply to this run, or is expected to fail."""
    HARNESS = "harness"
    """The harness, the machine or the test itself is at fault. That says nothing about the code under test."""


def counts_as(status: Status, of_all_runs: Collection[Status]) -> Status:
    """Returns the status that counts for points.

    A skipped run counts as passed if any of the test's runs passed, and otherwise as failed.
    """
    if status is not Status.SKIPPED:
        return status
    return Status.PASSED if Status.PASSED in of_all_runs else Status.FAILED
