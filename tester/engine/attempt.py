"""Runs one test once, with all its fixtures, on a new `Run`.

    with execute(RunSpec("test_many_elections", seed=2)) as made:
        made.status, made.error, made.run.clusters[-1].journal
        result = Result.of(made)

To repeat a run, execute a changed `made.spec` with `made.test`.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol

import pytest

from labrpc.errors import NoEffect
from tester.clusters.run import Run
from tester.engine import interrupts
from tester.engine.graded import graded_test
from tester.engine.run_spec import RunSpec
from tester.engine.status import Status

During = contextlib.AbstractContextManager[Any]


class LabTest(Protocol):
    """A test that can be run any number of times."""

    @property
    def name(self) -> str:
        """The name of the test function."""
        ...

    def attempt(self, run: Run) -> BaseException | None:
        """Runs the test on `run`. Returns its exception, or None if it passed."""
        ...


def status_of(error: BaseException | None) -> Status:
    if error is None:
        return Status.PASSED
    if isinstance(error, pytest.skip.Exception | pytest.xfail.Exception):
        return Status.SKIPPED
    return Status.FAILED if isinstance(error, AssertionError | pytest.fail.Exception | NoEffect) else Status.HARNESS


@dataclass
class Attempt:
    """One finished run of one test. Leaving its `with` block frees the run's journals.

    Attributes:
        error: what the test raised; None if it passed or was skipped.
        skipped: why it was skipped; "" if it was not.
        cpu_s: seconds of CPU time that this process spent on it.
    """

    test: LabTest
    run: Run
    error: BaseException | None = None
    skipped: str = ""
    cpu_s: float = 0.0

    @property
    def status(self) -> Status:
        return Status.SKIPPED if self.skipped else status_of(self.error)

    @property
    def spec(self) -> RunSpec:
        return RunSpec(self.test.name, self.run.seed, self.run.options, self.run.plan)

    def end_with(self, error: BaseException | None) -> None:
        """Records the exception that the test raised, as a skip or as an error. None means that it passed."""
        if status_of(error) is Status.SKIPPED:
            self.error, self.skipped = None, str(error) or "no reason is given"
        elif isinstance(error, pytest.fail.Exception):
            self.error = _as_assertion(error)
        else:
            self.error = error

    def replace_by(self, other: Attempt) -> None:
        self.run.discard()
        self.run, self.error, self.skipped = other.run, other.error, other.skipped

    def __enter__(self) -> Attempt:
        return self

    def __exit__(self, *_: object) -> None:
        self.run.discard()


def execute(spec: RunSpec, test: LabTest | None = None, *, during: Callable[[Run], During] | None = None) -> Attempt:
    """Runs the test once, as `spec` describes.

    Args:
        test: the test to run. By default, the graded test named `spec.test` is looked up.
        during: takes the new run, and returns a context manager that enforces its limits. It replaces `spec.cpu_s`.

    Raises:
        UsageError: there is no such graded test.
    """
    run = spec.new_run()
    limit = interrupts.limits(cpu_s=spec.cpu_s) if during is None else during(run)
    return attempt(test or graded_test(spec.test), run, during=limit)


def attempt(test: LabTest, run: Run, *, during: During | None = None) -> Attempt:
    """Runs `test` on `run`, which must be unused. The context `during` is active until the servers have ended."""
    made, began = Attempt(test, run), time.process_time()
    try:
        with interrupts.deferred(run), during or contextlib.nullcontext():
            made.end_with(test.attempt(run))
            run.close()
    except (pytest.skip.Exception, pytest.fail.Exception, SystemExit, interrupts.TookTooLong) as error:
        made.end_with(made.error or error)
    except BaseException:
        run.discard()
        raise
    made.cpu_s = time.process_time() - began
    return made


def _as_assertion(failed: BaseException) -> AssertionError:
    """Converts a `pytest.fail()` exception to an `AssertionError` whose traceback ends at the test's own line."""
    last = own = failed.__traceback__
    while last is not None:
        if not last.tb_frame.f_globals.get("__name__", "").startswith("_pytest."):
            own = last
        last = last.tb_next
    if own is not None:
        own.tb_next = None
    return AssertionError(str(failed)).with_traceback(failed.__traceback__)
