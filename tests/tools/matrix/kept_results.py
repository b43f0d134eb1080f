"""Caches the results of runs on disk, so that the runs need not be repeated. Each result is a line of JSON:

    .raftlab/mutants/runs.jsonl     {"solution": "double-vote", "schedule": "mix", "key": "…", "test": …, "seed": 2, …}

The "key" consists of hashes of the judge, the solution and the test's file. A line is ignored if its key differs from
that of the current code, or if the line is incomplete because the writing process was killed.
"""

from __future__ import annotations

import json
import threading
from collections.abc import Collection, Mapping
from pathlib import Path

import msgspec

from labrpc.storage.files import replacing
from tester.engine.result import Result


class StoredRun(Result, frozen=True):
    """The result of running one test under one seed."""

    test: str
    seed: int


Subject = tuple[str, str]
"""What is being tested, as (solution name, schedule). Results are stored separately for each subject."""

Known = Mapping[tuple[str, int], StoredRun]
"""The known results of one subject, by (test, seed)."""


class Results:
    """A cache of run results that is stored in `file`.

    Args:
        keys: for each subject, a hash of the current solution and judge. Results with another hash are dropped.
        tests: for each test, a hash of its current file. Results with another hash are dropped too.
        fresh: the subjects whose runs must be repeated. `known` returns an old result until a new one replaces it.
    """

    def __init__(
        self,
        file: Path,
        keys: Mapping[Subject, str],
        *,
        tests: Mapping[str, str] | None = None,
        fresh: Collection[Subject] = (),
    ) -> None:
        self._file = file
        self.keys = keys
        self.tests = tests or {}
        self._lock = threading.Lock()
        self._known: dict[Subject, dict[tuple[str, int], StoredRun]] = {subject: {} for subject in keys}
        lines = file.read_text(encoding="utf-8").splitlines() if file.exists() else []
        kept = [line for line in lines if self._load_line(line)]
        self._repeated: dict[Subject, dict[tuple[str, int], StoredRun]] = {subject: {} for subject in fresh}
        file.parent.mkdir(parents=True, exist_ok=True)
        with replacing(file) as written:
            written.write_text("".join(f"{line}\n" for line in kept), encoding="utf-8")

    def _load_line(self, line: str) -> bool:
        """Loads the result in `line` if it is current. Returns False if the line is outdated or damaged."""
        try:
            data = json.loads(line)
            subject, key = (data.pop("solution"), data.pop("schedule")), data.pop("key")
            trial = msgspec.convert(data, StoredRun)
        except ValueError, TypeError, KeyError, AttributeError, msgspec.ValidationError:
            return False
        if subject in self.keys:
            if key != self._key(subject, trial):
                return False
            self._known[subject][trial.test, trial.seed] = trial
        return True

    def _key(self, subject: Subject, trial: StoredRun) -> str:
        return self.keys[subject] + self.tests.get(trial.test, "")

    def known(self, subject: Subject) -> Known:
        """Returns all results of `subject`. For a `fresh` subject, this includes old results."""
        with self._lock:
            return dict(self._known[subject])

    def done(self, subject: Subject) -> Known:
        """Returns the results of `subject` that need not be repeated. For a `fresh` subject, only new results count."""
        with self._lock:
            return dict(self._repeated.get(subject, self._known[subject]))

    def add(self, subject: Subject, trial: StoredRun) -> None:
        """Adds a result, and appends it to `file`. Any thread may call this."""
        solution, schedule = subject
        line = json.dumps(
            {"solution": solution, "schedule": schedule, "key": self._key(subject, trial), **msgspec.to_builtins(trial)}
        )
        with self._lock:
            for runs in (self._known[subject], self._repeated.get(subject, {})):
                runs[trial.test, trial.seed] = trial
            with self._file.open("a", encoding="utf-8") as file:
                file.write(line + "\n")
