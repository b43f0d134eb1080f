"""What is known of a grading, kept in one file."""

from __future__ import annotations

import contextlib
import itertools
import random
import sqlite3
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from labrpc.base.verdict import ASSERTION
from labrpc.errors import UsageError
from tester.course.grading.grades_database import FILE, Store
from tester.course.grading.jobs_and_outcomes import Job, Outcome
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import safe_name
from tester.engine.status import Status
from tester.instructor.roster.migrate import open_store
from tester.instructor.roster.semester_records import SemesterRecords
from tests.harness.conftest import ROOT
from tests.harness.courses import rules_from
from tests.harness.tester.instructor.recorded import recorded
from tests.harness.tester.instructor.roster.downloads.test_lists import hand_ins

ANN = Submission("ann", "a" * 64, {"raft/x.py": b"1"}, ("README",), ("kvraft/ is not there",), 1.5, parts=("2A",))
BOB = Submission("bob", "b" * 64, {"raft/x.py": b"2", "kvraft/y.py": b"\0"}, parts=("2A",))
PLAN = [Job(each.digest, "2A", test, run, 100 + run) for each in (ANN, BOB) for run in range(4) for test in ("t", "u")]
NO_LEADER = ASSERTION.broken("no leader", 0, 2, term=3, events=[7], place="a.py:1", within=1.5)


def begin(store: Store, plan: list[Job] = PLAN, *, suite: str = "s1", seeds: str = "public 100 101 102 103") -> None:
    store.begin([BOB, ANN, Refusal("cid", "no files")], plan, parts=["2A"], suite=suite, seeds=seeds, settings={"x": 1})


def failed(job: Job) -> Outcome:
    report = {"report.txt": f"{job}".encode() * 50, "timeline.html": b"<html>"}
    return Outcome(
        job, Status.FAILED, verdict=NO_LEADER, journal_hash="ab", virtual_s=1.25, cpu_s=0.5, artefacts=report
    )


def test_what_is_put_in_comes_out(tmp_path):
    with Store(tmp_path / "out") as store:
        begin(store)
        assert store.missing() == PLAN
        store.add(failed(PLAN[3]))
        store.add(Outcome(PLAN[0], Status.PASSED, journal_hash="cd", virtual_s=2.5, cpu_s=0.25))
    with Store(tmp_path / "out") as store:
        begin(store)
        assert store.submissions() == [ANN, BOB]
        assert store.refusals() == [Refusal("cid", "no files", parts=("2A",))]
        assert store.outcomes(ANN.digest) == [
            Outcome(PLAN[0], Status.PASSED, journal_hash="cd", virtual_s=2.5, cpu_s=0.25),
            Outcome(PLAN[3], Status.FAILED, verdict=NO_LEADER, journal_hash="ab", virtual_s=1.25, cpu_s=0.5),
        ]
        assert store.artefacts(PLAN[3]) == failed(PLAN[3]).artefacts
        assert store.artefacts(PLAN[0]) == {}
        assert store.missing() == [job for job in PLAN if job not in (PLAN[0], PLAN[3])]
        assert (store.fact("settings"), store.suite, store.count()) == ('{"x": 1}', "s1", 16)


@pytest.mark.slow
def test_artefacts_of_the_two_lowest_failing_runs_stay_in_whatever_order_they_come(tmp_path):
    jobs = [job for job in PLAN if job.digest == ANN.digest and job.test == "t"]
    others = [job for job in PLAN if job not in jobs]
    for number, order in enumerate(itertools.permutations([failed(jobs[1]), failed(jobs[2]), failed(jobs[3])])):
        with Store(tmp_path / f"{number}") as store:
            begin(store)
            for outcome in (*order, Outcome(jobs[0], Status.PASSED), *map(failed, others)):
                store.add(outcome)
            assert [bool(store.artefacts(job)) for job in jobs] == [False, True, True, False]
            assert store.is_explained(jobs[3])
            assert not store.is_explained(jobs[2])


@pytest.mark.slow
def test_what_is_read_does_not_depend_on_the_order_of_the_outcomes(tmp_path):
    found = []
    outcomes = [failed(job) if job.run % 3 else Outcome(job, Status.PASSED) for job in PLAN]
    for number in range(3):
        random.Random(number).shuffle(outcomes)
        with Store(tmp_path / f"{number}") as store:
            begin(store)
            for outcome in outcomes:
                store.add(outcome)
            read = [each for submission in (ANN, BOB) for each in store.outcomes(submission.digest)]
            found.append([(each, store.artefacts(each.job)) for each in read])
    assert found[0] == found[1] == found[2]
    assert [each.job for each, _ in found[0]] == PLAN


def test_what_the_harness_could_not_resolve_is_missing_still(tmp_path):
    with Store(tmp_path) as store:
        begin(store)
        store.add(
            Outcome(
                PLAN[0], Status.HARNESS, verdict=ASSERTION.broken("lost"), attempts=2, artefacts={"harness.txt": b"x"}
            )
        )
        assert PLAN[0] in store.missing()
        assert store.artefacts(PLAN[0]) == {"harness.txt": b"x"}
        store.add(Outcome(PLAN[0], Status.PASSED))
        assert PLAN[0] not in store.missing()
        assert store.artefacts(PLAN[0]) == {}


def test_outcomes_of_another_judge_or_of_another_plan_are_not_read(tmp_path):
    with Store(tmp_path) as store:
        begin(store)
        for job in PLAN:
            store.add(Outcome(job, Status.PASSED))
        begin(store, suite="s2")
        assert store.outcomes(ANN.digest) == []
        assert len(store.missing()) == 16
        begin(store, PLAN[:2])
        assert [each.job for each in store.outcomes(ANN.digest)] == PLAN[:2]
        assert store.missing() == []


def test_outcomes_that_must_not_be_reused_count_only_for_their_own_grading(tmp_path):
    before, after = failed(PLAN[0]), failed(PLAN[1])
    with Store(tmp_path) as store:
        for _ in range(2):
            begin(store)
            assert store.missing() == PLAN
            store.add(before)
            store.prevent_reuse()
            store.add(after)
            assert [outcome.job for outcome in store.outcomes(before.job.digest)] == PLAN[:2]
            assert (store.missing(), store.artefacts(before.job)) == (PLAN[2:], before.artefacts)


def test_seeds_may_be_more_or_fewer_but_not_others(tmp_path):
    with Store(tmp_path) as store:
        begin(store)
        begin(store, seeds="public 100 101")
        begin(store, seeds="public 100 101 102 103 104")
        for other, named in (("public 7 101", "other public seeds"), ("hidden 00ff", "public seeds")):
            with pytest.raises(UsageError, match=f"graded with {named}"):
                begin(store, seeds=other)


def test_who_and_what_is_not_graded_again_stays_as_it_was(tmp_path):
    with Store(tmp_path) as store:
        begin(store)
        for job in PLAN:
            store.add(failed(job))
        later = replace(ANN, digest="c" * 64, files={"raft/x.py": b"3"}, days_late=0.0, parts=())
        plan = [Job(later.digest, "2B", "v", 0, 100)]
        store.begin([later, Refusal("bob", "empty")], plan, parts=["2B"], suite="s2", seeds="public 100")
        assert store.submissions() == [ANN, replace(later, parts=("2B",)), BOB]
        assert store.refusals() == [Refusal("bob", "empty", parts=("2B",)), Refusal("cid", "no files", parts=("2A",))]
        assert (store.missing(), store.count()) == (plan, 1)
        assert len(store.outcomes(ANN.digest)) == 8, "though another judge is at work now"
        assert store.artefacts(PLAN[0]) == failed(PLAN[0]).artefacts
        store.replace_all(each for each in store.handed_in() if "2A" not in each.parts)
        store.begin([BOB], [], parts=["2A"], suite="s2", seeds="public 100")
        assert store.submissions() == [replace(later, parts=("2B",)), BOB]
        assert store.refusals() == [Refusal("bob", "empty", parts=("2B",))]
        assert store.outcomes(ANN.digest) == []


def test_what_was_not_run_of_others_is_not_run_with_the_next(tmp_path):
    with Store(tmp_path) as store:
        begin(store)
        of_bob = [job for job in PLAN if job.digest == BOB.digest]
        store.begin([BOB], of_bob, parts=["2A"], suite="s1", seeds="public 100")
        assert store.missing() == of_bob
        begin(store)
        assert len(store.missing()) == 16


TRY_TO_OPEN = """
import sys
from pathlib import Path
from labrpc.base.code_rules import STARTS
from labrpc.errors import UsageError
from tester.course.grading.grades_database import Store
try:
    with Store(Path(sys.argv[1])):
        print("opened")
except UsageError as error:
    print(error)
"""


def try_to_open(out: Path) -> str:
    """What comes of it in another process."""
    command = [sys.executable, "-c", TRY_TO_OPEN, str(out)]
    return subprocess.run(command, capture_output=True, text=True, check=True, cwd=ROOT, timeout=60).stdout


@pytest.mark.slow
def test_a_second_process_is_refused(tmp_path):
    with Store(tmp_path):
        assert "another process is grading into" in try_to_open(tmp_path)
    assert try_to_open(tmp_path) == "opened\n"


def test_what_is_no_grading_is_refused_and_let_go(tmp_path):
    (tmp_path / FILE).write_bytes(b"this is no database" * 100)
    for _ in range(2):
        with pytest.raises(UsageError, match=r"cannot be used: .*; name another folder"):
            Store(tmp_path)
    (tmp_path / FILE).unlink()
    with Store(tmp_path) as store:
        store.set_fact("format", "99")
    with pytest.raises(UsageError, match="by another version"):
        Store(tmp_path)
    (tmp_path / "file").write_text("")
    with pytest.raises(UsageError, match="cannot be written"):
        Store(tmp_path / "file" / "out")


def test_a_disk_that_is_full_costs_nothing_that_was_kept(tmp_path):
    with Store(tmp_path) as store:
        begin(store)
        [(pages,)] = store._db.execute("PRAGMA page_count")
        store._db.execute(f"PRAGMA max_page_count = {pages}")
        store.add(Outcome(PLAN[0], Status.PASSED))
        large = {"report.txt": random.Random(1).randbytes(50_000)}
        with pytest.raises(UsageError, match="database or disk is full; earlier results are kept: free disk space"):
            store.add(Outcome(PLAN[1], Status.FAILED, artefacts=large))
    with Store(tmp_path) as store:
        begin(store)
        assert store.missing() == PLAN[1:]
        store.add(Outcome(PLAN[1], Status.FAILED, artefacts=large))
        assert store.artefacts(PLAN[1]) == large


def test_a_program_that_keeps_the_file_is_told_of(tmp_path):
    with Store(tmp_path) as store, contextlib.closing(sqlite3.connect(tmp_path / FILE)) as other:
        begin(store)
        store._db.execute("PRAGMA busy_timeout = 10")
        other.execute("BEGIN IMMEDIATE")
        with pytest.raises(UsageError, match=r"database is locked; .* close other programs"):
            store.add(Outcome(PLAN[0], Status.PASSED))


def test_the_file_can_be_read_by_others_meanwhile(tmp_path):
    with Store(tmp_path) as store:
        begin(store)
        store.add(failed(PLAN[0]))
        with sqlite3.connect(tmp_path / FILE) as other:
            assert other.execute("SELECT test, run, verdict FROM outcomes").fetchall() == [("t", 0, "no leader")]


@pytest.mark.slow
def test_a_student_keeps_earlier_results_under_a_new_name(tmp_path):
    """Whoever is told apart with --names later, or was graded by a program that kept Moodle's numbers in names."""
    file = "Bo Li_3_assignsubmission_file"
    (tmp_path / "names.csv").write_text(f"name,student\n{file},Bo Li maths\n")
    with Store(tmp_path) as store:
        store.begin([Submission(safe_name(file), "d", {}, original=file)], [], parts=["2A"], suite="s", seeds="x")
    with open_store(tmp_path) as store:
        facts = SemesterRecords.load(store)
    for part, names in (("2B", None), ("2C", tmp_path / "names.csv")):
        recorded(rules_from({}, [part]), hand_ins([file]), facts, names_file=names)
    assert {facts.roster.titles()[key]: [*its] for key, its in facts.work.items()} == {
        "Bo Li maths": ["2A", "2B", "2C"]
    }
