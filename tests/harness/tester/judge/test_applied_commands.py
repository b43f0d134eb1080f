"""Applying: the same commands in the same order on all servers, also after snapshots."""

from __future__ import annotations

from typing import Any

import pytest

from labrpc.wire.codec import encode
from labrpc.wire.journal import Booted
from tester.judge.applied_commands import IN_ORDER, SAME_COMMAND, SNAPSHOT_AHEAD, SNAPSHOT_STATE, AppliedLogs
from tests.harness.tester.judge.wire import RaftWire
from tests.harness.verdicts import breaks


class Applies(RaftWire):
    """Passes hand-made applied commands to the rules about applying."""

    def __init__(self, *, opaque_snapshots: bool = False) -> None:
        super().__init__()
        self.logs = self.judge(AppliedLogs, opaque_snapshots=opaque_snapshots)

    def command(self, server: str, index: int, command: Any) -> None:
        self.applies(server, command_valid=True, command=command, command_index=index)

    def snapshot(self, server: str, index: int, content: Any) -> None:
        self.applies(server, snapshot_valid=True, snapshot=encode(content), snapshot_index=index)


def test_different_commands_at_one_index_are_named():
    applies = Applies()
    applies.command("0", 1, "a")
    with breaks(SAME_COMMAND, 1, 0, index=1):
        applies.command("1", 1, "b")


@pytest.mark.parametrize("index", [1, 3], ids=["again", "a gap"])
def test_applying_out_of_order_is_named(index):
    applies = Applies()
    applies.command("0", 1, "a")
    with breaks(IN_ORDER, 0):
        applies.command("0", index, "a")


def test_a_snapshot_that_takes_the_state_back_is_named():
    applies = Applies()
    for index in (1, 2, 3):
        applies.command("0", index, index)
    with breaks(SNAPSHOT_AHEAD, 0, index=2):
        applies.snapshot("0", 2, (2, [1, 2]))


def test_a_snapshot_whose_content_is_another_index_is_named():
    with breaks(SNAPSHOT_STATE, 0, index=3):
        Applies().snapshot("0", 3, (2, [1, 2]))


def test_a_snapshot_counts_as_having_applied_all_it_holds():
    applies = Applies()
    applies.snapshot("0", 3, (3, ["a", "b", "c"]))
    applies.command("0", 4, "d")
    assert [applies.logs.servers_that_applied(index) for index in range(1, 6)] == [1, 1, 1, 1, 0]
    assert applies.logs.command(2) == "b"


def opaque_applies() -> Applies:
    """Server 0 has applied three commands. Its snapshots are opaque."""
    applies = Applies(opaque_snapshots=True)
    for index in (1, 2, 3):
        applies.command("0", index, index)
    return applies


def test_an_opaque_snapshot_has_its_place_in_the_order():
    applies = opaque_applies()
    applies.snapshot("1", 3, "the service's own state")
    with breaks(IN_ORDER, 1, index=5):
        applies.command("1", 5, "e")


def test_an_opaque_snapshot_does_not_take_the_state_back():
    with breaks(SNAPSHOT_AHEAD, 0, index=2):
        opaque_applies().snapshot("0", 2, "the service's own state")


def test_after_a_restart_from_an_opaque_snapshot_the_first_index_is_the_servers_to_say():
    applies = opaque_applies()
    applies.observe(Booted(applies.now, "0", 2, 100, snapshot_size=50))
    applies.command("0", 3, 3)
    with breaks(IN_ORDER, 0, index=5):
        applies.command("0", 5, "e")


def test_after_a_restart_from_an_opaque_snapshot_it_cannot_be_ahead_of_all():
    applies = opaque_applies()
    applies.observe(Booted(applies.now, "0", 2, 100, snapshot_size=50))
    with breaks(IN_ORDER, 0, index=5):
        applies.command("0", 5, "e")


def test_after_a_restart_without_a_snapshot_the_first_index_is_1():
    applies = opaque_applies()
    applies.observe(Booted(applies.now, "0", 2, 100, snapshot_size=0))
    with breaks(IN_ORDER, 0, index=3):
        applies.command("0", 3, 3)
