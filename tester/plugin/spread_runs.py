"""Spreads many runs over the machine's cores automatically.

    pytest -m 2A --runs 100 --> a worker process of pytest-xdist for each core

A small number of runs is spread too, if workers would have helped last time. The first time, the usual costs of the
selected parts decide. An explicit `-n` always wins, and `-n 0` keeps all runs in one process. Runs also stay in one
process if the options or the code need the terminal. They do so on the real clock too, where parallel runs would
disturb each other.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from labrpc.base import editor_debugger
from raftlab.labs import is_lab
from tester.base.material import LABS
from tester.engine.debugged_run import calls_breakpoint
from tester.engine.nearest_code import nearest_code
from tester.engine.worker_count import worker_count
from tester.parts import TABLE, part_of
from tester.plugin.run_times import RUN_TIMES, avoidable_seconds

FEWEST_RUNS = 10
"""Workers are started if --runs is at least this. Fewer runs usually end before the workers are ready."""
_LEAST_S = 4.0
"""Below `FEWEST_RUNS`, workers are started only if they could have saved at least this many seconds last time."""
_SHARE_OF_A_GRADING = 1 / 4
"""A run under pytest takes at least about this share of its time in the sandbox."""
_NARROWING = "keyword", "deselect", "ignore", "ignore_glob", "lf", "maxfail", "stepwise"
"""The options of pytest that may leave out an unknown share of a part's tests."""


def spread(config: pytest.Config) -> None:
    """Makes pytest-xdist start workers if there are many runs. Call it before xdist's `pytest_cmdline_main`."""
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
    if runs >= FEWEST_RUNS:
        return True
    seconds = avoidable_seconds(config.rootpath / RUN_TIMES, selection_of(config))
    if seconds is not None:
        return seconds >= _LEAST_S
    option = config.option
    if option.shrink or option.check_determinism or not config.pluginmanager.has_plugin("cacheprovider"):
        return False  # this session's times are not saved, so nothing would correct a wrong estimate
    grading_s = sum(TABLE[part].seed_s for part in _whole_parts(config))
    return runs * grading_s * _SHARE_OF_A_GRADING >= _LEAST_S


def _whole_parts(config: pytest.Config) -> set[str]:
    """Returns the parts of which the session will surely run all tests. No test has been collected yet."""
    option = config.option
    if any(getattr(option, name, None) for name in _NARROWING):
        return set()
    root = config.rootpath.resolve()
    if not is_lab(root):  # a course's folder has only the tests that the course adds to a part
        return set()
    places = [(config.invocation_params.dir / argument).resolve() for argument in config.args]
    files = (file for file in (root / LABS).glob("test_*.py") if any(map(file.is_relative_to, places)))
    parts = {part_of(file.relative_to(root).as_posix()) for file in files} & TABLE.keys()
    if not option.markexpr:
        return parts
    # Each alternative selects a whole part only if it is nothing but a name. Parentheses could limit several of them.
    return set() if "(" in option.markexpr else parts & {mark.strip() for mark in option.markexpr.upper().split(" OR ")}


def selection_of(config: pytest.Config) -> str:
    """Returns a key for the session's choice of tests and runs. Sessions that differ only in seeds get the same key."""
    option = config.option
    chosen = option.markexpr.upper(), option.keyword, option.file_or_dir, option.deselect, option.solution
    return repr((*chosen, str(option.runs), option.servers, str(config.invocation_params.dir)))


def order_in_rounds(items: list[pytest.Item]) -> None:
    """Puts the first run of each test first, then the second of each, and so on.

    A session that is stopped early then has results for every test.
    """

    def number_of(item: pytest.Item) -> int:
        called: Any = getattr(item, "callspec", None)
        return 0 if called is None else called.params.get("run_number", 0)

    items.sort(key=number_of)


def needs_terminal(config: pytest.Config) -> bool:
    """Whether the runs need the terminal, for uncaptured output (-s) or for a debugger."""
    return config.option.capture == "no" or may_stop(config)


def may_stop(config: pytest.Config) -> bool:
    option = config.option
    is_asked = option.usepdb or option.trace or getattr(option, "replay_break", None)
    return bool(is_asked) or editor_debugger.is_attached() or _stops_for_a_debugger(config)


def _stops_for_a_debugger(config: pytest.Config) -> bool:
    """Whether the code under test calls `breakpoint()`: a worker has no terminal for its prompt."""
    here = config.invocation_params.dir
    return calls_breakpoint(Path(config.option.solution or nearest_code(here, ()) or here))
