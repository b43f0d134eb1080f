"""What a run's messages tell of a client's operation, for error messages."""

from __future__ import annotations

from typing import Any

import pytest

from kvraft import Err, GetArgs, GetReply, PutArgs, PutReply
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Applied, Booted, Delivered, Sent
from tester.judge.operation_story import OperationStory
from tester.porcupine import KvInput, KvOutput, Operation
from tester.trace.journal_reader import read
from tests.harness.tester.report.clues.test_claims import append

MS = 1_000_000
GET = Operation("c0", KvInput("get", "k"), 10 * MS, KvOutput("OK", "v", 2), 90 * MS)
PUT = Operation("c0", KvInput("put", "k", "v", 1), 10 * MS, KvOutput("MAYBE"), 90 * MS)
ANSWER = GetReply("v", 2, Err.OK)
HEARTBEAT = encode(Record("Args", append(3, 0)))


class Run:
    """The events of a run, with times in ms."""

    def __init__(self) -> None:
        self.events: list[Any] = []

    def ask(self, sent: int, server: str, args: Any, reply: Any = None, arrives: int | None = None) -> None:
        """Clerk 0 sends a request. The reply is sent 1 ms before it arrives."""
        method = "KV.get" if isinstance(args, GetArgs) else "KV.put"
        number = 2 * len(self.events) + 1
        self.events.append(Sent(sent * MS, number, 0, "c0", 1, server, method, encode(args)))
        if arrives is not None:
            answered = (arrives - 1) * MS
            self.events.append(Sent(answered, number + 1, number, server, 1, "c0", method, encode(reply)))
            self.events.append(Delivered(arrives * MS, number + 1))

    def applies(self, at: int, **fields: Any) -> None:
        self.events.append(Applied(at * MS, "2", encode(Record("ApplyMsg", fields))))

    @property
    def story(self) -> OperationStory:
        return OperationStory(read(sorted(self.events, key=lambda event: event.at)))


# ------------------------------------------------------------------ who answered


def test_the_server_whose_answer_is_the_result_is_named():
    run = Run()
    run.ask(10, "0", GetArgs("k"), GetReply("", 0, Err.WRONG_LEADER), 20)
    run.ask(21, "1", GetArgs("other"), ANSWER, 25)
    run.ask(30, "2", GetArgs("k"), ANSWER, 40)
    assert run.story.who_answered(GET) == "server 2"


@pytest.mark.parametrize(
    "asked", [[], [("2", None)], [("2", 95)], [("1", 40), ("2", 50)]], ids=["none", "lost", "too late", "two servers"]
)
def test_in_doubt_no_server_is_named(asked):
    run = Run()
    for server, arrives in asked:
        run.ask(30, server, GetArgs("k"), ANSWER, arrives)
    assert run.story.who_answered(GET) == ""


def test_a_server_that_did_not_lead_is_named_with_the_leader():
    run = Run()
    run.events.append(Booted(0, "1", 1, 0, 0))
    run.events.append(Sent(5 * MS, 999, 0, "1", 1, "2", "Raft.append_entries", HEARTBEAT))
    run.ask(30, "2", GetArgs("k"), ANSWER, 40)
    assert run.story.who_answered(GET) == "server 2 (after server 1 had acted as the leader of term 3)"


@pytest.mark.parametrize(("at", "leader"), [(5, "2"), (50, "1"), (5, "2.1")], ids=["itself", "later", "another group"])
def test_only_an_earlier_leader_among_the_servers_peers_is_named(at, leader):
    run = Run()
    run.events.append(Sent(at * MS, 999, 0, leader, 1, "0", "Raft.append_entries", HEARTBEAT))
    run.ask(30, "2", GetArgs("k"), ANSWER, 40)
    assert run.story.who_answered(GET) == "server 2"


def test_a_restart_from_a_snapshot_is_told_with_the_next_index():
    run = Run()
    run.events.append(Booted(20 * MS, "2", 2, 100, 100))
    run.applies(25, command_valid=True, command=1, command_index=84)
    run.applies(26, command_valid=True, command=1, command_index=85)
    run.ask(30, "2", GetArgs("k"), ANSWER, 40)
    expected = "server 2, which had restarted from a snapshot at 0.020 s and continued with index 84"
    assert run.story.who_answered(GET, since=20 * MS) == expected
    assert run.story.who_answered(GET, since=21 * MS) == "server 2"
    assert run.story.who_answered(GET) == "server 2"


def test_a_snapshot_from_the_leader_is_told_with_its_index():
    run = Run()
    run.applies(25, snapshot_valid=True, snapshot=b"", snapshot_index=83)
    run.applies(45, snapshot_valid=True, snapshot=b"", snapshot_index=99)
    run.ask(30, "2", GetArgs("k"), ANSWER, 40)
    expected = "server 2, which had been given the snapshot of index 83 at 0.025 s"
    assert run.story.who_answered(GET, since=0) == expected


def test_a_restart_without_a_snapshot_is_not_told():
    run = Run()
    run.events.append(Booted(15 * MS, "2", 2, 100, 0))
    run.ask(30, "2", GetArgs("k"), ANSWER, 40)
    assert run.story.who_answered(GET, since=0) == "server 2"


# ------------------------------------------------------------------ what the clerk did


def test_a_put_that_was_sent_again_too_early():
    run = Run()
    args = PutArgs("k", "v", 1)
    run.ask(10, "2", args, PutReply(Err.OK), 35)
    run.ask(30, "2", args, PutReply(Err.VERSION), 40)
    expected = "the clerk sent the request again after 0.020 s without an answer from server 2"
    assert run.story.why_sent_again(PUT)[0] == expected


def test_a_put_that_was_sent_again_after_a_refusal():
    run = Run()
    args = PutArgs("k", "v", 1)
    run.ask(10, "2", args, PutReply(Err.WRONG_LEADER), 20)
    assert run.story.why_sent_again(PUT)[0] == ""
    run.ask(30, "2", args, PutReply(Err.VERSION), 40)
    assert (
        run.story.why_sent_again(PUT)[0] == "the clerk sent the request again after server 2 had answered WRONG_LEADER"
    )


def test_a_silent_clerk():
    run = Run()
    run.ask(10, "2", GetArgs("k"), GetReply("", 0, Err.WRONG_LEADER), 20)
    run.ask(5400, "2", GetArgs("k"), ANSWER, 5401)
    assert run.story.what_it_did("c0", 100 * MS, 5500 * MS) == "the clerk sent nothing for 5.3 s"


def test_a_clerk_whose_request_was_not_answered():
    run = Run()
    run.ask(10, "2", GetArgs("k"), ANSWER, 5400)
    expected = "the clerk sent nothing for 5.4 s, and waited 5.4 s for a reply from server 2"
    assert run.story.what_it_did("c0", 0, 5400 * MS) == expected


def test_a_clerk_that_kept_asking():
    run = Run()
    for number in range(10):
        run.ask(100 * number, "1", GetArgs("k"))
    assert run.story.what_it_did("c0", 0, 1000 * MS) == "meanwhile the clerk sent 10 requests, all to server 1"
    run.ask(950, "0", GetArgs("k"))
    assert (
        run.story.what_it_did("c0", 0, 1000 * MS)
        == "meanwhile the clerk sent 11 requests: 1 to server 0, 10 to server 1"
    )
