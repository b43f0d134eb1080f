"""Puts into words what a student may see of a score: the points, late deductions, exceptions and scaled grades."""

from __future__ import annotations

from collections.abc import Iterator
from decimal import Decimal

from tester.course.grading.scores import Late, sum_of
from tester.course.settings.days_late import shown_days
from tester.course.settings.rounding import shown
from tester.instructor.results.shown_score import ShownGrade, ShownScore


def points_sentence(seen: ShownScore) -> str:
    """Returns a text such as `18 of 20 points`, which says so if these are the tests' points and not the total."""
    which = ""
    if not seen.has_total:
        which = " in the tests that are shown" if seen.has_hidden_tests else " in the tests"
    caveat = " (provisional)" if seen.is_provisional else ""
    return f"{shown(seen.points)} of {shown(seen.of)} points{which}{caveat}"


def withheld_sentence(seen: ShownScore) -> str:
    parts = ", ".join(part.part for part in seen.score.parts if part.doubts)
    return f"Your grade for {parts} is withheld until your instructor has checked something."


def hidden_sentence(seen: ShownScore) -> str:
    worth = sum_of(part.hidden_worth for part in seen.parts)
    return f"the tests that are not shown are worth {shown(worth)} of the {shown(seen.score.of)} points"


def pending_sentence(seen: ShownScore) -> str:
    count = len(seen.pending)
    tests = "1 test is unresolved" if count == 1 else f"{count} tests are unresolved"
    whose = "its points are" if count == 1 else "their points are"
    sentence = f"{tests}, since some runs are missing, and {whose} pending"
    if not seen.has_total:
        return sentence
    low, high = seen.score.bounds
    bounds = f"{shown(low)} to {shown(high)}" if low < high else shown(low)
    return f"{sentence}: the total will be {bounds} points"


def exception_sentences(seen: ShownScore) -> Iterator[str]:
    """Yields sentences that explain late deductions, the slip days left, and points that the instructor changed."""
    for late in seen.score.certain_lateness:
        what = "" if len(late.parts) == len(seen.parts) else f"{', '.join(late.parts)}: "
        yield f"{what}{days_sentence(late.days, late.extension, late.slip_days)}: {_deducted(late, seen)}"
    if (left := seen.score.certain_slip_days_left) is not None:
        yield f"slip days left: {left}"
    for part in seen.score.parts:
        allowed, done = part.allowed, []
        if allowed.points is not None:
            done.append(f"set the points to {shown(allowed.points)}")
        if allowed.adjustment:
            done.append(f"adjusted the points by {signed(allowed.adjustment)}")
        if done and not part.doubts:
            yield f"{part.part}: the instructor {' and '.join(done)}: {'; '.join(allowed.reasons)}"


def days_sentence(days: float, extension: float, slip_days: int) -> str:
    """Returns a text such as `3.5 days late, less an extension of 2 days and 1 slip day`."""
    less = [f"an extension of {shown_days(extension)}"] if extension else []
    less += [counted(slip_days, "slip day")] if slip_days else []
    return f"{shown_days(days)} late{', less ' if less else ''}{' and '.join(less)}"


def _deducted(late: Late, seen: ShownScore) -> str:
    if seen.has_totals(late.parts):
        return f"{shown(late.deduction)} of {shown(late.earned)} points are deducted"
    return f"{percentage(late.percent)} of the points that all tests earn are deducted"


def scale_sentence(entry: ShownGrade) -> str:
    """Returns a text such as `2A: 18 of 20 points are entered as 9 of 10 in …`, or the rule if the grade is not shown.

    Returns "" if the points are uploaded as they are.
    """
    parts = ", ".join(entry.scale.parts)
    grade = entry.grade
    most = entry.scale.most(entry.of)
    is_scaled = most != entry.of
    if grade is not None:
        if not (is_scaled or grade.is_cut):
            return ""
        points = f"{shown(grade.total)} of {shown(grade.of)} points"
        cut = ", its maximum" if grade.is_cut else ""
        return f"{parts}: {points} are entered as {shown(grade.value)} of {shown(most)} in the gradebook{cut}"
    rules = []
    if is_scaled and entry.of:  # parts that are worth no points cannot be scaled
        rules.append(f"your points × {shown(most)} / {shown(entry.of)}")
    if entry.can_be_cut:
        rules.append(f"at most {shown(most)}")
    return f"{parts}: the grade in the gradebook is {', but '.join(rules)}" if rules else ""


def signed(points: Decimal) -> str:
    return f"{'+' if points > 0 else ''}{shown(points)}" if points else ""


def percentage(percent: float) -> str:
    """Formats a percentage with all its digits, so that a student who calculates with it gets the same points."""
    return f"{percent:.15g} %"


def counted(number: int, noun: str) -> str:
    return f"1 {noun}" if number == 1 else f"{number} {noun}s"
