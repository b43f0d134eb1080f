"""Reads and writes the file of `tester false-alarms --record`, which lists the runs that have passed.

The file is small enough to commit, so other machines need not repeat these runs. It has an entry for each solution and
schedule:

    [{"solution": "batching", "schedule": "mix", "key": "…", "tests": ["…"], "passed": {"test_…": 100}}]

    key           hashes of the judge and the solution. If either has changed, the entry is outdated.
    tests         hashes of the test files. If a file has changed, the runs of its tests are outdated.
    passed        100 means that the test has passed under all seeds from 1 to 100.
    failed        optional: [{"test": …, "seed": …, "verdict": …, "details": {"rule": …}}]. Failures are recorded so
                  that a page made from this file cannot hide them.
    carried_over  optional: {"test_…": 60} means that seeds 1 to 60 passed under an earlier version of the judge.
                  Someone has declared with --carry-over that the judge has only become more lenient since.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from itertools import count
from pathlib import Path

import msgspec

from labrpc.base.verdict import Verdict
from labrpc.storage.files import replacing
from tester.base.stored_files import load
from tester.instructor.matrix.kept_results import Known, Results, StoredRun, Subject
from tester.instructor.matrix.planned_runs import is_same_solution
from tester.judge.old_verdicts import read_old_verdict

__all__ = ["read", "write"]


class _Failed(msgspec.Struct):
    test: str
    seed: int
    verdict: str
    details: Verdict | None = None


class _Entry(msgspec.Struct, kw_only=True, omit_defaults=True):
    solution: str
    schedule: str
    key: str
    tests: list[str] = []
    passed: dict[str, int]
    carried_over: dict[str, int] = {}
    failed: list[_Failed] = []


def read(file: Path, keys: Mapping[Subject, str], results: Results, *, carry_over: bool = False) -> int:
    """Adds the runs in `file` to `results`, unless they are outdated. The file need not exist.

    Args:
        keys: the current cache key of each (solution, schedule) to read. Other entries are ignored.
        carry_over: whether to accept runs that passed under an earlier version of the judge. Failed runs are never
            carried over.

    Returns:
        The number of outdated runs in the entries that were read. `write` will drop these runs.

    Raises:
        UsageError: the file is not a record of passed runs.
    """
    outdated = 0
    for subject, entry in _entries(file).items():
        if subject not in keys:
            continue
        if entry.key == keys[subject]:
            runs = [
                StoredRun(failure.test, failure.seed, verdict=failure.details or read_old_verdict(failure.verdict))
                for failure in entry.failed
            ]
            runs += _trials(entry.passed, carried_over=entry.carried_over)
        elif carry_over and is_same_solution(entry.key, keys[subject]):
            runs = list(_trials(entry.passed, carried_over=entry.passed))
        else:
            runs = []
        current = [run for run in runs if results.tests.get(run.test, "") in entry.tests]
        results.assume(subject, current)
        outdated += sum(entry.passed.values()) + len(entry.failed) - len(current)
    return outdated


def write(file: Path, keys: Mapping[Subject, str], results: Results) -> None:
    """Writes an entry to `file` for each (solution, schedule) in `keys`. The file's other entries are kept."""
    entries = {subject: entry for subject, entry in _entries(file).items() if subject not in keys}
    for subject, key in keys.items():
        known = results.known(subject)
        passed = _passed(known)
        failed = [_Failed(*pair, run.verdict.text, run.verdict) for pair, run in sorted(known.items()) if run.verdict]
        if passed or failed:
            entries[subject] = _Entry(
                solution=subject[0],
                schedule=subject[1],
                key=key,
                tests=sorted({results.tests.get(test, "") for test in (*passed, *(run.test for run in failed))}),
                passed=passed,
                carried_over={test: seed for (test, seed), trial in sorted(known.items()) if trial.carried_over},
                failed=failed,
            )
    with replacing(file) as written:
        written.write_text(json.dumps(msgspec.to_builtins(list(entries.values())), indent=1) + "\n", encoding="utf-8")


def _entries(file: Path) -> dict[Subject, _Entry]:
    remedy = "it is not a record of passed runs: remove it to begin a new one"
    entries = load(file, list[_Entry], remedy=remedy) if file.exists() else []
    return {(entry.solution, entry.schedule): entry for entry in entries}


def _trials(passed: Mapping[str, int], *, carried_over: Mapping[str, int]) -> Iterator[StoredRun]:
    for test, seeds in passed.items():
        for seed in range(1, seeds + 1):
            yield StoredRun(test, seed, carried_over=seed <= carried_over.get(test, 0))


def _passed(known: Known) -> dict[str, int]:
    """Returns, for each test, the highest n such that the test has passed under all seeds from 1 to n."""
    passed = {}
    for test in sorted({test for test, _ in known}):
        trials = (known.get((test, seed)) for seed in count(1))
        seeds = next(n for n, trial in enumerate(trials) if trial is None or trial.verdict or trial.skipped)
        if seeds:
            passed[test] = seeds
    return passed
