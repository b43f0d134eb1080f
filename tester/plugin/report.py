"""The report of a failing run under pytest: what is printed, and what is kept of it."""

from __future__ import annotations

import os
import re
import shutil
import traceback
from collections.abc import Generator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import msgspec
import pytest

from labrpc.base.verdict import Verdict
from labrpc.real.mirrored_disk import LostSave
from tester.base.material import is_packed
from tester.base.shell_words import command_line, quoted, relative
from tester.base.terminal_excerpt import clipped, excerpt
from tester.engine.attempt import Attempt
from tester.engine.result import storable
from tester.plugin.collected_test import PytestTest
from tester.report.failures import folder
from tester.report.failures.evidence import Evidence
from tester.report.failures.report import report_of
from tester.report.failures.second_run import SecondRun
from tester.tools.shrink.run import Shrunk

__all__ = ["ATTEMPT", "EXPLAINED", "Explained", "nothing_known", "pytest_runtest_makereport", "wants_colour"]

ATTEMPT = pytest.StashKey[Attempt]()
"""In an item's stash: the attempt that pytest makes of it."""


@dataclass
class Explained:
    """What was found out about a failing run beside its verdict.

    Attributes:
        shrunk: what shrinking has left of it, in place of the run itself; None: it is whole.
        shrunk_file: where that is kept; or the file that the run was made from.
        not_shrunk: why shrinking has failed, "" if it has not.
        second: what repeating it has shown.
    """

    shrunk: Shrunk | None = None
    shrunk_file: Path | None = None
    not_shrunk: str = ""
    second: SecondRun = SecondRun()  # noqa: RUF009  # a tuple


EXPLAINED = pytest.StashKey[Explained]()
"""In the stash of an item that has failed."""


def nothing_known(item: pytest.Item) -> Explained:
    """What is known of a run before anybody has looked into it."""
    shrunk = item.config.option.shrunk
    return Explained(shrunk_file=None if shrunk is None else Path(shrunk))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Gives a failing run the lab's report in place of pytest's."""
    result = yield
    attempt = item.stash.get(ATTEMPT, None)
    if attempt is None or call.when != "call" or call.excinfo is None or not result.failed:
        return result
    report = _explain(item, attempt, call.excinfo, item.stash.get(EXPLAINED, None) or nothing_known(item))
    result.user_properties.append(("verdict", report.reprcrash.message))
    verdict = storable(Verdict.of(call.excinfo.value), text=report.reprcrash.message)
    result.user_properties.append(("details", msgspec.json.encode(verdict).decode()))  # xdist sends only plain values
    result.longrepr = report  # type: ignore[assignment]
    return result


class _PrintedReport:
    """A failing run's report as pytest prints it: the whole text below, the verdict alone in the short summary."""

    def __init__(self, text: str, verdict: str, place: str) -> None:
        path, _, line = place.rpartition(":") if place[-1].isdigit() else (place, "", "")
        self.text = text
        self.reprcrash = _Crash(path, int(line or 0), verdict)

    def toterminal(self, terminal: Any) -> None:
        terminal.write(self.text)

    def __str__(self) -> str:
        return self.text


class _Crash:
    def __init__(self, path: str, lineno: int, message: str) -> None:
        self.path, self.lineno, self.message = path, lineno, message

    def __str__(self) -> str:
        """The line that `--tb=line` prints."""
        return f"{self.path}:{self.lineno}: {self.message}"


def _explain(
    item: pytest.Item, attempt: Attempt, excinfo: pytest.ExceptionInfo[BaseException], known: Explained
) -> _PrintedReport:
    """The report of `attempt`, which has failed. Keeps the run, unless --keep-no-failures is given."""
    config, run, error = item.config, attempt.run, excinfo.value
    here = config.invocation_params.dir
    test = PytestTest(item)
    arguments = test.arguments(run, here, known.shrunk_file)
    if config.option.check_determinism:
        arguments.append("--check-determinism")
    command = ["pytest", *arguments]
    if is_packed(item.path) and not run.options.is_real and not config.option.check_determinism:
        command = ["tester", "replay", test.name, *arguments[1:]]  # shorter than the path of the test
    evidence = Evidence(run, error, test.name, command_line(command), recorder=known.second.recorder)
    place = _place(item, excinfo)
    text = report_of(
        evidence,
        title=item.name,
        place=place,
        colour=wants_colour(config),
        columns=_columns(config),
        notes=_notes(test, attempt, here, known, evidence),
        symptoms=known.second.symptoms,
        shrunk_from=None if known.shrunk is None else known.shrunk.before,
    )
    if not isinstance(error, AssertionError):  # the harness's fault, or the test's own: the stack matters
        stack = traceback.format_exception(error)
        text += "\n" + "".join(entry for entry in stack if not re.match(r'  File ".*[/\\](_pytest|pluggy)[/\\]', entry))
    was_stopped = isinstance(error, KeyboardInterrupt)  # with --pdb pytest reports that, too
    shown = excerpt(text)
    if run.clusters and not (config.option.keep_no_failures or was_stopped):
        shown += _keep(config, evidence, text, is_shrunk=known.shrunk_file is not None, is_longer=shown != text)
    return _PrintedReport(shown, clipped(str(evidence.verdict)), place)


def wants_colour(config: pytest.Config) -> bool:
    """Whether reports are to have colours."""
    if config.option.color != "auto":
        return bool(config.option.color == "yes")
    return not os.environ.get("NO_COLOR") and _columns(config) is not None


def _columns(config: pytest.Config) -> int | None:
    """The width of the terminal that shows the reports; None if there is none."""
    if hasattr(config, "workerinput"):
        columns: int | None = config.workerinput.get("raftlab_columns")
        return columns
    return _terminal_width(config)


def _terminal_width(config: pytest.Config) -> int | None:
    reporter = config.pluginmanager.getplugin("terminalreporter")
    return shutil.get_terminal_size().columns if reporter is not None and reporter.isatty() else None


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node: Any) -> None:
    """A worker of pytest-xdist cannot see the terminal."""
    node.workerinput["raftlab_columns"] = _columns(node.config)


def _notes(
    test: PytestTest, attempt: Attempt, here: Path, known: Explained, evidence: Evidence
) -> list[tuple[str, str]]:
    options = attempt.run.options
    notes = []
    if options.solution is not None:
        notes.append(("code", f"in {relative(options.solution)}"))
    if known.not_shrunk:
        notes.append(("not shrunk", known.not_shrunk))
    elif known.shrunk is not None:
        notes.append(("shrunk", _effort(known.shrunk)))
    elif options.is_real:
        command = test.replay_command(attempt.run, here)
        notes.append(("or", f"{command}: on the virtual clock a run is the same each time"))
    elif attempt.run.clusters and evidence.reading.gap is not None:
        begin = f"{evidence.reading.gap.start / 1e9:.4f}"
        notes.append(("or", f"{test.replay_command(attempt.run, here)} --until {begin}: what its servers do then"))
    return notes


def _effort(shrunk: Shrunk) -> str:
    text = f"in {shrunk.runs} {'run' if shrunk.runs == 1 else 'runs'} and {shrunk.seconds:.1f} s of CPU time"
    if not shrunk.is_complete:
        text += "; its budget is spent: with --shrink-budget 5m it may get smaller still"
    return text


def _place(item: pytest.Item, excinfo: pytest.ExceptionInfo[BaseException]) -> str:
    """file:line of the statement in the test's own file that was running."""
    line = 0
    for entry in excinfo.traceback:
        if str(entry.path) == str(item.path):
            line = entry.lineno + 1
    try:
        path = item.path.relative_to(item.config.rootpath)
    except ValueError:
        path = item.path
    return f"{path.as_posix()}:{line}" if line else path.as_posix()


def _keep(config: pytest.Config, evidence: Evidence, text: str, *, is_shrunk: bool, is_longer: bool) -> str:
    """Keeps what there is to look at; says where.

    Args:
        text: the whole report.
        is_longer: whether it is longer than what is printed.
    """
    disk = evidence.error.files if isinstance(evidence.error, LostSave) else None
    here = config.invocation_params.dir
    root = here if is_packed(config.rootpath) else config.rootpath
    try:
        kept = folder.keep(root, evidence, text, is_shrunk=is_shrunk, disk=disk)
    except Exception as reason:  # whatever it is, it must not take the verdict's place
        return f"\n(the run could not be kept: {type(reason).__name__}: {reason})\n"
    page = relative(kept.folder / "timeline.html", here)
    history = kept.folder / "history.html"
    if history.exists():
        page += f"\n   history: {relative(history, here)}"
    if (kept.folder / "files").exists():
        page += f"\n     files: {relative(kept.folder / 'files', here)}"
    if is_longer:
        page += f"\n     whole: {relative(kept.folder / 'report.txt', here)}"
    is_below = here.is_relative_to(root)
    named = kept.failure.name if is_below else quoted(relative(kept.folder, here))
    if any(note.kind == "print" for note in evidence.reading.notes):
        named += f" --full\n    output: tester logs {named}"
    else:
        named += " --full"
    return f"\nto look at: {page}\n      more: tester timeline {named}\n"
