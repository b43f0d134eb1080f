"""The place in the log of a client's operation, for messages about histories."""

from __future__ import annotations

from typing import Any

import pytest

from kvraft import GetArgs, PutArgs
from labrpc.wire.codec import Record
from labrpc.wire.journal import Delivered
from tester.judge.applied_commands import AppliedLogs
from tester.judge.log_place import log_index, log_place
from tester.porcupine import KvInput, KvOutput, Operation
from tests.harness.journals import MS, sent
from tests.harness.tester.judge.wire import RaftWire

PUT = Operation("c0", KvInput("put", "x", "b", 1), 20, KvOutput("OK"), 30)
GET = Operation("c0", KvInput("get", "x"), 20, KvOutput("OK", "b", 2), 30)


class Applies(RaftWire):
    """Applies commands at given times."""

    def __init__(self, *commands: tuple[int, Any]) -> None:
        super().__init__()
        self.logs = self.judge(AppliedLogs)
        for index, (self.now, command) in enumerate(commands, start=1):
            self.applies(0, command_valid=True, command=command, command_index=index)


@pytest.mark.parametrize(
    "wrap",
    [
        lambda request: request,
        lambda request: ("id-7", request),
        lambda request: {"client": 7, "what": [request]},
    ],
    ids=["bare", "in a tuple", "in a dict and a list"],
)
@pytest.mark.parametrize(("operation", "request_"), [(PUT, PutArgs("x", "b", 1)), (GET, GetArgs("x"))])
def test_the_entry_of_an_operation_is_found_however_a_service_wraps_it(operation, request_, wrap):
    applies = Applies((10, wrap(PutArgs("y", "b", 1))), (25, wrap(request_)))
    assert log_place(operation, applies.logs) == "was applied at index 2"


def test_an_operation_that_matches_no_entry_of_its_time_was_not_applied():
    applies = Applies((5, GetArgs("x")), (25, GetArgs("y")), (35, GetArgs("x")), (36, PutArgs("x", "b", 1)))
    assert log_place(GET, applies.logs) == "was not applied during the call"


def test_an_operation_that_has_not_returned_may_take_effect_at_any_time():
    applies = Applies((5, PutArgs("x", "b", 1)), (99, PutArgs("x", "b", 1)))
    assert log_place(Operation("c0", PUT.input, 20), applies.logs) == "was applied at index 2"


@pytest.mark.parametrize(
    "commands",
    [
        [],
        [(25, b"\x01\x02"), (26, ["put", "x", "b", 1])],
        [(25, GetArgs("x"))],
        [(25, PutArgs("x", "b", 1)), (26, PutArgs("x", "b", 1))],
    ],
    ids=["nothing applied", "commands of another shape", "puts that are not in the log", "sent twice"],
)
def test_what_is_not_known_is_not_said(commands):
    assert log_place(PUT, Applies(*commands).logs) == ""


@pytest.mark.parametrize(
    ("steps", "index"),
    [
        (["c1 asks", "0 replicates", "c0 asks"], None),
        (["c1 asks", "c0 asks", "0 replicates"], None),
        (["c1 asks", "c0 asks"], None),
        (["c0 asks", "0 replicates", "c1 asks"], 1),
        (["c1 asks", "0 refuses", "c0 asks", "0 replicates"], 1),
    ],
    ids=["entry is older", "both wait", "single server", "other get is later", "other get has ended"],
)
def test_a_get_is_not_given_the_entry_of_an_equal_get(steps, index):
    wire = Applies()
    for number, step in enumerate(steps, 1):
        match step.split():
            case clerk, "asks":
                wire.observe(sent(number, number, clerk, "0", "KV.get", key="x"))
                wire.observe(Delivered(number * MS, number))
            case server, "refuses":
                wire.observe(sent(number, number, server, "c1", "KV.get", reply_to=1, err="WRONG_LEADER"))
            case server, "replicates":
                entries = [Record("Entry", {"term": 1, "command": GetArgs("x")})]
                wire.observe(
                    sent(number, number, server, "1", "Raft.append_entries", prev_log_index=0, entries=entries)
                )
    wire.now = 9 * MS
    wire.applies(0, command_valid=True, command=GetArgs("x"), command_index=1)
    get = Operation("c0", GET.input, 0, GET.output, 10 * MS)

    assert log_index(get, wire.logs) == index
    assert bool(log_place(get, wire.logs)) == bool(index)
