"""One attempt: one test on one solution, under one seed. Everything that runs a test runs it this way.

    with attempt(graded_test("test_many_elections"), Run(2, options)) as made:
        made.error      what the test raised; None: it passed
        made.again()    runs the test once more, on the same `Run`

pytest makes the attempt of its own tests itself; the plugin describes them by the same `Attempt`.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Protocol

import pytest

from tester.clusters.run import Run
from tester.engine import interrupts

__all__ = ["Attempt", "LabTest", "attempt"]


class LabTest(Protocol):
    """A test that can run as often as wanted."""

    @property
    def name(self) -> str:
        """The name of its function."""
        ...

    def attempt(self, run: Run) -> Exception | None:
        """Runs it on `run`; returns what it raised."""
        ...


@dataclass
class Attempt:
    """One run of one test, at its end.

    Attributes:
        error: what the test raised; None: it passed.
        skipped: whether the test does not run in this mode.
        cpu_s: seconds of CPU time that this process spent on it.
    """

    test: LabTest
    run: Run
    error: Exception | None = None
    skipped: bool = False
    cpu_s: float = 0.0

    def again(self) -> Exception | None:
        """Runs the test once more on `run`; returns what it raised."""
        return self.test.attempt(self.run)


@contextlib.contextmanager
def attempt(
    test: LabTest, run: Run, *, during: contextlib.AbstractContextManager[Any] | None = None
) -> Iterator[Attempt]:
    """Runs `test` on `run` and ends its servers. Its journals can be read until the `with` block is left.

    Args:
        during: entered for as long as the test runs and its servers are ended: limits, for instance.
    """
    made = Attempt(test, run)
    with interrupts.deferred(run):
        try:
            began = time.process_time()
            try:
                with during or contextlib.nullcontext():
                    made.error = test.attempt(run)
                    run.close()
            except pytest.skip.Exception:
                made.skipped = True
            except interrupts.TookTooLong as error:  # while the servers were ended
                made.error = made.error or error
            made.cpu_s = time.process_time() - began
            yield made
        finally:
            run.discard()
