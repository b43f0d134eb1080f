"""The rules about answers: each catches its violation, and none accuses a correct Raft."""

from __future__ import annotations

import pytest

from labrpc.storage.persister import Contents
from labrpc.wire.codec import Record
from labrpc.wire.journal import Dropped
from tester.judge.answers import NEWER_TERM, VOTE_STAYS, Answers
from tests.harness.tester.judge.twins import nearly_breaks
from tests.harness.tester.judge.wire import MS, RaftWire
from tests.harness.verdicts import breaks


class Wire(RaftWire):
    """Passes hand-made messages to the rules, and answers for the disks: each server has saved the term `saved`."""

    def __init__(self, saved: int | None = 5) -> None:
        super().__init__()
        self.saved, self.enters, self.snapshot = saved, False, b"sent"
        self.judge(Answers)

    def lose_saves(self) -> None:
        self.saved, self.enters = 5, False

    def saved_term(self, server: int, method: str, args: Record) -> int | None:
        return self.saved

    def saved_term_below(self, term: int, server: int, method: str, args: Record) -> int | None:
        return self.saved if self.saved is not None and self.saved < term else None

    def stays_behind(self, server: int, request: object) -> bool:
        return not self.enters

    def disk(self, server: int) -> Contents:
        return Contents(b"state", self.snapshot)

    def is_saving(self, server: str) -> bool:
        return False

    def asked(self, candidate: int, voter: int, term: int, **more: int) -> int:
        """A vote request that has arrived."""
        return self.deliver(self.ask_vote(candidate, voter, term, **more))


# ------------------------------------------------------------------ answers of an older term


def append(wire: Wire) -> None:
    wire.answer_append(wire.deliver(wire.heartbeat(0, 1, 6)), 1, 0, 5, success=True)


def vote_request(wire: Wire) -> None:
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 5, granted=False)


def snapshot(wire: Wire) -> None:
    request = wire.deliver(wire.send(0, 1, "install_snapshot", term=6, last_included_index=9, data=b"sent"))
    wire.send(1, 0, "install_snapshot", request, term=5)


@pytest.mark.parametrize("request_of", [append, snapshot])
def test_who_hears_of_a_newer_term_and_stays_in_its_own_is_named(request_of):
    with breaks(NEWER_TERM, 1, term=6):
        request_of(Wire())


def test_a_server_may_stay_in_its_term_if_it_ignores_the_request():
    wire = Wire()
    wire.snapshot = b"another"
    snapshot(wire)
    wire.answer_append(wire.deliver(wire.heartbeat(0, 1, 6)), 1, 0, 5, success=False)
    with breaks(NEWER_TERM, 1, term=6):
        append(wire)


def test_a_server_may_ignore_the_term_of_a_candidate_but_not_that_of_a_leader():
    """§6: it may believe in a leader, however long ago a message has shown one."""
    wire = Wire()
    vote_request(wire)
    with breaks(NEWER_TERM, 1, term=6):
        append(wire)


def answers_with_the_term_that_it_had(wire: Wire) -> None:
    """It has entered the newer term, but made its answer before."""
    wire.saved = 6
    for request_of in (append, vote_request, snapshot):
        request_of(wire)


def saves_a_term_only_with_a_vote_or_an_entry(wire: Wire) -> None:
    wire.enters = True
    append(wire)


def has_saved_nothing_yet(wire: Wire) -> None:
    """Whoever does not save has no disk to ask."""
    wire.saved = None
    append(wire)


# ------------------------------------------------------------------ votes that are taken back


def test_a_vote_that_is_taken_back_is_named():
    wire = Wire()
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6)
    first_vote = len(wire.journal)
    refusal = first_vote + 3  # after the repeated request and its arrival
    with breaks(VOTE_STAYS, 1, 0, term=6, events=(first_vote, refusal), blamed_event=refusal):
        wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6, granted=False)


def test_a_vote_that_is_taken_back_when_the_request_arrives_twice_is_named():
    wire = Wire()
    request = wire.asked(0, 1, 6)
    wire.observe(Dropped(wire.now, wire.answer_vote(request, 1, 0, 6), "lost"))
    wire.deliver(request)
    with breaks(VOTE_STAYS, 1, 0, term=6):
        wire.answer_vote(request, 1, 0, 6, granted=False)


def a_candidate_asks(wire: Wire) -> None:
    wire.asked(2, 1, 7)


def a_reply_arrives(wire: Wire) -> None:
    wire.deliver(wire.answer_append(wire.heartbeat(1, 2, 5), 2, 1, 7, success=False))


def a_message_of_the_students_own_arrives(wire: Wire) -> None:
    wire.deliver(wire.send(2, 1, "stored", term=7))


def it_stands(wire: Wire) -> None:
    wire.ask_vote(1, 2, 7)


def it_stands_and_has_only_saved_that(wire: Wire) -> None:
    wire.saved = 7


@pytest.mark.parametrize(
    "newer_term",
    [
        a_candidate_asks,
        a_reply_arrives,
        a_message_of_the_students_own_arrives,
        it_stands,
        it_stands_and_has_only_saved_that,
    ],
    ids=lambda newer_term: newer_term.__name__,
)
@nearly_breaks(VOTE_STAYS)
def test_a_server_that_enters_a_newer_term_while_it_answers_may_refuse_in_the_old_one(newer_term):
    wire = Wire()
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6)
    again = wire.asked(0, 1, 6)
    newer_term(wire)
    wire.answer_vote(again, 1, 0, 6, granted=False)


def test_a_newer_term_that_has_not_arrived_is_no_reason_to_take_a_vote_back():
    wire = Wire()
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6)
    wire.ask_vote(2, 1, 7)
    with breaks(VOTE_STAYS, 1, 0, term=6):
        wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6, granted=False)


def refuses_its_vote_much_later() -> Wire:
    """By then its own timer may have started a newer term, which no message and no disk shows yet."""
    wire = Wire()
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6)
    wire.now += 300 * MS
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6, granted=False)
    wire.now += MS
    return wire


@nearly_breaks(VOTE_STAYS)
def test_a_server_whose_timer_fires_while_it_answers_may_refuse_in_the_old_term():
    wire = refuses_its_vote_much_later()
    wire.answer_append(wire.deliver(wire.heartbeat(0, 1, 6)), 1, 0, 7, success=False)


def test_a_late_refusal_is_named_when_the_server_turns_out_to_be_in_the_old_term_still():
    wire = refuses_its_vote_much_later()
    with breaks(VOTE_STAYS, 1, 0, term=6):
        wire.answer_append(wire.deliver(wire.heartbeat(0, 1, 6)), 1, 0, 6)


@pytest.mark.slow
@nearly_breaks(VOTE_STAYS)
def test_a_crash_may_have_lost_the_term_in_which_a_server_refused():
    wire = refuses_its_vote_much_later()
    wire.answer_append(wire.deliver(wire.heartbeat(0, 1, 6)), 1, 0, 6, incarnation=2)


def gives_its_vote_again(wire: Wire) -> None:
    for _ in range(2):
        wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6)


def refuses_others(wire: Wire) -> None:
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6)
    wire.answer_vote(wire.asked(2, 1, 6), 1, 2, 6, granted=False)
    wire.answer_vote(wire.asked(2, 1, 6), 1, 2, 6, granted=False)


def is_in_a_newer_term_when_it_is_asked_again(wire: Wire) -> None:
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6)
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 7, granted=False)


def has_newer_entries_when_it_is_asked_again(wire: Wire) -> None:
    """Another candidate has won the term and sent entries, which are no reason to vote for anybody else."""
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6)
    wire.deliver(wire.heartbeat(2, 1, 6))
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6, granted=False)


def takes_entries_that_arrived_before_the_vote_request(wire: Wire) -> None:
    """The thread that handles the append was stalled, so the vote came first."""
    wire.deliver(wire.heartbeat(2, 1, 6))
    wire.now += 5 * MS
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6)
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6, granted=False)


def refuses_before_it_can_vote(wire: Wire) -> None:
    """A leader of that term has cut its log between the two copies of a request."""
    request = wire.asked(0, 1, 6)
    wire.answer_vote(request, 1, 0, 6, granted=False)
    wire.answer_vote(request, 1, 0, 6)


def is_offered_a_shorter_log(wire: Wire) -> None:
    """The candidate crashed, and lost entries that it had not saved."""
    wire.answer_vote(wire.asked(0, 1, 6, last_log_index=4, last_log_term=2), 1, 0, 6)
    wire.answer_vote(wire.asked(0, 1, 6, last_log_index=3, last_log_term=2), 1, 0, 6, granted=False)


def has_crashed_since(wire: Wire) -> None:
    """What a crash may take from it is for another rule to judge."""
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6)
    wire.answer_vote(wire.asked(0, 1, 6), 1, 0, 6, granted=False, incarnation=2)


def sends_messages_of_another_shape(wire: Wire) -> None:
    wire.send(1, 0, "request_vote", wire.deliver(wire.send(0, 1, "request_vote", round=3)), round=2)
    wire.send(1, 0, "append_entries", wire.deliver(wire.heartbeat(0, 1, 6)), term="5", success=True)
    wire.send(1, 0, "ask_around", wire.deliver(wire.send(0, 1, "ask_around", term=6)), term=5)


@pytest.mark.parametrize(
    "behaviour",
    [
        answers_with_the_term_that_it_had,
        saves_a_term_only_with_a_vote_or_an_entry,
        has_saved_nothing_yet,
        sends_messages_of_another_shape,
    ],
    ids=lambda behaviour: behaviour.__name__,
)
@nearly_breaks(NEWER_TERM)
def test_when_a_correct_raft_may_answer_in_an_older_term(behaviour):
    behaviour(Wire())


@pytest.mark.slow
@pytest.mark.parametrize(
    "behaviour",
    [
        gives_its_vote_again,
        refuses_others,
        is_in_a_newer_term_when_it_is_asked_again,
        has_newer_entries_when_it_is_asked_again,
        takes_entries_that_arrived_before_the_vote_request,
        refuses_before_it_can_vote,
        is_offered_a_shorter_log,
        has_crashed_since,
    ],
    ids=lambda behaviour: behaviour.__name__,
)
@nearly_breaks(VOTE_STAYS)
def test_how_a_correct_raft_may_answer_a_second_vote_request(behaviour):
    behaviour(Wire())
