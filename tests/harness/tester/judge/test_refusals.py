"""A refusal proves no loss, and a "yes" to a heartbeat proves no log. Only many refusals break a rule of progress."""

from __future__ import annotations

import pytest

from tester.judge.following import FOLLOWS, KEEPS_ACKNOWLEDGED, Following
from tester.judge.up_to_date import UP_TO_DATE, UpToDate
from tests.harness.tester.judge.listing_wire import ListingWire
from tests.harness.tester.judge.log_wire import LogWire
from tests.harness.verdicts import breaks

MS = 1_000_000


def follower_with_two_entries(*kinds) -> ListingWire:
    """Server 1 has acknowledged indices 1 and 2 to leader 0 of term 2, and has saved them."""
    wire = ListingWire(*kinds or [Following])
    wire.holders = {1}
    wire.takes(1, 0, 2, (0, 0), 2, 2)
    return wire


def refuse(wire, times, apart_ms, previous=(2, 2), term=2) -> None:
    for _ in range(times):
        wire.now += apart_ms * MS
        wire.refuse(wire.append(0, term, previous, target=1), 1, term)


# ------------------------------------------------------------------ the rule of progress


@pytest.mark.parametrize("previous", [(0, 0), (1, 2), (2, 2)])
def test_a_server_that_keeps_refusing_what_fits_is_named(previous):
    wire = LogWire()
    wire.holders = {1}
    wire.replicate(0, 2, (0, 0), (2, "a"), (2, "b"), to=[1])
    refuse(wire, 10, 100, previous)
    with breaks(FOLLOWS, 1, term=2):
        refuse(wire, 1, 100, previous)


def test_a_request_with_a_term_for_index_0_is_not_said_to_match():
    wire = LogWire()
    refuse(wire, 10, 100, (0, 2))
    with breaks(FOLLOWS, 1, term=2):
        refuse(wire, 1, 100, (0, 2))


def test_what_a_server_has_acknowledged_to_an_earlier_leader_still_fits():
    wire = follower_with_two_entries()
    refuse(wire, 11, 100, term=3)
    assert wire.broken == [FOLLOWS]


@pytest.mark.parametrize(("times", "apart_ms"), [(1, 0), (9, 1_000), (500, 1)], ids=["once", "rarely", "briefly"])
def test_a_server_may_refuse_what_fits(times, apart_ms):
    wire = follower_with_two_entries()
    refuse(wire, times, apart_ms)
    assert not wire.objects


@pytest.mark.parametrize("previous", [(3, 2), (2, 1)], ids=["beyond its log", "after another entry"])
def test_a_server_may_keep_refusing_what_does_not_fit(previous):
    wire = follower_with_two_entries()
    refuse(wire, 20, 100, previous)
    assert not wire.objects


@pytest.mark.parametrize(
    "reason",
    [
        pytest.param(lambda wire: wire.takes(1, 0, 2, (2, 2)), id="it accepts in between"),
        pytest.param(lambda wire: wire.deliver(wire.ask_vote(3, 1, 3)), id="it hears of a newer term"),
        pytest.param(lambda wire: wire.apply_snapshot(1, 3), id="it has a later snapshot"),
    ],
)
def test_a_server_may_keep_refusing_if(reason):
    wire = follower_with_two_entries()
    refuse(wire, 8, 100)
    reason(wire)
    refuse(wire, 8, 100)
    assert not wire.objects


@pytest.mark.parametrize(
    ("times", "silent_ms", "broken"),
    [(3, 50, [FOLLOWS]), (2, 50, []), (3, 300, [])],
    ids=["until its election", "only twice", "long before its election"],
)
def test_a_server_must_not_refuse_its_leader_until_it_starts_an_election(times, silent_ms, broken):
    wire = follower_with_two_entries()
    refuse(wire, times, 100)
    wire.now += silent_ms * MS
    wire.ask_vote(1, 2, 3)
    assert wire.broken == broken


# ------------------------------------------------------------------ lost entries


@pytest.mark.parametrize(("drops_entries", "broken"), [(True, [KEEPS_ACKNOWLEDGED]), (False, [])])
def test_without_a_disk_a_copy_is_sent_what_the_server_has_accepted(drops_entries, broken):
    wire = follower_with_two_entries()
    wire.has_disks, wire.drops_entries = False, drops_entries
    for _ in range(3):
        wire.takes(1, 0, 2, (0, 0), 2)
    refuse(wire, 1, 0)
    assert (wire.broken, wire.warnings, wire.replayed) == (broken, [], [2, 1])


# ------------------------------------------------------------------ heartbeats


def test_an_accepted_heartbeat_does_not_show_a_longer_log():
    wire = follower_with_two_entries(UpToDate, Following)
    wire.holders = set()
    wire.takes(1, 0, 2, (5, 2))
    wire.votes(1, 3, 3, last_log_index=2, last_log_term=2)
    assert wire.broken == []
    wire.votes(1, 3, 4, last_log_index=1, last_log_term=2)
    assert wire.broken == [UP_TO_DATE]


@pytest.mark.parametrize(("previous", "broken"), [((2, 2), [UP_TO_DATE]), ((7, 3), [])], ids=["fits", "does not fit"])
def test_a_new_leaders_heartbeat_confirms_only_what_the_server_has_shown_before(previous, broken):
    wire = follower_with_two_entries(UpToDate)
    wire.takes(1, 2, 4, previous)
    wire.votes(1, 3, 5, last_log_index=1, last_log_term=2)
    assert wire.broken == broken
