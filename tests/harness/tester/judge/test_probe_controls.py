"""The durability probe on a model of a server: it finds what is lost, and believes no reply that it cannot confirm."""

from __future__ import annotations

from collections.abc import Callable
from copy import deepcopy
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any

import pytest

from labrpc.storage.persister import Contents, MemoryPersister
from labrpc.wire.codec import Record
from tester.judge.durability import DurabilityProbe, Recovery
from tester.judge.throwaway_server import ThrowawayServer
from tester.trace.payload_decoding import ApplyMsg
from tester.trace.raft_exchanges import APPEND, VOTE
from tests.harness.tester.judge.listing_wire import ListingWire

Fields = dict[str, Any]
Habit = Callable[[Fields, Fields], Fields]
"""(request, the reply of Figure 2) -> the reply that the server gives."""


@dataclass
class State:
    """A server that answers as in Figure 2. `log` holds the entries' terms, after a 0 for index 0."""

    term: int = 0
    voted_for: int | None = None
    log: list[int] = field(default_factory=lambda: [0])

    def answer(self, me: int, method: str, args: Fields) -> Fields:
        if args["term"] > self.term:
            self.term, self.voted_for = args["term"], None
        is_current = args["term"] == self.term and me not in (args.get("candidate_id"), args.get("leader_id"))
        if method == VOTE:
            is_current &= (args["last_log_term"], args["last_log_index"]) >= (self.log[-1], len(self.log) - 1)
            if is_current and self.voted_for is None:
                self.voted_for = args["candidate_id"]
            return {"term": self.term, "vote_granted": is_current and self.voted_for == args["candidate_id"]}
        previous = args["prev_log_index"]
        fits = is_current and self.log[previous : previous + 1] == [args["prev_log_term"]]
        if fits and args["entries"]:
            self.log[previous + 1 :] = [entry.term for entry in args["entries"]]
        return {"term": self.term, "success": fits}


class Copies(ThrowawayServer):
    """Starts each copy from the state `saved`, or from an empty disk if the probe asks for one."""

    def __init__(self, saved: State, habit: Habit | None) -> None:
        self.saved, self.habit = saved, habit or (lambda _, reply: reply)
        self.on_kept_host: State | None = None
        """The state that a global of an earlier copy puts in place of `saved`."""
        self.persister = MemoryPersister(b"state", b"")
        self.ready_after_ns = 0
        self.applies: list[ApplyMsg] = []
        self.requests: list[Record] = []

    def disk(self, server: int) -> MemoryPersister:
        return self.persister

    def converse(
        self,
        server: int,
        requests: list[tuple[str, Record]],
        *,
        disk: Contents | None = None,
        last_index: int = 0,
        anew: bool = False,
        pause_ns: int = 0,
    ) -> tuple[list[Any], list[ApplyMsg]]:
        saved = self.saved if anew else self.on_kept_host or self.saved
        state = State() if disk == Contents(b"", b"") else deepcopy(saved)
        self.requests += [args for _, args in requests]
        if pause_ns < self.ready_after_ns:
            return [Record("Reply", {"term": 0, "success": False, "vote_granted": False})] * len(requests), []
        replies = [self.habit(args.fields, state.answer(server, method, args.fields)) for method, args in requests]
        return [Record("Reply", reply) for reply in replies], self.applies if last_index else []


def append(previous: int, *terms: int) -> Record:
    """An append of leader 0 in term 5. All entries before it have that term."""
    entries = [Record("LogEntry", {"term": term}) for term in terms]
    fields = {"term": 5, "leader_id": 0, "prev_log_index": previous, "prev_log_term": 5 if previous else 0}
    return Record("Args", {**fields, "entries": entries})


def vote(candidate: int, term: int = 5) -> Record:
    return Record("Args", {"term": term, "candidate_id": candidate, "last_log_index": 0, "last_log_term": 0})


class Wire(ListingWire):
    """Three servers, in a test that requires persistence. Server 0 was elected, and has sent server 1 an entry."""

    def __init__(self, saved: State, habit: Habit | None = None, *, has_appended: bool = True) -> None:
        super().__init__(servers=3)
        self.probe = DurabilityProbe(None, self, 3)
        self.probe._throwaway = self.copies = Copies(saved, habit)
        self.probe.are_saves_due = True
        self.group.trace.listen([self.probe])
        self.ask_vote(0, 1, 1)
        if has_appended:
            self.send(0, 1, "append_entries", **append(0, 5).fields)


def with_reply(**fields: Any) -> Habit:
    return lambda _, reply: {**reply, **fields}


def refuses_heartbeats(args: Fields, reply: Fields) -> Fields:
    """It expects a field of its own to fit the entries."""
    return {**reply, "success": reply["success"] and bool(args["entries"])} if "entries" in args else reply


def votes_for_any_log(args: Fields, reply: Fields) -> Fields:
    """It reads the candidate's log from a field of its own."""
    return refuses_heartbeats(args, reply) if "entries" in args else {**reply, "vote_granted": True}


def never_votes(args: Fields, reply: Fields) -> Fields:
    return reply if "entries" in args else {**reply, "vote_granted": False}


QUESTIONS = {
    "vote": lambda probe: probe.rival_that_wins(1, 0, vote(0)) is not None,
    "term": lambda probe: probe.saved_term_below(6, 1, APPEND, append(0)) is not None,
    "acknowledged entries": lambda probe: probe.forgets_entries(1, append(0, 5)),
    "an entry": lambda probe: probe.lacks_entry(1, 1, 5, append(0), 5),
    "recovery": lambda probe: probe.recover(1, append(0), 1, 5, 5, watches=False, anew=True).lacks_entry,
}
"""Each returns whether the probe finds that server 1 has lost something."""


@pytest.mark.parametrize("question", QUESTIONS)
@pytest.mark.parametrize("are_saves_due", [True, False])
def test_a_raft_that_has_never_saved_is_probed_only_if_saves_are_due(question, are_saves_due):
    wire = Wire(State())
    wire.copies.persister, wire.probe.are_saves_due = MemoryPersister(), are_saves_due
    assert (QUESTIONS[question](wire.probe), bool(wire.copies.requests)) == (are_saves_due, are_saves_due)


@pytest.mark.parametrize("question", QUESTIONS)
def test_a_loss_that_a_fresh_host_does_not_repeat_is_none(question):
    wire = Wire(State(6, 0, [0, 5]))
    wire.copies.on_kept_host = State(5)
    assert (QUESTIONS[question](wire.probe), wire.warnings) == (False, [])


@pytest.mark.parametrize(
    ("question", "habit"),
    [
        pytest.param("vote", with_reply(vote_granted=True), id="it grants every request"),
        pytest.param("acknowledged entries", votes_for_any_log, id="it votes for any log after an append"),
        pytest.param("an entry", votes_for_any_log, id="it votes for any log"),
        pytest.param("recovery", votes_for_any_log, id="it votes for any log after a commit"),
        pytest.param("an entry", never_votes, id="it grants no vote that the judge asks for"),
    ],
)
@pytest.mark.parametrize("are_saves_due", [True, False])
def test_a_server_that_fails_the_control_has_lost_nothing_and_is_not_probed_again(question, habit, are_saves_due):
    wire = Wire(State(5), habit)
    wire.probe.are_saves_due = are_saves_due
    assert not QUESTIONS[question](wire.probe)

    wire.copies.requests.clear()
    assert not QUESTIONS[question](wire.probe)
    assert (wire.copies.requests, len(wire.warnings)) == ([], are_saves_due)


@pytest.mark.parametrize("question", QUESTIONS)
@pytest.mark.parametrize(
    "habit", [refuses_heartbeats, with_reply(success=False), with_reply(term=0)], ids=["heartbeats", "all", "term 0"]
)
def test_a_refusal_shows_no_loss(question, habit):
    wire = Wire(State(6, 0, [0, 5]), habit)
    assert (QUESTIONS[question](wire.probe), wire.warnings) == (False, [])


@pytest.mark.parametrize("question", QUESTIONS)
@pytest.mark.parametrize(("saved", "is_lost"), [(State(4), True), (State(6, 0, [0, 5]), False)], ids=["lost", "intact"])
def test_a_copy_that_refuses_everything_at_first_is_asked_again_later(question, saved, is_lost):
    wire = Wire(saved)
    wire.copies.ready_after_ns = 250_000_000
    assert (QUESTIONS[question](wire.probe), wire.warnings) == (is_lost, [])


def test_evidence_belongs_to_the_event_at_which_it_was_found():
    wire = Wire(State())
    assert QUESTIONS["vote"](wire.probe)
    assert wire.probe.evidence()

    wire.ask_vote(2, 0, 6)
    assert not wire.probe.evidence()


# ------------------------------------------------------------------ votes


@pytest.mark.parametrize(("candidate", "leader", "rival"), [(0, None, 2), (0, 2, None), (1, None, 0), (1, 0, 2)])
def test_a_rival_is_neither_the_voter_nor_its_candidate_nor_the_leader(candidate, leader, rival):
    assert Wire(State(5)).probe.rival_that_wins(1, candidate, vote(candidate), leader) == rival


def test_a_saved_vote_is_probed_once():
    wire = Wire(State(5, voted_for=0))
    assert not QUESTIONS["vote"](wire.probe)
    wire.copies.requests.clear()
    assert (QUESTIONS["vote"](wire.probe), wire.copies.requests) == (False, [])


@pytest.mark.parametrize(("term", "is_lost"), [(5, True), (None, True), (6, False)])
def test_a_grant_in_a_newer_term_is_no_second_vote(term, is_lost):
    assert QUESTIONS["vote"](Wire(State(5), with_reply(term=term)).probe) == is_lost


@pytest.mark.parametrize(
    ("term", "fields", "is_sent"),
    [(5, {}, True), (4, {}, False), (5, {"pre_vote": True}, False), (5, {"candidate_id": "0"}, False)],
    ids=["a rival's request", "an older one", "a pre-vote", "another request"],
)
def test_only_a_real_vote_request_of_the_same_term_is_sent_to_a_copy(term, fields, is_sent):
    wire = Wire(State(5, voted_for=2))
    wire.ask_vote(0, 1, term, last_log_index=7, **fields)
    assert wire.probe.rival_that_wins(1, 2, vote(2)) is None
    assert any(request.fields.get("last_log_index") == 7 for request in wire.copies.requests) == is_sent


# ------------------------------------------------------------------ terms


@pytest.mark.parametrize("named", [4, 0, None, "4"])
@pytest.mark.parametrize(("saved", "is_lost"), [(4, True), (6, False)])
def test_a_term_is_lost_only_if_a_copy_acts_in_an_older_one(named, saved, is_lost):
    old = Wire(State(saved), with_reply(term=named)).probe.saved_term_below(6, 1, APPEND, append(0))
    assert old in (4, 5) if is_lost else old is None


@pytest.mark.parametrize(
    ("habit", "stays"),
    [(None, False), (with_reply(term=4), False), (with_reply(success=True), True), (with_reply(success=False), False)],
    ids=["it enters the term", "it only names the old term", "it follows both leaders", "it ignores the request"],
)
def test_a_copy_stays_behind_only_if_it_takes_the_request_and_then_acts_in_an_older_term(habit, stays):
    wire = Wire(State(4), habit)
    assert wire.probe.stays_behind(1, wire.group.trace.logs.latest) == stays


def test_a_disk_that_has_the_term_is_probed_again_only_if_it_changes():
    wire = Wire(State(6))
    assert [QUESTIONS["term"](wire.probe) for _ in range(2)] == [False, False]
    assert len(wire.copies.requests) == 1

    wire.copies.saved, wire.copies.persister = State(5), MemoryPersister(b"another state", b"")
    assert QUESTIONS["term"](wire.probe)


# ------------------------------------------------------------------ entries


@pytest.mark.parametrize(
    ("compacted", "snapshot", "is_lost"), [(1, b"snapshot", False), (0, b"snapshot", True), (1, b"", True)]
)
def test_entries_that_a_saved_snapshot_may_cover_are_not_lost(compacted, snapshot, is_lost):
    wire = Wire(State(5))
    wire.copies.persister = MemoryPersister(b"state", snapshot)
    assert wire.probe.forgets_entries(1, append(0, 5), compacted) == is_lost


def test_a_server_that_lacks_earlier_entries_too_has_lost_them():
    assert Wire(State(5)).probe.forgets_entries(1, append(3, 5))


@pytest.mark.parametrize(("habit", "is_lost"), [(None, True), (with_reply(success=False), False)])
def test_an_entry_is_lost_if_a_copy_has_one_of_a_newer_term_in_its_place(habit, is_lost):
    """Such a copy refuses to vote for a log without the entry, because its own log is more up to date."""
    wire = Wire(State(7, log=[0, 6]), habit)
    wire.entries(2, 1, 6, (0, 0), 6, leader_id=2)
    assert wire.probe.lacks_entry(1, 1, 5, append(0), 7) == is_lost


@pytest.mark.parametrize(
    ("lengths", "habit", "drops"),
    [((2, 1), None, True), ((1, 2), refuses_heartbeats, False), ((2, 1), with_reply(matched=0), False)],
    ids=["a late request cuts its log", "it keeps its log", "the copy answers otherwise than the server"],
)
def test_a_copy_without_a_disk_is_sent_the_requests_that_the_server_has_accepted(lengths, habit, drops):
    wire = Wire(State(), habit)
    accepted = []
    for length in lengths:
        wire.send(0, 1, "append_entries", **append(0, *[5] * length).fields)
        accepted.append(wire.group.trace.logs.latest)
        accepted[-1].reply = SimpleNamespace(body=Record("Reply", {"term": 5, "success": True}))
    wire.send(0, 1, "append_entries", **append(2).fields)
    assert wire.probe.drops_entry(1, accepted, wire.group.trace.logs.latest) == drops


def test_the_control_takes_the_first_whole_append_with_entries_from_index_1_on():
    wire = Wire(State(5), has_appended=False)
    first = {**append(0, 5).fields, "is_first": True}
    for fields in (
        append(0).fields,
        append(1, 5).fields,
        {**append(0, 5).fields, "prev_log_term": None},
        first,
        append(0, 5, 5).fields,
    ):
        wire.send(0, 1, "append_entries", **fields)
    assert QUESTIONS["an entry"](wire.probe)
    assert wire.copies.requests[-2].fields.get("is_first")


@pytest.mark.parametrize(
    ("log", "habit", "has_it"),
    [([0, 5], None, True), ([0], None, False), ([0], with_reply(success=True), False)],
    ids=["it has it", "it lacks it", "it accepts everything"],
)
def test_a_server_surely_has_an_entry_only_if_it_tells_its_term_from_another(log, habit, has_it):
    assert Wire(State(5, log=log), habit).probe.has_entry(1, 1, 5, append(0), 5) == has_it


@pytest.mark.parametrize(
    ("applies", "is_believed"),
    [
        ([ApplyMsg(1, "a")], True),
        ([ApplyMsg(None, None, is_void=True), ApplyMsg(1, "a")], True),
        ([ApplyMsg(2, "b")], False),
    ],
    ids=["in order", "after a void message", "with a gap"],
)
def test_what_a_copy_applies_counts_only_if_a_server_that_has_lost_nothing_applies_in_order(applies, is_believed):
    wire = Wire(State(5, log=[0, 5]))
    wire.copies.applies = applies
    found = wire.probe.recover(1, append(0), 1, 5, 5, watches=True, anew=True)
    assert found == Recovery(False, applies if is_believed else [])


def test_a_request_with_changed_indices_has_no_cargo():
    wire = Wire(State(term=5))
    wire.ask_vote(0, 1, 5, cargo=b"entries")
    assert wire.probe.forgets_entries(1, Record("Args", {**append(0, 5).fields, "cargo": b"entries"}))
    assert [request for request in wire.copies.requests if "cargo" in request.fields] == []
