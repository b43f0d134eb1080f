"""Warns if a seed that has failed passes after an edit. The edit may only have changed the schedule."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

import msgspec

from tester.base.shell_words import command_line, folded
from tester.base.text import wrapped_lines
from tester.clusters.run import Run
from tester.plugin.collected_test import PytestTest
from tester.plugin.options import SETTINGS
from tester.plugin.report import failures_root
from tester.report.failures.changed_sources import is_edited_in
from tester.report.failures.folder import FOLDER, failure_in, folder_name

__all__ = ["properties_of", "warning"]

_PROPERTY = "more_seeds"
_RUNS = 50


def properties_of(test: PytestTest, run: Run) -> list[tuple[str, object]]:
    """If the passed `run` failed before an edit, returns a property with pytest's arguments for trying more seeds."""
    config = test.item.config
    if config.stash[SETTINGS].runs >= _RUNS or run.options.is_real or not run.clusters:
        return []
    folder = failures_root(config) / FOLDER / folder_name(test.name, run.seed, is_shrunk=bool(config.option.shrunk))
    failure = failure_in(folder) if folder.is_dir() else None
    if failure is None or not is_edited_in(folder, failure.sources, run.options.bundle().sources):
        return []
    arguments = replace(test.spec(run, None), seed=run.seed + 1).arguments(config.invocation_params.dir)
    return [(_PROPERTY, msgspec.json.encode(arguments).decode())]


def warning(properties: Iterable[tuple[str, object]], columns: int | None = None) -> list[str]:
    """Returns one line about all such runs among those that have `properties`, or no line if there is none.

    The line is wrapped for a terminal with so many `columns`.
    """
    runs = [msgspec.json.decode(str(value), type=list[str]) for name, value in properties if name == _PROPERTY]
    if not runs:
        return []
    tests = sorted({arguments[0] for arguments in runs})
    selection = tests if len(tests) == 1 else sorted({test.partition("::")[0] for test in tests})
    command = command_line(["pytest", *selection, *runs[0][1:], "--runs", str(_RUNS)])
    passes = "A seed that failed now passes" if len(runs) == 1 else f"{len(runs)} runs that failed now pass"
    text = f"{passes}, but your edit may only have changed the timing. Try more seeds:"
    if columns is None:
        return [f"{text} {command}"]
    return [*wrapped_lines(text, columns), f"  {folded(command, columns, indent=2)}"]
