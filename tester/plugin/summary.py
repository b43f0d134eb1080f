"""Decides which failures pytest prints in full, and sums up the others and the points."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterator, Sequence

import pytest

from tester.base.course_parts import course_races, course_risk_cost
from tester.base.text import listed, wrapped_lines
from tester.engine.risks import cost_sentence, is_only_risk
from tester.judge.data_races import NO_RACE
from tester.plugin import next_steps, points, unproven_passes
from tester.plugin.last_screen import LastScreen
from tester.plugin.options import SETTINGS
from tester.plugin.pytest_internals import mark_as_shown
from tester.plugin.report import terminal_columns
from tester.report.failures import failure_kinds
from tester.report.failures.failure_kinds import FailedRun, FailureKind

__all__ = ["Summary"]


class Summary:
    """Must be made before pytest prints the failures, and written after pytest's own summary."""

    def __init__(self, reporter: pytest.TerminalReporter) -> None:
        config = reporter.config
        self._reporter = reporter
        self._columns = terminal_columns(config)
        has_reports = config.option.tbstyle not in ("no", "line")
        failed = reporter.stats.get("failed", ())
        runs = failure_kinds.reported(failed)

        self._unwritten = failure_kinds.of_the_code_itself(runs)
        """The failures that hit several tests, because the code is not written yet or cannot start."""
        self._others = _runs_outside(self._unwritten, runs)
        self._kinds = failure_kinds.group_by_kind(self._others) if config.stash[SETTINGS].runs > 1 else {}
        """For each test, the ways in which its runs have failed. It is empty if each test has only one run."""
        bugs = failure_kinds.same_bug([kind.runs[0] for kind in self._all_kinds()] or self._others)
        self._bugs = bugs if has_reports and config.get_verbosity() < 1 else []
        """The groups of runs that share one report. With -v, every report is printed."""
        self._hide_repeated_reports()

        self._points = _points_lines(reporter, runs)
        self._last_screen = None
        if runs and has_reports and self._columns is not None:
            first = bugs[0][0] if bugs else self._unwritten[0].runs[0]
            self._last_screen = LastScreen(first, self._points, self._columns)
        if self._replaces_list_of_failures(len(failed), len(runs)):
            reporter.reportchars = reporter.reportchars.replace("f", "")

    def _all_kinds(self) -> list[FailureKind]:
        return [kind for of_test in self._kinds.values() for kind in of_test]

    def _hide_repeated_reports(self) -> None:
        """Lets pytest print only the first report of each group of runs that fail alike."""
        groups = [kind.runs for kind in (*self._unwritten, *self._all_kinds())]
        for group in (*groups, *self._bugs):
            for run in group[1:]:
                mark_as_shown(run.source)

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
        self._write(self._failures())
        properties = (pair for report in reporter.stats.get("passed", ()) for pair in report.user_properties)
        for line in unproven_passes.warning(properties, self._columns):
            reporter.write_line(line, yellow=True)
        if self._last_screen is not None:
            self._last_screen.write(reporter)
        self._write(iter(self._points))
        if not any(map(reporter.stats.get, ("failed", "error"))):
            passed = (failure_kinds.test_of(report) for report in reporter.stats.get("passed", ()))
            for line in next_steps.advice(reporter.config, passed, self._columns):
                reporter.write_line(line)

    def _failures(self) -> Iterator[str]:
        ended = (report for outcome in ("passed", "failed") for report in self._reporter.stats.get(outcome, ()))
        runs = Counter(failure_kinds.test_of(report) for report in ended if report.when == "call")
        if self._kinds:
            yield from failure_kinds.summary(self._kinds, runs)
        for kind in self._unwritten:
            yield f"{len({run.test for run in kind.runs})} tests fail in the same way: {kind.runs[0].verdict.text}"
        for group in self._bugs:
            if len(group) > 1:
                yield from _shared_report_lines(group)
        yield from failure_kinds.rule_summary(self._others, self._columns)

    def _write(self, lines: Iterator[str]) -> None:
        for line in lines:
            for part in wrapped_lines(line, self._columns):
                self._reporter.write_line(part)


def _runs_outside(kinds: Sequence[FailureKind], runs: Sequence[FailedRun]) -> list[FailedRun]:
    """Returns those of `runs` that belong to none of `kinds`."""
    inside = {id(run) for kind in kinds for run in kind.runs}
    return [run for run in runs if id(run) not in inside]


def _points_lines(reporter: pytest.TerminalReporter, failed: Sequence[FailedRun]) -> list[str]:
    config = reporter.config
    clock = config.stash[SETTINGS].options.clock
    lines = list(points.summary(reporter.stats, clock, with_time=config.get_verbosity() > 0))
    if lines and course_races() == "off" and any(run.verdict.breaks(NO_RACE) for run in failed):
        lines.append("data races count here only because of --race; they cost no points when you are graded")
    return lines


def _shared_report_lines(group: Sequence[FailedRun]) -> Iterator[str]:
    """Says that the report of the first run in `group` stands for the other runs too."""
    shown, *others = (run.source.head_line for run in group)
    yield (
        f"The report of {shown} also applies to {listed(others)} (same rule and lines of code; -v prints every report)."
    )
    # The report that is shown gives the cost of a harmful run if there is one, so the others need their own.
    harmless = [run for run in group if is_only_risk(run.verdict)]
    if 0 < len(harmless) < len(group) and (cost := cost_sentence(harmless[0].verdict, course_risk_cost())):
        yield f"In {listed([run.source.head_line for run in harmless])}, {cost}."


def _asks_for_a_list(config: pytest.Config) -> bool:
    """Whether the user has given pytest's option -r. Its default value cannot be told from a given one."""
    words = *config.invocation_params.args, *config.getini("addopts"), *os.environ.get("PYTEST_ADDOPTS", "").split()
    return config.option.reportchars != "fE" or any(str(word).startswith("-r") for word in words)
