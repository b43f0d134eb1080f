"""Wraps every private interface of pytest that the lab uses.

If a version of pytest lacks such an interface, the lab does without it, or stops with an error that names the version.
"""

from __future__ import annotations

import contextlib
import operator
from typing import Any

import _pytest
import pytest


def run_item(item: pytest.Item, nextitem: pytest.Item | None = None) -> list[pytest.TestReport]:
    """Sets `item` up, calls it and tears it down. Returns its reports without logging them. May be called repeatedly.

    The fixtures of wider scopes stay until `tear_down`, so repetitions share them.
    """
    getattr(item, "_report_sections", []).clear()
    following = nextitem if nextitem is not None and nextitem.parent is item.parent else item.parent
    try:
        return list(_private(_pytest, "runner.runtestprotocol")(item, log=False, nextitem=following))
    except BaseException:  # Ctrl-C ends only the search of --shrink, which then runs the item again
        with contextlib.suppress(Exception):
            tear_down(item, following)
        vars(item)["_request"] = False
        raise


def tear_down(item: pytest.Item, following: Any) -> None:
    """Tears down all fixtures except those that the node `following` needs. If `following` is None, none is kept."""
    _private(item.session, "_setupstate.teardown_exact")(following)


def mark_as_shown(report: Any) -> None:
    """Tells pytest not to print this failure again at the end.

    If pytest ignores the mark, the output is only longer.
    """
    report._pdbshown = True


def suspend_capture(debugger: Any) -> None:
    """Suspends pytest's output capture, if it is on, so that pytest's `debugger` can use the terminal."""
    if (capture := getattr(debugger, "_pytest_capman", None)) is not None:
        capture.suspend_global_capture(in_=True)


def uncaptured_stderr(config: pytest.Config) -> int | None:
    """Returns the descriptor of the real stderr, which pytest's faulthandler plugin has saved.

    Returns None if that plugin is off. Also returns None if the plugin uses a timeout, because `faulthandler` has only
    one timer.
    """
    key = getattr(config.pluginmanager.get_plugin("faulthandler"), "fault_handler_stderr_fd_key", None)
    return None if key is None or float(config.getini("faulthandler_timeout") or 0) else config.stash.get(key, None)


def timeout_of(item: pytest.Item) -> float:
    """Returns pytest-timeout's limit for `item` in seconds. Returns 0 if there is none, or if it excludes fixtures."""
    read = getattr(item.config.pluginmanager.get_plugin("timeout"), "_get_item_settings", None)
    settings = read and read(item)
    return float(settings.timeout or 0) if settings and not settings.func_only else 0.0


def _private(owner: object, name: str) -> Any:
    try:
        return operator.attrgetter(name)(owner)
    except AttributeError:
        raise pytest.UsageError(
            f"pytest {pytest.__version__} has no {name}, which the lab needs; install the version in constraints.txt"
        ) from None
