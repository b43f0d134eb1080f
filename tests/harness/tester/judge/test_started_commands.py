"""What servers put into `apply_ch` must come from the test's calls of `start`."""

from __future__ import annotations

from typing import Any

import pytest

from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Controlled, Returned
from tester.judge.started_commands import NO_EMPTY_MSG, STARTED_COMMAND, StartedCommands
from tests.harness.tester.judge.twins import nearly_breaks
from tests.harness.tester.judge.wire import RaftWire
from tests.harness.verdicts import breaks


class Starts(RaftWire):
    """Passes hand-made calls of `start`, entries and applied commands to the check."""

    def __init__(self) -> None:
        super().__init__(servers=3)
        self.judge(StartedCommands)
        self.killed: set[str] = set()

    def is_up(self, server: str) -> bool:
        return server not in self.killed

    def start(self, server: int, command: Any, result: tuple[int, int, bool] | None) -> None:
        """Without a `result`, the call does not return."""
        self.count += 1
        self.observe(Controlled(self.now, str(server), self.count, "start", encode((command,))))
        if result is not None:
            self.observe(Returned(self.now, str(server), self.count, encode(result)))

    def send_first_entry(self, leader: int, term: int, command: Any) -> None:
        entries = [Record("LogEntry", {"term": term, "command": command})]
        self.send(leader, 2, "append_entries", term=term, prev_log_index=0, prev_log_term=0, entries=entries)

    def command(self, server: int, index: int, command: Any) -> None:
        self.applies(server, command_valid=True, command=command, command_index=index)


@nearly_breaks(STARTED_COMMAND)
def test_a_command_that_is_started_twice_may_be_applied_at_both_indices():
    wire = Starts()
    wire.start(0, "a", (1, 1, True))
    wire.start(1, "a", (2, 2, True))
    wire.command(2, 1, "a")
    wire.command(2, 2, "a")


def test_a_command_that_a_leader_has_repeated_is_named():
    wire = Starts()
    wire.start(0, "a", (1, 1, True))
    wire.command(2, 1, "a")
    with breaks(STARTED_COMMAND, 2, index=2):
        wire.command(2, 2, "a")


def test_a_no_op_is_the_only_command_that_needs_no_call():
    wire = Starts()
    wire.start(0, "a", (3, 1, True))
    wire.command(2, 1, None)
    with breaks(STARTED_COMMAND, 2, index=2):
        wire.command(2, 2, "no-op")


def test_a_call_that_has_not_returned_may_have_any_index():
    wire = Starts()
    wire.start(0, "a", None)
    wire.command(2, 7, "a")
    with breaks(STARTED_COMMAND, 2, index=8):
        wire.command(2, 8, "b")


@nearly_breaks(STARTED_COMMAND)
def test_a_leader_that_is_deposed_during_start_may_reject_a_command_that_it_has_appended():
    wire = Starts()
    wire.send_first_entry(0, 1, "a")
    wire.start(0, "a", (-1, 2, False))
    wire.start(1, "b", (2, 2, True))
    wire.command(2, 1, "a")


@pytest.mark.parametrize("leader", [0, 1], ids=["it leads later", "another server leads"])
def test_a_command_that_a_follower_has_rejected_is_named(leader):
    wire = Starts()
    wire.start(0, "a", (-1, 1, False))
    wire.send_first_entry(leader, 2, "a")
    with breaks(STARTED_COMMAND, 2, index=1):
        wire.command(2, 1, "a")


def test_commands_are_checked_only_once_the_test_has_called_start():
    wire = Starts()
    wire.command(2, 1, "a")
    wire.start(0, "b", (2, 1, True))
    with breaks(STARTED_COMMAND, 2, index=2):
        wire.command(2, 2, "a")


def test_only_a_killed_server_may_put_an_empty_message():
    wire = Starts()
    wire.killed.add("0")
    wire.applies(0, command_valid=False)
    with breaks(NO_EMPTY_MSG, 1):
        wire.applies(1, command_valid=False)
