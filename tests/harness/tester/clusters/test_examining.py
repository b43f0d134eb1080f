"""A failed check names the calls and messages that it examines."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

import pytest

from labrpc.base.verdict import ASSERTION, Verdict
from labrpc.wire.journal import Controlled, Faulted, Returned
from tester.clusters.examining import latest_fault
from tester.clusters.run import Options, Run
from tester.clusters.service_cluster import KVCluster


@pytest.fixture
def cluster() -> Iterator[KVCluster]:
    with contextlib.closing(Run(1, Options())) as run:
        yield KVCluster(run)


def verdict_of(check) -> Verdict:
    with pytest.raises(AssertionError) as caught:
        check()
    return Verdict.of(caught.value)


def named(cluster, verdict):
    return [
        (type(event), getattr(event, "host", "")) for n, event in enumerate(cluster.journal, 1) if n in verdict.events
    ]


def test_an_assert_names_the_call_of_its_own_task_and_keeps_its_place(cluster):
    mine, other = cluster.clerk(), cluster.clerk()
    mine.get("k")
    cluster.spawn(other.get, "k").join()

    def check():
        with cluster.examining(key="k"):
            raise AssertionError("wrong")

    verdict = verdict_of(check)
    assert named(cluster, verdict) == [(Controlled, "c0"), (Returned, "c0")]
    place = f"test_examining.py:{check.__code__.co_firstlineno + 2}"
    assert verdict == ASSERTION.broken("wrong", "c0", events=verdict.events, place=place, key="k")


def test_the_first_subject_is_blamed_even_if_it_is_not_the_latest(cluster):
    task = cluster.spawn(cluster.clerk().get, "k")
    task.join()
    cluster.network.disconnect(0)

    def check():
        with cluster.examining(task, latest_fault()):
            assert not task.done

    verdict = verdict_of(check)
    assert named(cluster, verdict) == [(Controlled, "c0"), (Returned, "c0"), (Faulted, "")]
    assert verdict.blamed_event == verdict.facts["event"] == verdict.events[1]


def test_the_failure_of_another_task_is_left_alone(cluster):
    cluster.clerk().get("k")

    def fail():
        raise AssertionError("elsewhere")

    def check():
        with cluster.examining():
            cluster.spawn(fail).join()

    assert not verdict_of(check).events


def test_a_check_that_holds_looks_nothing_up(cluster):
    with cluster.examining(lambda journal: pytest.fail("the journal was searched")):
        pass


def test_a_call_to_a_host_that_is_down_names_no_earlier_call(cluster):
    cluster.clerk().get("k")
    cluster.crash(0)
    assert cluster.server(0).call("kept_bytes") is None
    assert cluster.latest_call()(cluster.journal) == []
