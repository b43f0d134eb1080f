"""A test that pytest has collected, as the engine runs it: each time with new fixtures."""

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

__all__ = ["PytestTest", "is_lab_test"]

_TEST = pytest.StashKey["PytestTest"]()


def is_lab_test(item: pytest.Item) -> bool:
    """Whether the test has a `Run`."""
    return "lab_run" in getattr(item, "fixturenames", ())


class PytestTest:
    """See `tester.engine.attempt.LabTest`.

    Attributes:
        run: the run that its fixtures have, or will get. If it is None, the fixture `lab_run` makes one.
        phases: pytest's report and the exception of each phase of its latest run: setup, call and teardown.
        is_driven: whether the lab runs it now, and so will report on it.
    """

    def __init__(self, item: pytest.Item) -> None:
        self.item = item
        self.run: Run | None = None
        self.phases: list[tuple[pytest.TestReport, BaseException | None]] = []
        self.is_driven = False
        self.limit = WallLimit(item)
        self._function = getattr(item, "obj", None)  # --trace puts another in its place
        self._properties = list(item.user_properties)

    @classmethod
    def of(cls, item: pytest.Item) -> PytestTest:
        """The one object for `item`."""
        return item.stash.get(_TEST, None) or item.stash.setdefault(_TEST, cls(item))

    @property
    def error(self) -> BaseException | None:
        """The first exception of its latest run. An expected failure counts as a skip, even if it did not occur."""
        for report, error in self.phases:
            if hasattr(report, "wasxfail"):
                return pytest.xfail.Exception(report.wasxfail or "it is expected to fail")
            if error is not None or report.failed:
                return error or AssertionError(report.longreprtext)
        return None

    @property
    def name(self) -> str:
        """The function's name, with its own parameters if it has any."""
        return file_name_of(self._case)

    @property
    def _case(self) -> str:
        """Its node ID within its file, without what --runs adds."""
        name, _, case = self.item.nodeid.partition("::")[2].partition("[")
        parts = case.removesuffix("]").split("-")
        number = getattr(getattr(self.item, "callspec", None), "params", {}).get("run_number")
        if f"run{number}" in parts:
            parts.remove(f"run{number}")
        return f"{name}[{'-'.join(parts)}]" if case and parts else name

    def drive(self, nextitem: pytest.Item | None = None) -> None:
        """Runs its three phases, which fill `phases`."""
        self.phases, self.is_driven, self.item.user_properties[:] = [], True, self._properties
        try:
            run_item(self.item, nextitem)
        finally:
            self.is_driven = False

    def attempt(self, run: Run) -> BaseException | None:
        """Runs the test on `run`. Returns its exception, or None if it passed. Only a `DebuggedRun` opens prompts."""
        item: Any = self.item
        before, self.run = self.run, run
        if item.config.option.trace:
            item.obj = self._function
        tear_down(item, item.parent)  # of a test in another file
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

    def spec(self, run: Run, shrunk: Path | None, *, by_name: bool = False) -> RunSpec:
        """What repeats `run`. With `by_name` it leaves out the test's file, if `tester replay` can find that."""
        is_found = by_name and self.item.path in files_of_tests()
        test = self._case if is_found and "::" not in self._case else f"{self.item.path}::{self._case}"
        return RunSpec(test, run.seed, run.options, run.plan, shrunk)
