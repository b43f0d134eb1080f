"""Estimates the CPU time of a grading."""

from __future__ import annotations

import statistics

from tester.course.settings.course_rules import Rules
from tester.course.settings.run_counts import tuned_table
from tester.parts import TABLE

_TUNED = "tuned-1"
"""The name of the run table that supplies each test's CPU time."""


def cpu_seconds(rules: Rules, *, polls: bool = False) -> float:
    """Estimates the CPU time to grade one correct submission. A test that was never timed counts as an average one.

    Args:
        polls: whether its Raft polls. Otherwise it is like the reference.
    """
    table, seconds = tuned_table(_TUNED), 0.0
    for part in rules.parts:
        timed = {name: test.cpu_s for name, test in table[part].tests.items()} if part in table else {}
        average, test_rules = statistics.fmean(timed.values() or [1]), rules.of_part(part)
        weights = [timed.get(rule.test, average) for rule in test_rules]
        seed_s = (polls and TABLE[part].polling_s) or TABLE[part].seed_s
        seconds += seed_s * statistics.fmean([rule.runs for rule in test_rules], weights)
    return seconds


def cpu_time_sentence(rules: Rules, submissions: int) -> str:
    """Says how much CPU time it would take to grade this many correct submissions."""
    plain, polling = (_duration(submissions * cpu_seconds(rules, polls=polls)) for polls in (False, True))
    noun = "submission" if submissions == 1 else "submissions"
    sentence = f"grading {submissions} correct {noun} would take about {plain} of CPU time"
    if polling == plain:  # these parts use no Raft
        return sentence
    return f"{sentence}, or {polling} if Raft polls (sleeps for 10 ms or less in a loop), as most students' Rafts do"


def _duration(seconds: float) -> str:
    return f"{seconds / 60:.1f} min" if seconds < 90 * 60 else f"{seconds / 3600:.1f} h"
