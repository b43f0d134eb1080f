"""Runs pytest for `against_commit.py`, and writes each test's CPU seconds and journal hash to a JSON file.

    python -P timed_tests.py FILE [PYTEST'S ARGUMENTS…]

It imports nothing of the lab, so it works with the tree of any commit in PYTHONPATH.
"""

from __future__ import annotations

import contextlib
import json
import sys
import time
from collections.abc import Generator
from pathlib import Path

import psutil
import pytest


def cpu_seconds() -> float:
    """Returns the CPU time of this process and of all its descendants, living or ended."""
    process = psutil.Process()
    seconds = time.process_time() + sum(process.cpu_times()[2:4])
    for child in process.children(recursive=True):
        with contextlib.suppress(psutil.NoSuchProcess):
            seconds += sum(child.cpu_times()[:4])
    return seconds


class Timer:
    """A plugin of pytest that times each test that runs a cluster."""

    def __init__(self) -> None:
        self.results: dict[str, tuple[float, object]] = {}
        self._hashes: dict[str, object] = {}

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.passed and (journal_hash := dict(report.user_properties).get("journal_hash")):
            self._hashes[report.nodeid] = journal_hash

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        before = cpu_seconds()
        result = yield
        if item.nodeid in self._hashes:
            self.results[item.name] = cpu_seconds() - before, self._hashes[item.nodeid]
        return result


if __name__ == "__main__":
    timer = Timer()
    exit_code = pytest.main(sys.argv[2:], plugins=[timer])
    Path(sys.argv[1]).write_text(json.dumps(timer.results), encoding="utf-8")
    sys.exit(exit_code)
