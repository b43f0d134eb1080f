"""Decides which failure pytest prints in full, and sums up the others and the points."""

from __future__ import annotations

import os
import re
import shutil
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

import pytest

from tester.base.course_parts import active_course
from tester.base.terminal_excerpt import clipped
from tester.base.text import listed, some, wrapped_lines
from tester.engine.risks import cost_sentence, is_only_risk
from tester.judge.data_races import NO_RACE
from tester.plugin import left_out, next_steps, points, unproven_passes
from tester.plugin.difficulty import easiest_first
from tester.plugin.last_screen import LastScreen, Opening
from tester.plugin.longrepr import Longrepr
from tester.plugin.options import SETTINGS
from tester.plugin.pytest_internals import mark_as_shown
from tester.plugin.report import prints_reports, terminal_columns
from tester.report.compose import failure_kinds
from tester.report.compose.failure_kinds import FailedRun, FailureKind

_OF_PYTEST = 4
"""pytest ends with its totals and up to two lines about stopping early, and then the shell prints its prompt."""

_MOST_OTHER_VERDICTS = 3
"""One bug may fail dozens of tests, and the verdicts of all of them would bury its report."""

_RUN_NUMBER = re.compile(r"\[run\d+\]|(?<=\[)run\d+-|-run\d+\b")


class Summary:
    """Must be made before pytest prints the failures, and written after pytest's own summary."""

    def __init__(self, reporter: pytest.TerminalReporter) -> None:
        config = reporter.config
        self._reporter = reporter
        self._columns = terminal_columns(config)
        has_reports = prints_reports(config)
        failed = reporter.stats.get("failed", ())
        runs = failure_kinds.reported(failed)

        self._unwritten = failure_kinds.of_the_code_itself(runs)
        """The failures that hit several tests, because the code is not written yet or cannot start."""
        self._others = _runs_outside(self._unwritten, runs)
        self._kinds = failure_kinds.group_by_kind(self._others) if config.stash[SETTINGS].runs > 1 else {}
        """For each test, the ways in which its runs have failed. It is empty if each test has only one run."""
        self._has_one_report = has_reports and config.get_verbosity() < 1
        shown_runs = self._show_one_report(runs) if self._has_one_report else self._show_each_tests_reports()

        self._points = _points_lines(reporter, runs)
        self._last_screen = None
        if runs and has_reports and self._columns is not None:
            self._last_screen = _last_screen_of(easiest_first(shown_runs)[0].runs[0], self._columns)
        if self._replaces_list_of_failures(len(failed), len(runs)):
            reporter.reportchars = reporter.reportchars.replace("f", "")

    def _show_one_report(self, runs: Sequence[FailedRun]) -> list[FailedRun]:
        """Lets pytest print the easiest failure in full, after the box of each other kind. Returns those runs."""
        shown_runs = _hide_repetitions(easiest_first(runs))
        for run in shown_runs[1:]:
            report = run.source
            if report.raftlab_brief and isinstance(report.longrepr, Longrepr):  # another plugin may have replaced it
                report.longrepr.in_terminal = report.raftlab_brief
        if shown_runs:
            self._reporter.stats["failed"].sort(key=lambda report: report is shown_runs[0].source)
        return shown_runs

    def _show_each_tests_reports(self) -> list[FailedRun]:
        """Lets pytest print a report for each way in which each test has failed. Returns the runs that it prints."""
        kinds = [kind for of_test in self._kinds.values() for kind in of_test]
        return [*_hide_repetitions(self._unwritten), *(_hide_repetitions(kinds) or self._others)]

    def _replaces_list_of_failures(self, failures: int, failed_runs: int) -> bool:
        """Whether this summary makes pytest's own list of failed tests unnecessary.

        Args:
            failures: the number of failures that pytest has seen.
            failed_runs: how many of them are runs with a verdict. This summary knows no others.
        """
        if self._kinds:
            return True
        unwritten = failed_runs - len(self._others)
        if unwritten == failures:
            return True
        # pytest's own list cuts each verdict at the edge of the terminal.
        is_all_on_screen = self._last_screen is not None and failed_runs == failures
        return is_all_on_screen and not _asks_for_a_list(self._reporter.config)

    def write(self) -> None:
        reporter = self._reporter
        self._write(left_out.summary([*reporter.stats.get("passed", ()), *reporter.stats.get("failed", ())]))
        self._write(self._failures())
        properties = (pair for report in reporter.stats.get("passed", ()) for pair in report.user_properties)
        for line in unproven_passes.warning(properties, self._columns):
            reporter.write_line(line, yellow=True)
        self._write_ending()
        if not any(map(reporter.stats.get, ("failed", "error"))):
            passed = (failure_kinds.test_of(report) for report in reporter.stats.get("passed", ()))
            for line in next_steps.advice(reporter.config, passed, self._columns):
                reporter.write_line(line)

    def _write_ending(self) -> None:
        rows_of_points = sum(len(wrapped_lines(line, self._columns)) for line in self._points)
        if self._last_screen is None:
            self._write(self._points)
        elif rows_of_points > shutil.get_terminal_size().lines // 5:  # they would leave no room for the failure
            self._write(self._points)
            self._last_screen.write(self._reporter, _OF_PYTEST)
        else:
            self._last_screen.write(self._reporter, rows_of_points + _OF_PYTEST)
            self._write(self._points)

    def _failures(self) -> Iterator[str]:
        ended = (report for outcome in ("passed", "failed") for report in self._reporter.stats.get(outcome, ()))
        runs = Counter(failure_kinds.test_of(report) for report in ended if report.when == "call")
        if self._kinds:
            yield from failure_kinds.summary(self._kinds, runs)
        for kind in self._unwritten:
            yield f"{len({run.test for run in kind.runs})} tests fail in the same way: {kind.runs[0].verdict.text}"
        if not self._has_one_report:
            yield from failure_kinds.rule_summary(self._others, self._columns)
            return
        for kind in easiest_first(self._others):
            yield from _shared_report_lines(kind.runs)
        if len({run.test for run in self._others}) > 1:
            yield "For the whole report of another failure, run its replay command or add -v."

    def _write(self, lines: Iterable[str]) -> None:
        for line in lines:
            for part in wrapped_lines(line, self._columns):
                self._reporter.write_line(part)


def _hide_repetitions(kinds: Sequence[FailureKind]) -> list[FailedRun]:
    """Lets pytest print only the first run of each kind, and returns those runs."""
    for kind in kinds:
        for run in kind.runs[1:]:
            mark_as_shown(run.source)
    return [kind.runs[0] for kind in kinds]


def _last_screen_of(run: FailedRun, columns: int) -> LastScreen:
    name = f"{run.test.rpartition('::')[2]}, seed {run.seed}"
    return LastScreen(name, run.verdict.text, run.replay, Opening(*run.source.raftlab_opening), columns)


def _runs_outside(kinds: Sequence[FailureKind], runs: Sequence[FailedRun]) -> list[FailedRun]:
    """Returns those of `runs` that belong to none of `kinds`."""
    inside = {id(run) for kind in kinds for run in kind.runs}
    return [run for run in runs if id(run) not in inside]


def _points_lines(reporter: pytest.TerminalReporter, failed: Sequence[FailedRun]) -> list[str]:
    config = reporter.config
    clock = config.stash[SETTINGS].options.clock
    lines = list(points.summary(reporter.stats, clock, with_time=config.get_verbosity() > 0))
    if lines and active_course().races == "off" and any(run.verdict.breaks(NO_RACE) for run in failed):
        lines.append("data races count here only because of --race; they cost no points when you are graded")
    return lines


def _shared_report_lines(group: Sequence[FailedRun]) -> Iterator[str]:
    """Names the other tests that break the same rule as the first run in `group`, whose report pytest shows."""
    shown_test, *other_tests = _test_names(group)
    if not other_tests:
        return
    rule = group[0].verdict.rule
    yield f"{shown_test} breaks the rule {rule}, which is also broken in {listed(other_tests)}; the causes may differ."
    for run in _with_other_verdicts(group)[:_MOST_OTHER_VERDICTS]:
        yield f"  {run.source.head_line}: {clipped(run.verdict.text)}"
    # The same violation may cost all points in one test, and only some in another.
    harmless = [run for run in group if is_only_risk(run.verdict)]
    if 0 < len(harmless) < len(group) and (cost := cost_sentence(harmless[0].verdict, active_course().risk_cost)):
        yield f"In {some([run.source.head_line for run in harmless])}, {cost}."


def _with_other_verdicts(group: Sequence[FailedRun]) -> list[FailedRun]:
    """Returns the first run of each further test in `group`, unless an earlier one has the same verdict."""
    runs = [group[0]]
    for run in group:
        if all(run.test != earlier.test and run.verdict.text != earlier.verdict.text for earlier in runs):
            runs.append(run)
    return runs[1:]


def _test_names(runs: Iterable[FailedRun]) -> list[str]:
    """Returns the name of each test once, with its parameters but without the number that --runs adds."""
    names = (_RUN_NUMBER.sub("", run.source.head_line) for run in runs)
    return list(dict.fromkeys(names))


def _asks_for_a_list(config: pytest.Config) -> bool:
    """Whether the user has given pytest's option -r. Its default value cannot be told from a given one."""
    words = *config.invocation_params.args, *config.getini("addopts"), *os.environ.get("PYTEST_ADDOPTS", "").split()
    return config.option.reportchars != "fE" or any(str(word).startswith("-r") for word in words)
