"""The judge objects to a successful `submit` call only if the messages or the other results refute it."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from labrpc import encode
from labrpc.wire.journal import Delivered, Journal, Sent
from raft import AppendEntriesArgs, AppendEntriesReply
from tester.judge.submit_results import SubmitResults


class Wire:
    """Server 0 sends AppendEntries of term 1 to server 1."""

    def __init__(self) -> None:
        self.run = SimpleNamespace(journal=Journal(), messages=0)
        self.results = SubmitResults(self.run)

    def send(self, *, arrives: bool = True, reply: AppendEntriesReply | None = None) -> None:
        request = self._add(0, "0", "1", AppendEntriesArgs(1, 0, 0, 0, (), 0))
        if arrives:
            self.run.journal.append(Delivered(0, request))
        if reply is not None:
            self._add(request, "1", "0", reply)

    def _add(self, reply_to: int, source: str, target: str, body: object) -> int:
        self.run.messages = number = self.run.messages + 1
        self.run.journal.append(Sent(0, number, reply_to, source, 1, target, "Raft.append_entries", encode(body)))
        return number


@pytest.mark.parametrize(
    ("fate", "is_alone"),
    [
        pytest.param({"arrives": False}, True, id="lost"),
        pytest.param({"reply": AppendEntriesReply(2, False)}, True, id="refused for its term"),
        pytest.param({}, False, id="still in its handler"),
        pytest.param({"reply": AppendEntriesReply(1, True)}, False, id="accepted"),
        pytest.param({"reply": AppendEntriesReply(2, True)}, False, id="accepted just before a new term"),
    ],
)
def test_a_server_is_alone_unless_a_request_from_the_time_of_the_call_may_have_been_accepted(fate, is_alone):
    wire = Wire()
    wire.send(reply=AppendEntriesReply(1, True))
    call = wire.results.begin("0")
    wire.send(**fate)
    assert wire.results.was_alone(call) == is_alone


def test_only_overlapping_increments_are_twins():
    results = Wire().results
    first, second = results.begin("0"), results.begin("1")
    assert results.add_increment(first, 7) is None
    assert results.add_increment(second, 7) == "0"
    assert results.add_increment(results.begin("0"), 7) is None
