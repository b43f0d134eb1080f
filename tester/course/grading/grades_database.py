"""Stores a grading in one SQLite file. Each run is written as it ends, so a grading that was killed can continue.

    OUT/grades.sqlite     each author's submissions for each part; plan; outcomes, by (digest, suite, test, run, seed)
    OUT/grades.lock       locked while a process grades into OUT

A new grading keeps the earlier submissions and their results.

Results do not depend on the order in which runs end. `outcomes` returns them in the order of the plan. Each test keeps
artefacts for its two lowest-numbered failing runs. Runs that have only risked harm come after all others.
"""

from __future__ import annotations

import contextlib
import functools
import json
import os
import sqlite3
import sys
import uuid
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import msgspec

from labrpc.base.verdict import Verdict
from labrpc.errors import HarnessError, UsageError
from raftlab.handed_in import DATABASE
from tester.course.grading.jobs_and_outcomes import Job, Outcome
from tester.course.settings.arrival import Arrival
from tester.course.submission.receipt import Receipt
from tester.course.submission.submission import Refusal, Submission
from tester.engine.risks import is_only_risk
from tester.engine.status import Status
from tester.judge.old_verdicts import read_old_verdict

if sys.platform != "win32":
    import fcntl


FILE = DATABASE
FORMAT = "4"
EXPLAINED = 2
"""How many failing runs of each test keep their artefacts. The lowest-numbered runs are chosen."""

_LOCK = "grades.lock"
_LEVEL = 6
_RECORDED, _NOT_RECORDED = ".recorded", ".not recorded"
"""The names of empty artefacts, which are no files. A run gets one of them once its recording has been tried."""

_TABLES = """
CREATE TABLE IF NOT EXISTS facts (name TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS submissions (
    name TEXT, part TEXT, original TEXT NOT NULL, digest TEXT, refusal TEXT, notes TEXT NOT NULL,
    left_out TEXT NOT NULL, days_late REAL NOT NULL, handed_in TEXT NOT NULL DEFAULT '',
    arrival TEXT NOT NULL DEFAULT '', receipt TEXT NOT NULL DEFAULT '');
CREATE INDEX IF NOT EXISTS submissions_of_author ON submissions (name, part);
CREATE INDEX IF NOT EXISTS submissions_of_code ON submissions (digest, part);
CREATE TABLE IF NOT EXISTS trees (digest TEXT PRIMARY KEY, files BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS plan (
    place INTEGER PRIMARY KEY, digest TEXT NOT NULL, suite TEXT NOT NULL, part TEXT NOT NULL, test TEXT NOT NULL,
    run INTEGER NOT NULL, seed INTEGER NOT NULL);
CREATE INDEX IF NOT EXISTS plan_of_submission ON plan (digest, test, run);
CREATE TABLE IF NOT EXISTS outcomes (
    digest TEXT, suite TEXT, test TEXT, run INTEGER, seed INTEGER, part TEXT NOT NULL, status TEXT NOT NULL,
    verdict TEXT NOT NULL, journal_hash TEXT NOT NULL, virtual_s REAL NOT NULL, cpu_s REAL NOT NULL,
    attempts INTEGER NOT NULL, details TEXT NOT NULL DEFAULT '', warnings TEXT NOT NULL DEFAULT '',
    PRIMARY KEY (digest, suite, test, run, seed)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS artefacts (
    digest TEXT, suite TEXT, test TEXT, run INTEGER, seed INTEGER, name TEXT, data BLOB NOT NULL,
    PRIMARY KEY (digest, suite, test, run, seed, name));
"""


_KEY = "digest = ? AND suite = ? AND test = ? AND run = ? AND seed = ?"
_ARTEFACTS_OF = (
    "FROM plan JOIN artefacts USING (digest, suite, test, run, seed) "
    "WHERE digest = ? AND test = ? AND run = ? AND seed = ?"
)
_PLANNED = "(digest, suite, test, run, seed) IN (SELECT digest, suite, test, run, seed FROM plan WHERE place > ?)"


class Store:
    """The grading stored in the folder `out`, open for writing.

    Only one thread may use it. Close it, or use it in a `with` block.

    Args:
        migrate: is called with this store and its database if the file has another format than `FORMAT`.

    Raises:
        UsageError: another process grades into `out`, or the file there is not a grading of this version.
    """

    def __init__(self, out: Path, *, migrate: Callable[[Store, sqlite3.Connection], None] | None = None) -> None:
        self.path = out / FILE
        self._lock = _lock(out)
        try:
            self._db = _connect(self.path)
            if not self._db.execute("PRAGMA table_info(facts)").fetchall() or not self.fact("format"):
                self.create_tables()
            if migrate is not None and self.fact("format") != FORMAT:
                migrate(self, self._db)
            if self.fact("format") != FORMAT:
                raise UsageError(
                    f"{self.path} was written by another version of raftlab; name another folder with --out"
                )
        except sqlite3.OperationalError as error:
            self._lock.close()
            raise _unwritable(self.path, error) from None
        except sqlite3.DatabaseError as error:
            self._lock.close()
            raise UsageError(f"{self.path} cannot be used: {error}; name another folder with --out") from None
        except BaseException:
            self._lock.close()
            raise

    def create_tables(self) -> None:
        """Creates the tables and indices that are missing, and records that the file has the current format."""
        with self.transaction():
            for statement in _TABLES.split(";"):
                self._db.execute(statement)
            self.set_fact("format", FORMAT)

    def close(self) -> None:
        self._db.close()
        self._lock.close()

    def __enter__(self) -> Store:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # ------------------------------------------------------------------ what is graded

    def fact(self, name: str, default: str = "") -> str:
        """Returns the value stored under `name`: `suite`, `seeds` (a fingerprint), `course` or `settings` (JSON)."""
        row = self._db.execute("SELECT value FROM facts WHERE name = ?", (name,)).fetchone()
        return default if row is None else str(row[0])

    def set_fact(self, name: str, value: str) -> None:
        self._db.execute("INSERT OR REPLACE INTO facts VALUES (?, ?)", (name, value))

    @property
    def suite(self) -> str:
        """The digest of the tester's code, and of how it runs here. Outcomes under another digest do not count."""
        return self.fact("suite")

    def seeds_before(self, submission: Submission, part: str) -> dict[tuple[str, int], int]:
        """Returns the seeds that earlier gradings of `part` used for this submission, by (test, run).

        If identical code was graded before, its seeds are returned. Otherwise the seeds of the student's previous
        submission are, unless another student handed in that same code: the seeds may then be the other student's.
        """
        rows = self._db.execute(
            "SELECT test, run, seed FROM plan WHERE part = ?1 AND digest IN (SELECT ?2 UNION SELECT digest "
            "FROM submissions AS own WHERE part = ?1 AND name = ?3 AND NOT EXISTS (SELECT 1 FROM submissions "
            "WHERE digest = own.digest AND part = ?1 AND name != ?3)) ORDER BY digest = ?2, place",
            (part, submission.digest, submission.name),
        )
        return {(test, run): seed for test, run, seed in rows}

    def begin(
        self,
        submissions: Iterable[Submission | Refusal],
        plan: Iterable[Job],
        *,
        parts: Sequence[str],
        suite: str,
        seeds: str,
        course: str = "{}",
        settings: Mapping[str, Any] | None = None,
        is_recorded: bool = False,
    ) -> None:
        """Begins to grade `submissions` for `parts`. This replaces what is stored for the same names and parts.

        Args:
            plan: the jobs, in the order in which `outcomes` returns them.
            suite: see the property `suite`.
            seeds: the fingerprint of the seeds' source.
            course: the course's rules in JSON, for programs that read the file.
            settings: more data for programs that read the file, for example `{"not_sandboxed": "", "seeds": "hidden"}`.
            is_recorded: whether `replace_all` has already stored the submissions.

        Raises:
            UsageError: the stored outcomes used other seeds, or the file cannot be written.
        """
        before = self.fact("seeds")
        if before and not _can_continue(before, seeds):
            raise UsageError(
                f"{self.path} holds results that were graded with {_describe_seeds(before, seeds)}: use the same "
                "seeds, or name another folder with --out"
            )
        with self.transaction():
            for name, value in (("suite", suite), ("seeds", seeds), ("course", course)):
                self.set_fact(name, value)
            self.set_fact("settings", json.dumps(dict(settings or {}), sort_keys=True))
            submissions, plan = list(submissions), list(plan)  # making the plan may read the earlier one
            for entry in submissions:
                if not is_recorded:
                    places = [(entry.name, part) for part in parts]
                    self._db.executemany("DELETE FROM submissions WHERE name = ? AND part = ?", places)
                    self._insert(entry, parts)
                if isinstance(entry, Submission):
                    planned = [(entry.digest, part) for part in parts]
                    self._db.executemany("DELETE FROM plan WHERE digest = ? AND part = ?", planned)
            unused = "NOT EXISTS (SELECT 1 FROM submissions WHERE"
            self._db.execute(f"DELETE FROM plan WHERE {unused} digest = plan.digest AND part = plan.part)")
            self._db.execute(f"DELETE FROM trees WHERE {unused} digest = trees.digest)")
            [(last,)] = self._db.execute("SELECT coalesce(max(place), 0) FROM plan")
            self.set_fact("after", str(last))
            jobs = ((job.digest, suite, job.part, job.test, job.run, job.seed) for job in plan)
            self._db.executemany(
                "INSERT INTO plan (digest, suite, part, test, run, seed) VALUES (?, ?, ?, ?, ?, ?)", jobs
            )

    def replace_all(self, work: Iterable[Submission | Refusal]) -> None:
        """Replaces the whole record of who handed in which work for which parts."""
        with self.transaction():
            self._db.execute("DELETE FROM submissions")
            for entry in work:
                self._insert(entry, entry.parts)

    def _insert(self, entry: Submission | Refusal, parts: Iterable[str]) -> None:
        rows = [(entry.name, part, *_row_of(entry)) for part in parts]
        self._db.executemany("INSERT INTO submissions VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", rows)
        if isinstance(entry, Submission) and not self._has_files(entry.digest):
            files = zlib.compress(msgspec.msgpack.encode(dict(entry.files)), _LEVEL)
            self._db.execute("INSERT INTO trees VALUES (?, ?)", (entry.digest, files))

    def _has_files(self, digest: str) -> bool:
        return self._db.execute("SELECT 1 FROM trees WHERE digest = ?", (digest,)).fetchone() is not None

    def submissions(self) -> list[Submission]:
        """Returns the submissions of all gradings so far, sorted by name and part. One may cover several parts."""
        columns = "name, digest, left_out, notes, days_late, original, handed_in, arrival, receipt"
        rows = self._db.execute(
            f"SELECT {columns}, group_concat(part) FROM submissions JOIN trees USING (digest) "
            f"GROUP BY {columns} ORDER BY name, min(part)"
        )
        files_of = functools.cache(self.files_of)
        return [
            Submission(
                name=name,
                digest=digest,
                files=files_of(digest),
                left_out=tuple(json.loads(left_out)),
                notes=tuple(json.loads(notes)),
                days_late=days_late,
                original=original,
                parts=tuple(sorted(parts.split(","))),
                handed_in=handed_in,
                arrival=msgspec.json.decode(arrival or "{}", type=Arrival),
                receipt=msgspec.json.decode(receipt or "{}", type=Receipt),
            )
            for name, digest, left_out, notes, days_late, original, handed_in, arrival, receipt, parts in rows
        ]

    def files_of(self, digest: str) -> dict[str, bytes]:
        """Returns the files of the stored submission with this digest."""
        [(files,)] = self._db.execute("SELECT files FROM trees WHERE digest = ?", (digest,))
        return msgspec.msgpack.decode(zlib.decompress(files), type=dict[str, bytes])

    def refusals(self) -> list[Refusal]:
        """Returns the submissions that could not be graded, sorted by name."""
        columns = "name, refusal, original, handed_in, digest, days_late, arrival, receipt"
        rows = self._db.execute(
            f"SELECT {columns}, group_concat(part) FROM submissions WHERE refusal IS NOT NULL "
            f"GROUP BY {columns} ORDER BY name, min(part)"
        )
        return [
            Refusal(
                name,
                why,
                original,
                tuple(sorted(parts.split(","))),
                handed_in,
                content or "",
                days_late,
                msgspec.json.decode(arrival or "{}", type=Arrival),
                receipt=msgspec.json.decode(receipt or "{}", type=Receipt),
            )
            for name, why, original, handed_in, content, days_late, arrival, receipt, parts in rows
        ]

    def handed_in(self) -> list[Submission | Refusal]:
        return [*self.submissions(), *self.refusals()]

    # ------------------------------------------------------------------ what is known

    def missing(self) -> list[Job]:
        """Returns the current grading's jobs that have no outcome yet, or only a harness error, in plan order."""
        rows = self._db.execute(
            "SELECT plan.digest, plan.part, plan.test, plan.run, plan.seed FROM plan "
            "LEFT JOIN outcomes USING (digest, suite, test, run, seed) "
            "WHERE place > ? AND (status IS NULL OR status = ?) ORDER BY place",
            (int(self.fact("after", "0")), Status.HARNESS.value),
        )
        return [Job(*row) for row in rows]

    def forget_outcomes(self) -> None:
        """Removes the outcomes of the current grading's jobs, so that all are missing."""
        with self.transaction():
            for table in ("outcomes", "artefacts"):
                self._db.execute(f"DELETE FROM {table} WHERE {_PLANNED}", (int(self.fact("after", "0")),))

    def prevent_reuse(self) -> None:
        """Gives the current grading a `suite` that no other grading has. Its outcomes still count for its points."""
        suite, after = f"{self.suite} once {uuid.uuid4().hex}", int(self.fact("after", "0"))
        with self.transaction():
            for table in ("outcomes", "artefacts"):
                self._db.execute(f"UPDATE {table} SET suite = ? WHERE {_PLANNED}", (suite, after))
            self._db.execute("UPDATE plan SET suite = ? WHERE place > ?", (suite, after))
            self.set_fact("suite", suite)

    def count(self) -> int:
        """Returns the number of jobs in the current grading."""
        after = int(self.fact("after", "0"))
        return int(self._db.execute("SELECT count(*) FROM plan WHERE place > ?", (after,)).fetchone()[0])

    def add(self, outcome: Outcome) -> None:
        """Stores an outcome, so that it survives the end of this process. It replaces an earlier one of the same job.

        Raises:
            UsageError: the file cannot be written.
        """
        job, verdict = outcome.job, outcome.verdict
        key = self._key(job)
        text, details = (verdict.text, msgspec.json.encode(verdict).decode()) if verdict else ("", "")
        with self.transaction():
            self._db.execute(
                "INSERT OR REPLACE INTO outcomes (digest, suite, test, run, seed, part, status, verdict, "
                "journal_hash, virtual_s, cpu_s, attempts, details, warnings) "
                "VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                (
                    *key,
                    job.part,
                    outcome.status.value,
                    text,
                    outcome.journal_hash,
                    outcome.virtual_s,
                    outcome.cpu_s,
                    outcome.attempts,
                    details,
                    msgspec.json.encode(outcome.warnings).decode(),
                ),
            )
            self._db.execute(f"DELETE FROM artefacts WHERE {_KEY}", key)
            self._put_artefacts(job, outcome.artefacts)
            if outcome.status is Status.FAILED:
                runs = [run for _, run in self._failed(job)]
                self._db.executemany(
                    "DELETE FROM artefacts WHERE digest = ? AND suite = ? AND test = ? AND run = ?",
                    [(*key[:3], run) for run in runs[EXPLAINED:] if run not in runs[:EXPLAINED]],
                )

    def has_report(self, job: Job) -> bool:
        rows = self._db.execute(f"SELECT 1 {_ARTEFACTS_OF} AND name = 'report.txt'", _without_suite(job))
        return rows.fetchone() is not None

    def awaits_recording(self, job: Job) -> bool:
        """Whether `job` has a report by the current tests, and nobody has tried to record its run yet."""
        names = {name for (name,) in self._db.execute(f"SELECT name FROM artefacts WHERE {_KEY}", self._key(job))}
        return "report.txt" in names and names.isdisjoint((_RECORDED, _NOT_RECORDED))

    def add_recording(self, job: Job, artefacts: Mapping[str, bytes], *, is_recorded: bool) -> None:
        """Stores the result of an attempt to record `job`. It replaces the artefacts that have the same names."""
        with self.transaction():
            self._put_artefacts(job, {**artefacts, _RECORDED if is_recorded else _NOT_RECORDED: b""})

    def _put_artefacts(self, job: Job, artefacts: Mapping[str, bytes]) -> None:
        self._db.executemany(
            "INSERT OR REPLACE INTO artefacts VALUES (?, ?, ?, ?, ?, ?, ?)",
            [(*self._key(job), name, zlib.compress(data, _LEVEL)) for name, data in sorted(artefacts.items())],
        )

    def is_explained(self, job: Job, *, is_only_risk: bool = False) -> bool:
        """Whether `job` needs no artefacts even if it fails, because `EXPLAINED` failed runs of its test come first."""
        failed = self._failed(job)
        return len(failed) >= EXPLAINED and failed[EXPLAINED - 1] < (is_only_risk, job.run)

    def _failed(self, job: Job) -> list[tuple[bool, int]]:
        """Returns (whether it has only risked harm, its number) for each failed run of the test of `job`, sorted."""
        rows = self._db.execute(
            "SELECT details, run FROM outcomes WHERE digest = ? AND suite = ? AND test = ? AND status = ?",
            (job.digest, self.suite, job.test, Status.FAILED.value),
        )
        return sorted((is_only_risk(_verdict("", details)), run) for details, run in rows)

    def outcomes(self, digest: str) -> list[Outcome]:
        """Returns the outcomes of a submission's planned jobs, in the order of the plan, without artefacts."""
        rows = self._db.execute(
            "SELECT plan.digest, plan.part, plan.test, plan.run, plan.seed, status, attempts, verdict, details, "
            "journal_hash, virtual_s, cpu_s, warnings, (digest, suite, test, run, seed) IN "
            "(SELECT digest, suite, test, run, seed FROM artefacts WHERE digest = ?1 AND name = ?2) "
            "FROM plan JOIN outcomes USING (digest, suite, test, run, seed) WHERE plan.digest = ?1 ORDER BY place",
            (digest, _RECORDED),
        )
        return [
            Outcome(
                Job(*job),
                Status(status),
                attempts,
                verdict=_verdict(text, details),
                journal_hash=journal_hash,
                virtual_s=virtual_s,
                cpu_s=cpu_s,
                warnings=msgspec.json.decode(warnings or "[]", type=tuple[Verdict, ...]),
                is_recorded=bool(is_recorded),
            )
            for *job, status, attempts, text, details, journal_hash, virtual_s, cpu_s, warnings, is_recorded in rows
        ]

    def artefacts(self, job: Job) -> dict[str, bytes]:
        """Returns the artefacts of `job` by file name. Only a test's first `EXPLAINED` failing runs have any."""
        rows = self._db.execute(f"SELECT name, data {_ARTEFACTS_OF} ORDER BY name", _without_suite(job))
        return {name: zlib.decompress(data) for name, data in rows if name not in (_RECORDED, _NOT_RECORDED)}

    # ------------------------------------------------------------------ inside

    def _key(self, job: Job) -> tuple[str, str, str, int, int]:
        return job.digest, self.suite, job.test, job.run, job.seed

    @contextlib.contextmanager
    def transaction(self) -> Iterator[None]:
        """Stores everything that is written in this block, or none of it. Such blocks may be nested.

        Raises:
            UsageError: the disk is full, or another program has locked the file.
        """
        if self._db.in_transaction:
            yield
            return
        try:
            self._db.execute("BEGIN IMMEDIATE")
            yield
            self._db.execute("COMMIT")
        except BaseException as error:
            if self._db.in_transaction:  # a full disk ends the transaction
                self._db.execute("ROLLBACK")
            if isinstance(error, sqlite3.OperationalError):
                raise _unwritable(self.path, error) from None
            raise


def stored_fact(out: Path, name: str) -> str:
    """Returns `Store.fact` of the grading in `out`, or "" if there is none. Another process may be grading there."""
    if not os.path.isfile(out / FILE):
        return ""
    try:
        with contextlib.closing(sqlite3.connect(out / FILE)) as database:
            row = database.execute("SELECT value FROM facts WHERE name = ?", (name,)).fetchone()
    except sqlite3.Error:  # `Store` explains what is wrong with the file
        return ""
    return "" if row is None else str(row[0])


def copy_grading(out: Path, to: Path) -> None:
    """Copies the grading in the folder `out`, if there is one, into `to`. Another process may be grading into `out`.

    Raises:
        UsageError: the file cannot be read.
    """
    if not os.path.isfile(out / FILE):
        return
    try:
        with (
            contextlib.closing(sqlite3.connect(out / FILE)) as database,
            contextlib.closing(sqlite3.connect(to / FILE)) as copy,
        ):
            database.backup(copy)
    except sqlite3.Error as error:
        raise UsageError(f"{out / FILE} cannot be read: {error}; check that you may use that folder") from None


def _connect(path: Path) -> sqlite3.Connection:
    database = sqlite3.connect(path, isolation_level=None)
    database.execute("PRAGMA journal_mode = WAL")
    database.execute("PRAGMA synchronous = NORMAL")
    return database


def _unwritable(path: Path, error: sqlite3.OperationalError) -> UsageError:
    return UsageError(
        f"{path} cannot be written: {error}; earlier results are kept: free disk space, or close other programs "
        "that use the file, then run the same command again"
    )


def _lock(out: Path) -> Any:
    try:
        out.mkdir(parents=True, exist_ok=True)
        file = (out / _LOCK).open("a")
    except OSError as error:
        raise UsageError(f"--out {out} cannot be written: {error.strerror or error}") from None
    try:
        if sys.platform != "win32":  # Windows runs only `tester check`, which uses a folder of its own
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        file.close()
        raise UsageError(f"another process is grading into {out}; wait until it ends, and try again") from None
    except OSError as error:
        file.close()
        raise HarnessError(f"{out / _LOCK} cannot be locked: {error}; choose a folder on a local disk") from None
    return file


def _verdict(text: str, details: str) -> Verdict | None:
    """Reads a verdict from `details`, which is JSON. Older rows have only its `text`."""
    if details:
        return msgspec.json.decode(details, type=Verdict)
    return read_old_verdict(text) if text else None


def _without_suite(job: Job) -> tuple[str, str, int, int]:
    return job.digest, job.test, job.run, job.seed


def _row_of(work: Submission | Refusal) -> tuple[Any, ...]:
    arrival, receipt = msgspec.json.encode(work.arrival).decode(), msgspec.json.encode(work.receipt).decode()
    evidence = work.days_late, work.handed_in, arrival, receipt
    if isinstance(work, Refusal):
        return work.original, work.content or None, work.reason, "[]", "[]", *evidence
    return work.original, work.digest, None, json.dumps(work.notes), json.dumps(work.left_out), *evidence


def _describe_seeds(before: str, now: str) -> str:
    is_like = before.split()[0] == now.split()[0]
    if before.startswith("hidden "):
        return "another secret" if is_like else "a secret"
    return "other public seeds" if is_like else "public seeds"


def _can_continue(before: str, now: str) -> bool:
    """Whether a grading under the seeds `before` can continue under the seeds `now`. Both are fingerprints.

    A list of public seeds may grow or shrink at its end.
    """
    if before.startswith("public ") and now.startswith("public "):
        first, second = before.split(), now.split()
        common = min(len(first), len(second))
        return first[:common] == second[:common]
    return before == now
