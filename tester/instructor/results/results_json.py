"""Writes results.json, a submission's results in Gradescope's format.

`extra_data` holds what Gradescope has no field for: intervals, seeds, and pending points. All text is marked as plain
text, so nothing that a submission printed is interpreted as markup.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from types import MappingProxyType
from typing import Any

from tester.course.grading.artefacts import NO_REPLAY
from tester.course.grading.jobs_and_outcomes import Job
from tester.course.grading.lost_points import loss_lines
from tester.course.grading.one_test_score import TestScore
from tester.course.grading.scores import HOW_TO_FINISH, SubmissionScore
from tester.course.settings.days_late import shown_days
from tester.course.settings.point_rules import VISIBILITIES
from tester.course.settings.rounding import shown
from tester.course.submission.submission import Refusal
from tester.instructor.results.recorded_runs import recorded_like
from tester.instructor.results.similar_failures import MOST_KINDS, SimilarFailures, kinds, kinds_of
from tester.instructor.spreadsheets.safe_text import plain, plain_lines

MOST_QUOTED = 48_000
"""Where a failing run's report is quoted, it is cut off after this many bytes."""

_COMMON = {
    "output_format": "text",
    "test_output_format": "text",
    "test_name_format": "text",
    "visibility": "visible",
    "stdout_visibility": "hidden",
}

_NOT_YET_SEEN = frozenset(VISIBILITIES) - {"visible"}
"""The values of `visibility` for which Gradescope hides a test from students, for now or for good.

Students always see the top-level `output`, so that text must not reveal these tests.
"""

_HIDDEN_SHORTFALL = (
    f"some runs of tests that are not shown did not finish, so their points are provisional; {HOW_TO_FINISH}"
)

_FAULT = (
    "The autograder itself failed, so this 0 is not your score, and says nothing about your submission. "
    "Please tell your instructor, who can run the autograder again. The error was"
)


def submission_json(score: SubmissionScore, reports: Mapping[Job, bytes] = MappingProxyType({})) -> dict[str, Any]:
    """Returns the content of results.json for a submission. A test whose points are pending has no score.

    Args:
        reports: maps each failing run to its report.txt. Each test quotes one of them, a recorded one if possible.
    """
    visible = score.without(_NOT_YET_SEEN).tests
    return {
        "score": float(score.total),
        **_COMMON,
        "output": "\n".join(_summary_lines(score)),
        "tests": [
            _test_json(test, f"{number}.{place}", reports, visible)
            for number, part in enumerate(score.parts, 1)
            for place, test in enumerate(sorted(part.tests, key=_is_hidden_at_first), 1)
        ],
        "extra_data": {"raftlab": _extra_data(score)},
    }


def _summary_lines(score: SubmissionScore) -> list[str]:
    """Returns the text above the tests. It gives no details of the tests that the student may not see yet."""
    seen = score.without(_NOT_YET_SEEN)
    lines = [points_sentence(seen, score)]
    if seen.shortfall:
        lines.append(seen.shortfall)
    elif score.shortfall:
        lines.append(_HIDDEN_SHORTFALL)
    if why := why_no_points(seen):
        lines.append(why)
    lines += map(plain, loss_lines(seen))
    lines += exception_sentences(seen)
    lines += grade_sentences(seen)
    if seen.unresolved:
        lines.append(pending_sentence(seen))
    if score.refused:
        lines.append(f"cannot be graded: {plain(score.refused)}")
    lines += map(plain, seen.notes)
    for sentence, command in seen.warnings():
        lines += [plain(sentence), f"replay: {command}" if command else NO_REPLAY]
    return lines


def _extra_data(score: SubmissionScore) -> dict[str, Any]:
    data: dict[str, Any] = {
        "original": plain(score.original),
        "digests": {part.part: part.submission.digest for part in score.parts},
        "of": float(score.of),
        "earned": float(score.earned),
        "late": {"days": score.days_late, "deduction": float(score.deduction)},
    }
    if score.by_hand:
        data["by_hand"] = float(score.by_hand)
    if score.slip_days_left is not None:
        data["slip_days_left"] = score.slip_days_left
    data["final"] = score.is_final and not score.is_partial
    data["total_between"] = [float(bound) for bound in score.bounds]
    data["unresolved"] = [test.rule.test for test in score.unresolved]
    return data


def refusal_json(refusal: Refusal, of: Decimal) -> dict[str, Any]:
    """Returns the results of a refused submission. The score is 0, since Gradescope shows nothing without a score."""
    return {
        "score": 0.0,
        **_COMMON,
        "output": f"This submission was not graded: {plain(refusal.reason)}. Correct that, and submit it again.",
        "tests": [],
        "extra_data": {
            "raftlab": {
                "original": plain(refusal.original or refusal.name),
                "refused": plain(refusal.reason),
                "of": float(of),
                "final": False,
            }
        },
    }


def fault_json(fault: str) -> dict[str, Any]:
    """Returns the content of results.json for the case that the autograder itself failed with the error `fault`.

    Gradescope requires a score, so the results include a dummy test with 0 points.
    """
    output, failed = f"{_FAULT}: {plain(fault)}", {"score": 0.0, "max_score": 0.0, "status": "failed", "tags": []}
    return {
        **_COMMON,
        "output": output,
        "tests": [{"name": "the autograder failed", **failed, "output": output}],
        "extra_data": {"raftlab": {"fault": plain(fault), "final": False}},
    }


def points_sentence(seen: SubmissionScore, score: SubmissionScore) -> str:
    """Returns a text such as `18 of 20 points`, counting only the tests that the student may see.

    `score` is the full score, and `seen` is the same score without the hidden tests.
    """
    which = "" if len(seen.tests) == len(score.tests) else " in the tests that are shown"
    caveat = " (provisional)" if seen.is_provisional else ""
    return f"{shown(seen.total)} of {shown(seen.of)} points{which}{caveat}"


def why_no_points(score: SubmissionScore) -> str:
    """Returns a sentence that explains a score of 0 by quoting the commonest verdict.

    Returns "" if some test earned points, or if no run failed.
    """
    failures = [failure for test in score.tests for failure in test.failed]
    if score.earned or not failures:
        return ""
    # A harmless run that costs less than other failures is not the reason for the 0, however often it occurs.
    costly = [run for test in score.tests for run in test.failed if not (run.is_only_risk and test.tally)]
    if 0 < len(costly) < len(failures):
        return f"No test has earned points. The most common failure at full cost: {kinds(costly)[0].verdict}"
    found = kinds(failures)
    which = "The runs failed like this" if len(found) == 1 else "The most common failure"
    return f"No test has earned points. {which}: {found[0].verdict}"


def more_kinds(rest: Sequence[SimilarFailures]) -> str:
    """Returns a text such as `2 more kinds of failure in 5 runs`, for the kinds that are not described."""
    runs = sum(len(kind.failures) for kind in rest)
    more = "1 more kind" if len(rest) == 1 else f"{len(rest)} more kinds"
    return f"{more} of failure in {runs} {'run' if runs == 1 else 'runs'}"


def exception_sentences(score: SubmissionScore) -> Iterator[str]:
    """Yields sentences that explain late deductions, the slip days left, and points that the instructor changed."""
    for late in score.lateness:
        what = "" if len(late.parts) == len(score.parts) else f"{', '.join(late.parts)}: "
        taken = f"{shown(late.deduction)} of {shown(late.earned)} points are deducted"
        yield f"{what}{days_sentence(late.days, late.extension, late.slip_days)}: {taken}"
    if score.slip_days_left is not None:
        yield f"slip days left: {score.slip_days_left}"
    for part in score.parts:
        allowed, done = part.allowed, []
        if allowed.points is not None:
            done.append(f"set the points to {shown(allowed.points)}")
        if allowed.adjustment:
            done.append(f"adjusted the points by {signed(allowed.adjustment)}")
        if done:
            yield f"{part.part}: the instructor {' and '.join(done)}: {'; '.join(allowed.reasons)}"


def grade_sentences(score: SubmissionScore) -> Iterator[str]:
    """Yields a sentence for each grade that was scaled or capped, such as `2A: 18 of 20 points are 9 of 10 in …`."""
    for grade in score.grades:
        most = grade.scale.most(grade.of)
        if grade.is_cut or most != grade.of:
            points = f"{shown(grade.total)} of {shown(grade.of)} points"
            cut = ", its maximum" if grade.is_cut else ""
            parts = ", ".join(grade.scale.parts)
            yield f"{parts}: {points} are entered as {shown(grade.value)} of {shown(most)} in the gradebook{cut}"


def days_sentence(days: float, extension: float, slip_days: int) -> str:
    """Returns a text such as `3.5 days late, less an extension of 2 days and 1 slip day`."""
    less = [f"an extension of {shown_days(extension)}"] if extension else []
    less += [f"{slip_days} slip {'day' if slip_days == 1 else 'days'}"] if slip_days else []
    return f"{shown_days(days)} late{', less ' if less else ''}{' and '.join(less)}"


def signed(points: Decimal) -> str:
    return f"{'+' if points > 0 else ''}{shown(points)}" if points else ""


def pending_sentence(score: SubmissionScore) -> str:
    low, high = score.bounds
    count = len(score.unresolved)
    tests = "1 test is unresolved" if count == 1 else f"{count} tests are unresolved"
    whose = "its points are" if count == 1 else "their points are"
    bounds = f"{shown(low)} to {shown(high)}" if low < high else shown(low)
    return f"{tests}, since some runs are missing, and {whose} pending: the total will be {bounds} points"


def as_bytes(data: object) -> bytes:
    return (json.dumps(data, indent=2, ensure_ascii=True, allow_nan=False) + "\n").encode("ascii")


def _is_hidden_at_first(test: TestScore) -> bool:
    return test.rule.visibility in _NOT_YET_SEEN


def _is_passed(test: TestScore) -> bool:
    if test.of:
        return test.has_full_points
    return bool(test.passed) and not test.failed  # a test that is worth nothing has full points even if it fails


def _test_json(
    test: TestScore, number: str, reports: Mapping[Job, bytes], visible: Sequence[TestScore]
) -> dict[str, Any]:
    rule = test.rule
    data: dict[str, Any] = {}
    if test.points is not None:
        data["score"] = float(test.points)
    data["max_score"] = float(test.of)
    if not test.unresolved:
        data["status"] = "passed" if _is_passed(test) else "failed"
    tags = [rule.part, *(["flaky"] if test.flaky else []), *(["unresolved"] if test.unresolved else [])]
    return {
        **data,
        "name": f"{rule.part} {rule.test}",
        "name_format": "text",
        "number": number,
        "output": "\n".join(_output(test, reports, visible)),
        "output_format": "text",
        "tags": tags,
        "visibility": rule.visibility,
        "extra_data": {
            "runs": rule.runs,
            "passes": len(test.passed),
            "counted": test.counted,
            "interval": None if test.interval is None else [round(bound, 4) for bound in test.interval],
            "flaky": test.flaky,
            "points_between": [float(test.lowest), float(test.highest)],
            "failing_seeds": [failure.job.seed for failure in test.failed],
        },
    }


def _output(test: TestScore, reports: Mapping[Job, bytes], visible: Sequence[TestScore]) -> Iterator[str]:
    yield test.sentence
    if test.failed:
        yield f"it {test.rule.condition}"
    if test.account:
        yield test.account
    found = kinds_of(test)
    for kind in found[:MOST_KINDS]:
        yield ""
        yield f"{kind.runs}: {kind.verdict}"
        if cost := test.cost_of(kind.failures[0]):
            yield plain(cost)
        command = kind.failures[0].replay_command()
        yield NO_REPLAY if test.rule.is_secret else f"replay: {command}"
        recorded = recorded_like(kind.failures[0], visible)
        if recorded is not None and recorded.job.test != test.rule.test:
            yield f"the report of {recorded.job.test} shows your code for this kind of failure"
    if len(found) > MOST_KINDS:
        yield f"\nand {more_kinds(found[MOST_KINDS:])}"
    if with_reports := [failure for failure in test.failed if failure.job in reports]:
        job = max(with_reports, key=lambda failure: failure.is_recorded).job
        text, whole = plain_lines(reports[job], MOST_QUOTED)
        yield f"\nreport of seed {job.seed}:\n\n{text.rstrip()}"
        if not whole:
            yield "…"
