"""Remembers the runs that have passed, so that they are not made again while nothing that decides them has changed.

    the tests, the harness, Python, the sandbox, the files that the test can import, the seed --> key --> the result

Whoever can write the file can forge a pass. So it lies in the user's own cache or in a grading's folder of results, and
never in a submission. A file that is damaged or cannot be written only costs time.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import sqlite3
from collections.abc import Iterable, Sequence
from pathlib import Path

import msgspec

from labrpc.compiler.disk_cache import cache_folder
from tester.course.grading.grades_database import Store
from tester.course.grading.jobs_and_outcomes import Job, Outcome
from tester.course.submission.deciding_files import digests_by_part, stays_in_its_part
from tester.course.submission.given_files import as_run
from tester.course.submission.read_submission import in_child
from tester.engine.graded import graded_test
from tester.engine.result import Result
from tester.engine.status import Status

FILE = "passed-runs.sqlite"
"""The file's name in a grading's folder of results."""


def file_for(folder: Path) -> Path | None:
    """Returns the file for the checks of `folder`, or None if the user has no cache."""
    cache, name = cache_folder(), hashlib.sha256(bytes(folder.resolve())).hexdigest()[:24]
    return None if cache is None else cache / f"passed-{name}.sqlite"


class PassedRuns:
    """The passes in `file`, for the jobs of `store`. Close it after use.

    Args:
        file: None remembers nothing.
        most: how many passes stay in the file, the newest first; None keeps all.
    """

    def __init__(self, file: Path | None, store: Store, *, most: int | None = None) -> None:
        self._store, self._most, self._suite = store, most, store.suite
        self._file, self._db = file, None if file is None else _open(file)
        self._stays_in_its_part = functools.cache(lambda name: stays_in_its_part(graded_test(name)))
        self._digests: dict[str, dict[str, str]] = {}
        self._added: list[Job] = []
        self._may_add = True

    def reuse(self, jobs: Sequence[Job], *, wall_limit_s: float, may_be_unconfined: bool = False) -> int:
        """Stores the outcome of each of `jobs` that has passed before. Returns their number.

        Args:
            may_be_unconfined: whether a pass outside the sandbox counts, once the test's first run has passed in it.
        """
        count, trusted = 0, set[tuple[str, str]]()
        with self._store.transaction():
            for job in sorted(jobs):
                result = self._find(job)
                if result is None or result.wall_s > wall_limit_s:
                    continue
                if result.is_unconfined and (job.digest, job.test) not in trusted:
                    continue
                if may_be_unconfined and job.run == 0:
                    trusted.add((job.digest, job.test))
                self._store.add(Outcome(job, Status.PASSED, **msgspec.structs.asdict(result)))
                count += 1
        return count

    def add(self, outcome: Outcome) -> None:
        """Remembers `outcome` if it is a pass, and otherwise forgets any earlier pass of its job."""
        if outcome.status is not Status.PASSED or not self._may_add:
            self.forget([outcome.job])
            return
        result = Result(**{name: getattr(outcome, name) for name in Result.__struct_fields__})
        self._execute("REPLACE INTO passed VALUES (?, ?)", outcome.job, msgspec.msgpack.encode(result))
        self._added.append(outcome.job)

    def prevent_reuse(self) -> None:
        """Forgets the passes that this object has added, and remembers no further passes."""
        self._may_add = False
        self.forget(self._added)

    def forget(self, jobs: Iterable[Job]) -> None:
        for job in jobs:
            self._execute("DELETE FROM passed WHERE key = ?", job)

    def close(self) -> None:
        if self._db is not None:
            with contextlib.closing(self._db), contextlib.suppress(sqlite3.Error):
                if self._most is not None:
                    self._db.execute(
                        "DELETE FROM passed WHERE rowid <= (SELECT max(rowid) FROM passed) - ?", [self._most]
                    )

    def _find(self, job: Job) -> Result | None:
        for (data,) in self._execute("SELECT result FROM passed WHERE key = ?", job):
            with contextlib.suppress(msgspec.DecodeError, TypeError):
                return msgspec.msgpack.decode(data, type=Result)
        return None

    def _execute(self, statement: str, job: Job, *more: bytes) -> list[tuple[bytes]]:
        if self._db is not None:
            try:
                return self._db.execute(statement, (self._key(job), *more)).fetchall()
            except sqlite3.OperationalError:  # it is locked, or cannot be written
                pass
            except sqlite3.DatabaseError:
                self._replace_file()
        return []

    def _replace_file(self) -> None:
        """Starts again with an empty file. Damage that lies deep in a file does not show when the file is opened."""
        assert self._db is not None
        assert self._file is not None
        self._db.close()
        self._db = None
        with contextlib.suppress(OSError):
            self._file.unlink()
            self._db = _open(self._file)

    def _key(self, job: Job) -> bytes:
        if job.digest not in self._digests:  # parsing a submission may take any time and memory
            files = as_run(self._store.files_of(job.digest))
            self._digests[job.digest] = in_child(functools.partial(digests_by_part, files))
        code = self._digests[job.digest][job.part] if self._stays_in_its_part(job.test) else job.digest
        return hashlib.sha256(repr((self._suite, code, job.test, job.seed)).encode()).digest()[:16]


def _open(file: Path) -> sqlite3.Connection | None:
    for _ in range(2):
        try:
            with contextlib.ExitStack() as closing:
                database = closing.enter_context(contextlib.closing(sqlite3.connect(file, isolation_level=None)))
                database.execute("PRAGMA synchronous = OFF")
                database.execute("CREATE TABLE IF NOT EXISTS passed (key BLOB PRIMARY KEY, result BLOB NOT NULL)")
                closing.pop_all()
                return database
        except sqlite3.OperationalError:  # it is locked, or cannot be written
            return None
        except sqlite3.DatabaseError:
            with contextlib.suppress(OSError):
                file.unlink()
    return None
