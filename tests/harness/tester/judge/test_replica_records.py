"""Which records of a replica show that it has skipped a snapshot."""

from __future__ import annotations

import pytest

from tester.judge.replica_records import ReplicaRecord, unrestored


@pytest.mark.parametrize(
    ("first", "done_before", "is_accused"),
    [(4, 0, True), (1, 0, False), (4, 3, False)],
    ids=["it begins late with nothing", "it begins at index 1", "it has the earlier changes"],
)
def test_a_replica_needs_a_restore_only_if_it_lacks_the_first_commands(first, done_before, is_accused):
    record = ReplicaRecord(first, done_before + 1, [(first, done_before, 1)], {})
    assert (unrestored({0: record}) is not None) == is_accused


def test_a_replica_has_done_nothing_for_commands_that_it_has_not_taken():
    record = ReplicaRecord(2, 2, [(1, 0, 1)], {})
    assert [record.done_before(index) for index in (2, 3, 9)] == [1, 2, 2]


@pytest.mark.parametrize(("done", "is_read"), [(1, True), (1.0, False)])
def test_a_record_counts_in_whole_numbers(done, is_read):
    assert (ReplicaRecord.read((1, done, [(1, 0, 1)], [])) is not None) == is_read
