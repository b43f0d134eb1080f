"""Adds up the scores of tests: the points of each part, late deductions, totals and the grades to upload.

    TestScore of each test --score_submission--> SubmissionScore: parts, deduction, total

Each test's points are rounded to hundredths, so every total is the sum of the points that are shown. `one_test_score`
explains when a test's points are pending or provisional. Scores are immutable, so the sums that every table and report
asks for are cached.
"""

from __future__ import annotations

import datetime
import functools
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from fractions import Fraction
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

from tester.course.grading.allowances import Allowance
from tester.course.grading.doubts import Doubt
from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.grading.needed_runs import NeededRuns
from tester.course.grading.one_test_score import TestScore, score_test
from tester.course.settings.course_rules import Rules
from tester.course.settings.point_rules import LateRule, TestRule
from tester.course.settings.rounding import rounded
from tester.course.submission.submission import Submission
from tester.parts import packages_of

HOW_TO_FINISH = "your instructor gets the final points with `tester grade`, which completes the runs"
"""Ends a sentence about provisional points."""


@dataclass(frozen=True)
class PartScore:
    """The scores of a part's tests, in the course's order, with the submission that is graded for this part.

    Attributes:
        deadline: the time from which `submission.days_late` counts, or None if the part has no due date. It includes
            an extension from the course system or from the list of late work, but not the one in `allowed`.
        submitted_at: None if a list gave only a number of days, or if there is no list.
        time_source: where the lateness comes from, such as `2A/late.csv` or `the date of the commit`, or "".
        team: the name of the team whose work this is, or "".
        doubts: why the part's grade is withheld. A part without a submission may have doubts too.
    """

    part: str
    tests: tuple[TestScore, ...]
    submission: Submission
    late: LateRule
    allowed: Allowance = field(default_factory=Allowance)
    deadline: datetime.datetime | None = None
    submitted_at: datetime.datetime | None = None
    time_source: str = ""
    team: str = ""
    doubts: tuple[Doubt, ...] = ()

    @functools.cached_property
    def points(self) -> Decimal:
        """The points of the resolved tests."""
        return sum_of(test.points or Decimal(0) for test in self.tests)

    @functools.cached_property
    def of(self) -> Decimal:
        return sum_of(test.of for test in self.tests)

    @functools.cached_property
    def unresolved(self) -> tuple[TestScore, ...]:
        """The tests whose points are pending. It is empty if the instructor has set the part's points by hand."""
        if self.allowed.points is not None:
            return ()
        return tuple(test for test in self.tests if test.unresolved)

    @property
    def has_work(self) -> bool:
        """Whether there is a submission for this part that was not refused."""
        return bool(self.submission.digest)

    @property
    def is_graded(self) -> bool:
        """Whether there is a submission for this part, or points that were set by hand."""
        return self.has_work or self.allowed.is_by_hand

    @functools.cached_property
    def total(self) -> Decimal:
        """The part's points after the late deduction and adjustments. Pending points are not included."""
        return self.total_if(self.points)

    @property
    def deduction(self) -> Decimal:
        return self.deduction_from(self.points) if self.allowed.points is None else Decimal(0)

    @property
    def late_percent(self) -> float:
        """The percentage of the tests' points that lateness costs, after the extension and the slip days."""
        days = self.allowed.days_beyond(self.submission.days_late)
        return float(self.late.taken(Fraction(100), days, self.allowed.slip_days))

    @property
    def raised_to_zero(self) -> Decimal:
        """The points that are added because an adjustment would make the total negative."""
        return self.total - self._adjusted(self.points)

    def deduction_from(self, earned: Decimal) -> Decimal:
        """Returns the part's late deduction if its tests earn `earned` points."""
        days = self.allowed.days_beyond(self.submission.days_late)
        return _deduction(self.late, earned, days, self.allowed.slip_days)

    def total_if(self, earned: Decimal) -> Decimal:
        """Returns the part's total if its tests earn `earned` points.

        Each part is rounded and clamped at 0 separately, so that parts can be uploaded one by one.
        """
        return max(Decimal(0), self._adjusted(earned))

    def _adjusted(self, earned: Decimal) -> Decimal:
        points = self.allowed.points  # points that are set by hand have no late deduction
        if points is None:
            points = earned - self.deduction_from(earned)
        return points + self.allowed.adjustment

    @functools.cached_property
    def bounds(self) -> tuple[Decimal, Decimal]:
        """The part's lowest and highest possible total once all its tests are resolved."""
        lowest = sum_of(test.lowest for test in self.tests)
        highest = sum_of(test.highest for test in self.tests)
        return self.total_if(lowest), self.total_if(highest)


class _LateTerms(NamedTuple):
    """Parts that agree in all these facts are shown with one common late deduction."""

    digest: str
    days: float
    rule: LateRule
    extension: float
    slip_days: int


@dataclass(frozen=True)
class Late:
    """A submission's late deduction. It has `earned` points in `parts`, and loses `percent`, which is `deduction`."""

    parts: tuple[str, ...]
    days: float
    earned: Decimal
    deduction: Decimal
    percent: float
    extension: float = 0.0
    slip_days: int = 0


@dataclass(frozen=True)
class Scale:
    """Converts the points of `parts` into one grade in a course system.

    Attributes:
        out_of: the maximum grade, which full points earn. None if the points are not scaled.
        is_capped: whether the course system rejects grades above that maximum.
    """

    parts: tuple[str, ...]
    out_of: Decimal | None = None
    is_capped: bool = False

    def most(self, of: Decimal) -> Decimal:
        """Returns the grade for full points, where `of` is the number of points available."""
        return of if self.out_of is None else self.out_of

    def grade(self, total: Decimal, of: Decimal) -> Decimal:
        """Returns the grade for `total` points out of `of`, rounded to hundredths."""
        most = self.most(of)
        grade = total  # parts that are worth no points cannot be scaled
        if of:
            grade = rounded(Fraction(total) * Fraction(most) / Fraction(of))
        return min(grade, most) if self.is_capped else grade


@dataclass(frozen=True)
class Grade:
    """A student's grade for the parts of `scale`: `total` points out of `of`. `value` is the number to upload."""

    scale: Scale
    total: Decimal
    of: Decimal

    @property
    def value(self) -> Decimal:
        return self.scale.grade(self.total, self.of)

    @property
    def is_cut(self) -> bool:
        """Whether the grade was capped at the course system's maximum."""
        return self.scale.is_capped and self.total > self.of


@dataclass(frozen=True)
class SubmissionScore:
    """The score of one student's work: one submission, or several submissions for different parts.

    Attributes:
        parts: in the course's order; at least one.
        refused: why the submission for some part could not be graded, or "". If it is set, there is no total.
        slip_days_left: None if the course has no slip days.
        scales: how points are converted into uploaded grades, for the parts where that is known.
        is_trial: whether this is the score of a course system's test student, who is not in the class.
        is_partial: whether the total lacks parts whose points are in the row of a team, or in the rows of its members.
    """

    parts: tuple[PartScore, ...]
    refused: str = ""
    slip_days_left: int | None = None
    scales: tuple[Scale, ...] = ()
    is_trial: bool = False
    is_partial: bool = False

    def settled(self) -> SubmissionScore:
        """Returns a copy in which no points are pending; see `TestScore.settled`."""
        parts = (replace(part, tests=tuple(test.settled() for test in part.tests)) for part in self.parts)
        return replace(self, parts=tuple(parts))

    @property
    def shortfall(self) -> str:
        """A sentence that says why the points are provisional and how many runs finished, or "" if they are not."""
        settled = [test for test in self.tests if test.is_settled]
        if not settled:
            return ""
        finished = sum(test.counted for test in self.tests)
        planned = finished + sum(test.lost for test in settled)
        if any(test.missing for test in settled):
            text = f"time ran out after {finished} of {planned} runs"
        else:  # every run was made, but the harness failed in some
            text = f"the autograder could complete only {finished} of {planned} runs"
        text += ", so the points are provisional: each test is scored by the runs that finished"
        if unrun := sum(not test.counted for test in settled):
            tests = "test" if unrun == 1 else "tests"
            text += f"; {unrun} {tests} had no finished run and earned no points"
        return f"{text}; {HOW_TO_FINISH}"

    @property
    def name(self) -> str:
        return self.parts[0].submission.name

    @property
    def original(self) -> str:
        """The name under which the work was handed in."""
        return self.parts[0].submission.original or self.name

    @functools.cached_property
    def notes(self) -> tuple[str, ...]:
        """Remarks for the student."""
        return (*self.submission_notes, *self._notes_on_absent_code())

    @property
    def submission_notes(self) -> tuple[str, ...]:
        # Several parts may have the same submission, whose notes are shown only once.
        return tuple(dict.fromkeys(note for part in self.parts for note in part.submission.notes))

    def _notes_on_absent_code(self) -> list[str]:
        parts_by_reason: dict[str, list[str]] = {}
        for part in self.parts:
            if part.allowed.points is not None:  # the instructor has given the part points by hand
                continue
            if part.doubts:  # the work may still turn up
                continue
            for reason in {test.absent for test in part.tests if test.absent}:
                parts_by_reason.setdefault(reason, []).append(part.part)
        return [f"no points for {', '.join(parts)}: {reason}" for reason, parts in parts_by_reason.items()]

    @functools.cached_property
    def tests(self) -> tuple[TestScore, ...]:
        return tuple(test for part in self.parts for test in part.tests)

    def warnings(self, solution: Path | None = None) -> list[tuple[str, str]]:
        """Returns (sentence, replay command) for the warnings of the passed runs, one for each rule or source line.

        The command is "" if only secret tests have shown the warning.
        """
        first_of_kind: dict[tuple[str, str], tuple[str, str]] = {}
        # Secret tests come last, so that a warning is shown with a run that the student can replay, if there is one.
        for test in sorted(self.tests, key=lambda test: test.rule.is_secret):
            for outcome in test.passed:
                for warning in outcome.warnings:
                    if warning.kind in first_of_kind:
                        continue
                    command = "" if test.rule.is_secret else outcome.replay_command(solution)
                    first_of_kind[warning.kind] = f"{test.rule.test} passed with a warning: {warning}", command
        return list(first_of_kind.values())

    def without(self, visibilities: Collection[str]) -> SubmissionScore:
        """Returns a copy without the tests whose visibility is in `visibilities`, so that a report can hide them.

        Use the copy only to describe its tests. Its deductions and totals are not those of the student.
        """
        if not any(test.rule.visibility in visibilities for test in self.tests):
            return self
        parts = []
        for part in self.parts:
            tests = tuple(test for test in part.tests if test.rule.visibility not in visibilities)
            parts.append(replace(part, tests=tests))
        with_tests = [part for part in parts if part.tests]
        return replace(self, parts=tuple(with_tests or parts))  # a score has at least one part

    def parts_under(self, scale: Scale) -> list[PartScore]:
        """Returns the parts that `scale` turns into a grade, or [] if it gives no grade.

        It gives none if one of its parts is withheld or is not in this score, or if none of them is graded.
        """
        parts = [part for part in self.parts if part.part in scale.parts]
        if len(parts) < len(scale.parts) or any(part.doubts for part in parts):
            return []
        return parts if any(part.is_graded for part in parts) else []

    @functools.cached_property
    def grades(self) -> tuple[Grade, ...]:
        """One grade for each of `scales` that gives a grade, unless some of its points are pending."""
        found = []
        for scale in self.scales:
            parts = self.parts_under(scale)
            if not parts or any(part.unresolved for part in parts):
                continue
            total = sum_of(part.total for part in parts)
            of = sum_of(part.of for part in parts)
            found.append(Grade(scale, total, of))
        return tuple(found)

    @property
    def unresolved(self) -> tuple[TestScore, ...]:
        return tuple(test for part in self.parts for test in part.unresolved)

    @property
    def is_provisional(self) -> bool:
        return any(test.is_settled for test in self.tests)

    @property
    def is_withheld(self) -> bool:
        """Whether the grade of some part is in doubt. The total must then not be shown."""
        return any(part.doubts for part in self.parts)

    @property
    def certain_slip_days_left(self) -> int | None:
        """Like `slip_days_left`, but also None while a withheld part may still change their number."""
        return None if self.is_withheld else self.slip_days_left

    @property
    def is_final(self) -> bool:
        return not (self.unresolved or self.refused or self.is_provisional or self.is_withheld)

    @property
    def earned(self) -> Decimal:
        """The points of the resolved tests, before late deductions."""
        return sum_of(part.points for part in self.parts)

    @property
    def of(self) -> Decimal:
        return sum_of(part.of for part in self.parts)

    @functools.cached_property
    def lateness(self) -> tuple[Late, ...]:
        """One entry for each group of late parts. A part whose points are set by hand has no late deduction."""
        groups: dict[_LateTerms, list[PartScore]] = {}
        for part in self.parts:
            submission, allowed = part.submission, part.allowed
            if submission.days_late > 0 and allowed.points is None:
                terms = _LateTerms(
                    submission.digest, submission.days_late, part.late, allowed.extension, allowed.slip_days
                )
                groups.setdefault(terms, []).append(part)
        found = []
        for terms, group in groups.items():
            names = tuple(part.part for part in group)
            earned = sum_of(part.points for part in group)
            deduction = sum_of(part.deduction for part in group)
            percent = group[0].late_percent
            found.append(Late(names, terms.days, earned, deduction, percent, terms.extension, terms.slip_days))
        return tuple(found)

    @property
    def certain_lateness(self) -> tuple[Late, ...]:
        """Like `lateness`, but without the parts whose grade is withheld."""
        if not self.is_withheld:
            return self.lateness
        return replace(self, parts=tuple(part for part in self.parts if not part.doubts)).lateness

    @property
    def days_late(self) -> float:
        return sum((late.days for late in self.lateness), 0.0)

    @property
    def deduction(self) -> Decimal:
        return sum_of(late.deduction for late in self.lateness)

    @property
    def by_hand(self) -> Decimal:
        """The points that the instructor's adjustments add to the total."""
        return self.total + self.deduction - self.earned

    @property
    def total(self) -> Decimal:
        """Earned points minus late deductions, with adjustments. Pending points are not included."""
        return sum_of(part.total for part in self.parts)

    @property
    def bounds(self) -> tuple[Decimal, Decimal]:
        """The lowest and highest possible total once all tests are resolved."""
        of_parts = [part.bounds for part in self.parts]
        return sum_of(lowest for lowest, _ in of_parts), sum_of(highest for _, highest in of_parts)


def score_submission(
    submission: Submission,
    rules: Sequence[TestRule],
    outcomes: Iterable[Outcome],
    *,
    late: Callable[[str], LateRule] = lambda part: LateRule(),
    absent: Mapping[str, str] = MappingProxyType({}),
) -> SubmissionScore:
    """Scores all tests of a submission.

    Args:
        rules: the tests' rules, in the order in which they are shown.
        late: returns the late rule of a part.
        absent: for each part that the submission has no code for, the reason.
    """
    needed = NeededRuns(rules, outcomes)
    parts: dict[str, list[TestScore]] = {}
    for rule in rules:
        score = score_test(
            rule, needed.counted(rule), absent=absent.get(rule.part, ""), never_starts=needed.never_starts(rule)
        )
        parts.setdefault(rule.part, []).append(score)
    return SubmissionScore(
        tuple(PartScore(part, tuple(tests), submission, late(part)) for part, tests in parts.items())
    )


@functools.lru_cache(maxsize=1024)  # tables and reports ask for each total many times, and fractions are slow
def _deduction(late: LateRule, earned: Decimal, days: float, slip_days: int) -> Decimal:
    return rounded(late.taken(Fraction(earned), days, slip_days))


def sum_of(points: Iterable[Decimal]) -> Decimal:
    return sum(points, Decimal(0))


def score(
    submission: Submission, known: Iterable[Outcome], rules: Rules, parts: Collection[str] = ()
) -> SubmissionScore:
    """Scores a submission by the outcomes `known` so far. If `parts` is empty, all parts of the course are scored."""
    test_rules = [rule for rule in rules.tests if not parts or rule.part in parts]
    return score_submission(submission, test_rules, known, late=rules.late_of, absent=_absent(submission, test_rules))


def _absent(submission: Submission, rules: Iterable[TestRule]) -> dict[str, str]:
    """Maps each part whose folder the submission lacks to a message that names the folder."""
    present = {path.partition("/")[0] for path in submission.files if "/" in path}
    missing = {}
    for part in dict.fromkeys(rule.part for rule in rules):
        lacking = [f"{package}/" for package in packages_of(part) if package not in present]
        if lacking:
            missing[part] = f"{' and '.join(lacking)} is not in the submission"
    return missing
