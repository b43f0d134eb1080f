"""A field that a student has added to a reply may limit what the reply acknowledges."""

from __future__ import annotations

import pytest

from tests.harness.tester.judge.log_wire import LogWire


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
