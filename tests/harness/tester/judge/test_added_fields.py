"""A field that a student has added may limit what a reply acknowledges, or add to what a request carries."""

from __future__ import annotations

import pytest

from labrpc.wire.codec import Record
from tester.judge.commitment import ON_A_MAJORITY, Commitment
from tester.judge.following import CONSISTENCY_CHECK, Following
from tester.trace.added_fields import has_cargo
from tester.trace.raft_exchanges import INSTALL
from tests.harness.tester.judge.listing_wire import ListingWire
from tests.harness.tester.judge.log_wire import LogWire

ENTRY = Record("LogEntry", {"term": 2, "command": "x"})
REQUESTS = {
    "install_snapshot": {"last_included_index": 7, "data": b"state"},
    "append_entries": {"prev_log_index": 7, "prev_log_term": 1, "entries": []},
    "request_vote": {"candidate_id": 0, "last_log_index": 7, "last_log_term": 1},
    "own_request": {},
}


@pytest.mark.parametrize(
    ("value", "acknowledged"),
    [(0, 7), (-1, 7), (None, 7), (7, 7), (3, 0), (4096, 0), (True, 0)],
    ids=["zero", "minus one", "none", "the snapshot's index", "a lower number", "a count of bytes", "a flag"],
)
def test_a_reply_acknowledges_a_snapshot_unless_it_may_be_about_one_piece(value, acknowledged):
    wire = LogWire()
    request = wire.deliver(wire.send(0, 1, "install_snapshot", term=2, last_included_index=7))
    wire.send(1, 0, "install_snapshot", request, term=2, added=value)
    heartbeat = wire.deliver(wire.append(0, 2, (7, 2), target=1))
    assert wire.logs.promised.get(heartbeat, 0) == acknowledged


def after_a_request(method, added):
    """Server 0 has won term 2 with seven entries. Its request with the field `added` has reached server 1."""
    wire = ListingWire(Commitment, servers=3)
    wire.holders = {0, 1}
    wire.ask_vote(0, 2, 2, last_log_index=7)
    wire.entries(0, 2, 2, (7, 1))
    wire.deliver(wire.send(0, 1, method, term=2, **REQUESTS[method], added=added))
    return wire


@pytest.mark.parametrize("method", ["install_snapshot", "append_entries", "own_request"])
@pytest.mark.parametrize(
    "added",
    [[ENTRY], {8: ENTRY}, Record("Log", {"entries": [ENTRY]}), [(2, "x")], b"encoded"],
    ids=["a list", "a dict", "a message", "rows", "bytes"],
)
def test_an_added_field_may_bring_an_entry_to_a_majority(method, added):
    wire = after_a_request(method, added)
    wire.apply(0, 8)
    assert wire.broken == []


@pytest.mark.parametrize("added", [8, "id", [], b"", [7, 8], Record("Trace", {"number": 8})], ids=repr)
def test_other_added_values_excuse_no_commit(added):
    wire = after_a_request("install_snapshot", added)
    wire.apply(0, 8)
    assert wire.broken == [ON_A_MAJORITY]


@pytest.mark.parametrize(
    ("method", "holders"),
    [("install_snapshot", {0}), ("install_snapshot", {0, 2}), ("request_vote", {0, 1})],
    ids=["not saved", "on another disk", "from a candidate"],
)
def test_cargo_counts_only_on_the_disk_to_which_the_leader_sent_it(method, holders):
    wire = after_a_request(method, [ENTRY])
    wire.holders = holders
    wire.apply(0, 8)
    assert wire.broken == [ON_A_MAJORITY]


def test_cargo_commits_an_older_entry_through_the_leaders_first_own_entry():
    wire = after_a_request("install_snapshot", [ENTRY])
    wire.apply(0, 7)
    assert (wire.broken, wire.asked_for) == ([], (8, 2))


@pytest.mark.parametrize("method", ["append_entries", "request_vote", "own_request"])
@pytest.mark.parametrize(("added", "broken"), [([ENTRY], []), ([], [CONSISTENCY_CHECK])], ids=["cargo", "no cargo"])
def test_cargo_may_repair_a_conflicting_log(method, added, broken):
    wire = ListingWire(Following)
    wire.has_disks = False
    wire.takes(1, 2, 1, (0, 0), 1)
    old_request = wire.deliver(wire.entries(2, 1, 1, (0, 0), 1))
    request = wire.deliver(wire.send(0, 1, method, term=3, **REQUESTS[method], added=added))
    wire.reply(request, term=3, success=False)
    wire.reply(old_request, term=1, success=True)
    wire.takes(1, 0, 3, (1, 2), 3)
    assert wire.broken == broken


def test_a_snapshot_under_another_name_is_no_cargo():
    renamed = {"last_included_index": 7, "snapshot": b"state"}
    assert not has_cargo(INSTALL, Record("Args", renamed))
    assert has_cargo(INSTALL, Record("Args", renamed | {"log": b"encoded"}))
