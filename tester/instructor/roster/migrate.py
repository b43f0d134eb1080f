"""Opens a stored grading, and migrates it from format 2 or 3 to format 4. The old file is kept, as grades-3.sqlite.

Format 3 has only one submission for each author and part, without a receipt. Format 2 lacks three more things:

    some columns            they are added
    the roster              it is built from the names of the submissions; `old_teams.py` completes its teams later
    the points last shown   `recall_shown` computes them, for the commands that report changes of points
"""

from __future__ import annotations

import contextlib
import json
import sqlite3
from collections import Counter
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.grading.grades_database import FILE, Store
from tester.course.settings.arrival import Arrival
from tester.course.settings.course_rules import Rules
from tester.course.settings.rounding import shown
from tester.course.submission.receipt import Receipt
from tester.course.submission.submission import Submission
from tester.instructor.platforms.owner import Owner
from tester.instructor.roster.changes import changes
from tester.instructor.roster.downloads.identity import identity_of, owner_of
from tester.instructor.roster.downloads.one_for_each_student import HandIn
from tester.instructor.roster.newest_work import Work
from tester.instructor.roster.roster import Student, Team
from tester.instructor.roster.semester_records import SECOND, SemesterRecords, stored_course
from tester.instructor.roster.standings import derive
from tester.instructor.spreadsheets.safe_text import plain


def open_store(folder: Path) -> Store:
    """Opens or creates the database in `folder`, and migrates it if necessary. Raises `UsageError` as `Store` does."""
    with contextlib.ExitStack() as on_error:
        store = on_error.enter_context(Store(folder, migrate=_change_tables))
        if store.fact("roster", "{}") == "{}":
            _add_roster(store)
        on_error.pop_all()
    return store


def open_grading(folder: Path) -> Store:
    """Opens the database of the grading in `folder`. Raises `UsageError` if there is none."""
    if (folder / FILE).exists():
        store = open_store(folder)
        if stored_course(store).parts:  # a grading that ended with an error leaves an empty file
            return store
        store.close()
    raise UsageError(
        f"{folder} has no results of `tester grade`; grade first, or name the folder that you gave to `tester grade "
        "--out`"
    )


def recall_shown(records: SemesterRecords, store: Store) -> list[str]:
    """Computes `records.shown` if the database is in format 2, which did not store it.

    Returns a warning for each student whose total now differs from the total that the older release wrote to
    class.json.
    """
    if records.shown or not records.work:
        return []
    points, warnings = derive(records, stored_course(store), store.outcomes), []
    changes(records, points, ())
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError, ArithmeticError):  # it may be gone, or edited
        written = json.loads((store.path.parent / "class.json").read_bytes())["submissions"]
        for score in points.scores.values():
            if score.is_final and (old := Decimal(str(written[score.name]["score"]))) != score.total:
                warnings.append(
                    f"{plain(score.original)}: the total is now {shown(score.total)} points, but class.json had "
                    f"{shown(old)}; this version of raftlab corrects how rounding, penalties and slip days are "
                    "computed"
                )
    return warnings


def _change_tables(store: Store, database: sqlite3.Connection) -> None:
    """Copies a file of an older format, and then gives it the current tables in one transaction."""
    old_format = store.fact("format")
    if old_format not in ("2", "3"):
        return
    copy = store.path.with_stem(f"{store.path.stem}-{old_format}")
    draft = copy.with_suffix(".new")
    draft.unlink(missing_ok=True)
    database.execute("VACUUM INTO ?", (str(draft),))
    draft.replace(copy)
    with store.transaction():
        # SQLite cannot drop a primary key, so the submissions move to a new table.
        columns = ", ".join(_columns_of(database, "submissions"))
        database.execute("CREATE TEMP TABLE old_submissions AS SELECT * FROM submissions")
        database.execute("DROP TABLE submissions")
        store.create_tables()
        database.execute(f"INSERT INTO submissions ({columns}) SELECT {columns} FROM old_submissions")
        database.execute("DROP TABLE old_submissions")
        for column in ("details", "warnings"):
            if column not in _columns_of(database, "outcomes"):
                database.execute(f"ALTER TABLE outcomes ADD COLUMN {column} TEXT NOT NULL DEFAULT ''")
        _add_receipts(store)


def _columns_of(database: sqlite3.Connection, table: str) -> list[str]:
    return [name for _, name, *_ in database.execute(f"PRAGMA table_info({table})")]


def _add_receipts(store: Store) -> None:
    """Stores what the files' names say. Work is untimed if its part needed no list, and shows no sign of one."""
    rules = stored_course(store)
    hand_ins = [replace(work, parts=(part,)) for work in store.handed_in() for part in work.parts]
    timed_parts = {work.parts[0] for work in hand_ins if work.arrival.at is not None or work.days_late}
    timed_parts.update(part for part in rules.parts if rules.late_of(part).percent_per_day)

    def receipt_of(work: Work) -> Receipt:
        owner = owner_of(work.handed_in)
        return Receipt(upload=owner.upload, is_marked_late=owner.is_late, is_untimed=work.parts[0] not in timed_parts)

    store.replace_all(replace(work, receipt=receipt_of(work)) for work in hand_ins)


def _add_roster(store: Store) -> None:
    records = SemesterRecords.load(store)
    if records.work:
        _build_roster(records, json.loads(store.fact("ids", "{}")), stored_course(store))
        records.save(store)


def _build_roster(records: SemesterRecords, ids: dict[str, list[str]], rules: Rules) -> None:
    """Makes a student of each key under which work is stored, so that nobody's points change."""
    holders = Counter((part, work.handed_in) for works in records.work.values() for part, work in works.items())
    teams: dict[tuple[str, str], Team] = {}
    records.dates = {part: [due.timestamp()] for part, due in rules.due.items()}
    for key in [key for key in records.work if SECOND not in key]:
        for part, work in records.work[key].items():
            name, file = work.original or key, work.handed_in
            student = records.roster.students.setdefault(key, Student(key, name, [name], old_title=name))
            if not file and owner_of(name).system:  # the name still has a course system's numbers
                name, file = owner_of(name).student, name
                work = replace(work, original=name, handed_in=file)
            if isinstance(work, Submission):
                work = replace(work, arrival=Arrival(due_then=rules.due_at(part)))
            records.put_all(key, part, [work])
            owner = owner_of(file)
            if file and holders[part, file] > 1 and owner.system != "Gradescope":  # a copy for each member
                teams.setdefault((part, file), Team(owner.student, is_shared=True)).members.append(key)
                continue
            is_renamed = owner.system in ("Moodle", "Canvas") and owner.student != name
            student.is_named |= is_renamed
            owner = Owner(name, owner.system, owner.number, also=tuple(ids.get(key, ())))
            student.learn(identity_of(HandIn(work, handed_in=file, owners=(owner,))), [part])
    for (part, _), team in teams.items():
        records.roster.teams.setdefault(part, []).append(team)
