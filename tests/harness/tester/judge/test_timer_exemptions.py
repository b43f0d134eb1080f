"""The exemptions of the rules about election timers. Each test has one case that shows that the rule applies."""

from __future__ import annotations

import pytest

from labrpc.storage.persister import MemoryPersister
from labrpc.wire.journal import Saved, Saving
from tester.judge.election_timers import NEW_TIMEOUT, TIMER_RESET, ElectionTimers
from tester.judge.raft_check import RaftGroup
from tester.judge.raft_judge import RaftJudge
from tests.harness.tester.judge.listing_wire import ListingWire
from tests.harness.tester.judge.wire import MS


def hears_heartbeats(wire: ListingWire, count: int) -> None:
    for _ in range(count):
        wire.now += 100 * MS
        wire.takes(1, 0, 5, (0, 0))


@pytest.mark.parametrize(
    ("target", "term", "broken"),
    [(3, 6, [NEW_TIMEOUT]), (2, 6, []), (3, 5, [])],
    ids=["a first request", "a repeated request", "a request of an earlier election"],
)
def test_only_the_first_request_to_a_server_dates_an_election_that_waited_for_the_disk(target, term, broken):
    wire = ListingWire(ElectionTimers)
    wire.observe(Saving(wire.now, "1", 1, 10, -1, 0))
    wire.now += 300 * MS
    wire.observe(Saved(wire.now, "1", 1))
    wire.now += 40 * MS
    wire.ask_vote(1, 2, 6)
    wire.now += 15 * MS
    wire.ask_vote(1, target, term)
    wire.ask_vote(1, 2, 7)
    assert wire.broken == broken


@pytest.mark.parametrize("heartbeats", [1, 3], ids=["a warning", "a verdict"])
@pytest.mark.parametrize("judges", [True, False])
def test_an_election_may_start_at_any_time_once_a_storm_has_disturbed_the_timers(judges, heartbeats):
    wire = ListingWire(ElectionTimers)
    wire.check.judges = judges
    hears_heartbeats(wire, heartbeats)
    wire.ask_vote(1, 2, 6)
    assert wire.objects == judges


@pytest.mark.parametrize(("incarnation", "broken"), [(1, [TIMER_RESET]), (2, [])])
def test_heartbeats_before_a_crash_have_not_kept_the_new_timer_from_expiring(incarnation, broken):
    wire = ListingWire(ElectionTimers)
    hears_heartbeats(wire, 3)
    if incarnation > 1:
        wire.restart(1)
    wire.now += 100 * MS
    wire.reply(wire.deliver(wire.entries(0, 1, 5, (0, 0))), incarnation=incarnation, term=5, success=True)
    wire.ask_vote(1, 2, 6, incarnation)
    assert wire.broken == broken


@pytest.mark.parametrize("reply_term", [5, 4])
def test_a_grant_from_a_server_that_has_not_entered_the_term_need_not_reset_its_timer(reply_term):
    wire = ListingWire(ElectionTimers)
    wire.reply(wire.deliver(wire.ask_vote(0, 1, 5)), term=reply_term, vote_granted=True)
    wire.ask_vote(1, 2, 6)
    assert wire.objects == (reply_term == 5)


@pytest.mark.parametrize("term", [7, 6])
def test_a_late_request_in_the_leaders_term_is_no_new_election_though_the_heartbeat_was_a_duplicate(term):
    wire = ListingWire(ElectionTimers)
    heartbeat = wire.entries(0, 1, 6, (0, 0))
    wire.deliver(heartbeat)
    wire.restart(1)
    wire.now += 30 * MS
    wire.reply(wire.deliver(heartbeat), incarnation=2, term=6, success=True)
    wire.ask_vote(1, 2, term, incarnation=2)
    assert wire.objects == (term == 7)


@pytest.mark.parametrize(("group", "broken"), [("", [NEW_TIMEOUT]), ("2", [])])
def test_election_timers_are_not_judged_in_a_group(group, broken):
    wire = ListingWire()
    wire.group, wire.contents = RaftGroup(wire, wire, 3, group), MemoryPersister()
    RaftJudge(wire, None, 3, opaque_snapshots=True, group=group)
    for term in (5, 6):
        wire.ask_vote(1, 2, term)
    assert wire.broken == broken
