"""Writes the results of a grading, for people and for programs.

    Store, Course --write--> OUT/index.html, class.csv, class.xlsx, class.json
                             OUT/submissions/<name>/results.json, report.html, failures/<test>-seed-<n>/…

The same outcomes always give the same bytes: no file contains a date, a duration, or anything about the machine.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

from labrpc.errors import HarnessError, UsageError
from tester.course.grade.allowances import with_slip_days
from tester.course.grade.course_rules import Course
from tester.course.grade.current_score import score
from tester.course.grade.grades_database import Store
from tester.course.grade.jobs_and_outcomes import Job, Refusal, Submission
from tester.course.grade.scores import SubmissionScore, score_submission
from tester.instructor.grading.class_page import REPORT, class_page
from tester.instructor.grading.class_table import class_csv, class_json, class_workbook
from tester.instructor.grading.results_folder import ResultsWriter, is_ours
from tester.instructor.grading.results_json import as_bytes, refusal_json, submission_json
from tester.instructor.grading.similar_failures import failing_alike
from tester.instructor.grading.student_page import failure_folder, refusal_page, student_page

__all__ = ["check_place", "parts_without_points", "scores_of", "write"]

_WRITTEN = ("class.csv", "class.xlsx", "class.json", "index.html", "submissions")
_ARTEFACT = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}")


def check_place(out: Path) -> None:
    """Checks before a grading, which may take hours, that its results can be written into `out`.

    Raises:
        UsageError: `out` contains files with the names of results that no grading has written.
    """
    there = [name for name in _WRITTEN if (out / name).exists()]
    if there and not is_ours(out):
        raise UsageError(
            f"{out} holds {', '.join(there)}, which no grading has written; name another folder with --out"
        )


def scores_of(store: Store, course: Course) -> tuple[list[SubmissionScore], list[Refusal]]:
    """The scores of all students, sorted by name, and the refusals of those for whom nothing was graded."""
    graded: dict[str, list[Submission]] = {}
    for submission in store.submissions():
        graded.setdefault(submission.name, []).append(submission)
    refused: dict[str, list[Refusal]] = {}
    for refusal in store.refusals():
        left = parts_without_points(refusal, store)
        if left != refusal.parts:  # the student has points, also if nothing else was handed in
            graded.setdefault(
                refusal.name, [Submission(refusal.name, "", {}, original=refusal.original, handed_in=refusal.handed_in)]
            )
        if left or not refusal.parts:
            refused.setdefault(refusal.name, []).append(replace(refusal, parts=left))
    scores = [_score_of_all(graded[name], refused.get(name, ()), store, course) for name in sorted(graded)]
    refusals = [
        replace(its[0], reason="; ".join(each.reason for each in its))
        for name, its in sorted(refused.items())
        if name not in graded
    ]
    return scores, refusals


def parts_without_points(refusal: Refusal, store: Store) -> tuple[str, ...]:
    """The parts of a refused submission, except those whose points the instructor has set."""
    allowed = store.exceptions.get(refusal.name, {})
    return tuple(part for part in refusal.parts if part not in allowed or allowed[part].points is None)


def write(
    store: Store, course: Course, out: Path, on_kept: Callable[[Path, Path], object] = lambda file, copy: None
) -> list[SubmissionScore]:
    """Writes all results below `out`, and removes outdated ones; returns the scores, sorted by name.

    Args:
        on_kept: see `ResultsWriter`.

    Raises:
        UsageError: `out` cannot be written.
    """
    scores, refusals = scores_of(store, course)
    of = sum(map(course.points_of, course.parts), Decimal(0))
    with ResultsWriter(out, on_kept) as tree:
        for each in scores:
            _write_submission(tree, each, store, course.name)
        for refusal in refusals:
            folder = f"submissions/{refusal.name}"
            tree.write(f"{folder}/results.json", as_bytes(refusal_json(refusal, of)))
            tree.write(f"{folder}/{REPORT}", refusal_page(refusal, course.name))
        tree.write("class.csv", class_csv(scores, refusals, course.tests))
        workbook = class_workbook(scores, refusals, course.tests)
        if workbook is not None:
            tree.write("class.xlsx", workbook)
        tree.write("class.json", as_bytes(class_json(scores, refusals, course.name, course.tests)))
        tree.write("index.html", class_page(scores, refusals, course.name))
    return scores


def _score_of_all(
    submissions: Sequence[Submission], refusals: Sequence[Refusal], store: Store, course: Course
) -> SubmissionScore:
    """The score of all submissions with one name. Each part is scored by the submission that is graded for it."""
    scored = [part for each in submissions if each.digest for part in score(each, store, course, each.parts).parts]
    parts = {part.part: part for part in scored}
    nothing = replace(submissions[0], digest="", files={}, left_out=(), notes=(), days_late=0.0)
    for part in course.parts:
        if part not in parts:
            is_refused = any(each.name == nothing.name and part in each.parts for each in store.refusals())
            why = "it was refused" if is_refused else "nothing was handed in"
            [parts[part]] = score_submission(nothing, course.of_part(part), (), absent={part: why}).parts
    refused = "; ".join(f"{', '.join(refusal.parts)}: {refusal.reason}" for refusal in refusals)
    allowed, left = with_slip_days(store.exceptions.get(nothing.name, {}), submissions, course)
    for part in allowed.keys() & parts.keys():
        parts[part] = replace(parts[part], allowed=allowed[part])
    return SubmissionScore(tuple(parts[part] for part in course.parts), refused, left)


def _write_submission(tree: ResultsWriter, score: SubmissionScore, store: Store, course: str) -> None:
    folder = f"submissions/{score.name}"
    artefacts: dict[Job, dict[str, bytes]] = {}
    for test, *_ in failing_alike(score.without({"hidden"}).tests):
        for failure in test.failed:
            files = store.artefacts(failure.job)
            if files:
                artefacts[failure.job] = files
    reports = {job: files["report.txt"] for job, files in artefacts.items() if "report.txt" in files}
    for job, files in artefacts.items():
        for name, content in sorted(files.items()):
            if not _ARTEFACT.fullmatch(name):
                raise HarnessError(f"{name!r} is not a valid name for a file of {job.test}, seed {job.seed}")
            tree.write(f"{folder}/failures/{failure_folder(job)}/{name}", content)
    tree.write(f"{folder}/results.json", as_bytes(submission_json(score, reports)))
    tree.write(f"{folder}/{REPORT}", student_page(score, course, artefacts))
