"""Pre-vote, check-quorum, transfers of leadership and reads, each between real servers, one exchange at a time."""

from __future__ import annotations

import pytest

from kvraft.service.consensus.read_rounds import MAX_CLOCK_DRIFT
from raft import Role
from tests.harness.kvraft.service.consensus.stepped_cluster import LONGEST_TIMEOUT, SHORTEST_TIMEOUT, led_by_0
from tests.harness.kvraft.service.consensus.test_event_raft import on_a_loop, settle


@on_a_loop
async def test_a_server_that_was_cut_off_deposes_nobody(monkeypatch):
    """§9.6."""
    servers = await led_by_0(monkeypatch)
    for _ in range(3):
        await servers.time_out(2)
    await servers.send(0, 1)

    assert not await servers.time_out(2, 0, 1, after=0)

    await servers.send(0, 1, 2)
    assert [(each.current_term, each.leader_id) for each in servers[:3]] == [(1, 0)] * 3


@on_a_loop
async def test_a_server_with_an_outdated_log_gets_no_pre_vote(monkeypatch):
    servers = await led_by_0(monkeypatch)
    servers[0].propose(b"x")
    await servers.send(0, 1)

    assert not await servers.time_out(2, 1)

    assert servers[2].current_term == 1
    assert await servers.time_out(1, 2)


@pytest.mark.parametrize(("answering", "still_leads"), [((), False), ((1,), False), ((1, 2), True)])
@on_a_loop
async def test_a_leader_steps_down_unless_a_majority_answers(monkeypatch, answering, still_leads):
    """§6.2."""
    servers = await led_by_0(monkeypatch, 5)
    servers.now += LONGEST_TIMEOUT
    await servers.send(0, *answering)

    assert await servers.time_out(0, after=SHORTEST_TIMEOUT) is still_leads
    assert servers[0].current_term == 1


@on_a_loop
async def test_an_entry_of_an_older_term_is_not_committed_by_counting_its_copies(monkeypatch):
    """§3.6.2. Each append has room for only one entry, so the older entry arrives before the new leader's own."""
    monkeypatch.setattr("kvraft.service.consensus.peer_traffic.MAX_BATCH", 1)
    servers = await led_by_0(monkeypatch)
    index, _ = servers[0].propose(b"x")
    assert not await servers.time_out(0)
    assert await servers.time_out(0, 1)

    while servers[0].match_index[1] < index:
        await servers.send(0, 1)

    assert servers[0].match_index[1] == index > servers[0].commit_index
    await servers.send(0, 1)
    assert servers[0].commit_index == index + 1


@on_a_loop
async def test_leadership_goes_to_the_successor_despite_the_lease_and_nothing_is_lost(monkeypatch):
    """§3.10."""
    servers = await led_by_0(monkeypatch)
    index, _ = servers[0].propose(b"x")
    assert servers[0].transfer_leadership(2)
    await servers.send(0, 2)
    assert servers[0].propose(b"meanwhile") is None

    await servers.send(0, 2)
    await servers.send(2, 1, 0)

    assert [each.role for each in servers[:3]] == [Role.FOLLOWER, Role.FOLLOWER, Role.LEADER]
    assert servers[2].log.entry(index).command == b"x"


@on_a_loop
async def test_a_transfer_whose_successor_is_not_elected_is_given_up_but_ends_the_lease(monkeypatch):
    servers = await led_by_0(monkeypatch)
    servers[0].transfer_leadership(2)
    await servers.send(0, 2)
    servers[2].is_sick = True  # so it ignores the request to take over
    await servers.send(0, 2)

    assert await servers.time_out(0, after=SHORTEST_TIMEOUT)

    await servers.send(0, 1)
    servers[0].next_to_apply()
    assert servers[0].lease_read() is None, "the successor may still get votes"
    assert servers[0].propose(b"after")


@pytest.mark.parametrize("target", [0, 7])
@on_a_loop
async def test_a_transfer_to_no_other_server_is_an_error(monkeypatch, target):
    servers = await led_by_0(monkeypatch)
    with pytest.raises(ValueError, match="is not another server of"):
        servers[0].transfer_leadership(target)


@on_a_loop
async def test_followers_do_not_transfer_and_do_not_read(monkeypatch):
    follower = (await led_by_0(monkeypatch))[1]
    follower.next_to_apply()
    assert follower.transfer_leadership(0) is False
    assert follower.lease_read() is None
    assert await follower.confirmed_index() is None


@on_a_loop
async def test_a_new_leader_reads_only_once_it_knows_all_that_is_committed(monkeypatch):
    """§6.4, step 1."""
    servers = await led_by_0(monkeypatch)
    committed, _ = servers[0].propose(b"x")
    await servers.send(0, 1)
    assert await servers.time_out(1, 2)
    assert servers[1].commit_index < committed == servers[0].commit_index
    indices = []

    servers[1].read(indices.append)
    await servers.send(1, 2, times=3)

    assert indices == [committed + 1]


@on_a_loop
async def test_a_leader_that_was_cut_off_confirms_no_read(monkeypatch):
    servers = await led_by_0(monkeypatch)
    indices = []
    servers[0].read(indices.append)
    await settle()
    assert indices == []

    await servers.time_out(0)

    assert indices == [None]


@on_a_loop
async def test_a_lease_needs_no_message_and_ends_before_another_leader_can_be_elected(monkeypatch):
    """§6.4.1. The lease ends earlier than the followers' promise, because their clocks may be faster."""
    servers = await led_by_0(monkeypatch)
    servers[0].next_to_apply()
    margin = SHORTEST_TIMEOUT * MAX_CLOCK_DRIFT
    servers.now += SHORTEST_TIMEOUT - 2 * margin
    assert servers[0].lease_read() == servers[0].commit_index

    servers.now += 1.2 * margin

    assert servers[0].lease_read() is None
    assert not await servers.time_out(1, 2, after=0)
    assert await servers.time_out(1, 2, after=margin)


@pytest.mark.parametrize("has_restarted", [False, True])
@on_a_loop
async def test_a_follower_ignores_a_candidate_while_a_lease_may_last(monkeypatch, has_restarted):
    """§4.2.3. The candidate has got its pre-votes before the leader's latest heartbeat."""
    servers = await led_by_0(monkeypatch)
    await servers.time_out(1)
    await servers.send(1, 2)
    assert servers[1].role is Role.CANDIDATE
    await servers.send(0, 2)
    if has_restarted:
        servers.restart(2)

    await servers.send(1, 2)

    assert (servers[1].role, servers[2].current_term) == (Role.CANDIDATE, 1)
