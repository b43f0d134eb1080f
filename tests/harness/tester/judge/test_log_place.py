"""The place in the log of a client's operation, for messages about histories."""

from __future__ import annotations

from typing import Any

import pytest

from kvraft import GetArgs, PutArgs
from tester.judge.applied_commands import AppliedLogs
from tester.judge.log_place import log_place
from tester.porcupine import KvInput, KvOutput, Operation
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
