"""Shows what hosts print and log, under the same options with which pytest shows a test's own output.

    -s, --capture=tee-sys       at once
    -rP, -rA, junit_logging     with each run that has passed

A failing run's output has its own section in the report. Showing output changes no run.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest

from labrpc.base.host_names import host_title
from labrpc.wire.journal import Printed
from tester.clusters.run import Run


def live_printer(config: pytest.Config) -> Callable[[Printed], None] | None:
    """Returns a callback that prints the hosts' lines immediately, or None if the options do not ask for that."""
    return _Printer() if _is_live(config) else None


def reported_output(config: pytest.Config, run: Run) -> str:
    """Returns the hosts' output for the report of a passed run. Returns "" if pytest hides it, or it was shown live."""
    if not _is_reported(config) or _is_live(config):
        return ""
    journals = (cluster.coordinator.output.with_last_output() for cluster in run.clusters)
    return "".join(f"{printed_line(event)}\n" for journal in journals for event in journal if type(event) is Printed)


def _is_live(config: pytest.Config) -> bool:
    """Whether output is printed immediately. A worker of pytest-xdist never does that, because it has no terminal."""
    return config.option.capture in ("no", "tee-sys") and not hasattr(config, "workerinput")


def _is_reported(config: pytest.Config) -> bool:
    in_junit = config.pluginmanager.has_plugin("junitxml") and config.getini("junit_logging") != "no"
    return in_junit or not {"P", "A"}.isdisjoint(getattr(config.option, "reportchars", ""))


class _Printer:
    _before = "\n"
    """The first line starts with a newline, because pytest has already printed the name of the test's file."""

    def __call__(self, event: Printed) -> None:
        print(f"{self._before}{printed_line(event)}", flush=True)
        self._before = ""


def printed_line(event: Printed) -> str:
    return f"{event.at / 1e9:10.4f}  {host_title(event.host)}  {event.text}"
