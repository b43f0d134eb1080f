"""Wraps a test that pytest has collected, so that the engine can run it repeatedly, each time with new fixtures."""

from __future__ import annotations

import contextlib
from pathlib import Path
from typing import Any

import pytest

from tester.base.course_parts import files_of_tests
from tester.clusters.run import Run
from tester.engine.debugged_run import DebuggedRun
from tester.engine.find_test import file_name_of
from tester.engine.run_spec import RunSpec
from tester.plugin.prompt import without_prompts
from tester.plugin.pytest_internals import run_item, tear_down
from tester.plugin.wall_limit import WallLimit

_TEST = pytest.StashKey["PytestTest"]()


def is_lab_test(item: pytest.Item) -> bool:
    """Whether the test uses the fixture `lab_run`, directly or through another fixture."""
    return "lab_run" in getattr(item, "fixturenames", ())


class PytestTest:
    """A pytest item that can be run any number of times. It implements `tester.engine.attempt.LabTest`.

    Attributes:
        run: the run that the test's fixtures use. If it is None, the fixture `lab_run` creates one.
        phases: pytest's report and the exception for each phase of the latest run: setup, call and teardown.
        is_driven: whether `drive` is running the test now. If so, the lab reports the run, and no other plugin does.
    """

    def __init__(self, item: pytest.Item) -> None:
        self.item = item
        self.run: Run | None = None
        self.phases: list[tuple[pytest.TestReport, BaseException | None]] = []
        self.is_driven = False
        self.limit = WallLimit(item)
        self._function = getattr(item, "obj", None)  # --trace replaces `item.obj` with a wrapper
        self._properties = list(item.user_properties)

    @classmethod
    def of(cls, item: pytest.Item) -> PytestTest:
        return item.stash.get(_TEST, None) or item.stash.setdefault(_TEST, cls(item))

    @property
    def error(self) -> BaseException | None:
        """The first exception of the latest run. A test marked xfail counts as skipped, even if it passed."""
        for report, error in self.phases:
            if hasattr(report, "wasxfail"):
                return pytest.xfail.Exception(report.wasxfail or "it is expected to fail")
            if error is not None or report.failed:
                return error or AssertionError(report.longreprtext)
        return None

    @property
    def name(self) -> str:
        """The name of the test function, followed by the test's parameters if it has any."""
        return file_name_of(self._case)

    @property
    def _case(self) -> str:
        """The test's node ID without its file, and without the run number that --runs adds."""
        name, _, case = self.item.nodeid.partition("::")[2].partition("[")
        parts = case.removesuffix("]").split("-")
        number = getattr(getattr(self.item, "callspec", None), "params", {}).get("run_number")
        if f"run{number}" in parts:
            parts.remove(f"run{number}")
        return f"{name}[{'-'.join(parts)}]" if case and parts else name

    def drive(self, nextitem: pytest.Item | None = None) -> None:
        """Runs the test's setup, call and teardown. Their reports are collected in `phases`."""
        self.phases, self.is_driven, self.item.user_properties[:] = [], True, self._properties
        try:
            run_item(self.item, nextitem)
        finally:
            self.is_driven = False

    def attempt(self, run: Run) -> BaseException | None:
        """Runs the test on `run`, and returns its exception or None. pdb works only in a `DebuggedRun`."""
        item: Any = self.item
        before, self.run = self.run, run
        if item.config.option.trace:
            item.obj = self._function
        tear_down(item, item.parent)  # the fixtures left by a test in another file
        item.repr_failure = lambda excinfo, **_: str(excinfo.value)  # pytest's own text takes longer than a short run
        prompts = contextlib.nullcontext() if isinstance(run, DebuggedRun) else without_prompts(item.config)
        try:
            with prompts, self.limit.renewed():
                self.drive()
        finally:
            del item.repr_failure
            self.run = before
        if isinstance(self.error, KeyboardInterrupt):  # with --pdb, pytest catches it
            raise self.error
        return self.error

    def end_wider_fixtures(self, following: pytest.Item | None) -> pytest.CallInfo[None]:
        """Tears down the fixtures of wider scopes, except for those that the test `following` needs."""
        item = self.item
        capture: Any = item.config.pluginmanager.getplugin("capturemanager")
        with capture.item_capture("teardown", item) if capture else contextlib.nullcontext():
            return pytest.CallInfo.from_call(lambda: tear_down(item, following), "teardown", reraise=KeyboardInterrupt)

    def spec(self, run: Run, shrunk: Path | None, *, by_name: bool = False) -> RunSpec:
        """Returns the `RunSpec` that repeats `run`. `by_name` omits the test's file if `tester replay` can find it."""
        is_found = by_name and self.item.path in files_of_tests()
        test = self._case if is_found and "::" not in self._case else f"{self.item.path}::{self._case}"
        return RunSpec(test, run.seed, run.options, run.plan, shrunk)
