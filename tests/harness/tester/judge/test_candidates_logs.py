"""Who may get a vote, and with which log a server may stand."""

from __future__ import annotations

from typing import Any

import pytest

from tester.judge.log_matching import TERMS_RISE
from tester.judge.up_to_date import OFFERS_ITS_LOG, UP_TO_DATE
from tests.harness.tester.judge.log_wire import LogWire as Wire
from tests.harness.tester.judge.twins import nearly_breaks
from tests.harness.verdicts import breaks


def voted(wire: Wire, *, term: int, last: tuple[int, int], incarnation: int = 1, **more: Any) -> None:
    """Server 1 votes for 2, whose log ends with the (index, term) `last`."""
    asks = wire.send(2, 1, "request_vote", term=term, last_log_index=last[0], last_log_term=last[1], **more)
    wire.answer_vote(asks, 1, 2, term, incarnation=incarnation)


@pytest.mark.parametrize("last", [(5, 2), (9, 2), (4, 3)])
def test_a_vote_for_a_log_that_is_behind_what_the_voter_acknowledged_is_named(last):
    wire = Wire()
    wire.replicate(0, 3, (4, 2), (3, "a"), to=[1])
    with breaks(UP_TO_DATE, 1, term=4, index=5):
        voted(wire, term=4, last=last)


def test_a_leader_has_what_it_has_sent_when_it_is_asked_for_its_vote():
    wire = Wire()
    wire.append(1, 3, (0, 0), (3, "a"), (3, "b"), target=0)
    with breaks(UP_TO_DATE, 1, term=4, index=2):
        voted(wire, term=4, last=(1, 3))


@nearly_breaks(UP_TO_DATE)
def test_votes_for_logs_that_are_up_to_date_or_not_known_to_be_behind_break_no_rule():
    wire = Wire()
    wire.replicate(0, 3, (4, 2), (3, "a"), to=[1])
    voted(wire, term=4, last=(5, 3))
    voted(wire, term=5, last=(1, 4))
    voted(
        wire, term=6, last=(1, 1), incarnation=2
    )  # the crash may have lost its log, which is for another rule to judge
    voted(wire, term=7, last=(1, 1), pre_vote=True)
    voted(wire, term=3, last=(1, 1))  # the election in which 0 won: it voted before it had the entry
    wire.deliver(wire.append(0, 8, (3, 2), (8, "b"), target=1))
    voted(wire, term=9, last=(4, 2))  # the leader of term 8 may have cut its log, though that is not acknowledged yet


# ------------------------------------------------------------------ with which log servers stand


def stands(wire: Wire, server: int, term: int, last: tuple[int, int], **more: Any) -> None:
    """`server` asks for votes, and says that its log ends with the (index, term) `last`."""
    wire.ask_vote(server, 4, term, last_log_index=last[0], last_log_term=last[1], **more)


@pytest.mark.parametrize("last", [(4, 2), (4, 3)])
def test_a_candidate_that_offers_less_than_it_has_is_named(last):
    wire = Wire()
    wire.replicate(0, 3, (3, 2), (3, "a"), (3, "b"), to=[1])
    with breaks(OFFERS_ITS_LOG, 1, term=4, index=5):
        stands(wire, 1, 4, last)


def test_a_candidate_that_kept_old_entries_behind_newer_ones_is_named():
    """It replaced the entry that conflicted, and kept those behind it."""
    wire = Wire()
    wire.holders = {1}
    wire.replicate(0, 3, (3, 2), (3, "a"), to=[1])
    with breaks(TERMS_RISE, 1, term=2, index=9):
        stands(wire, 1, 4, (9, 2))


def test_a_candidate_that_offers_an_older_term_at_a_later_index_only_breaks_advice():
    """Its disk has no such entry, so the request just names a wrong term."""
    wire = Wire()
    wire.replicate(0, 3, (3, 2), (3, "a"), to=[1])
    with breaks(OFFERS_ITS_LOG, 1, term=4, index=4):
        stands(wire, 1, 4, (9, 2))


@pytest.mark.parametrize(
    ("before", "entries"), [((4, 3), [(2, "a")]), ((4, 2), [(3, "a"), (2, "b")])], ids=["the first", "a later one"]
)
def test_a_leader_whose_terms_fall_along_its_log_is_named(before, entries):
    with breaks(TERMS_RISE, 0, term=2, index=before[0] + len(entries)):
        Wire().append(0, 4, before, *entries)


def offers_all_it_has(wire: Wire) -> None:
    wire.replicate(0, 3, (3, 2), (3, "a"), to=[1])
    stands(wire, 1, 4, (4, 3))
    stands(wire, 1, 5, (6, 3))  # it has entries that it has not acknowledged yet
    stands(wire, 0, 6, (4, 3))


def has_a_log_that_a_newer_leader_has_cut(wire: Wire) -> None:
    wire.replicate(0, 3, (3, 2), (3, "a"), (3, "b"), to=[1])
    wire.replicate(2, 4, (3, 2), (4, "c"), to=[1])
    stands(wire, 1, 5, (4, 4))
    stands(wire, 0, 5, (5, 3))


def stands_before_it_has_answered_the_append_that_cut_its_log(wire: Wire) -> None:
    wire.replicate(0, 3, (3, 2), (3, "a"), (3, "b"), to=[1])
    wire.deliver(wire.append(2, 4, (3, 2), target=1))
    stands(wire, 1, 5, (3, 2))


def lost_entries_in_a_crash(wire: Wire) -> None:
    """A leader may send entries before it has saved them."""
    wire.append(1, 3, (3, 2), (3, "a"), target=0)
    stands(wire, 1, 4, (3, 2), incarnation=2)


def sends_an_old_candidacy_late(wire: Wire) -> None:
    """It stood in term 3 and lost. Its request leaves when it has the winner's entries."""
    wire.replicate(0, 3, (3, 2), (3, "a"), to=[1])
    stands(wire, 1, 3, (3, 2))


def asks_for_a_pre_vote_with_what_is_committed(wire: Wire) -> None:
    wire.replicate(0, 3, (3, 2), (3, "a"), to=[1])
    stands(wire, 1, 4, (3, 2), pre_vote=True)


def took_a_part_of_the_entries(wire: Wire) -> None:
    wire.accept(wire.append(0, 3, (3, 2), (3, "a"), (3, "b"), target=1), 1, 3, stored=4)
    stands(wire, 1, 4, (4, 3))


@pytest.mark.parametrize(
    "behaviour",
    [
        offers_all_it_has,
        has_a_log_that_a_newer_leader_has_cut,
        stands_before_it_has_answered_the_append_that_cut_its_log,
        lost_entries_in_a_crash,
        sends_an_old_candidacy_late,
        asks_for_a_pre_vote_with_what_is_committed,
        took_a_part_of_the_entries,
    ],
    ids=lambda behaviour: behaviour.__name__,
)
@nearly_breaks(OFFERS_ITS_LOG)
def test_with_what_log_a_correct_raft_may_stand(behaviour):
    behaviour(Wire())
