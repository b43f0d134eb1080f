"""Changes of membership: the rules of the thesis's chapter 4 one by one, and all of them under drawn faults."""

from __future__ import annotations

import queue
from concurrent.futures import Future
from pathlib import Path
from types import SimpleNamespace

import pytest

from kvraft.service.consensus.membership import Membership
from kvraft.service.consensus.production import Options, ProductionRaft
from labrpc import decode, encode
from raft import Role
from tester.clusters import run as runs
from tester.clusters.cluster import Cluster


class Disk:
    state = snapshot = b""

    def read_raft_state(self):
        return self.state

    def read_snapshot(self):
        return self.snapshot

    def save_async(self, state, snapshot):
        self.state, self.snapshot = state, snapshot or self.snapshot
        saved = Future()
        saved.set_result(None)
        return saved


class Servers(list):
    """Five servers without threads. The test carries their messages and moves their clock."""

    now = 1.0

    def restart(self, me):
        self[me] = self.boot(me, self[me].persister)

    def boot(self, me, disk):
        return ProductionRaft([None] * 5, me, disk, queue.Queue(), Options(no_op=True), founders=self.founders)

    def send(self, sender, *peers, times=1):
        raft = self[sender]
        for peer in peers * times:
            with raft.mu:
                if raft._talks_to_locked(peer):
                    request = raft._request_locked(peer)
                    handler = getattr(self[peer], raft.methods[type(request)].removeprefix("Raft."))
                    raft._handle_reply_locked(peer, request, handler(decode(encode(request))))

    def stand(self, candidate, *voters, after=1.0):
        """Returns whether the candidate wins."""
        self.now += after
        with self[candidate].mu:
            self[candidate]._election_timeout_locked()
        self.send(candidate, *voters)
        return self[candidate].role is Role.LEADER

    def remove(self, leader, server):
        return self[leader].change_members(lambda old: old.removing(server))

    def compact(self, me):
        self[me]._next_to_apply()
        self[me].snapshot(self[me].last_applied, b"state")


@pytest.fixture
def led_by_0(monkeypatch):
    servers = Servers()
    monkeypatch.setattr(ProductionRaft, "_spawn", lambda *_: None)
    monkeypatch.setattr("kvraft.service.consensus.production.time", SimpleNamespace(monotonic=lambda: servers.now))

    def make(founders=3):
        servers.founders = founders
        servers.extend(servers.boot(me, Disk()) for me in range(5))
        assert servers.stand(0, *range(1, founders))
        servers.send(0, *range(1, founders), times=2)
        return servers

    return make


def test_a_membership_is_in_force_once_it_is_in_the_log(led_by_0):
    """§4.1: the entry is committed by a majority of the new membership."""
    servers = led_by_0(4)
    index = servers.remove(0, 3)
    servers.send(0, 1)
    assert servers[0].commit_index == index > servers[1].commit_index
    assert servers[1].membership.voters == (0, 1, 2)


def test_a_change_waits_until_the_last_is_committed(led_by_0):
    """§4.1."""
    servers = led_by_0(4)
    assert servers.remove(0, 3)
    assert servers.remove(0, 2) is None
    servers.send(0, 1)
    assert servers.remove(0, 2)


def test_a_new_leader_commits_in_its_term_before_it_changes_anything(led_by_0):
    """The correction of 2015: else {0, 1} and {2, 3} could both commit here."""
    servers = led_by_0(4)
    servers.remove(0, 3)
    assert servers.stand(3, 1, 2)
    assert servers.remove(3, 0) is None
    servers.send(3, 1, 2)
    assert servers.remove(3, 0)


def test_a_membership_whose_entry_is_cut_gives_way_to_the_one_before(led_by_0):
    """§4.1."""
    servers = led_by_0()
    servers.remove(0, 2)
    assert servers.stand(2, 1)
    servers.send(2, 0)
    assert servers[0].membership.voters == (0, 1, 2)


@pytest.mark.parametrize(
    ("change", "told"),
    [
        (lambda old: old.removing(1).adding().promoting(3), "differ in more than one"),
        (lambda old: old.removing(0).removing(1), "last voter"),
        (lambda old: old.promoting(2), "cannot be used again"),
        (lambda old: old.adding().adding().adding(), "places in peers"),
    ],
)
def test_steps_that_are_not_safe_are_refused(led_by_0, change, told):
    servers = led_by_0()
    index = servers.remove(0, 2)
    servers.send(0, 1)
    with pytest.raises(ValueError, match=told):
        servers[0].change_members(change)
    assert servers[0].log.last_index == index


def test_a_learner_gets_the_log_and_counts_for_nothing(led_by_0):
    """§4.2.1."""
    servers = led_by_0()
    index = servers[0].change_members(Membership.adding)
    servers.now += 1
    servers.send(0, 3, times=3)
    assert servers[3].log.last_index == index > servers[0].commit_index
    assert servers[0]._quorum_heard_at_locked() < servers.now
    assert not servers.stand(3, 0, 1, 2)
    assert servers[3].current_term == 1
    with pytest.raises(ValueError, match="none of the voters"):
        servers[0].transfer_leadership(3)


def test_a_learner_votes_after_a_round_that_is_shorter_than_an_election_timeout(led_by_0):
    """§4.2.1."""
    servers = led_by_0()
    servers[0].change_members(Membership.adding)
    servers.send(0, 3, 1)
    for seconds, voters in ((1.0, (0, 1, 2)), (1.0, (0, 1, 2)), (0.1, (0, 1, 2, 3))):
        servers[0].start("x")
        servers.now += seconds
        servers.send(0, 3)
        assert servers[0].membership.voters == voters


def test_a_server_votes_for_and_follows_one_that_it_has_not_heard_of(led_by_0):
    """§4.1: requests are handled without a look at the membership."""
    servers = led_by_0()
    servers[0].change_members(Membership.adding)
    servers.send(0, 1, 3, times=3)
    assert servers[2].membership.members == [0, 1, 2]
    assert servers.stand(3, 1, 2)
    servers.send(3, 2, times=2)
    assert servers[2].membership.voters == (0, 1, 2, 3)


def test_a_leader_that_removes_itself_does_not_count_itself_and_hands_over(led_by_0):
    """§4.2.2."""
    servers = led_by_0()
    index = servers.remove(0, 0)
    servers.send(0, 1)
    assert servers[0].commit_index < index
    servers.send(0, 2, 1)
    servers.send(1, 2)
    assert (servers[0].role, servers[1].role) == (Role.FOLLOWER, Role.LEADER)
    servers.stand(0)
    assert servers[0].role is Role.FOLLOWER


def test_a_removed_leader_whose_successor_is_gone_steps_down(led_by_0):
    servers = led_by_0()
    servers.remove(0, 0)
    servers.send(0, 1, 2)
    assert not servers.stand(0)


def test_a_server_whose_removal_is_not_committed_still_stands_without_its_own_vote(led_by_0):
    """§4.2.2, Fig. 4.6: the other server cannot win."""
    servers = led_by_0(2)
    servers.remove(0, 0)
    servers.restart(0)
    assert not servers.stand(1, 0)
    assert not servers.stand(0)
    assert servers.stand(0, 1)


def test_an_added_server_stands_then_too_though_it_has_forgotten_what_was_committed(led_by_0):
    servers = led_by_0(1)
    servers[0].start("x")
    servers[0].change_members(Membership.adding)
    servers.send(0, 1, times=4)
    assert servers.stand(1, 0)
    servers.send(1, 0)
    assert servers.remove(1, 1)
    servers.restart(1)
    assert servers.stand(1, 0)


def test_a_removed_server_deposes_nobody(led_by_0):
    """§4.2.3."""
    servers = led_by_0()
    servers.remove(0, 2)
    servers.send(0, 1)
    assert not servers.stand(2, 0, 1, after=0.1)
    servers.send(0, 1, 2)
    assert [each.current_term for each in servers[:3]] == [1, 1, 2]


def test_a_snapshot_holds_the_membership_of_its_index_through_restarts_and_installs(led_by_0):
    """§5.1."""
    servers = led_by_0(4)
    servers.remove(0, 3)
    servers.send(0, 1)
    servers[0].change_members(Membership.adding)
    servers.compact(0)
    servers.send(0, 2)
    servers.restart(0)
    servers.restart(2)
    assert (len(servers[2].log), servers[2].membership.members) == (0, [0, 1, 2])
    assert servers[0].membership.members == [0, 1, 2, 4]


def test_the_last_voter_commits_alone(led_by_0):
    servers = led_by_0(2)
    assert servers.remove(0, 1) == servers[0].commit_index
    assert servers[0].start("x").index == servers[0].commit_index


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 2])
def test_all_apply_the_same_while_members_change_under_cuts_crashes_and_preemption(seed):
    program = "tests.harness.raft.programs.changing_server"
    run = runs.Run(seed, runs.Options(programs={program: Path(__file__).parent / "programs" / "changing_server.py"}))
    options = {"no_op": True, **dict.fromkeys(("pre_vote", "check_quorum", "leases"), seed % 4 > 1)}
    cluster = Cluster(run, 8, program=program, config={"options": options}, reliable=seed % 2 == 0)
    servers, draw, agreed = [cluster.server(number) for number in range(8)], cluster.random, []
    try:
        cluster.start_all()
        for step in range(40):
            for server in servers:
                server.call("start", (step, server.index))
                server.call("change", draw.below(100))
            cluster.sleep(draw.between(0, 0.005))
            crashed, *cut = draw.sample(list(range(8)), 3)
            cluster.crash(crashed)
            cluster.start(crashed)
            for number in cut:
                cluster.network.disconnect(number)
            cluster.sleep(draw.between(0.05, 1.0))
            for number in cut:
                cluster.network.connect(number)
            for server in servers:
                shorter, agreed = sorted((server.call("applied"), agreed), key=len)
                assert agreed[: len(shorter)] == shorter
        cluster.network.reliable = True
        cluster.sleep(10)
        (leader,) = [server for server in servers if server.call("start", "last")[2]]
        cluster.sleep(2)
        assert all(servers[member].call("applied")[-1] == "'last'" for member in leader.call("members"))
        assert len({command for command in agreed if "Membership" in command}) >= 5
    finally:
        run.close()
