"""A grading of format 2 gets the tables of format 3."""

import contextlib
import sqlite3
import sys

import pytest

from labrpc.base.code_rules import STARTS
from labrpc.base.verdict import ASSERTION
from tester.course.grading.grades_database import FILE, Store
from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.submission.submission import Submission
from tester.engine.status import Status
from tester.instructor.roster.migrate import open_store
from tests.harness.tester.course.grading.test_grades_database import ANN, NO_LEADER, PLAN, begin, failed

pytestmark = pytest.mark.slow


def as_format_2(folder, *columns):
    with contextlib.closing(sqlite3.connect(folder / FILE, isolation_level=None)) as database:
        for table, column in (("submissions", "arrival"), ("outcomes", "warnings"), *columns):
            database.execute(f"ALTER TABLE {table} DROP COLUMN {column}")
        database.execute("UPDATE facts SET value = '2' WHERE name = 'format'")


def contents(file):
    with contextlib.closing(sqlite3.connect(file)) as database:
        return list(database.iterdump())


def test_a_migration_is_whole_or_not_at_all_and_leaves_a_copy(tmp_path, monkeypatch):
    with Store(tmp_path) as store:
        begin(store)
        stored = store.submissions()
    as_format_2(tmp_path, ("submissions", "handed_in"))
    before = contents(tmp_path / FILE)
    with monkeypatch.context() as patch:
        patch.setattr(Store, "set_fact", lambda *_: sys.exit())
        with pytest.raises(SystemExit):
            open_store(tmp_path)
    assert contents(tmp_path / FILE) == before
    with open_store(tmp_path) as store:
        assert store.submissions() == stored
        store.begin([Submission("ann", "d", {}, handed_in="x")], [], parts=["2A"], suite="s1", seeds="public 100")
        assert store.submissions()[0].handed_in == "x"
    open_store(tmp_path).close()
    assert contents(tmp_path / "grades-2.sqlite") == before


def test_outcomes_that_have_only_a_text_keep_their_rule_beside_new_ones(tmp_path):
    text = "server 0: it did not start: SyntaxError: invalid syntax"
    with Store(tmp_path) as store:
        begin(store)
        store.add(Outcome(PLAN[0], Status.PASSED))
        store.add(Outcome(PLAN[1], Status.FAILED, verdict=ASSERTION.broken(text)))
    as_format_2(tmp_path, ("outcomes", "details"))

    with open_store(tmp_path) as store:
        store.add(failed(PLAN[2]))
        passed, old, new = (outcome.verdict for outcome in store.outcomes(ANN.digest))

    assert (passed, new) == (None, NO_LEADER)
    assert (old.rule, old.facts["is_import_error"], old.text) == (STARTS.name, True, text)
