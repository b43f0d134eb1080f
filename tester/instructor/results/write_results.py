"""Writes the results of a grading, for people and for programs.

    Store, Rules --write--> OUT/index.html, class.csv, class.xlsx, class.json, students.csv
                             OUT/results-json/<name>.json, similar-code/<pair>.html
                             OUT/submissions/<name>/report.html, failures/<test>-seed-<n>/…

A folder in submissions/ is handed to its student, so it has nothing about hidden tests.

The same outcomes always give the same bytes: no file contains a date, a duration, or anything about the machine.

`failures/` has the first two failing runs of each test. If several tests always fail in the same way, only the first
test's runs are included.
"""

from __future__ import annotations

import csv
import hashlib
import io
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

import msgspec

from labrpc.errors import HarnessError, UsageError
from tester.course.grading.grades_database import Store
from tester.course.grading.jobs_and_outcomes import Job
from tester.course.grading.scores import SubmissionScore
from tester.course.settings.course_rules import Rules
from tester.instructor.results.class_page import REPORT, class_page
from tester.instructor.results.class_table import class_csv, class_json, class_workbook, grade_cells
from tester.instructor.results.results_folder import ResultsWriter, is_ours
from tester.instructor.results.results_json import as_bytes, refusal_json, submission_json
from tester.instructor.results.shared_code_page import shared_code_pages
from tester.instructor.results.similar_failures import failing_alike
from tester.instructor.results.student_page import failure_folder, refusal_page, student_page
from tester.instructor.roster.findings import Findings
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.roster.standings import Points, derive, missing_students
from tester.instructor.similar.similar_code import FlaggedPairs, flagged_pairs
from tester.instructor.spreadsheets.safe_text import cell

_WRITTEN = ("class.csv", "class.xlsx", "class.json", "index.html", "submissions", "results-json")
_ROSTER = "students.csv"
_SHOWN = "result files"
"""The name of the stored `_fingerprint` of the files that were last written."""
_ARTEFACT = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}")


def check_place(out: Path) -> None:
    """Checks before a grading, which may take hours, that its results can be written into `out`.

    Raises:
        UsageError: `out` has files that are named like results, but were not written by a grading.
    """
    there = [name for name in _WRITTEN if (out / name).exists()]
    if there and not is_ours(out):
        raise UsageError(
            f"{out} holds {', '.join(there)}, which `tester grade` did not write; name another folder with --out"
        )


def write(
    store: Store,
    rules: Rules,
    out: Path,
    on_kept: Callable[[Path, Path], object] = lambda file, copy: None,
    *,
    settle: bool = False,
    similar: FlaggedPairs | None = None,
    findings: Findings | None = None,
) -> Points:
    """Writes all results below `out`, and removes outdated ones; returns the points.

    Args:
        on_kept: is called as `on_kept(file, backup)` for each file that somebody has edited, before it is overwritten.
        settle: whether nobody will make the missing runs, so that each test is scored by its finished runs.
        similar: the result of `flagged_pairs`, if the caller has it already.
        findings: what the course's lists leave open.

    Raises:
        UsageError: `out` cannot be written.
    """
    records = SemesterRecords.load(store)
    points = derive(records, rules, store.outcomes, findings)
    if settle:
        points.scores = {key: score.settled() for key, score in points.scores.items()}
    scores, refusals = list(points.scores.values()), points.refusals
    of = sum(map(rules.points_of, rules.parts), Decimal(0))
    refused_parts = {work.name: tuple(own) for own in points.refused.values() for work in own.values()}
    similar = similar or flagged_pairs(store)
    paths_by_student = {}
    with ResultsWriter(out, on_kept) as tree:
        for key, score in points.scores.items():
            elsewhere = points.elsewhere.get(key, ())
            refused = refused_parts.get(score.name, ())
            paths_by_student[score.name] = _write_submission(tree, score, store, rules.name, refused, elsewhere)
        for refusal in refusals:
            folder = f"submissions/{refusal.name}"
            tree.write(f"results-json/{refusal.name}.json", as_bytes(refusal_json(refusal, of)))
            tree.write(
                f"{folder}/{REPORT}", refusal_page(replace(refusal, parts=refused_parts[refusal.name]), rules.name)
            )
        tree.write("class.csv", class_csv(scores, refusals, rules.tests))
        workbook = class_workbook(scores, refusals, rules.tests)
        if workbook is not None:
            tree.write("class.xlsx", workbook)
        tree.write("class.json", as_bytes(class_json(scores, refusals, rules.name, rules.tests)))
        missing = missing_students(records, points)
        tree.write("index.html", class_page(scores, refusals, rules.name, missing, similar, paths_by_student))
        for path, page in shared_code_pages(similar):
            tree.write(path, page)
        tree.write(_ROSTER, roster_csv(records, points))
    store.set_fact(_SHOWN, _fingerprint(records, rules, points))
    return points


def is_shown(store: Store, records: SemesterRecords, rules: Rules, points: Points) -> bool:
    """Whether the result files, apart from students.csv, already show `points`."""
    return store.fact(_SHOWN) == _fingerprint(records, rules, points)


def write_roster(records: SemesterRecords, points: Points, out: Path, on_kept: Callable[[Path, Path], object]) -> None:
    """Like `write`, but writes only students.csv."""
    with ResultsWriter(out, on_kept) as tree:
        tree.write(_ROSTER, roster_csv(records, points))
        tree.keep_others()


def _fingerprint(records: SemesterRecords, rules: Rules, points: Points) -> str:
    """Returns a hash of all that the result files show, except the runs, which only `tester grade` changes."""
    rows = [
        (score.name, score.original, score.is_trial, score.is_partial, score.refused, grade_cells(score))
        for score in points.scores.values()
    ]
    parts = [
        (part.submission.digest, part.submission.days_late, part.submission.arrival.is_draft, part.allowed, part.doubts)
        for score in points.scores.values()
        for part in score.parts
    ]
    times = [(part.deadline, part.submitted_at, part.team) for score in points.scores.values() for part in score.parts]
    refusals = [(refusal.name, refusal.original, refusal.reason) for refusal in points.refusals]
    of_parts = rules.as_json() | {"late": None}  # that key is only the default for parts that are not graded yet
    shown = of_parts, rows, parts, times, refusals, missing_students(records, points)
    return hashlib.sha256(ascii(msgspec.to_builtins(shown, order="deterministic")).encode()).hexdigest()


def report_files(score: SubmissionScore, store: Store, course: str, refused_parts: Sequence[str]) -> dict[str, bytes]:
    """Returns the report on `score` as {path: content}: report.html, and the files in failures/ that it links to."""
    return _report_files(score, _artefacts(score, store), course, refused_parts)


def _write_submission(
    tree: ResultsWriter,
    score: SubmissionScore,
    store: Store,
    course: str,
    refused_parts: Sequence[str],
    elsewhere: Collection[str],
) -> set[str]:
    """Writes a student's results, and returns the paths in the student's folder.

    The report leaves out the parts `elsewhere`, which another report covers.
    """
    artefacts = _artefacts(score, store)
    own = replace(score, parts=tuple(part for part in score.parts if part.is_graded or part.part not in elsewhere))
    files = _report_files(own, artefacts, course, refused_parts)
    reports = {job: saved["report.txt"] for job, saved in artefacts.items() if "report.txt" in saved}
    tree.write(f"results-json/{score.name}.json", as_bytes(submission_json(score, reports)))
    for path, content in files.items():
        tree.write(f"submissions/{score.name}/{path}", content)
    return set(files)


def _artefacts(score: SubmissionScore, store: Store) -> dict[Job, dict[str, bytes]]:
    jobs = (failure.job for test, *_ in failing_alike(score.without({"hidden"}).tests) for failure in test.failed)
    return {job: files for job in jobs if (files := store.artefacts(job))}


def _report_files(
    score: SubmissionScore, artefacts: Mapping[Job, Mapping[str, bytes]], course: str, refused_parts: Sequence[str]
) -> dict[str, bytes]:
    found = {REPORT: student_page(score, course, artefacts, refused_parts)}
    for job, files in artefacts.items():
        for name, content in sorted(files.items()):
            if not _ARTEFACT.fullmatch(name):
                raise HarnessError(f"{name!r} is not a valid name for a file of {job.test}, seed {job.seed}")
            found[f"failures/{failure_folder(job)}/{name}"] = content
    return found


def roster_csv(records: SemesterRecords, points: Points) -> bytes:
    """Returns CSV with a row for each student, including those who handed in nothing."""
    teams = {part: team_of for part in points.standings if (team_of := records.roster.teams_in(part))}
    missing = missing_students(records, points)
    lines = [["student", "key", "names", "addresses and IDs", "no submission", *(f"team in {p}" for p in teams)]]
    for key, title in sorted(records.roster.titles().items(), key=lambda item: item[1]):
        if not (student := records.roster.students[key]).is_team:
            lists = student.names, {value for _, value in student.ids}, missing.get(title, ())
            in_teams = (team_of[key].name if key in team_of else "" for team_of in teams.values())
            lines.append([title, key, *(" / ".join(sorted(values)) for values in lists), *in_teams])
    out = io.StringIO()
    csv.writer(out, lineterminator="\n").writerows(map(cell, line) for line in lines)
    return out.getvalue().encode("utf-8-sig")
