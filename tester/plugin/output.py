"""Shows what hosts print and log, where pytest shows a test's own output.

    -s, --capture=tee-sys       at once
    -rP, -rA, junit_logging     with each run that has passed

The report of a failing run has a section of its own for it. Only the journal is read, so no run changes.
"""

from __future__ import annotations

from collections.abc import Generator
from typing import Any

import pytest

from labrpc.base.host_names import host_title
from labrpc.wire.journal import Printed
from tester.plugin.report import ATTEMPT

__all__ = ["SILENT"]

SILENT = pytest.StashKey[bool]()
"""In a config's stash: whether a command has turned capturing off only for its own output."""


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(
    fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest
) -> Generator[None, Any, Any]:
    value = yield
    if fixturedef.argname == "lab_run" and _is_live(request.config) and not request.config.stash.get(SILENT, False):
        value.on_output = _Printer()
    return value


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, Any, Any]:
    result = yield
    if ATTEMPT in item.stash and _is_reported(item.config) and not _is_live(item.config):
        events = (event for cluster in item.stash[ATTEMPT].run.clusters for event in cluster.journal)
        item.add_report_section(
            "call", "stdout", "".join(f"{_line(each)}\n" for each in events if type(each) is Printed)
        )
    return result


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
