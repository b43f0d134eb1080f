"""Workers: nothing of a submission runs in them, and one that is lost costs its own job only."""

from __future__ import annotations

import os
import signal
import sys
import textwrap
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path

import psutil
import pytest

from labrpc.base.code_rules import RUN_BUDGET, STARTS
from labrpc.base.verdict import ASSERTION
from tester.base.cpu_reservation import take_cpu
from tester.clusters.run import Options, Run
from tester.course.grading.grades_database import Store
from tester.course.grading.jobs_and_outcomes import Job, Outcome, Task
from tester.course.grading.run_jobs import RUN_COMPLETED, do_jobs, outcome_of
from tester.course.grading.worker_pool import LocalPool, Worker
from tester.course.settings.grading_options import graded_here
from tester.course.submission.read_submission import digest_of
from tester.course.submission.submission import Submission
from tester.engine.interrupts import TIME_LIMIT
from tester.engine.pool import Limits, Lost
from tester.engine.result import Result
from tester.engine.status import Status
from tests.harness.report_reading import flattened
from tests.harness.tester.course.a_class import ROOT
from tests.harness.verdicts import assert_breaks, golden
from tests.harness.waiting import eventually

REFERENCE = {
    path.relative_to(ROOT).as_posix(): path.read_bytes()
    for package in ("raft", "kvraft")
    for path in sorted((ROOT / package).rglob("*.py"))
}


def changed(before: str, after: str, file: str = "raft/raft.py") -> dict[str, bytes]:
    """The reference with one text changed for another."""
    text = REFERENCE[file].decode()
    assert before in text
    return {**REFERENCE, file: text.replace(before, textwrap.dedent(after), 1).encode()}


def submission(files: dict[str, bytes], name: str = "s") -> Submission:
    return Submission(name, digest_of(files), files)


def task(files: dict[str, bytes], test: str = "test_initial_election", *, seed: int = 7, run: int = 0) -> Task:
    return Task(Job(digest_of(files), "2A", test, run, seed), files)


def graded(folder: Path, files: dict[str, bytes], jobs: list[Job], limits: Limits) -> tuple[list[Outcome], list[Job]]:
    """What `do_jobs` makes of them with two workers, and what it tried again."""
    doubted: list[Job] = []
    with Store(folder) as store, LocalPool(2, folder / "work") as pool:
        # A worker's first run starts the fork server and compiles the files, which could use up a short limit.
        list(pool.run([task(files, "test_fail_no_agree")] * 2))
        for worker in pool._workers:
            worker._limits = limits
        store.begin([submission(files)], jobs, parts=["2A"], suite="s", seeds="public 1")
        do_jobs(store, store.missing(), pool, lambda outcome: None, doubted.append)
        return store.outcomes(digest_of(files)), doubted


@pytest.fixture
def worker(tmp_path) -> Iterator[Worker]:
    made = Worker(tmp_path / "worker", limits=Limits())
    yield made
    made.end()


# ------------------------------------------------------------------ what a worker says


@pytest.mark.slow
def test_a_job_is_the_run_that_the_student_has(worker):
    answer = worker.do(task(REFERENCE, seed=7))
    assert isinstance(answer, Result)
    (test,) = (each for each in graded_here("2A") if each.name == "test_initial_election")
    run = Run(7, Options())
    assert test.attempt(run) is None
    run.close()
    assert (answer.verdict, answer.fault, answer.journal_hash) == (None, "", run.journal_hash)
    assert answer.virtual_s == pytest.approx(sum(cluster.now for cluster in run.clusters))
    assert answer.cpu_s > 0
    assert answer.artefacts == {}
    run.clusters[0].journal.close()


@pytest.mark.slow
def test_a_failing_run_is_explained_by_the_students_own_names(tmp_path):
    broken = changed(
        "def get_state(self)", "def get_state(self):\n        raise KeyError('mine')\n\n    def other(self)"
    )
    found = []
    for number in range(2):
        worker = Worker(tmp_path / f"a-folder-{number * 7}", limits=Limits())
        answer = worker.do(task(broken, seed=3))
        again = worker.do(Task(task(broken, seed=3).job, broken, explain=False))
        worker.end()
        assert isinstance(answer, Result)
        assert isinstance(again, Result)
        assert (again.verdict, again.artefacts) == (answer.verdict, {})
        found.append((answer.verdict, answer.artefacts))
    assert found[0] == found[1], "the same bytes, wherever it was run"
    verdict, artefacts = found[0]
    assert verdict.facts["type"] == "KeyError"
    assert verdict.place.startswith("raft/raft.py:")
    assert "raft/raft.py:" in verdict.text
    report = artefacts["report.txt"].decode()
    assert flattened(verdict.text) in flattened(report)
    assert str(tmp_path) not in repr(verdict)
    assert "tester replay test_initial_election --seed 3\n" in report
    assert "tests/labs/test_2a_election.py:" in report
    assert str(tmp_path) not in report
    assert artefacts["timeline.html"].startswith(b"<!doctype html>")


@pytest.mark.slow
def test_what_cannot_be_compiled_fails_and_says_where(worker):
    answer = worker.do(task({**REFERENCE, "raft/raft.py": b"def (:\n"}))
    assert isinstance(answer, Result)
    assert not answer.fault
    assert_breaks(answer.verdict, STARTS, is_import_error=True)
    assert "raft/raft.py:1" in answer.verdict.text
    deep = b"x = " + b"(" * 150_000 + b")" * 150_000
    answer = worker.do(task({**REFERENCE, "raft/raft.py": deep}))
    assert isinstance(answer, Result)
    assert "raft/raft.py" in answer.verdict.text


@pytest.mark.slow
def test_nothing_of_a_submission_runs_in_the_worker(worker):
    """It says in its verdict which process its code runs in: a child of the worker's fork server."""
    spy = changed(
        "def get_state(self)",
        """def get_state(self):
        import random
        raise KeyError(open("/proc/self/stat").read())

    def other(self)""",
    )
    answer = worker.do(task(spy))
    assert isinstance(answer, Result)
    assert answer.verdict
    assert f"'{worker.pid} (" not in answer.verdict.text
    ending = b"raise SystemExit('the worker, too?')\n"
    files = {**REFERENCE, "raft/__init__.py": ending, "raft/sitecustomize.py": ending, "raft/conftest.py": ending}
    pid = worker.pid
    answer = worker.do(task(files))
    assert isinstance(answer, Result)
    assert "SystemExit" in answer.verdict.text
    assert isinstance(worker.do(task(REFERENCE)), Result)
    assert worker.pid == pid


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has /proc")
def test_a_worker_sees_no_more_of_the_environment_than_it_needs(worker, monkeypatch):
    monkeypatch.setenv("RAFTLAB_SECRET", "correct horse battery staple")
    assert isinstance(worker.do(task(REFERENCE)), Result)
    environment = Path(f"/proc/{worker.pid}/environ").read_bytes()
    assert b"RAFTLAB_SECRET" not in environment
    assert b"PATH=" in environment


@pytest.mark.slow
def test_the_submissions_files_are_where_we_put_them(worker, tmp_path):
    assert isinstance(worker.do(task(REFERENCE)), Result)
    (tree,) = (tmp_path / "worker" / "trees").iterdir()
    assert tree.name == digest_of(REFERENCE)
    answer = worker.do(Task(Job("f" * 64, "2A", "test_initial_election", 0, 1), {"../../evil.py": b""}))
    assert isinstance(answer, Lost)
    assert "is not a valid name for a submitted file" in answer.reason
    assert not list(tmp_path.rglob("evil.py"))


# ------------------------------------------------------------------ workers that are lost


@pytest.mark.slow
def test_a_worker_that_is_killed_costs_its_own_job_which_is_tried_again(tmp_path):
    jobs = [Job(digest_of(REFERENCE), "2A", "test_initial_election", run, run) for run in range(4)]
    doubted: list[Job] = []
    killed: list[int] = []
    with Store(tmp_path) as store, LocalPool(2, tmp_path / "work", limits=Limits()) as pool:
        store.begin([submission(REFERENCE)], jobs, parts=["2A"], suite="s", seeds="public 1")

        def on_outcome(outcome: Outcome) -> None:
            if not killed:
                killed.append(pool.pids[0])
                os.kill(killed[0], signal.SIGKILL)

        do_jobs(store, store.missing(), pool, on_outcome, doubted.append)
        outcomes = store.outcomes(digest_of(REFERENCE))
    assert [outcome.status for outcome in outcomes] == [Status.PASSED] * 4
    assert len(doubted) <= 1
    assert [outcome.job for outcome in outcomes if outcome.attempts == 2] == doubted


@pytest.mark.slow
def test_a_worker_lost_twice_is_the_harness_fault(tmp_path, monkeypatch):
    monkeypatch.setattr("sys.executable", "/bin/false")
    jobs = [Job(digest_of(REFERENCE), "2A", "test_initial_election", 0, 1)]
    (outcome,), _ = graded(tmp_path, REFERENCE, jobs, Limits())
    assert (outcome.status, outcome.attempts) == (Status.HARNESS, 2)
    assert outcome.verdict.breaks(RUN_COMPLETED)
    golden(outcome.verdict.text)


@pytest.mark.skipif(not hasattr(os, "sched_getaffinity"), reason="CPUs cannot be chosen here")
def test_workers_are_spread_over_the_cpus_also_if_there_are_more_of_them(monkeypatch):
    uid = os.getuid()
    monkeypatch.setattr(os, "getuid", lambda: f"{uid}-test")  # other workers on this machine count, too
    count = len(os.sched_getaffinity(0))
    taken = [take_cpu() for _ in range(3 * count)]
    places = [each[0] for each in taken if each is not None]
    assert sorted(places) == sorted([*os.sched_getaffinity(0)] * 3)
    for each in taken:
        each[1].close()


@pytest.mark.slow
def test_a_worker_that_stands_still_is_lost(tmp_path):
    worker = Worker(tmp_path / "worker", limits=Limits())
    assert isinstance(worker.do(task(REFERENCE)), Result)
    stopped = worker.pid
    assert stopped is not None
    assert worker._connection is not None
    worker._connection.settimeout(0.5)  # instead of a minute
    os.kill(stopped, signal.SIGSTOP)
    assert worker.do(task(REFERENCE)) == Lost("it did not respond for 60 s")
    assert isinstance(worker.do(task(REFERENCE)), Result)
    assert worker.pid != stopped
    worker.end()


@pytest.mark.slow
def test_a_worker_that_grows_too_large_is_lost(tmp_path):
    worker = Worker(tmp_path / "worker", limits=Limits(memory=1 << 20))
    answer = worker.do(task(REFERENCE))
    assert isinstance(answer, Lost)
    assert "MiB of memory; the limit is 1 MiB" in answer.reason
    worker.end()


@pytest.mark.slow
def test_no_process_outlives_its_pool(tmp_path):
    with LocalPool(2, tmp_path / "work", limits=Limits()) as pool:
        running = pool.run(task(REFERENCE, seed=seed) for seed in range(10))
        next(running)
        eventually(lambda: sum(bool(psutil.Process(pid).children()) for pid in pool.pids) == 2)  # one may start later
        pids = pool.pids
        pids += [child.pid for pid in pids for child in psutil.Process(pid).children(recursive=True)]
        running.close()
    assert len(pids) >= 4
    eventually(lambda: not any(map(_is_there, pids)), why=lambda: "processes are left")
    assert not (tmp_path / "work").exists()


def _is_there(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


@pytest.mark.slow
def test_a_pool_asks_for_no_job_before_it_can_begin(tmp_path):
    asked: list[int] = []

    def tasks() -> Iterator[Task]:
        for seed in range(6):
            asked.append(seed)
            yield task(REFERENCE, seed=seed)

    with LocalPool(2, tmp_path / "work", limits=Limits()) as pool:
        for done, _ in enumerate(pool.run(tasks()), 1):
            assert len(asked) <= 2 + done
    assert asked == list(range(6))


# ------------------------------------------------------------------ whose fault it is


@pytest.mark.slow
def test_a_run_that_is_far_too_slow_is_the_submissions_fault_twice_alone(tmp_path, monkeypatch):
    monkeypatch.setattr(
        "tester.course.grading.run_jobs.BUSY", 0.01
    )  # this machine may have more to do than our two servers
    spin = (
        "def get_state(self):\n"
        "        if len(self.peers) == 3:\n"  # the first runs in `graded` have five servers, and must end
        "            sum(range(10**12))\n"
        "        return self.other()\n\n"
        "    def other(self)"
    )
    slow = changed("def get_state(self)", spin)
    jobs = [Job(digest_of(slow), "2A", "test_initial_election", run, run) for run in range(2)]
    outcomes, doubted = graded(tmp_path, slow, jobs, Limits(wall_s=3.0))
    assert sorted(doubted) == jobs
    assert {outcome.status for outcome in outcomes} == {Status.FAILED}, outcomes
    assert all(outcome.verdict.breaks(TIME_LIMIT, RUN_BUDGET) for outcome in outcomes)
    assert "raft/raft.py:" in outcomes[0].verdict.text
    assert [outcome.attempts for outcome in outcomes] == [2, 1], "the second run's is as the first's"


@pytest.mark.slow
def test_one_worker_repeats_a_doubtful_run_before_it_goes_on(tmp_path):
    """When Gradescope's time is over, what is known by then counts."""
    names = ["test_initial_election", "test_initial_election", "test_re_election"]
    jobs = [Job("d", "2A", name, run, run) for run, name in enumerate(names)]
    dead = Result(verdict=ASSERTION.broken("server 0: its process died"), depends=True)
    asked: list[Job] = []

    class OneWorker:
        size = 1

        def run(self, tasks: Iterable[Task]) -> Iterator[tuple[Job, Result | Lost]]:
            for each in tasks:
                asked.append(each.job)
                yield each.job, dead

        def close(self) -> None:
            pass

    known: list[tuple[Job, int]] = []
    with Store(tmp_path) as store:
        store.begin([Submission("s", "d", REFERENCE)], jobs, parts=["2A"], suite="s", seeds="public 1")
        do_jobs(store, jobs, OneWorker(), lambda outcome: known.append((outcome.job, outcome.attempts)), lambda _: None)
    assert asked == [jobs[0], jobs[0], jobs[1], jobs[2], jobs[2]]
    assert known == [(jobs[0], 2), (jobs[1], 1), (jobs[2], 2)]


def test_a_run_that_was_kept_waiting_is_not():
    job = Job("d", "2A", "t", 0, 1)
    slow = Result(verdict=ASSERTION.broken("too slow"), depends=True, is_over=True)
    assert outcome_of(job, slow).status is Status.HARNESS
    assert (
        outcome_of(job, Result(verdict=ASSERTION.broken("too slow"), depends=True, is_over=True, busy=0.1)).status
        is Status.HARNESS
    )
    assert (
        outcome_of(job, Result(verdict=ASSERTION.broken("too slow"), depends=True, is_over=True, busy=0.9)).status
        is Status.FAILED
    )
    assert outcome_of(job, Result(verdict=ASSERTION.broken("died"), depends=True)).status is Status.FAILED
    fault = outcome_of(job, Result(fault="Traceback …\nTypeError: no\n"), attempts=2)
    assert (fault.status, fault.verdict.rule) == (Status.HARNESS, RUN_COMPLETED.name)
    golden(fault.verdict.text)
    assert fault.artefacts == {"harness.txt": b"Traceback \xe2\x80\xa6\nTypeError: no\n"}


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has /proc")
def test_memory_stays_as_it_is(worker):
    """Eight different submissions, three runs each: after the first ones the worker does not grow."""
    sizes = []
    for number in range(8):
        files = {**REFERENCE, "raft/number.py": f"x = {number}\n".encode() * 1000}
        for seed in range(3):
            assert isinstance(worker.do(task(files, seed=seed)), Result)
        resident = int(Path(f"/proc/{worker.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")
        sizes.append(resident)
    assert max(sizes) - sizes[3] < 12 << 20


def test_a_worker_is_used_from_one_thread_and_stopped_from_another(tmp_path):
    worker = Worker(tmp_path / "worker", limits=Limits())
    found: list[object] = []
    thread = threading.Thread(target=lambda: found.append(worker.do(task(REFERENCE, "test_many_elections"))))
    thread.start()
    eventually(lambda: worker.pid)
    worker.stop()
    thread.join()
    assert isinstance(found[0], Lost)
    assert worker.do(task(REFERENCE)) == Lost("its pool was stopped")
