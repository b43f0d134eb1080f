"""Shows what hosts print and log, where pytest shows a test's own output.

    -s, --capture=tee-sys       at once
    -rP, -rA, junit_logging     with each run that has passed

The report of a failing run has a section of its own for it. Only the journal is read, so no run changes.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest

from labrpc.base.host_names import host_title
from labrpc.wire.journal import Printed
from tester.clusters.run import Run

__all__ = ["live_printer", "reported_output"]


def live_printer(config: pytest.Config) -> Callable[[Printed], None] | None:
    """What prints the lines of one run at once; None if that is not asked for."""
    return _Printer() if _is_live(config) else None


def reported_output(config: pytest.Config, run: Run) -> str:
    """The lines of a run that has passed, if pytest will show them."""
    if not _is_reported(config) or _is_live(config):
        return ""
    return "".join(f"{_line(each)}\n" for cluster in run.clusters for each in cluster.journal if type(each) is Printed)


def _is_live(config: pytest.Config) -> bool:
    """A worker of pytest-xdist has no terminal."""
    return config.option.capture in ("no", "tee-sys") and not hasattr(config, "workerinput")


def _is_reported(config: pytest.Config) -> bool:
    in_junit = config.pluginmanager.has_plugin("junitxml") and config.getini("junit_logging") != "no"
    return in_junit or not {"P", "A"}.isdisjoint(getattr(config.option, "reportchars", ""))


class _Printer:
    _before = "\n"
    """pytest has begun a line with the name of the test's file."""

    def __call__(self, event: Printed) -> None:
        print(f"{self._before}{_line(event)}", flush=True)
        self._before = ""


def _line(event: Printed) -> str:
    return f"{event.at / 1e9:10.4f}  {host_title(event.host)}  {event.text}"
