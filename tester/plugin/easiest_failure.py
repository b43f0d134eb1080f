"""Records only the failure that pytest explains in full, because recording a run takes much longer than the run itself.

    a run fails --> it is reported and saved without a recording --> the easiest such run stays in memory
    the last test has ended --> that run is recorded --> its report and its saved files are replaced

Each worker of pytest-xdist holds its own easiest run, and records it unless another worker has found an easier one.
The repetition sets up the test's fixtures again, even those of the session. With `-v` or `--junitxml`, every failure
needs its own report, so each failing run is recorded at once.
"""

from __future__ import annotations

import contextlib
import json
import tempfile
from collections.abc import Generator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from labrpc.virtual.interpreter_state import collecting_afterwards
from tester.engine.attempt import Attempt
from tester.plugin.collected_test import PytestTest
from tester.plugin.conclusion import explain_again
from tester.plugin.difficulty import Difficulty
from tester.plugin.longrepr import Crash, Longrepr
from tester.plugin.report import PrintedReport, prints_reports

EASIEST = pytest.StashKey["EasiestFailure"]()


def is_repeated_at_once(session: pytest.Session, report: pytest.TestReport) -> bool:
    """Whether the failing run of `report` is repeated now, even if a later failure may be easier."""
    config = session.config
    # A JUnit file has every report, and shrinking takes far longer than recording.
    if config.getoption("xmlpath", None) or config.option.shrink:
        return True
    if not prints_reports(config):
        return False
    if report.when != "call":  # pytest counts a failure in a fixture as an error, and prints each error in full
        return True
    return len(session.items) == 1 or config.get_verbosity() > 0 or config.getoption("usepdb", False)


class _Failure(NamedTuple):
    test: PytestTest
    made: Attempt
    printed: PrintedReport
    report: pytest.TestReport


class EasiestFailure:
    """The plugin that holds this process's easiest failing run, and records it after the last test."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._failure: _Failure | None = None
        self._worker: dict[str, Any] = getattr(config, "workerinput", {})
        self._shared_folder: str | None = self._worker.get("raftlab_shared_folder")
        """Has a file for each worker, with the `Difficulty` of its easiest failure."""

    def offer(self, test: PytestTest, made: Attempt, printed: PrintedReport, report: pytest.TestReport) -> None:
        """Takes the run away from `test` if its failure is the easiest so far."""
        if not prints_reports(self._config):
            return
        if self._failure is not None and self._failure.printed.difficulty <= printed.difficulty:
            return
        self._discard()
        self._failure = _Failure(test, made, printed, report)
        test.run = None
        made.run.close()
        if self._shared_folder is not None:
            with contextlib.suppress(OSError):  # the worker is on another machine
                Path(self._shared_folder, self._worker["workerid"]).write_bytes(json.dumps(printed.difficulty).encode())

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self, session: pytest.Session) -> Generator[None, object, object]:
        try:
            result = yield
        except session.Failed, session.Interrupted:  # -x or --stepwise, but not Ctrl-C
            self._record()
            raise
        else:
            self._record()
            return result
        finally:
            self._discard()

    def _record(self) -> None:
        if self._failure is None:
            return
        test, made, printed, report = self._failure
        if not printed.lacks_second_run or self._has_easier_rival(printed.difficulty):
            return
        with collecting_afterwards():
            explain_again(test, made).put_into(report)
        test.end_wider_fixtures(None)  # an error in their teardown was reported when they ended for the first time
        if hasattr(self._config, "workeroutput"):
            texts = vars(report)["raftlab_longrepr"], vars(report)["raftlab_opening"]
            self._config.workeroutput["raftlab_explained"] = (report.nodeid, *texts)

    def _has_easier_rival(self, difficulty: Difficulty) -> bool:
        if self._shared_folder is None:
            return False
        for file in Path(self._shared_folder).glob("*"):
            with contextlib.suppress(OSError, ValueError):  # it is being written
                if Difficulty(*json.loads(file.read_bytes())) < difficulty:
                    return True
        return False

    def _discard(self) -> None:
        if self._failure is not None:
            self._failure.made.run.discard()
            self._failure = None

    # -------------------------------------------------------------- in the main process of pytest-xdist

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        if self._shared_folder is None:
            folder = tempfile.TemporaryDirectory(prefix="raftlab-workers-", ignore_cleanup_errors=True)
            self._config.add_cleanup(folder.cleanup)
            self._shared_folder = folder.name
        node.workerinput["raftlab_shared_folder"] = self._shared_folder

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        """Replaces the texts of the failure that this worker has recorded after it had sent the report."""
        explained = getattr(node, "workeroutput", {}).get("raftlab_explained")  # a worker that crashed has no output
        reporter = self._config.pluginmanager.getplugin("terminalreporter")
        if explained is None or reporter is None:
            return
        node_id, (text, *crash), opening = explained
        for report in reporter.stats.get("failed", ()):
            if report.nodeid == node_id:
                Longrepr(text, Crash(*crash)).put_into(report)
                report.raftlab_opening = opening
