"""Reads and writes a record of passed runs that is small enough to commit, so that other machines need not repeat them.

    [{"solution": "batching", "schedule": "mix", "key": "…", "tests": ["…"], "passed": {"test_…": 100}}]

The number means that the test has passed under all seeds from 1 to it. An entry counts only if its key is current, and
a test only if the current key of its file is among "tests". If runs have failed, the entry also has
"failed": [{"test": …, "seed": …, "verdict": …}]. So a page that is made from the record cannot hide a known failure.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from itertools import count
from pathlib import Path
from typing import Any

from labrpc.errors import UsageError
from tester.instructor.matrix.kept_results import Known, Results, Subject, Trial

__all__ = ["read", "write"]


def read(file: Path, keys: Mapping[Subject, str], results: Results) -> None:
    """Adds the runs in `file` that count to `results`. The file need not exist.

    Raises:
        UsageError: the file is not a record of passed runs.
    """
    for subject, entry in _entries(file).items():
        if entry["key"] == keys.get(subject):
            passed = (Trial(test, seed) for test, seeds in entry["passed"].items() for seed in range(1, seeds + 1))
            failed = (Trial(run["test"], run["seed"], run["verdict"]) for run in entry.get("failed", ()))
            current = entry.get("tests", ())
            results.assume(subject, (run for run in (*failed, *passed) if results.tests.get(run.test, "") in current))


def write(file: Path, keys: Mapping[Subject, str], results: Results) -> None:
    """Records in `file` the runs of the subjects in `keys`; its entries for other subjects stay."""
    entries = {subject: entry for subject, entry in _entries(file).items() if subject not in keys}
    for subject, key in keys.items():
        known = results.known(subject)
        passed = _passed(known)
        failed = [trial for _, trial in sorted(known.items()) if trial.verdict]
        if passed or failed:
            solution, schedule = subject
            tests = sorted({results.tests.get(test, "") for test in (*passed, *(trial.test for trial in failed))})
            entries[subject] = {
                "solution": solution,
                "schedule": schedule,
                "key": key,
                "tests": tests,
                "passed": passed,
            }
            if failed:
                entries[subject]["failed"] = [
                    {"test": trial.test, "seed": trial.seed, "verdict": trial.verdict} for trial in failed
                ]
    written = file.with_suffix(".new")
    written.write_text(json.dumps(list(entries.values()), indent=1) + "\n", encoding="utf-8")
    written.replace(file)


def _entries(file: Path) -> dict[Subject, dict[str, Any]]:
    if not file.exists():
        return {}
    try:
        entries = json.loads(file.read_text(encoding="utf-8"))
        for entry in entries:
            if not isinstance(entry["key"], str) or not all(type(seeds) is int for seeds in entry["passed"].values()):
                raise TypeError
            if not isinstance(entry.get("tests", []), list):
                raise TypeError
            for run in entry.get("failed", ()):
                if (type(run["test"]), type(run["seed"]), type(run["verdict"])) != (str, int, str):
                    raise TypeError
        return {(entry["solution"], entry["schedule"]): entry for entry in entries}
    except (ValueError, TypeError, KeyError, AttributeError, OSError):
        raise UsageError(f"{file} is not a record of passed runs; remove it to begin a new one") from None


def _passed(known: Known) -> dict[str, int]:
    """test -> the last seed such that the test has passed under this seed and all lower ones."""
    passed = {}
    for test in sorted({test for test, _ in known}):
        trials = (known.get((test, seed)) for seed in count(1))
        seeds = next(n for n, trial in enumerate(trials) if trial is None or trial.verdict or trial.skipped)
        if seeds:
            passed[test] = seeds
    return passed
