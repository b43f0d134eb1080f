"""The errors that this project raises, by who is to blame: the caller, the code under test, or the harness.

A report can therefore say at once whose fault it is. Those that blame the code under test carry a verdict; see
`labrpc.base.verdict`.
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
    """A client's operation has certainly failed: it has had no effect, and never will have.

    Raised by a method of one's own client, it is passed on to the test, and the operation is left out of the history.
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
    """The run took more of its own time than it may."""


class HarnessError(Exception):
    """The harness's own mistake, or the machine's: never a verdict about the code under test."""


class HarnessStalled(HarnessError):
    """On the real clock: the harness itself was so late that the test's verdict means nothing."""


class StuckServer(AssertionError):
    """A test has waited for a server in vain. `detail` says where its threads wait."""

    def __init__(self, text: str, detail: str = "") -> None:
        super().__init__(text)
        self.detail = detail
