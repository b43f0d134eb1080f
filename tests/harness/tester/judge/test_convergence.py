"""Convergence: who is behind after a calm, and when the judge cannot tell."""

from __future__ import annotations

import pytest

from tester.judge.applied_commands import AppliedLogs
from tester.judge.convergence import CONVERGES, Convergence
from tester.judge.progress import LEADER_IN_TIME
from tests.harness.tester.judge.listing_wire import ListingWire
from tests.harness.verdicts import assert_breaks, golden


class Wire(ListingWire):
    def __init__(self, servers: int = 3) -> None:
        super().__init__(servers=servers)
        self.down: set[str] = set()
        applied = AppliedLogs(self.group)
        self.check = Convergence(self.group, applied)
        self.group.trace.listen([applied, self.check])

    def is_up(self, host: str) -> bool:
        return host not in self.down

    def heartbeats(self, *followers: int, term: int = 5, commit: int = 0) -> None:
        for follower in followers:
            self.takes(follower, 0, term, (0, 0), leader_commit=commit)


@pytest.mark.parametrize("behind", [None, 0, 2], ids=["nobody", "the leader", "a follower"])
def test_a_raft_has_converged_when_all_have_applied_what_the_leader_has_committed(behind):
    wire = Wire()
    wire.heartbeats(1, 2, commit=2)
    for server in range(3):
        for index in (1,) if server == behind else (1, 2):
            wire.apply(server, index)
    if behind is None:
        assert wire.check.lack(0) is None
    else:
        assert_breaks(wire.check.lack(0), CONVERGES, behind, index=2)


def test_a_follower_that_has_replied_earlier_is_called_silent_only_since_then():
    wire = Wire()
    wire.heartbeats(1, 2)
    wire.now += 1
    wire.heartbeats(1)
    golden(wire.check.lack(wire.now, waited=5).text)


def test_a_single_server_needs_no_heartbeats():
    assert Wire(1).check.lack(0) is None
    assert_breaks(Wire(3).check.lack(0), LEADER_IN_TIME)


def test_a_server_that_is_down_is_not_behind():
    wire = Wire()
    wire.heartbeats(1)
    assert_breaks(wire.check.lack(0), CONVERGES, 2)

    wire.down.add("2")
    assert wire.check.lack(0) is None


def test_a_missing_heartbeat_may_be_among_a_rafts_own_messages():
    wire = Wire()
    wire.heartbeats(1)
    wire.send(0, 2, "ping", term=5)
    assert wire.check.lack(0) is None
    assert list(wire.group.reason_by_skipped_rule) == [CONVERGES.name]


@pytest.mark.parametrize(("method", "age"), [("pre_vote", 0), ("ping", 1)], ids=["a pre-vote", "an earlier message"])
def test_a_message_that_cannot_be_a_heartbeat_excuses_nothing(method, age):
    wire = Wire()
    wire.send(0, 2, method, term=5)
    wire.now += age
    wire.heartbeats(1)
    assert_breaks(wire.check.lack(wire.now), CONVERGES, 2)


def test_a_raft_with_messages_of_its_own_is_judged_if_all_answer_heartbeats():
    wire = Wire()
    wire.send(0, 2, "ping", term=5)
    wire.heartbeats(1, 2, commit=2)
    wire.apply(0, 1)
    assert_breaks(wire.check.lack(0), CONVERGES, 0)


def test_a_late_append_of_an_old_leader_does_not_hide_whom_a_server_follows():
    wire = Wire()
    wire.heartbeats(1, 2)
    wire.refuse(wire.entries(1, 2, 4, (0, 0)), 2, 5)
    assert wire.check.lack(0) is None


def test_heartbeats_of_an_older_term_or_from_before_the_calm_show_no_leader():
    wire = Wire()
    wire.heartbeats(1, 2)
    assert wire.check.lack(wire.now) is None
    assert_breaks(wire.check.lack(wire.now + 1), LEADER_IN_TIME)

    wire.ask_vote(1, 2, 6)
    assert_breaks(wire.check.lack(wire.now), LEADER_IN_TIME)
