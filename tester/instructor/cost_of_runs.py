"""Estimates the CPU time of a grading, and how many mutants it would catch, for several settings of `runs`."""

from __future__ import annotations

import statistics
from dataclasses import replace

from rich.table import Table

from tester.course.rules.course_rules import Course
from tester.course.rules.run_counts import FULL_RUNS, run_count, tuned_table
from tester.parts import TABLE

__all__ = ["choices_table", "cpu_seconds", "with_runs"]

_TUNED = "tuned-1"
"""The name of the run table that supplies the measurements: each test's CPU time, and the mutants that were caught."""
_CHOICES: tuple[int | str | None, ...] = (3, None, 5, _TUNED, FULL_RUNS)
"""Settings of `runs`, of which None is the default."""
_RARE = 0.1
"""A failure is called rare if it occurs in this fraction of a test's runs."""


def cpu_seconds(course: Course, *, polls: bool = False) -> float:
    """Estimates the CPU time to grade one correct submission. A test that was never timed counts as an average one.

    Args:
        polls: whether its Raft polls. Otherwise it is like the reference.
    """
    table, seconds = tuned_table(_TUNED), 0.0
    for part in course.parts:
        timed = {name: test.cpu_s for name, test in table[part].tests.items()} if part in table else {}
        average, rules = statistics.fmean(timed.values() or [1]), course.of_part(part)
        weights = [timed.get(rule.test, average) for rule in rules]
        seed_s = (polls and TABLE[part].polling_s) or TABLE[part].seed_s
        seconds += seed_s * statistics.fmean([rule.runs for rule in rules], weights)
    return seconds


def choices_table(course: Course, submissions: int) -> Table:
    """Returns a table that compares the course's setting of `runs` with common alternatives.

    Each row shows the CPU time for `submissions` correct submissions, and how well the runs catch mistakes.
    """
    headers = ("runs", "of a test", "CPU time", "if they poll", "mutants caught", "rare failure seen")
    shown = Table(*headers, box=None, pad_edge=False)
    shown.caption_justify = "left"
    noun = "submission" if submissions == 1 else "submissions"
    shown.caption = (
        f"CPU time is an estimate for {submissions} correct {noun} like the reference. "
        "Most students' Rafts poll, with a loop that sleeps for 10 ms or less. A mutant, a solution with one "
        f"deliberate bug, is caught if a run fails. A rare failure is one that occurs in {100 * _RARE:.0f} % of one "
        "test's runs."
    )
    choices = {str(setting or "default"): with_runs(course, setting) for setting in _CHOICES}
    for name, rules in {"this grading": course, **choices}.items():
        runs = [rule.runs for rule in rules.tests]
        times = (_duration(submissions * cpu_seconds(rules, polls=polls)) for polls in (False, True))
        seen = [round(100 * (1 - (1 - _RARE) ** count)) for count in runs]
        shown.add_row(name, _range(runs), *times, _caught(rules), f"{_range(seen)} %")
    return shown


def _duration(seconds: float) -> str:
    return f"{seconds / 60:.1f} min" if seconds < 90 * 60 else f"{seconds / 3600:.1f} h"


def with_runs(course: Course, setting: int | str | None) -> Course:
    rules = (replace(rule, runs=run_count(setting, rule.part, rule.test, rule.policy)) for rule in course.tests)
    return replace(course, tests=tuple(rules))


def _range(numbers: list[int]) -> str:
    least, most = min(numbers, default=0), max(numbers, default=0)
    return str(least) if least == most else f"{least} to {most}"


def _caught(course: Course) -> str:
    """Returns how many mutants the course's runs would catch, as a text such as "at least 40 of 50".

    The figure counts only held-out mutants: those that were not used to tune the run table. If the course's run counts
    were never measured, the figure comes from a measurement with fewer runs, and the text begins with "at least".
    """
    mutants, caught, is_exact = 0, 0, True
    for name, part in tuned_table(_TUNED).items():
        runs = {rule.test: rule.runs for rule in course.of_part(name)}
        if not runs.keys() >= part.tests.keys():
            continue
        tuned = {test: entry.runs for test, entry in part.tests.items()}
        least = min(runs[test] for test in tuned)
        mutants += part.mutants
        caught += max(part.caught_by(least), part.caught if all(runs[test] >= tuned[test] for test in tuned) else 0)
        is_exact &= runs in (tuned, *(dict.fromkeys(tuned, count) for count, _ in part.caught_by_equal_runs))
    return f"{'' if is_exact else 'at least '}{caught} of {mutants}" if caught else "not measured"
