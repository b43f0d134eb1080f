"""The roles, terms and logs that the tracker reads from a stored journal."""

from __future__ import annotations

from typing import Any

import pytest

from labrpc.wire.codec import encode
from labrpc.wire.journal import Booted, Controlled, Faulted, Returned, Saved, Saving, Stopped
from tester.report.story.listing import listing_of
from tester.trace.journal_reader import Reader, read
from tester.trace.raft_run import RaftRun
from tests.harness.tester.judge.log_wire import LogWire
from tests.harness.tester.judge.wire import MS, RaftWire


class Wire(LogWire):
    """Three servers without a judge. Server 0 leads term 1, and server 1 has acknowledged its first entry."""

    def __init__(self) -> None:
        super().__init__(3)
        self.group.trace.listen([])
        for server in "012":
            self.observe(Booted(self.now, server, 1, 0, 0))
        self.accept(self.deliver(self.append(0, 1, (0, 0), (1, "a"), target=1)), 1, 1)

    def observe(self, event: Any) -> None:
        super().observe(event)
        self.now += MS

    def restart(self, server: str, state_size: int = 10) -> None:
        self.observe(Stopped(self.now, server, 1, "crash"))
        self.observe(Booted(self.now, server, 2, state_size, 0))

    def returns(self, server: str, call: str, *result: Any) -> None:
        self.observe(Controlled(self.now, server, 1, call, encode(())))
        self.observe(Returned(self.now, server, 1, encode(result)))

    def roles(self, server: str) -> str:
        return " ".join(f"{it.role}{it.shown_term}" for it in read(self.journal).roles if it.lane == server)

    def log(self, server: str) -> list[int]:
        reader = Reader()
        for event in self.journal:
            reader.take(event)
        trace = reader.finish()
        terms = reader.trace_of(server).logs.whole[server].terms[1:]
        assert [each.last_index for each in trace.progress if each.lane == server][-1] == len(terms)
        return terms


@pytest.fixture
def wire() -> Wire:
    return Wire()


@pytest.mark.parametrize("method", ["request_vote", "pre_vote", "RequestPreVote"])
def test_only_the_refusal_of_a_pre_vote_carries_a_term(wire, method):
    fields = {"term": 2, "candidate_id": 1, "last_log_index": 1, "last_log_term": 1}
    request = wire.deliver(wire.send(1, 2, method, **fields, pre_vote=method == "request_vote"))
    for _ in range(2):  # the network has duplicated the request
        wire.deliver(wire.send(2, 1, method, request, term=2, vote_granted=True))
    assert (wire.roles("1"), wire.roles("2"), RaftRun(read(wire.journal)).votes) == ("F0 F1", "F0", [])
    wire.deliver(wire.send(2, 1, method, request, term=5, vote_granted=False))
    assert (wire.roles("1"), wire.roles("2")) == ("F0 F1 F5", "F0 F5")


@pytest.mark.parametrize(
    "sign",
    [
        lambda wire: wire.returns("0", "get_state", 1, False),
        lambda wire: wire.returns("0", "start", -1, 1, False),
        lambda wire: wire.ask_vote(0, 1, 2, pre_vote=True),
        lambda wire: wire.send(0, 1, "pre_vote", next_term=2),
    ],
    ids=["get_state", "start", "flag", "rpc"],
)
def test_a_leader_may_step_down_within_its_term(wire, sign):
    sign(wire)
    wire.append(0, 1, (1, 1), target=1)  # a late one
    assert wire.roles("0") == "F0 L1 F1"


@pytest.mark.parametrize("pre_vote", [False, True])
def test_the_timeline_points_out_a_second_vote_but_not_a_second_pre_vote(wire, pre_vote):
    for candidate in (0, 1):
        wire.answer_vote(wire.ask_vote(candidate, 2, 2, pre_vote=pre_vote), 2, candidate, 2)
    assert ("voted for 0" in listing_of(read(wire.journal)).events[-1].text) != pre_vote


def test_late_and_duplicated_messages_take_nothing_back(wire):
    wire.replicate(0, 1, (1, 1), (1, "b"), to=[1])
    wire.replicate(0, 1, (0, 0), (1, "a"), to=[1])
    wire.ask_vote(1, 2, 1)
    wire.ask_vote(0, 2, 1, pre_vote=True)
    assert (wire.roles("0"), wire.roles("1"), wire.log("1")) == ("F0 L1", "F0 F1", [1, 1])


def test_a_paused_server_hears_a_term_when_it_resumes(wire):
    wire.observe(Faulted(wire.now, "pause", "0"))
    wire.deliver(wire.ask_vote(2, 0, 2))
    assert wire.roles("0") == "F0 L1"
    wire.observe(Faulted(wire.now, "resume", "0"))
    assert wire.roles("0") == "F0 L1 F2"


def test_a_leader_that_ignores_a_candidate_has_never_stepped_down(wire):
    request = wire.deliver(wire.ask_vote(2, 0, 2))
    assert wire.roles("0") == "F0 L1 F2"
    wire.answer_vote(request, 0, 2, 1, granted=False)
    assert wire.roles("0") == "F0 L1"


def test_a_crash_keeps_only_a_term_that_the_server_has_answered_in(wire):
    wire.restart("1")
    wire.deliver(wire.ask_vote(2, 1, 7))
    wire.restart("1")
    wire.ask_vote(1, 2, 2, incarnation=3)
    assert wire.roles("1") == "F0 F1 -1 F1 F7 -7 F? C2"


def test_a_crash_keeps_only_durable_entries_until_the_server_shows_more(wire):
    for index in (2, 3, 4):
        wire.returns("0", "start", index, 1, True)
        wire.observe(Saving(wire.now, "0", index, 10 * index, -1, 0))
    wire.observe(Saved(wire.now, "0", 2))
    wire.restart("0")
    assert wire.log("0") == [1, 1]
    wire.ask_vote(0, 1, 2, incarnation=2, last_log_index=4, last_log_term=1)
    assert wire.log("0") == [1, 1, 1, 1]


@pytest.mark.parametrize(("state_size", "log"), [(10, [1]), (0, [])])
def test_acknowledged_entries_survive_unless_the_disk_is_empty(wire, state_size, log):
    wire.restart("1", state_size)
    assert wire.log("1") == log


def test_each_group_has_its_own_leaders():
    events = [Booted(0, host, 1, 0, 0) for host in ("1.0", "1.1", "2.0")]
    for group, term in (("1", 3), ("2", 5)):
        wire = RaftWire(3, group)
        wire.heartbeat(0, 1, term)
        events += wire.journal
    assert [(span.lane, span.term) for span in read(events).roles if span.role == "L"] == [("1.0", 3), ("2.0", 5)]


def test_reading_step_by_step_gives_the_same(wire):
    wire.answer_vote(wire.deliver(wire.ask_vote(2, 0, 2)), 0, 2, 1, granted=False)
    wire.restart("0")
    reader, events = Reader(), list(wire.journal)
    for count, event in enumerate(events, 1):
        reader.take(event)
        assert reader.so_far(event.at) == read(events[:count])


def test_a_live_trace_keeps_no_whole_logs(wire):
    assert (wire.group.trace.leader_of(1), wire.logs.whole) == ("0", {})
