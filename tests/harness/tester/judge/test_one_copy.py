"""The copy that is asked about a whole save: it spares the other copies, and hides no loss that they would find."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any
from unittest.mock import patch

import pytest

from labrpc.wire.codec import Record
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.judge.durability import PromisedEntry, PromisedVote, Recovery
from tester.judge.recoverable import Recoverable
from tester.judge.throwaway_server import ThrowawayServer
from tester.trace.payload_decoding import ApplyMsg
from tester.trace.raft_exchanges import APPEND, VOTE
from tests.harness.conftest import FixedDisturbance
from tests.harness.tester.judge.test_probe_controls import Fields, State, Wire, append, vote


def screen(wire: Wire) -> Recovery | None:
    """Screens server 1, which has voted for server 0 in term 5, and has acknowledged that leader's first entry."""
    return wire.probe.screen(1, append(0, 5), PromisedVote(0, vote(0), 0), PromisedEntry(1, 5, 6, watches=True))


def losses(wire: Wire, screened: Recovery | None = None) -> set[str]:
    """Probes the same promises one by one, as `Recoverable` does."""
    probe = wire.probe
    is_lost = {
        "term": probe.saved_term_below(5, 1, APPEND, append(0, 5)) is not None,
        "vote": probe.rival_that_wins(1, 0, vote(0), 0) is not None,
        "entry": (screened or probe.recover(1, append(0, 5), 1, 5, 6, watches=False, anew=False)).lacks_entry,
    }
    return {name for name in is_lost if is_lost[name]}


@dataclass
class FollowsAnyLeader(State):
    """Refuses all votes once it has heard from a leader, even from a stale one."""

    has_leader: bool = False

    def answer(self, me: int, method: str, args: Fields) -> Fields:
        if method == VOTE and self.has_leader:
            return {"term": self.term, "vote_granted": False}
        self.has_leader |= method == APPEND
        return super().answer(me, method, args)


class StoresTheLeaderAsItsVote(State):
    def answer(self, me: int, method: str, args: Fields) -> Fields:
        if method == APPEND and self.voted_for is None:
            self.voted_for = args["leader_id"]
        return super().answer(me, method, args)


class RefusesTheFirstRequestOfATerm(State):
    def answer(self, me: int, method: str, args: Fields) -> Fields:
        if args["term"] <= self.term:
            return super().answer(me, method, args)
        self.term, self.voted_for = args["term"], None
        return {"term": self.term, "vote_granted": False, "success": False}


class TakesStaleAppends(State):
    def answer(self, me: int, method: str, args: Fields) -> Fields:
        return super().answer(me, method, {**args, "term": max(args["term"], self.term)} if method == APPEND else args)


class NeverRepeatsAVote(State):
    def answer(self, me: int, method: str, args: Fields) -> Fields:
        if method == VOTE and args["term"] == self.term and self.voted_for is not None:
            return {"term": self.term, "vote_granted": False}
        return super().answer(me, method, args)


DISKS = {
    "whole": ((5, 0, [0, 5]), set()),
    "in a newer term": ((6, None, [0, 5]), set()),
    "without the term": ((4, None, [0, 5]), {"term", "vote"}),
    "without the vote": ((5, None, [0, 5]), {"vote"}),
    "without the entry": ((5, 0, [0]), {"entry"}),
    "empty": ((0, None, [0]), {"term", "vote", "entry"}),
}
"""The saved (term, vote, log), and the losses of a server that answers as in Figure 2."""


@pytest.mark.parametrize("disk", DISKS)
def test_the_shared_copy_clears_nothing_that_is_lost(disk):
    saved, expected = DISKS[disk]
    wire = Wire(State(*saved))
    assert losses(wire, screen(wire)) == expected


@pytest.mark.parametrize("disk", DISKS)
@pytest.mark.parametrize(
    "design",
    [
        FollowsAnyLeader,
        StoresTheLeaderAsItsVote,
        RefusesTheFirstRequestOfATerm,
        TakesStaleAppends,
        NeverRepeatsAVote,
    ],
)
def test_the_same_losses_are_found_with_and_without_the_shared_copy(design, disk):
    saved, _ = DISKS[disk]
    alone, screened = Wire(design(*saved)), Wire(design(*saved))
    assert (losses(screened, screen(screened)), screened.warnings) == (losses(alone), alone.warnings)


@pytest.mark.parametrize(
    ("saved", "copies"),
    [(State(5, 0, [0, 5]), 1), (State(6, None, [0, 5]), 1), (NeverRepeatsAVote(5, 0, [0, 5]), 2)],
    ids=["a whole save", "a save of a newer term", "only the vote is in doubt"],
)
def test_only_what_the_shared_copy_leaves_in_doubt_gets_a_copy_of_its_own(saved, copies):
    wire = Wire(saved)
    for method in (APPEND, VOTE):  # this is measured once in a run
        wire.probe._pause_ns(method, 1, wire.probe.disk(1))
    with patch.object(wire.copies, "converse", wraps=wire.copies.converse) as converse:
        assert not losses(wire, screen(wire))
    assert converse.call_count == copies


def test_the_shared_copy_is_also_sent_a_rivals_real_request():
    def knows_only_real_rivals(args: Fields, reply: Fields) -> Fields:
        if "candidate_id" not in args:
            return reply
        return {**reply, "vote_granted": args["candidate_id"] == 0 or args["last_log_index"] == 7}

    wire = Wire(State(5, None, [0, 5]), knows_only_real_rivals)
    wire.ask_vote(2, 0, 5, last_log_index=7)
    screen(wire)
    wire.copies.requests.clear()
    wire.probe.rival_that_wins(1, 0, vote(0), 0)
    assert wire.copies.requests


def test_the_shared_copy_reports_what_it_applies():
    wire = Wire(State(5, 0, [0, 5]))
    wire.copies.applies = [ApplyMsg(2, "b")]
    assert screen(wire) == Recovery(False, [ApplyMsg(2, "b")])


@pytest.mark.parametrize(("ready_after_ns", "is_screened"), [(0, True), (250_000_000, False)])
def test_a_server_that_refuses_requests_after_its_start_is_not_screened(ready_after_ns, is_screened):
    wire = Wire(State(5, 0, [0, 5]))
    wire.copies.ready_after_ns = ready_after_ns
    screen(wire)
    assert any(request.term == 0 for request in wire.copies.requests) == is_screened


def test_no_save_is_screened_after_a_copy_has_left_a_request_unanswered():
    wire = Wire(State(5, 0, [0, 5]))
    with patch.object(wire.copies, "converse", return_value=([None], [])):
        assert screen(wire) is None
    assert (screen(wire), wire.copies.requests) == (None, [])


@pytest.mark.slow
def test_each_probed_save_of_the_reference_needs_one_copy(monkeypatch):
    copies_by_save: list[int] = []
    conversations: list[list[tuple[str, Record]]] = []
    converse, check_save = ThrowawayServer.converse, Recoverable._check_save

    def counted_converse(throwaway: ThrowawayServer, server: int, requests: Any, **options: Any) -> Any:
        conversations.append(requests)
        return converse(throwaway, server, requests, **options)

    def counted_check(check: Recoverable, *save: Any) -> None:
        conversations.clear()
        check_save(check, *save)
        copies_by_save.append(len(conversations))

    run = Run(1, Options(disturbance=FixedDisturbance()))
    try:
        cluster = RaftCluster(run, 3)
        for command in "ab":
            cluster.one(command, 3)
        monkeypatch.setattr(ThrowawayServer, "converse", counted_converse)
        monkeypatch.setattr(Recoverable, "_check_save", counted_check)
        monkeypatch.setattr(Recoverable, "_is_probed", lambda *save: True)
        cluster.one("c", 3)
    finally:
        run.close()
    assert copies_by_save == [1, 1, 1]
