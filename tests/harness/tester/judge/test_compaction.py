"""The judge looks for an applied entry on a server's disk, unless a snapshot that the server has saved may cover it."""

from __future__ import annotations

import pytest

from labrpc.storage.persister import Contents
from labrpc.wire.journal import Saved
from tester.judge.compaction import Compaction
from tester.judge.following import KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG, Following
from tests.harness.tester.judge.listing_wire import ListingWire


def save(wire, snapshot):
    wire.contents = Contents(b"state", snapshot)
    wire.observe(Saved(wire.now, "1", 1))


def test_only_a_new_snapshot_covers_what_the_server_has_applied():
    wire, compacted = ListingWire(Compaction), []
    for index, snapshot in enumerate([b"", b"first", b"first", b"other"], 1):
        wire.apply(1, index)
        save(wire, snapshot)
        compacted.append(wire.logs.compacted["1"])
    assert compacted == [0, 2, 2, 4]


def test_a_snapshot_that_survives_a_crash_covers_what_the_server_had_applied():
    wire = ListingWire(Compaction)
    wire.apply(1, 1)
    wire.contents = Contents(b"state", b"was still being saved")
    wire.restart(1)
    assert wire.logs.compacted["1"] == 1


def test_an_applied_snapshot_covers_its_index():
    wire = ListingWire(Compaction)
    wire.applies(1, snapshot_valid=True, snapshot=b"", snapshot_index=7)
    assert wire.logs.compacted["1"] == 7


@pytest.mark.parametrize(("snapshot", "broken"), [(b"", [KEEPS_ITS_LOG, KEEPS_ACKNOWLEDGED]), (b"snapshot", [])])
def test_a_disk_must_have_an_applied_entry_that_no_snapshot_covers(snapshot, broken):
    wire = ListingWire(Compaction, Following)
    wire.takes(1, 0, 2, (0, 0), 2, 2)
    wire.apply(1, 1)
    wire.apply(1, 2)
    save(wire, snapshot)
    wire.refuse(wire.entries(0, 1, 2, (2, 2)), 1, 2)
    assert wire.broken == broken


def test_a_disk_that_is_still_being_written_shows_no_cut():
    wire = ListingWire(Following)
    wire.takes(1, 0, 2, (0, 0), 2, 2)
    for is_pending in (True, False):
        wire.has_pending_save = is_pending
        wire.refuse(wire.entries(2, 1, 3, (5, 2)), 1, 3)
        assert wire.broken == ([] if is_pending else [KEEPS_ITS_LOG])
