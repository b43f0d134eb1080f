"""Warns if a seed that has failed passes after an edit. The edit may only have changed the schedule."""

from __future__ import annotations

import contextlib
from collections.abc import Iterable
from pathlib import Path

import msgspec

from labrpc.base.code_rules import IS_IMPLEMENTED, NO_MISUSE, STARTS
from labrpc.base.verdict import Verdict
from tester.base.shell_words import command_line, folded, relative
from tester.base.text import wrapped_lines
from tester.clusters.run import Run
from tester.judge.applied_commands import APPLY_MSG
from tester.judge.control_results import RESULT_TYPES
from tester.plugin.collected_test import PytestTest
from tester.plugin.options import SETTINGS
from tester.plugin.report import failures_root
from tester.report.saved.changed_sources import is_edited_in
from tester.report.saved.folder import FOLDER, failure_in, folder_name

_PROPERTY = "more_seeds"
_MANY_RUNS = 50
"""A session with this many runs of each test already tries more seeds."""

_ADVISED = "passed-after-an-edit"
"""An empty file in a failure's folder, which says that the warning was given. A new failure replaces the folder."""

_OF_ANY_SCHEDULE = IS_IMPLEMENTED, STARTS, NO_MISUSE, APPLY_MSG, RESULT_TYPES
_OF_A_NAME = "NameError", "ImportError", "ModuleNotFoundError"
_OF_A_TYPE = "AttributeError", "TypeError"


def properties_of(test: PytestTest, run: Run) -> list[tuple[str, object]]:
    """If the passed `run` failed before an edit, returns a property with the arguments for a hunt.

    It does so only once for each failure.
    """
    config = test.item.config
    if config.stash[SETTINGS].runs >= _MANY_RUNS or run.options.is_real or not run.clusters:
        return []
    folder = failures_root(config) / FOLDER / folder_name(test.name, run.seed, is_shrunk=bool(config.option.shrunk))
    if not _needs_warning(folder, run):
        return []
    with contextlib.suppress(OSError):  # in a folder that is read-only, the warning merely repeats
        (folder / _ADVISED).touch()
    here = config.invocation_params.dir
    arguments = test.spec(run, None).arguments(here)[:1]
    if run.options.solution:
        arguments += "--solution", relative(run.options.solution, here)
    return [(_PROPERTY, msgspec.json.encode(arguments).decode())]


def _needs_warning(folder: Path, run: Run) -> bool:
    """Whether `folder` has a failure that an edit may have hidden from `run`, and no warning has said so yet."""
    failure = failure_in(folder) if folder.is_dir() else None
    if failure is None or (folder / _ADVISED).exists() or not may_depend_on_timing(failure.verdict):
        return False
    return is_edited_in(folder, failure.sources, run.options.bundle().sources)


def may_depend_on_timing(verdict: Verdict) -> bool:
    """Returns False for a mistake that shows whenever its line runs, such as a misspelled name."""
    if verdict.breaks(*_OF_ANY_SCHEDULE):
        return False
    exception = verdict.facts.get("type")
    if exception in _OF_A_TYPE:  # Python names the type. A None is usually a reply that the network has lost
        return "NoneType" in verdict.text
    return exception not in _OF_A_NAME


def warning(properties: Iterable[tuple[str, object]], columns: int | None = None) -> list[str]:
    """Returns one line about all such runs among those that have `properties`, or no line if there is none.

    The line is wrapped for a terminal with so many `columns`.
    """
    runs = [msgspec.json.decode(str(value), type=list[str]) for name, value in properties if name == _PROPERTY]
    if not runs:
        return []
    tests = sorted({arguments[0] for arguments in runs})
    selection = tests if len(tests) == 1 else sorted({test.partition("::")[0] for test in tests})
    command = command_line(["tester", "hunt", *selection, *runs[0][1:]])
    passes = "A seed that failed now passes" if len(runs) == 1 else f"{len(runs)} runs that failed now pass"
    text = f"{passes}, but your edit may only have changed the timing. Try more seeds:"
    if columns is None:
        return [f"{text} {command}"]
    return [*wrapped_lines(text, columns), f"  {folded(command, columns, indent=2)}"]
