"""Spreads many runs over the machine's cores, without being asked.

    pytest -m 2A --runs 100 --> a worker process of pytest-xdist for each core

So are a few seeds, if the chosen tests took long last time.
Whoever says `-n` decides; `-n 0` keeps all runs in one process. So do options and code that need the terminal, and the
real clock, on which runs must not disturb each other.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from labrpc.base import editor_debugger
from tester.engine.debugged_run import calls_breakpoint
from tester.engine.nearest_code import nearest_code
from tester.engine.worker_count import worker_count
from tester.plugin.run_times import RUN_TIMES, seconds_of

__all__ = ["FEWEST_RUNS", "may_stop", "needs_terminal", "order_in_rounds", "selection_of", "spread"]

FEWEST_RUNS = 10
"""Fewer runs of a test are over before the workers have started."""
_LEAST_S = 4.0
"""So are runs that take less time together."""


def spread(config: pytest.Config) -> None:
    """Has pytest-xdist start workers if many runs are wanted. Must come before its own `pytest_cmdline_main`."""
    option = config.option
    if hasattr(config, "workerinput") or getattr(option, "numprocesses", 0) is not None or option.tx:
        return
    runs = str(option.runs)
    if not runs.isdigit() or option.clock == "real" or option.collectonly or option.help or option.watch:
        return
    cores = worker_count()
    if cores > 1 and option.shrunk is None and not needs_terminal(config) and _is_worth_it(config, int(runs)):
        option.numprocesses = cores
        if int(runs) < FEWEST_RUNS and option.maxschedchunk is None:
            option.maxschedchunk = 1  # the tests differ so much in length that one worker would end long before another


def _is_worth_it(config: pytest.Config, runs: int) -> bool:
    return runs >= FEWEST_RUNS or seconds_of(config.rootpath / RUN_TIMES, selection_of(config)) >= _LEAST_S


def selection_of(config: pytest.Config) -> str:
    """Equal for sessions that make the same runs, apart from their seeds."""
    option = config.option
    chosen = option.markexpr.upper(), option.keyword, option.file_or_dir, option.deselect, option.solution
    return repr((*chosen, str(option.runs), option.servers, str(config.invocation_params.dir)))


def order_in_rounds(items: list[pytest.Item]) -> None:
    """Puts the first run of each test first, then the second of each, and so on.

    So whoever stops the session early knows something about every test.
    """

    def number_of(item: pytest.Item) -> int:
        called: Any = getattr(item, "callspec", None)
        return 0 if called is None else called.params.get("run_number", 0)

    items.sort(key=number_of)


def needs_terminal(config: pytest.Config) -> bool:
    """Whether the options, or the code under test, use the terminal while runs go on."""
    return config.option.capture == "no" or may_stop(config)


def may_stop(config: pytest.Config) -> bool:
    """Whether runs may stop in a debugger."""
    option = config.option
    is_asked = option.usepdb or option.trace or getattr(option, "replay_break", None)
    return bool(is_asked) or editor_debugger.is_attached() or _stops_for_a_debugger(config)


def _stops_for_a_debugger(config: pytest.Config) -> bool:
    """Whether the code under test calls `breakpoint()`: a worker has no terminal for its prompt."""
    here = config.invocation_params.dir
    return calls_breakpoint(Path(config.option.solution or nearest_code(here, ()) or here))
