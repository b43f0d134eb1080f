"""Records which version of a part's tests each submission was graded with, and finds the results that are outdated."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

from labrpc.base.verdict import RULES, Verdict
from tester.base.text import some
from tester.course.runs.grades_database import Store
from tester.course.runs.scores import PartScore, SubmissionScore
from tester.course.update.content_hash import content_hash
from tester.engine.code_fingerprint import file_of_tests
from tester.engine.graded import all_tests
from tester.engine.risks import risk_of
from tester.engine.run_inputs import data_of_tests
from tester.instructor.lists.safe_text import plain
from tester.judge.old_verdicts import OLD

__all__ = ["outdated_results", "record_tests", "without_partial_credit"]

_FACT = "tests"
"""The name of the stored fact: {part: {a submission's digest: the version of the part's tests}}."""


def record_tests(store: Store, parts: Iterable[str], digests: Collection[str]) -> None:
    """Records that the submissions with these `digests` are graded with the current tests of `parts`."""
    versions = json.loads(store.fact(_FACT, "{}"))
    for part in parts:
        versions.setdefault(part, {}).update(dict.fromkeys(digests, _version(part)))
    store.set_fact(_FACT, json.dumps(versions))


def outdated_results(store: Store, parts: Collection[str], scores: Collection[SubmissionScore]) -> list[str]:
    """Returns a warning for each of `parts` whose tests have changed since some of the `scores` were earned.

    The course of these parts must be the current one. Releases up to 0.5.0 stored no version, so their tests never
    count as changed. The warnings of `without_partial_credit` are included.
    """
    versions, warnings = json.loads(store.fact(_FACT, "{}")), []
    for part in (part for part in parts if part in versions):
        now = [_version(part), _version_of_0_6(part)]
        works = ((score, scored.submission) for score in scores for scored in score.parts if scored.part == part)
        outdated = (score for score, work in works if versions[part].get(work.digest, now[0]) not in now)
        if names := [plain(score.original) for score in outdated]:
            warnings.append(
                f"the tests of {part}, or their data, have changed since the work of {some(names)} was graded, so "
                f"these points come from the old tests; to use the new tests, grade {part} again before you upload"
            )
    return [*warnings, *without_partial_credit(parts, scores)]


def without_partial_credit(parts: Iterable[str], scores: Collection[SubmissionScore]) -> list[str]:
    """Returns a warning for each of `parts` in which `risk_cost` cannot apply to a student's stored runs.

    Releases up to 0.6.0 did not find out whether a risk does harm, so their failed runs cost all points.
    """
    warnings = []
    for part in parts:
        of_part = ((score, scored) for score in scores for scored in score.parts if scored.part == part)
        if names := [plain(score.original) for score, scored in of_part if _may_lack_credit(scored)]:
            warnings.append(
                f"{part} was graded without partial credit for runs that break a rule but cause no wrong result, which "
                f"may cost {some(names)} points; to apply the setting `risk_cost`, grade {part} again before you upload"
            )
    return warnings


def _may_lack_credit(part: PartScore) -> bool:
    with_credit = [test for test in part.tests if test.rule.risk_cost < 1]
    return any(_is_unassessed_risk(run.verdict) for test in with_credit for run in test.failed)


def _is_unassessed_risk(verdict: Verdict | None) -> bool:
    if verdict is None or risk_of(verdict):
        return False
    if verdict.breaks(OLD) or verdict.rule not in RULES:  # nothing is known about the rule, so it may show a risk
        return True
    return RULES[verdict.rule].shows == "risk"


def _version(part: str) -> Sequence[str]:
    """Returns the hash of each file that has tests of `part`, and of each data file, which any part's test may read."""
    files = [*sorted(_test_files(part), key=lambda file: file.name), *(file for _, file in data_of_tests())]
    return [content_hash(file.name, file.read_bytes()) for file in files]


def _version_of_0_6(part: str) -> Sequence[str]:
    """Returns the version as 0.6.0 stored it, which depends on the layout and the line ends of the tests."""
    data = [hashlib.sha256(file.read_bytes()).hexdigest()[:32] for _, file in data_of_tests()]
    return sorted(map(file_of_tests, _test_files(part))) + data


def _test_files(part: str) -> set[Path]:
    return {test.path for test in all_tests() if test.part == part}
