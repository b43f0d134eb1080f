"""A clerk's wrong result fails the run, and the verdict says where the result came from."""

from __future__ import annotations

from dataclasses import replace

import pytest

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault
from tester.clusters.clerks import RIGHT_RESULT
from tester.clusters.run import Run
from tester.clusters.service_cluster import KVCluster, ReplicatedKVCluster
from tester.clusters.txn_cluster import TxnCluster
from tester.judge.clerk_rules import ONE_HOLDER
from tester.judge.control_results import RESULT_TYPES
from tester.judge.linearizability import LINEARIZABLE, SERIALIZABLE
from tester.porcupine import KvOutput, Operation
from tests.harness.verdicts import assert_breaks, breaks, golden_error


@pytest.mark.slow
def test_a_refused_put_names_the_server_that_gave_its_version():
    with ReplicatedKVCluster(Run(1), 3) as cluster:
        leader, clerk, rival = cluster.one_leader(), cluster.clerk(), cluster.clerk()
        rival.put("k", "a", 0)
        _, version, _ = clerk.get("k")
        rival.put("k", "b", version)
        with breaks(RIGHT_RESULT, clerk.name, leader, call="put", is_refused=True):
            clerk.demand(clerk.put("k", "c", version) == "OK", "expected OK")


def test_a_maybe_that_hides_no_key_is_judged_as_no_key(monkeypatch):
    with KVCluster(Run(1)) as cluster:
        clerk = cluster.clerk()
        call = clerk.call

        def send_twice(*args):
            assert [call(*args), call(*args)] == ["NO_KEY", "NO_KEY"]
            return "MAYBE"

        monkeypatch.setattr(clerk, "call", send_twice)
        assert clerk.put("k", "a", 1) == "NO_KEY"
        with breaks(RIGHT_RESULT, clerk.name, call="put", is_refused=False):
            clerk.demand(False, "expected OK")


def test_an_operation_that_has_not_returned_can_be_blamed():
    with KVCluster(Run(1)) as cluster:
        clerk = cluster.clerk()
        cluster.crash(0)
        waiting = cluster.spawn(clerk.get, "k")
        cluster.sleep(1)
        with breaks(RIGHT_RESULT, clerk.name, call="get"):
            clerk.demand(waiting.done, "expected an answer")


@pytest.mark.slow
@pytest.mark.parametrize(
    "hinder",
    [
        pytest.param(lambda network: network.disconnect("c0"), id="disconnected"),
        pytest.param(lambda network: network.partition(["c0", 0], [1, 2]), id="with a minority"),
        pytest.param(lambda network: [network.cut(server, "c0") for server in range(3)], id="without replies"),
    ],
)
def test_a_clerk_that_the_test_hinders_is_not_blamed_for_another_clerks_hang(hinder):
    with ReplicatedKVCluster(Run(1), 3) as cluster:
        cluster.clerks.patience_ns = 1_000_000_000
        hindered, hanging = cluster.clerk(), cluster.clerks.boot(["0"])
        cluster.crash(0)
        hinder(cluster.network)
        cluster.spawn(hindered.get, "k")
        cluster.sleep(0.1)
        with pytest.raises(CodeFault) as caught:
            hanging.get("k")
    assert_breaks(Verdict.of(caught.value), CALLS_RETURN, hanging.name)


@pytest.mark.slow
@pytest.mark.parametrize(
    "hinder",
    [
        pytest.param(lambda network: network.disconnect("c0"), id="disconnected"),
        pytest.param(lambda network: network.partition(["c0", 0], [1, 2]), id="with a minority"),
        pytest.param(lambda network: network.partition([0], [1], [2]), id="servers apart"),
    ],
)
def test_a_clerks_limit_does_not_run_while_it_can_reach_no_majority(hinder):
    with ReplicatedKVCluster(Run(1), 3) as cluster:
        cluster.clerks.patience_ns = 2_000_000_000
        clerk = cluster.clerk()
        hinder(cluster.network)
        get = cluster.spawn(clerk.get, "k")
        cluster.sleep(5)
        cluster.network.heal()
        assert get.join() == ("", 0, "NO_KEY")


@pytest.mark.slow
def test_an_overdue_call_is_blamed_on_the_server_in_which_its_requests_wait():
    with ReplicatedKVCluster(Run(1), 3) as cluster:
        cluster.clerks.patience_ns = 3_000_000_000
        leader, clerk = cluster.one_leader(), cluster.clerk()
        clerk.get("k")
        cluster.server(leader).call("slow_down", 10, 10)
        with pytest.raises(CodeFault) as caught:
            for _ in range(2):  # the reader may already be waiting for the first entry
                clerk.get("k")
    assert_breaks(Verdict.of(caught.value), CALLS_RETURN, leader, clerk.name)


@pytest.mark.slow
def test_the_lock_of_a_client_that_has_left_may_get_another_holder():
    with KVCluster(Run(1)) as cluster:
        holder, heir = cluster.clerk(), cluster.clerk()
        holder.lock("l").acquire()
        holder.leave()
        heir.put("l", "", 1)
        heir.lock("l").acquire()
        thief = cluster.clerk()
        thief.put("l", "", 3)
        with breaks(ONE_HOLDER, thief.name, heir.name):
            thief.lock("l").acquire()
            cluster.sleep(0.1)


@pytest.mark.slow
def test_two_conflicting_puts_of_one_clerk_are_told_apart():
    with ReplicatedKVCluster(Run(1), 3) as cluster:
        clerk = cluster.clerk()
        clerk.put("k", "a", 0)
        clerk.put("k", "b", 0)
        put = clerk.latest
        cluster.clerks.history[-1] = Operation(clerk.name, put.input, put.call_time, KvOutput("OK"), put.return_time)
        with breaks(LINEARIZABLE, call="put", key="k"):
            cluster.assert_linearizable()


def test_a_wrong_refusal_is_blamed_and_not_the_get_that_shows_it():
    with KVCluster(Run(1)) as cluster:
        writer, reader = cluster.clerk(), cluster.clerk()
        cluster.network.cut(0, writer.name)
        put = cluster.spawn(writer.put, "k", "a", 0)
        cluster.sleep(0.1)
        reader.get("k")
        cluster.network.heal()
        put.join()
        cluster.clerks.history[0] = replace(writer.latest, output=KvOutput("VERSION"))
        cluster.clerks._retried.clear()
        with breaks(LINEARIZABLE, writer.name, reader.name, is_refused=True, blamed_event=len(cluster.journal)):
            cluster.assert_linearizable()


@pytest.mark.slow
def test_a_read_skew_is_blamed_on_the_get_that_misses_the_commit():
    with TxnCluster(Run(1)) as cluster:
        writer, reader = cluster.clerk(), cluster.clerk()
        writer.commit({"a": 0, "b": 0}, {"a": "new", "b": "new"})
        cluster.clerks.history[-1] = replace(writer.latest, output=None, return_time=None)
        reader.get("a")
        reader.get("b")
        cluster.clerks.history[-1] = replace(reader.latest, output=KvOutput("NO_KEY"))
        with breaks(SERIALIZABLE, reader.name, blamed_event=len(cluster.journal)):
            cluster.assert_linearizable()


@pytest.mark.slow
def test_a_commit_must_not_return_the_result_of_a_put(monkeypatch):
    with TxnCluster(Run(1)) as cluster:
        clerk = cluster.clerk()
        clerk.get("k")
        monkeypatch.setattr(clerk, "call", lambda *_: "OK")
        with breaks(RESULT_TYPES, clerk.name, call="commit"):
            clerk.commit({}, {"k": "a"})


def test_a_client_that_has_crashed_cannot_restart():
    with KVCluster(Run(1)) as cluster:
        clerk = cluster.clerk()
        cluster.crash(clerk.name)
        with golden_error():
            cluster.start(clerk.name)
