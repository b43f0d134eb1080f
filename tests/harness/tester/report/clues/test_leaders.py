"""Who led when, for error messages: said only where Raft's messages leave no doubt."""

from __future__ import annotations

import pytest

from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Booted, Sent, Stopped
from tester.judge.trace.journal_reader import read
from tester.judge.trace.raft_run import RaftRun

MS = 1_000_000


def sends(at: int, server: str, term: int, method: str = "append_entries") -> Sent:
    return Sent(at * MS, at, 0, server, 1, "9", f"Raft.{method}", encode(Record("Args", {"term": term})))


def stands(at: int, server: str, term: int) -> Sent:
    return sends(at, server, term, "request_vote")


def instead_of(server: str, at: int, *events: object) -> str:
    boots = [Booted(0, each, 1, 0, 0) for each in "012"]
    return RaftRun(read([*boots, *events])).who_led_instead(server, at * MS)


@pytest.mark.parametrize("method", ["append_entries", "install_snapshot"])
def test_a_follower_did_not_lead(method):
    assert instead_of("0", 150, sends(100, "2", 1, method)) == "was not the leader (server 2 was)"


def test_a_deposed_leader_did_not_lead_any_more():
    events = sends(100, "0", 1), sends(300, "2", 2), sends(350, "0", 1), sends(400, "2", 2)
    assert instead_of("0", 200, *events) == ""
    assert instead_of("0", 360, *events) == "was no longer the leader (server 2 was)"


@pytest.mark.parametrize(
    "events",
    [
        [],
        [sends(100, "0", 1)],
        [sends(200, "2", 1)],
        [sends(100, "2", 1), Stopped(120 * MS, "2", 1, "crash")],
        [sends(100, "2", 1), stands(120, "1", 2)],
        [sends(100, "2", 1), stands(120, "0", 2), sends(180, "2", 1)],
        [Sent(100 * MS, 100, 0, "2", 1, "9", "Raft.append_entries", encode(("mine", 1)))],
    ],
    ids=[
        "no messages",
        "it led",
        "elected later",
        "the leader crashed",
        "another stands",
        "it stands itself",
        "messages of another shape",
    ],
)
def test_in_doubt_nothing_is_said(events):
    assert instead_of("0", 150, *events) == ""


def test_a_leader_that_has_long_been_silent_may_have_stepped_down():
    assert instead_of("0", 301, sends(100, "2", 1)) == ""
    assert instead_of("0", 301, sends(100, "2", 1), sends(400, "2", 1)) == "was not the leader (server 2 was)"
