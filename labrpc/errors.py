"""The project's errors, grouped by who is to blame: the caller, the code under test, or the harness.

A report can therefore name the party at fault from the error's type. Errors that blame the code under test carry a
verdict; see `labrpc.base.verdict`.
"""

from __future__ import annotations

__all__ = [
    "CodeFault",
    "HarnessError",
    "HarnessStalled",
    "InvariantViolation",
    "NoEffect",
    "RunLimitExceeded",
    "StuckServer",
    "UsageError",
]


class UsageError(Exception):
    """The caller's mistake: a bad argument, an unregistered type, an option that does not fit."""


class NoEffect(Exception):
    """A client's operation has definitely failed: it has had no effect and never will.

    Raise it from a method of your own client. The test receives it, and the operation is left out of the history.
    """


class InvariantViolation(AssertionError):
    """The code under test broke a rule of the paper. The text names the server, the time and the section."""


class CodeFault(AssertionError):
    """The code under test died, hung or misused the lab. The text says which server, what happened, and where."""

    def __init__(
        self, text: str, detail: str = "", *, is_overdue: bool = False, is_of_the_machine: bool = False
    ) -> None:
        super().__init__(text)
        self.detail = detail
        """A traceback or a list of threads, "" if there is none."""
        self.is_overdue = is_overdue
        """Whether the only fault is that something took too long."""
        self.is_of_the_machine = is_of_the_machine
        """Whether the result might differ on another machine, or when this one is less busy."""


class RunLimitExceeded(AssertionError):
    """The run exceeded its time limit, measured on the run's own clock."""


class HarnessError(Exception):
    """A failure of the harness or of the machine. It is never a verdict about the code under test."""


class HarnessStalled(HarnessError):
    """The harness fell so far behind the real clock that the test's verdict is meaningless."""


class StuckServer(AssertionError):
    """A test gave up waiting for a server. `detail` shows where the server's threads are blocked."""

    def __init__(self, text: str, detail: str = "") -> None:
        super().__init__(text)
        self.detail = detail
