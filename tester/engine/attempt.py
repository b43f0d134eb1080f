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

__all__ = ["Attempt", "LabTest", "attempt", "execute", "status_of"]

During = contextlib.AbstractContextManager[Any]


class LabTest(Protocol):
    """A test that can run as often as wanted."""

    @property
    def name(self) -> str:
        """The name of its function."""
        ...

    def attempt(self, run: Run) -> BaseException | None:
        """Runs the test on `run`. Returns its exception, or None if it passed."""
        ...


def status_of(error: BaseException | None) -> Status:
    """The status of a run whose test, or one of whose fixtures, has ended with `error`."""
    if error is None:
        return Status.PASSED
    if isinstance(error, pytest.skip.Exception | pytest.xfail.Exception):
        return Status.SKIPPED
    return Status.FAILED if isinstance(error, AssertionError | pytest.fail.Exception | NoEffect) else Status.HARNESS


@dataclass
class Attempt:
    """One run of one test, at its end. Leaving its `with` block frees the run's journals.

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
        """Records what the test has raised."""
        if status_of(error) is Status.SKIPPED:
            self.error, self.skipped = None, str(error) or "no reason is given"
        elif isinstance(error, pytest.fail.Exception):
            self.error = _as_assertion(error)
        else:
            self.error = error

    def replace_by(self, other: Attempt) -> None:
        """Frees this attempt's run, and takes over that of a repetition."""
        self.run.discard()
        self.run, self.error, self.skipped = other.run, other.error, other.skipped

    def __enter__(self) -> Attempt:
        return self

    def __exit__(self, *_: object) -> None:
        self.run.discard()


def execute(spec: RunSpec, test: LabTest | None = None, *, during: Callable[[Run], During] | None = None) -> Attempt:
    """Makes the run of `spec`.

    Args:
        test: the test that `spec` names; by default it is a graded one.
        during: gives the run a limit of another kind than `spec.cpu_s`.

    Raises:
        UsageError: there is no such graded test.
    """
    run = spec.new_run()
    limit = interrupts.limits(cpu_s=spec.cpu_s) if during is None else during(run)
    return attempt(test or graded_test(spec.test), run, during=limit)


def attempt(test: LabTest, run: Run, *, during: During | None = None) -> Attempt:
    """As `execute`, on an unused `run` of the caller's own. `during` is entered until the servers have ended."""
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
    """`pytest.fail()` as the failed `assert` that it stands for. A verdict's place is then the line of the test."""
    last = own = failed.__traceback__
    while last is not None:
        if not last.tb_frame.f_globals.get("__name__", "").startswith("_pytest."):
            own = last
        last = last.tb_next
    if own is not None:
        own.tb_next = None
    return AssertionError(str(failed)).with_traceback(failed.__traceback__)
