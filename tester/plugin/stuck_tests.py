"""Stops pytest once a call has not returned in three graded tests.

Such a run simulates the test's whole time limit, and so takes as long as many passing runs. If the code is stuck, every
further test would wait for the same cause again.
"""

from __future__ import annotations

import contextlib
import hashlib
import tempfile
from pathlib import Path
from typing import Any

import pytest

from labrpc.base.code_rules import CALLS_RETURN
from tester.report.compose import failure_kinds

_MOST_STUCK = 3


class StuckTests:
    """The plugin that counts the stuck tests of `session`. Several runs of one test count once."""

    def __init__(self, session: pytest.Session) -> None:
        self._session = session
        self._tests: set[str] = set()
        """A hash of each stuck test's name."""
        self._shared_folder: str | None = getattr(session.config, "workerinput", {}).get("raftlab_stuck_folder")
        """Has a file for each of `_tests`. pytest-xdist cannot stop a worker that has tests in its queue."""

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when != "call" or "points" not in report.keywords:
            return
        runs = failure_kinds.reported([report])
        self._tests |= {_hash_of(run.test) for run in runs if run.verdict.breaks(CALLS_RETURN)}
        self._share()
        if len(self._tests) >= _MOST_STUCK:
            self._stop()

    def _share(self) -> None:
        if self._shared_folder is not None:
            with contextlib.suppress(OSError):  # the worker is on another machine
                for test in self._tests:
                    Path(self._shared_folder, test).touch()
                self._tests |= {file.name for file in Path(self._shared_folder).iterdir()}

    def _stop(self) -> None:
        self._session.shouldfail = f"a call never returned in {_MOST_STUCK} tests; to run the rest, add --maxfail=0"
        if workers := self._session.config.pluginmanager.getplugin("dsession"):
            workers.shouldstop = "the code is stuck"  # pytest prints this too, after a long prefix

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        if self._shared_folder is None:
            folder = tempfile.TemporaryDirectory(prefix="raftlab-stuck-", ignore_cleanup_errors=True)
            self._session.config.add_cleanup(folder.cleanup)
            self._shared_folder = folder.name
        node.workerinput["raftlab_stuck_folder"] = self._shared_folder


def _hash_of(test: str) -> str:
    return hashlib.sha256(test.encode()).hexdigest()
