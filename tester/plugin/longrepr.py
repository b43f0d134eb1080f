"""Gives pytest a failure report in the form that it needs for the terminal, the short summary and JUnit files.

pytest calls this form a `longrepr`. An xdist worker sends only its plain text to the main process, so the parts also
travel in an attribute of pytest's report, and the main process puts them together again.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import pytest

from tester.report.compose.log_lines import ESCAPES


class Crash(NamedTuple):
    """The verdict and its place, which pytest's short summary shows."""

    path: str
    lineno: int
    message: str

    def __str__(self) -> str:
        """Returns the line that `--tb=line` prints."""
        return f"{self.path}:{self.lineno}: {self.message}"


class Longrepr:
    """A report's text. Only the terminal gets its colours, and the terminal may get a shorter text instead."""

    def __init__(self, text: str, crash: Crash) -> None:
        self._text = text
        self.in_terminal = text
        self.reprcrash = crash

    def put_into(self, report: pytest.TestReport) -> None:
        report.longrepr = self  # type: ignore[assignment]
        vars(report).update(raftlab_longrepr=[self._text, *self.reprcrash])

    def toterminal(self, terminal: Any) -> None:
        terminal.write(self.in_terminal)

    def __str__(self) -> str:
        return ESCAPES.sub("", self._text)


def restore_longrepr(report: pytest.TestReport) -> None:
    """Gives a report from an xdist worker its colours and its verdict again."""
    parts = getattr(report, "raftlab_longrepr", None)
    if parts is None:
        return
    text, *crash = parts
    longrepr = Longrepr(text, Crash(*crash))
    if report.longrepr == str(longrepr):  # another plugin may have replaced the text
        longrepr.put_into(report)
