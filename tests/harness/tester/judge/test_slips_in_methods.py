"""Whichever method of a solution returns None or raises an exception, the verdict is about that method."""

from __future__ import annotations

import contextlib
from pathlib import Path
from typing import NamedTuple

import pytest

from labrpc.base.code_rules import NO_MISUSE, THREADS_SURVIVE
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Run
from tester.engine.graded import graded_tests
from tester.instructor.samples.planted_changes import ChangedSolution
from tester.judge.control_results import RESULT_TYPES, checked
from tester.judge.graded_rules import RIGHT_COUNT, SUBMIT_SUCCEEDS
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, attempt
from tests.harness.verdicts import assert_breaks, golden


class Method(NamedTuple):
    """A method that the graded `test` of `part` calls. `items` is the length of its result, if that is a tuple."""

    file: str
    name: str
    part: str
    test: str
    items: int = 0


WITH_RESULTS = [
    Method("mapreduce/coordinator.py", "Coordinator.done", "1A", "test_index"),
    Method("raft/raft.py", "Raft.get_state", "2A", "test_initial_election", items=2),
    Method("raft/raft.py", "Raft.start", "2B", "test_basic_agree", items=3),
    Method("raft/raft.py", "Raft.persist_bytes", "2D", "test_snapshot_basic"),
    Method("kvraft/clerk.py", "Clerk.get", "3A", "test_reliable_put", items=3),
    Method("kvraft/clerk.py", "Clerk.put", "3A", "test_reliable_put"),
    Method("kvraft/rsm.py", "RSM.submit", "3B", "test_rsm_concurrent", items=2),
    Method("shardkv/clerk.py", "ShardClerk.get", "5A", "test_one_group", items=3),
    Method("shardkv/clerk.py", "ShardClerk.put", "5A", "test_one_group"),
    Method("shardkv/controller.py", "Controller.current", "5A", "test_group_joins"),
    Method("shardkv/controller.py", "Controller.change_to", "5A", "test_group_joins"),
    Method("txnkv/clerk.py", "TxnClerk.get", "6A", "test_stale_versions", items=3),
    Method("txnkv/clerk.py", "TxnClerk.put", "6A", "test_commit_in_one_group"),
    Method("txnkv/clerk.py", "TxnClerk.commit", "6A", "test_stale_versions"),
]

WITHOUT_RESULTS = [
    Method("mapreduce/worker.py", "Worker.run", "1A", "test_index"),
    Method("raft/raft.py", "Raft.snapshot", "2D", "test_snapshot_basic"),
    Method("kvraft/lock.py", "Lock.acquire", "3A", "test_lock_one_client"),
    Method("kvraft/lock.py", "Lock.release", "3A", "test_lock_one_client"),
    Method("kvraft/rsm.py", "RSM.kill", "3B", "test_rsm_shutdown"),
    Method("shardkv/controller.py", "Controller.start", "5A", "test_one_group"),
    Method("txnkv/clerk.py", "TxnClerk.transact", "6A", "test_contention_ends"),
]

WRAPPER = """

def _with_a_slip(method):
    def {function}(self, *args):
        result = method(self, *args)
        self.calls_so_far = getattr(self, "calls_so_far", 0) + 1
        if self.calls_so_far < {first_call}:
            return result
        return {expression}

    return {function}


{name} = _with_a_slip({name})
"""


def with_slip(folder: Path, method: Method, expression: str, first_call: int = 1) -> Path:
    """Writes a reference whose `method` returns `expression`, from the call with the number `first_call` on."""
    ChangedSolution("the reference", ROOT, "").write(folder, without=NOT_OF_THE_LAB)
    function = method.name.partition(".")[2]
    with (folder / method.file).open("a", encoding="utf-8") as file:
        file.write(WRAPPER.format(name=method.name, function=function, expression=expression, first_call=first_call))
    return folder


def slips() -> list:
    """Returns each method with each way to return None: in place of its result, or of one item of its result."""
    cases = []
    for method in WITH_RESULTS:
        cases.append(pytest.param(method, "None", id=method.name))
        for item in range(method.items):
            expression = f"(*result[:{item}], None, *result[{item + 1}:])"
            cases.append(pytest.param(method, expression, id=f"{method.name}-item{item}"))
    return cases


@pytest.mark.slow
@pytest.mark.parametrize(("method", "expression"), slips())
def test_the_verdict_says_which_method_returned_none(tmp_path, method, expression):
    verdict = Verdict.of(attempt(method.test, 1, solution=with_slip(tmp_path, method, expression)))

    assert verdict.breaks(RESULT_TYPES, NO_MISUSE, RIGHT_COUNT, SUBMIT_SUCCEEDS)
    golden(verdict.text)


@pytest.mark.weekly
@pytest.mark.parametrize("first_call", [1, 3, 12])
@pytest.mark.parametrize(("method", "expression"), slips())
def test_no_test_of_the_part_ends_in_its_own_exception(tmp_path, method, expression, first_call):
    solution = with_slip(tmp_path, method, expression, first_call)

    for test in graded_tests(method.part):
        with contextlib.suppress(pytest.skip.Exception):  # the test needs the real clock
            assert isinstance(attempt(test.name, 1, solution=solution), AssertionError | None), test.name


@pytest.mark.slow
@pytest.mark.parametrize("method", [*WITH_RESULTS, *WITHOUT_RESULTS], ids=lambda method: method.name)
def test_an_exception_is_reported_under_the_name_of_the_method(tmp_path, method):
    verdict = Verdict.of(attempt(method.test, 1, solution=with_slip(tmp_path, method, "{}['key']")))

    assert_breaks(verdict, THREADS_SURVIVE, type="KeyError")
    assert f" {method.name.partition('.')[2]}() raised KeyError" in verdict.text


@pytest.mark.slow
def test_a_refusal_without_a_code_does_no_harm(tmp_path):
    [submit] = (method for method in WITH_RESULTS if method.name == "RSM.submit")
    solution = with_slip(tmp_path, submit, "result if result[0] is Err.OK else (None, None)")

    assert attempt("test_rsm_leader_partition", 1, solution=solution) is None


def test_only_a_call_that_has_returned_is_blamed_for_none():
    with RaftCluster(Run(1), 1) as cluster:
        server = cluster.server(0)
        cluster.network.pause(0)
        interrupted = cluster.spawn(server.get_state)
        cluster.sleep(0.1)
        cluster.crash(0)
        cluster.start(0)
        assert interrupted.join() is None

        server.call("be_busy", 0)
        with pytest.raises(CodeFault) as caught:
            checked("0", "get_state", None, cluster.coordinator)
    assert_breaks(Verdict.of(caught.value), RESULT_TYPES, 0, call="get_state")
