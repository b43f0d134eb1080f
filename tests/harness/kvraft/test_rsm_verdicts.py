"""What the verdicts of part 3B say about the cause, and that they say no more than the replicas' records prove."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import ASSERTION, Verdict
from tester.clusters.run import Options, Run
from tester.clusters.service_cluster import RSMCluster
from tester.judge.graded_rules import OWN_RESULT, RIGHT_COUNT, SAME_STATE
from tester.judge.replica_records import ReplicaRecord, difference, unrestored
from tests.harness.solutions import attempt, plant_mutant
from tests.harness.verdicts import assert_breaks, golden

PARTITION = "test_rsm_leader_partition"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "test", "rule"),
    [
        ("snapshot-one-too-old", "test_rsm_snapshot", RIGHT_COUNT),
        ("snapshot-beside-the-applying", "test_rsm_snapshot", RIGHT_COUNT),
        ("given-up-request-not-done", "test_rsm_given_up", RIGHT_COUNT),
        ("only-the-asked-server-does-it", "test_rsm_basic", RIGHT_COUNT),
        ("answered-before-agreed", "test_rsm_basic", OWN_RESULT),
        ("follower-reads-every-15-seconds", "test_rsm_basic", SAME_STATE),
        ("snapshot-without-restore", "test_rsm_snapshot", RIGHT_COUNT),
        ("lost-submits-are-ok", PARTITION, OWN_RESULT),
        ("submit-without-check-of-id", PARTITION, OWN_RESULT),
        ("submit-knows-its-entry-by-the-request", PARTITION, OWN_RESULT),
        ("no-snapshots", "test_rsm_snapshot", ASSERTION),
        ("snapshot-every-hundred-requests", "test_rsm_snapshot", ASSERTION),
    ],
    ids=lambda value: getattr(value, "name", value),
)
def test_a_verdict_leads_to_the_cause(tmp_path, mutant, test, rule):
    seed = 7 if mutant == "snapshot-beside-the-applying" else 1  # the first that shows it
    error = attempt(test, seed, solution=plant_mutant(mutant, tmp_path))
    assert_breaks(Verdict.of(error), rule)
    golden(str(error))


# ------------------------------------------------------------------ records of replicas


def record(
    done_before: list[int], *, first: int = 1, restores: dict[int, tuple[int, float]] | None = None
) -> ReplicaRecord:
    """The record of a replica that had done so many changes before index `first`, the next one, …, and by now."""
    *before, done = done_before
    runs = [(index, count, 0) for index, count in enumerate(before, start=first)]
    return ReplicaRecord(first + len(before) - 1, done, runs, restores or {})


@pytest.mark.parametrize(
    ("records", "odd", "index"),
    [
        ([[0, 1, 2], [0, 1, 2]], None, None),
        ([[0, 3, 3, 8], [0, 3, 3, 8]], None, None),  # several requests in one command
        ([[0, 0, 3, 8], [0, 3, 3, 8]], None, None),  # it takes a command before it has done the last one
        ([[0, 1, 2, 3], [0, 1, 1, 2], [0, 1, 2, 3]], 1, 2),
        ([[0, 1, 3, 4], [0, 1, 2, 3], [0, 1, 2, 3]], 0, 2),
        ([[0, 1, 2, 3], [0, 1]], 1, 1),
    ],
    ids=["equal", "batches", "ahead", "not-done", "done-twice", "behind"],
)
def test_records_are_compared(records, odd, index):
    found = difference({server: record(done) for server, done in enumerate(records)})
    if odd is None:
        assert found is None
    else:
        assert_breaks(found, RIGHT_COUNT, odd, index=index)
        golden(found.text)


def test_a_majority_with_an_impossible_count_is_not_taken_for_right():
    records = {0: record([0, 1, 2, 3]), 1: record([0, 1, 1, 2]), 2: record([0, 1, 1, 2])}
    assert_breaks(difference(records, possible=[3]), RIGHT_COUNT, 1, 0, index=2)


@pytest.mark.parametrize("restored", [[7, 8, 9], [3, 4, 5]], ids=["too-new", "too-old"])
def test_a_difference_that_begins_with_a_restore_is_told_so(restored):
    others = record([0, 1, 2, 3, 4, 5, 6, 7])
    one = record(restored, first=6, restores={6: 1})
    found = difference({0: others, 1: one, 2: others})
    assert_breaks(found, RIGHT_COUNT, 1, 0, index=6)
    golden(found.text)


def test_a_restored_state_without_changes_is_no_missing_one():
    assert unrestored({0: record([0, 0], first=4, restores={4: 0})}) is None
    assert_breaks(unrestored({0: record([0, 0], first=4)}), RIGHT_COUNT, 0, index=4)


@pytest.mark.parametrize(
    "answer",
    [
        None,
        3,
        "four",
        (1, 2, 3, 4),
        (0, 0, [], []),
        (1, 1 << 80, [(1, 0, 1)], []),
        (1, -1, [(1, 0, 1)], []),
        (1, 1, [(2, 0, 1)], []),
        (1, 1, [(1, 0, "1")], []),
        (1, 1, [(1, 0)], []),
        (1, 1, [(1, 0, 1)], [(1, float("nan"))]),
        (1, 1, [(1, 0, 1)], [(1, 0, 2.5)]),
        (5000, 1, [(index, 0, 1) for index in range(1, 5000)], []),
    ],
)
def test_a_process_that_answers_anything_has_no_record(answer):
    assert ReplicaRecord.read(answer) is None


@pytest.mark.slow
def test_a_record_goes_on_over_restarts_and_series_of_nulls():
    with RSMCluster(Run(7, Options()), 3, max_raft_state=1000) as cluster:
        for request in ["inc"] * 60 + ["null"] * 60 + ["inc"] * 5:
            cluster.submit(request)
        for server in range(3):
            cluster.crash(server)
            cluster.start(server)
        cluster.submit("inc")
        cluster.wait_for_counter(66, 3)
        records = cluster.records()
        assert len(records) == 3
        for found in records.values():
            assert [found.done_before(index) for index in (1, 2, 61, 62, 121, 126)] == [0, 1, 60, 60, 60, 65]
            assert found.done == 66
            assert found.restores
