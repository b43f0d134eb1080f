"""Prints the points of `tester check`, part by part, with the first failure of each test.

In each function, `solution` is the --solution path for replay commands, or None if they need none.
"""

from __future__ import annotations

from collections.abc import Sequence
from decimal import Decimal
from pathlib import Path

from rich.console import Console

from tester.base.text import some
from tester.course.commands import say
from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.grading.lost_points import loss_lines
from tester.course.grading.one_test_score import TestScore
from tester.course.grading.scores import PartScore, SubmissionScore
from tester.course.settings.course_rules import Rules
from tester.course.settings.rounding import shown
from tester.parts import PARTS


def show_part(out: Console, found: SubmissionScore, name: str, solution: Path | None) -> None:
    """Prints the points of the part `name`, and then each of its tests, unless one line says all about them."""
    part = next(scored for scored in found.parts if scored.part == name)
    say(out, _title(part), "bold")
    if all(test.absent for test in part.tests):
        say(out, f"  {part.tests[0].sentence}", "red")
    elif (verdict := _common_verdict(part)) is not None:
        say(out, f"  every test fails in the same way: {verdict}", "red")
    else:
        for test in part.tests:
            _show_test(out, test, solution)


def show_secret_tests(out: Console, rules: Rules, part: str) -> None:
    secret = [rule for rule in rules.withheld if rule.part == part]
    if secret:
        tests = "1 secret test counts" if len(secret) == 1 else f"{len(secret)} secret tests count"
        points = shown(rules.secret_points([part]))
        say(out, f"  {tests} too, for {points} more points; only your instructor can run secret tests", "yellow")


def show_summary(out: Console, found: SubmissionScore, solution: Path | None, edited: Sequence[str]) -> None:
    """Prints where points were lost, the warnings of passed runs, and a reminder of the lab's `edited` files."""
    for line in loss_lines(found):
        say(out, line)
    for sentence, command in found.warnings(solution):
        say(out, sentence, "yellow")
        if command:
            say(out, f"      {command}", "bold")
    if edited:
        say(
            out,
            "your real points may differ, because your instructor grades with the original version of "
            f"{some(edited)}; the first lines of this output say how to restore your lab",
            "bold yellow",
        )


def _title(part: PartScore) -> str:
    title = f"part {part.part}, {PARTS[part.part]}: {shown(part.points)} of {shown(part.of)} points"
    pending = sum((test.of for test in part.unresolved), Decimal(0))
    if pending:
        return f"{title} so far; {shown(pending)} points are not decided yet"
    if any(test.is_settled for test in part.tests):
        return f"{title} (provisional)"
    return title


def _common_verdict(part: PartScore) -> str | None:
    """Returns the verdict with which all tests of `part` fail, as they do while the part is not written yet.

    Returns None if there is no such verdict, or if a test has points or an account of its runs to show.
    """
    if len(part.tests) < 2 or part.points or any(test.account for test in part.tests):
        return None
    verdicts = set()
    for test in part.tests:
        if test.never_starts and not test.counted:  # it was not run, because the code cannot be imported
            continue
        failure = _first_failure(test)
        if failure is None:
            return None
        verdicts.add(str(failure.verdict))
    return verdicts.pop() if len(verdicts) == 1 else None


def _first_failure(test: TestScore) -> Outcome | None:
    """Returns the run that explains the test's points, or else a run in which the harness failed."""
    failures = (*test.failed, *test.broken)
    return failures[0] if failures else None


def _show_test(out: Console, test: TestScore, solution: Path | None) -> None:
    is_green = test.passed and not test.failed and not test.unresolved
    say(out, f"  {_headline(test)}", "green" if is_green else "red")
    if test.account:
        say(out, f"      {test.account}")
    failure = _first_failure(test)
    if failure is None:
        return
    say(out, f"      {failure.verdict}")
    say(out, f"      {failure.replay_command(solution)}", "bold")
    if cost := test.cost_of(failure):
        say(out, f"      {cost}")


def _headline(test: TestScore) -> str:
    runs = f"{len(test.passed)} of {test.rule.runs} runs passed"
    if test.lost or test.absent:  # the sentence says why some runs do not count
        runs = test.sentence
    if test.points is None:
        return f"{test.rule.test}: {runs}"
    return f"{test.rule.test}: {runs}, {shown(test.points)} of {shown(test.of)} points"
