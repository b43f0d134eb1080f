"""Changes of membership: the rules of the thesis's chapter 4, one by one. The storms try them under faults."""

from __future__ import annotations

import pytest

from kvraft.service.consensus.membership import Membership
from raft import Role
from tests.harness.kvraft.service.consensus.stepped_cluster import LONGEST_TIMEOUT, SHORTEST_TIMEOUT, led_by_0
from tests.harness.kvraft.service.consensus.test_event_raft import on_a_loop, settle


@on_a_loop
async def test_a_membership_is_in_force_once_it_is_in_the_log(monkeypatch):
    """§4.1: the entry is committed by a majority of the new membership."""
    servers = await led_by_0(monkeypatch, 4)
    index = servers.remove(0, 3)
    await servers.send(0, 1)
    assert servers[0].commit_index == index > servers[1].commit_index
    assert servers[1].membership.voters == (0, 1, 2)


@on_a_loop
async def test_a_change_waits_until_the_last_is_committed(monkeypatch):
    """§4.1."""
    servers = await led_by_0(monkeypatch, 4)
    assert servers.remove(0, 3)
    assert servers.remove(0, 2) is None
    await servers.send(0, 1)
    assert servers.remove(0, 2)


@on_a_loop
async def test_a_new_leader_commits_in_its_term_before_it_changes_anything(monkeypatch):
    """The correction of 2015: else {0, 1} and {2, 3} could both commit here."""
    servers = await led_by_0(monkeypatch, 4)
    servers.remove(0, 3)
    assert await servers.time_out(3, 1, 2)
    assert servers.remove(3, 0) is None
    await servers.send(3, 1, 2)
    assert servers.remove(3, 0)


@on_a_loop
async def test_a_membership_whose_entry_is_cut_gives_way_to_the_one_before(monkeypatch):
    """§4.1."""
    servers = await led_by_0(monkeypatch)
    servers.remove(0, 2)
    assert await servers.time_out(2, 1)
    await servers.send(2, 0)
    assert servers[0].membership.voters == (0, 1, 2)


@pytest.mark.parametrize(
    ("change", "told"),
    [
        (lambda old: old.removing(1).adding().promoting(3), "differ in more than one"),
        (lambda old: old.removing(0).removing(1), "last voter"),
        (lambda old: old.promoting(2), "cannot be used again"),
    ],
)
@on_a_loop
async def test_steps_that_are_not_safe_are_refused(monkeypatch, change, told):
    servers = await led_by_0(monkeypatch)
    index = servers.remove(0, 2)
    await servers.send(0, 1)
    with pytest.raises(ValueError, match=told):
        servers[0].change_members(change)
    assert servers[0].log.last_index == index


@on_a_loop
async def test_a_learner_gets_the_log_and_counts_for_nothing(monkeypatch):
    """§4.2.1."""
    servers = await led_by_0(monkeypatch)
    index = servers[0].change_members(Membership.adding)
    asked_at = servers.now
    await servers.send(0, 3, times=3)
    assert servers[3].log.last_index == index > servers[0].commit_index
    assert servers[0].quorum_heard_at_locked() < asked_at
    assert not await servers.time_out(3, 0, 1, 2)
    assert servers[3].current_term == 1
    with pytest.raises(ValueError, match="none of the voters"):
        servers[0].transfer_leadership(3)


@on_a_loop
async def test_a_learner_votes_after_a_round_that_is_shorter_than_an_election_timeout(monkeypatch):
    """§4.2.1."""
    servers = await led_by_0(monkeypatch)
    servers[0].change_members(Membership.adding)
    await servers.send(0, 3, 1)
    slow, fast = LONGEST_TIMEOUT, SHORTEST_TIMEOUT / 2
    for seconds, voters in ((slow, (0, 1, 2)), (slow, (0, 1, 2)), (fast, (0, 1, 2, 3))):
        servers[0].propose(b"x")
        servers.now += seconds
        await servers.send(0, 3)
        assert servers[0].membership.voters == voters


@on_a_loop
async def test_a_server_votes_for_and_follows_one_that_it_has_not_heard_of(monkeypatch):
    """§4.1: requests are handled without a look at the membership."""
    servers = await led_by_0(monkeypatch)
    servers[0].change_members(Membership.adding)
    await servers.send(0, 1, 3, times=3)
    assert servers[2].membership.members == [0, 1, 2]
    assert await servers.time_out(3, 1, 2)
    await servers.send(3, 2, times=2)
    assert servers[2].membership.voters == (0, 1, 2, 3)


@on_a_loop
async def test_a_leader_that_removes_itself_does_not_count_itself_and_hands_over(monkeypatch):
    """§4.2.2."""
    servers = await led_by_0(monkeypatch)
    index = servers.remove(0, 0)
    await servers.send(0, 1)
    assert servers[0].commit_index < index
    await servers.send(0, 2, times=2)
    await servers.send(2, 1)
    assert (servers[0].role, servers[2].role) == (Role.FOLLOWER, Role.LEADER)
    await servers.time_out(0)
    assert servers[0].role is Role.FOLLOWER


@on_a_loop
async def test_a_removed_leader_whose_successor_is_gone_steps_down(monkeypatch):
    servers = await led_by_0(monkeypatch)
    servers.remove(0, 0)
    await servers.send(0, 1, 2)
    assert not await servers.time_out(0)


@on_a_loop
async def test_a_server_whose_removal_is_not_committed_still_stands_without_its_own_vote(monkeypatch):
    """§4.2.2, Fig. 4.6: the other server cannot win."""
    servers = await led_by_0(monkeypatch, 2)
    servers.remove(0, 0)
    servers.restart(0)
    assert not await servers.time_out(1, 0)
    assert not await servers.time_out(0)
    assert await servers.time_out(0, 1)


@on_a_loop
async def test_an_added_server_stands_then_too_though_it_has_forgotten_what_was_committed(monkeypatch):
    servers = await led_by_0(monkeypatch, 1)
    servers[0].propose(b"x")
    servers[0].change_members(Membership.adding)
    await servers.send(0, 1, times=4)
    servers[0].step_down()
    assert await servers.time_out(1, 0)
    await servers.send(1, 0)
    assert servers.remove(1, 1)
    servers.restart(1)
    assert await servers.time_out(1, 0)


@on_a_loop
async def test_a_removed_server_deposes_nobody(monkeypatch):
    """§4.2.3."""
    servers = await led_by_0(monkeypatch)
    servers.remove(0, 2)
    await servers.send(0, 1)
    assert not await servers.time_out(2, 0, 1, after=SHORTEST_TIMEOUT / 2)
    await servers.send(0, 1, 2)
    assert [each.current_term for each in servers[:3]] == [1, 1, 1]


@on_a_loop
async def test_a_snapshot_holds_the_membership_of_its_index_through_restarts_and_installs(monkeypatch):
    """§5.1."""
    servers = await led_by_0(monkeypatch, 4)
    servers.remove(0, 3)
    await servers.send(0, 1)
    servers[0].change_members(Membership.adding)
    servers[0].next_to_apply()
    servers[0].snapshot(servers[0].last_applied, b"state")
    await servers.send(0, 2)
    servers.restart(0)
    servers.restart(2)
    assert (len(servers[2].log), servers[2].membership.members) == (0, [0, 1, 2])
    assert servers[0].membership.members == [0, 1, 2, 4]


@on_a_loop
async def test_the_last_voter_commits_alone(monkeypatch):
    servers = await led_by_0(monkeypatch, 2)
    servers.remove(0, 1)
    index, _ = servers[0].propose(b"x")
    assert servers[0].commit_index < index
    await settle()
    assert servers[0].commit_index == index
