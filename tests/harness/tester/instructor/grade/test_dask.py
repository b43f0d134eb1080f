"""Grading on a Dask cluster: a real scheduler, workers in processes of their own, one of which is killed."""

from __future__ import annotations

import contextlib
import signal
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.course.grading.grades_database import Store
from tester.course.grading.job_plan import jobs_of
from tester.course.grading.jobs_and_outcomes import Outcome
from tester.course.grading.run_jobs import do_jobs
from tester.course.grading.worker_pool import LocalPool, Pool
from tester.course.settings.seeds import PublicSeeds
from tester.course.submission.submission import Submission
from tester.instructor.roster.downloads.read_download import take_all
from tests.harness.courses import rules_in
from tests.harness.solutions import NOT_OF_THE_LAB
from tests.harness.tester.course import short_parts
from tests.harness.tester.course.a_class import make_class
from tests.harness.tester.instructor.grade.dask_cluster import DaskCluster
from tests.harness.waiting import eventually

pytest.importorskip("distributed", reason="Dask is not installed: pip install 'raftlab[grade]'")

from tester.instructor.grade import dask_pool, dask_workers
from tester.instructor.grade.dask_pool import DaskPool

pytestmark = pytest.mark.slow

RUNS = 1


@pytest.fixture(autouse=True)
def short_gradings(monkeypatch) -> None:
    short_parts.choose(monkeypatch, short_parts.TWO)


@pytest.fixture
def cluster(tmp_path) -> Iterator[DaskCluster]:
    (tmp_path / "cluster").mkdir()
    made = DaskCluster(tmp_path / "cluster")
    yield made
    made.close()


@pytest.fixture(scope="module")
def submissions(tmp_path_factory: pytest.TempPathFactory) -> list[Submission]:
    students = make_class(
        tmp_path_factory.mktemp("class"), 3, names=["double-vote", "leader-silent-at-first"], without=NOT_OF_THE_LAB
    )
    results = [taken.result for taken in take_all([str(students[0].path.parent)])]
    return [result for result in results if isinstance(result, Submission)]


def graded(folder: Path, submissions: list[Submission], pool: Pool, on_outcome=lambda outcome: None) -> list[object]:
    course = rules_in(None, parts=["2A"], runs=RUNS)
    seeds = PublicSeeds(range(1, RUNS + 1))
    with Store(folder) as store:
        store.begin(submissions, jobs_of(course, submissions, seeds), suite="s", seeds=seeds.fingerprint, parts=["2A"])
        do_jobs(store, store.missing(), pool, on_outcome, lambda job: None)
        outcomes = [each for submission in store.submissions() for each in store.outcomes(submission.digest)]
        return [
            (each.job, each.status, each.verdict, each.journal_hash, each.virtual_s, store.artefacts(each.job))
            for each in outcomes
        ]


@pytest.mark.weekly
def test_a_cluster_finds_what_this_machine_finds_also_when_a_worker_is_killed(cluster, submissions, tmp_path):
    with LocalPool(2, tmp_path / "work") as pool:
        here = graded(tmp_path / "here", submissions, pool)
    assert len(here) == len(submissions) * len(short_parts.TWO) * RUNS
    cluster.start_worker()
    cluster.start_worker()
    pool = DaskPool(cluster.address, allow_unsandboxed=True)
    ended: list[Outcome] = []

    def kill_one(outcome: Outcome) -> None:
        ended.append(outcome)
        if len(ended) == 2:
            cluster.workers[0].send_signal(signal.SIGKILL)

    there = graded(tmp_path / "there", submissions, pool, kill_one)
    assert cluster.workers[0].wait() == -signal.SIGKILL
    assert pool.size == 1
    pool.close()
    assert there == here, "byte for byte, artefacts included"


@pytest.mark.weekly
@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "silent"])
def test_a_lost_scheduler_is_one_error_and_the_grading_goes_on(
    cluster, submissions, tmp_path, monkeypatch, caplog, how
):
    cluster.start_worker()
    ended: list[Outcome] = []

    def lose(outcome: Outcome) -> None:
        ended.append(outcome)
        monkeypatch.setattr(dask_pool, "_PATIENCE_S", 1)
        cluster.scheduler.send_signal(how)

    with contextlib.closing(DaskPool(cluster.address, allow_unsandboxed=True)) as pool:
        with pytest.raises(UsageError, match="was lost"):
            graded(tmp_path / "out", submissions[:1], pool, lose)
        with pytest.raises(UsageError, match="was lost"):
            _ = pool.size
    assert (len(ended), caplog.text) == (1, "")
    with LocalPool(1, tmp_path / "work") as local:
        graded(tmp_path / "out", submissions[:1], local, ended.append)
    assert len({each.job for each in ended}) == len(ended) == len(short_parts.TWO)


def test_a_worker_with_another_judge_is_refused(cluster, submissions, tmp_path, monkeypatch):
    cluster.start_worker()
    pool = DaskPool(cluster.address, allow_unsandboxed=True)
    monkeypatch.setattr(pool, "_suite", "another")
    with pytest.raises(UsageError, match="has another version of raftlab or of the tests than"):
        graded(tmp_path / "out", submissions, pool)
    pool.close()


def test_a_worker_without_raftlab_gets_no_job_and_is_named_once_it_is_the_only_one(
    cluster, submissions, tmp_path, monkeypatch
):
    (tmp_path / "without_raftlab.py").write_text("import sys; sys.modules.update(tester=None)")
    cluster.start_worker("--preload", str(tmp_path / "without_raftlab.py"))
    cluster.start_worker()
    cluster.wait_for_workers()
    unfit, fit = cluster.workers
    patience_s = dask_workers._PATIENCE_S
    ended: list[Outcome] = []

    def kill_the_fit_worker(outcome: Outcome) -> None:
        if not ended:
            assert [*tmp_path.glob("cluster/*/worker-*/raftlab-grade-*")], "Dask deletes a dead worker's own folder"
        ended.append(outcome)
        monkeypatch.setattr(dask_workers, "_PATIENCE_S", 0)
        fit.kill()

    with contextlib.closing(DaskPool(cluster.address, allow_unsandboxed=True)) as pool:
        with pytest.raises(UsageError, match=r"no Dask worker can run raftlab: .* has Python 3.*ModuleNotFoundError"):
            graded(tmp_path / "out", submissions, pool, kill_the_fit_worker)
        assert unfit.poll() is None, "a job would have ended it"

        unfit.kill()
        eventually(lambda: pool.size and not pool._workers._probe_by_worker)
        with pytest.raises(UsageError, match="has lost all its workers"):
            graded(tmp_path / "out", submissions, pool)

        monkeypatch.setattr(dask_workers, "_PATIENCE_S", patience_s)
        cluster.start_worker()
        graded(tmp_path / "out", submissions, pool, ended.append)
    assert len({each.job for each in ended}) == len(ended) == len(submissions) * len(short_parts.TWO)


def test_no_scheduler_and_no_workers_are_told(cluster, monkeypatch):
    earlier_threads = {*threading.enumerate()} - {threading.current_thread()}
    monkeypatch.setattr(dask_workers, "_PATIENCE_S", 0)
    with pytest.raises(UsageError, match="has no workers"):
        DaskPool(cluster.address)
    monkeypatch.setattr(dask_pool, "_PATIENCE_S", 1)
    for how in (signal.SIGSTOP, signal.SIGKILL):
        cluster.scheduler.send_signal(how)
        with pytest.raises(UsageError, match=f"there is no Dask scheduler at {cluster.address}"):
            DaskPool(cluster.address)
    assert len({*threading.enumerate()} - earlier_threads) < 50
