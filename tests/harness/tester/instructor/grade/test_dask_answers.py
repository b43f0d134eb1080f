"""Which answers of Dask workers count. A stand-in for the cluster runs two jobs at a time, and ends them in order."""

from __future__ import annotations

import contextlib
import sys
from concurrent.futures import Future
from unittest.mock import Mock

import pytest

from labrpc.analysis.replay.recorded_inbox import this_python
from labrpc.errors import UsageError
from tester.course.grading.jobs_and_outcomes import Job, Task
from tester.course.settings import grading_options
from tester.engine import sandboxed
from tester.engine.pool import Limits, Lost
from tester.engine.result import Result
from tester.engine.run_inputs import InputWatch
from tester.instructor.grade import dask_pool
from tester.instructor.grade.dask_pool import DaskPool

OURS, OTHER = [("cases.txt", "1")], [("cases.txt", "2")]


def task(run):
    return Task(Job("d", "2A", "test_x", run, run), {})


def answer(before, after=None):
    """Returns the answer of a passing run whose worker had the data `before`, and changed it if there is an `after`."""
    return dask_pool._Answer(Result(), "node7", before, after or before, {"cases.txt"} if after else set())


def finished(value):
    future = Future()
    (future.set_exception if isinstance(value, Exception) else future.set_result)(value)
    return future


@pytest.fixture
def results_of(monkeypatch):
    """Yields the number and the result of each run that counts, if the cluster gives these `answers`."""
    monkeypatch.setitem(sys.modules, "distributed", Mock())
    monkeypatch.setattr(grading_options, "suite_digest", lambda **_: "suite")
    monkeypatch.setattr(dask_pool, "hashes_of_data", lambda: OURS)
    monkeypatch.setattr(DaskPool, "_watch", lambda _: None)
    monkeypatch.setattr(DaskPool, "_wait_until_usable", lambda _: None)
    monkeypatch.setattr(DaskPool, "_threads", lambda _: 1)
    monkeypatch.setattr(DaskPool, "_start", lambda _, value: finished(value))
    monkeypatch.setattr(DaskPool, "_wait_for_first", lambda _, *futures: futures[0])

    def run(*answers, inputs=None):
        monkeypatch.setattr(DaskPool, "_do", lambda _, task: answers[task.job.run])
        with contextlib.closing(DaskPool("a stand-in", inputs=inputs)) as pool:
            for job, result in pool.run(map(task, range(len(answers)))):
                yield job.run, result

    return run


@pytest.mark.slow
@pytest.mark.parametrize("data", [OTHER, []], ids=["another content", "a missing file"])
def test_the_result_of_a_worker_with_other_data_does_not_count_and_stops_the_grading(results_of, data):
    results = results_of(answer(data), answer(OURS), answer(OURS))
    assert next(results) == (1, Result())
    with pytest.raises(UsageError, match=r"node7 .*cases\.txt"):
        next(results)


@pytest.mark.slow
@pytest.mark.parametrize("order", [list, reversed], ids=["the writer ends first", "the writer ends last"])
def test_a_file_that_a_test_writes_may_differ_between_machines(results_of, order):
    inputs = InputWatch()
    results = results_of(*order([answer(OURS, OTHER), answer(OTHER)]), answer(OTHER), inputs=inputs)
    assert list(results) == [(run, Result()) for run in range(3)]
    assert inputs.changed_data == {"cases.txt on node7"}


def test_a_job_that_dask_gives_up_is_lost_and_the_others_count(results_of):
    results = results_of(RuntimeError("its workers died"), answer(OURS))
    assert [(run, type(result)) for run, result in results] == [(0, Lost), (1, Result)]


def test_a_worker_without_a_sandbox_refuses_the_job(monkeypatch):
    monkeypatch.setattr(sandboxed, "why_not_sandboxed", lambda: "no seccomp")
    with pytest.raises(UsageError, match="no seccomp"):
        dask_pool.do_task(task(0), limits=Limits(), suite="suite", python=this_python(), allow_unsandboxed=False)


def test_a_worker_with_another_python_runs_nothing():
    with pytest.raises(UsageError, match=r"Python 3\.99"):
        dask_pool.do_task(task(0), limits=Limits(), suite="suite", python="3.99", allow_unsandboxed=False)
