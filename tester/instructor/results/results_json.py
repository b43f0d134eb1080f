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
from tester.course.settings.point_rules import VISIBILITIES
from tester.course.submission.submission import Refusal
from tester.instructor.results.recorded_runs import recorded_like
from tester.instructor.results.score_sentences import (
    exception_sentences,
    hidden_sentence,
    pending_sentence,
    points_sentence,
    scale_sentence,
    withheld_sentence,
)
from tester.instructor.results.shown_score import ShownScore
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
    """Returns the content of results.json for a submission.

    A test whose points are pending has no score, and neither has a submission whose grade is withheld.

    Args:
        reports: maps each failing run to its report.txt. Each test quotes one of them, a recorded one if possible.
    """
    visible = score.without(_NOT_YET_SEEN)
    total = {} if score.is_withheld else {"score": float(score.total)}
    return {
        **total,
        **_COMMON,
        "output": "\n".join(_summary_lines(ShownScore(score, _NOT_YET_SEEN), visible)),
        "tests": [
            _test_json(test, f"{number}.{place}", reports, visible.tests)
            for number, part in enumerate(score.parts, 1)
            for place, test in enumerate(sorted(part.tests, key=_is_hidden_at_first), 1)
        ],
        "extra_data": {"raftlab": _extra_data(score)},
    }


def _summary_lines(seen: ShownScore, visible: SubmissionScore) -> list[str]:
    """Returns the text above the tests. `visible` has only the tests that the student may see already."""
    score = seen.score
    lines = [withheld_sentence(seen)] if score.is_withheld else []
    if seen.counted_parts:
        lines.append(points_sentence(seen))
    if seen.has_hidden_tests:
        lines.append(hidden_sentence(seen))
    if visible.shortfall:
        lines.append(visible.shortfall)
    elif score.shortfall:
        lines.append(_HIDDEN_SHORTFALL)
    if why := why_no_points(visible, has_hidden_tests=seen.has_hidden_tests):
        lines.append(why)
    lines += map(plain, loss_lines(visible))
    lines += exception_sentences(seen)
    lines += filter(None, map(scale_sentence, seen.grades()))
    if seen.pending:
        lines.append(pending_sentence(seen))
    if score.refused:
        lines.append(f"cannot be graded: {plain(score.refused)}")
    lines += map(plain, score.notes)
    for sentence, command in visible.warnings():
        lines += [plain(sentence), f"replay: {command}" if command else NO_REPLAY]
    return lines


def _extra_data(score: SubmissionScore) -> dict[str, Any]:
    data: dict[str, Any] = {
        "original": plain(score.original),
        "digests": {part.part: part.submission.digest for part in score.parts},
        "of": float(score.of),
        "earned": float(score.earned),
    }
    if not score.is_withheld:
        data |= _steps_to_total(score)
    data["final"] = score.is_final and not score.is_partial
    data["unresolved"] = [test.rule.test for test in score.unresolved]
    return data


def _steps_to_total(score: SubmissionScore) -> dict[str, Any]:
    data: dict[str, Any] = {"late": {"days": score.days_late, "deduction": float(score.deduction)}}
    if score.by_hand:
        data["by_hand"] = float(score.by_hand)
    if score.slip_days_left is not None:
        data["slip_days_left"] = score.slip_days_left
    data["total_between"] = [float(bound) for bound in score.bounds]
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


def why_no_points(score: SubmissionScore, *, has_hidden_tests: bool = False) -> str:
    """Returns a sentence that explains a score of 0 by quoting the commonest verdict.

    Returns "" if some test earned points, or if no run failed.

    Args:
        has_hidden_tests: whether there are other tests than those in `score`, which may have earned points.
    """
    failures = [failure for test in score.tests for failure in test.failed]
    if score.earned or not failures:
        return ""
    no_points = "No test that is shown has earned points" if has_hidden_tests else "No test has earned points"
    # A harmless run that costs less than other failures is not the reason for the 0, however often it occurs.
    costly = [run for test in score.tests for run in test.failed if not (run.is_only_risk and test.tally)]
    if 0 < len(costly) < len(failures):
        return f"{no_points}. The most common failure at full cost: {kinds(costly)[0].verdict}"
    found = kinds(failures)
    which = "The runs failed like this" if len(found) == 1 else "The most common failure"
    return f"{no_points}. {which}: {found[0].verdict}"


def more_kinds(rest: Sequence[SimilarFailures]) -> str:
    """Returns a text such as `2 more kinds of failure in 5 runs`, for the kinds that are not described."""
    runs = sum(len(kind.failures) for kind in rest)
    more = "1 more kind" if len(rest) == 1 else f"{len(rest)} more kinds"
    return f"{more} of failure in {runs} {'run' if runs == 1 else 'runs'}"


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
