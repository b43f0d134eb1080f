"""Changes the leader at the worst moments for a store, especially one that serves gets without its log (thesis 6.4).

    leader     --heartbeat--| cut off, and a client still reads here ............ get: the old value?
    voter      -----reply---| may restart; its reply may be late      vote
    candidate  cut off, then paused until its timer is overdue ...... resumes, leads, commits a put

All clocks are accurate and only the history is judged, so a safe lease passes. The scripts assume nothing about the
solution's timeouts. They measure when a follower starts an election, and how long a cut-off leader keeps answering.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from itertools import product

from labrpc.wire.journal import Sent
from tester.clusters.about import SUBJECT_OCCURS
from tester.clusters.clerks import Clerk
from tester.clusters.kv_traffic import put_alone
from tester.clusters.raft_cluster import ELECTION_TIMEOUT
from tester.clusters.service_cluster import ReplicatedKVCluster

_OLD_LEADER = "an old leader after a new one had committed a put"
_NEW_LEADER = "a leader that was just elected"

_KEY = "k"
_STEP = 0.002
"""The polling interval of the scripts, in seconds. The network latency is a tenth of this."""
_ELECTION = 5 * ELECTION_TIMEOUT
_LAGS = (0.045, 0.095, 0.19, 0.45)
"""Delays in seconds for the last reply to a leader. Each is a little shorter than a common RPC timeout."""
_MARGINS = (0.006, 0.025, 0.07)
"""Head starts in seconds: the scripts start an election this long before the old leader's lease ends.

A solution that polls needs a longer head start to commit a put before the lease ends.
"""


@dataclass(frozen=True)
class _Faults:
    """The additional faults that happen when a leader is cut off."""

    lag: float = 0.0
    """Seconds by which the voters' last replies are late."""
    voters_restart: bool = False
    leader_may_vote: bool = False
    leader_pauses: bool = False
    leader_has_just_committed: bool = False
    """Whether the leader commits a put just before. The candidate lacks that entry, so a voter has to win."""


class LeaderChanges:
    """Builds a cluster, and provides scripts that replace its leader.

    A script raises `NotLinearizable` if a get returns a stale value. It raises `AssertionError` if none of its gets was
    sent to the leader that it wants to test.

    Args:
        make_cluster: the fixture `replicated_kv_cluster`.
    """

    def __init__(self, make_cluster: Callable[..., ReplicatedKVCluster], *, servers: int) -> None:
        # Random delays would only make the election later.
        self._cluster = cluster = make_cluster(servers=servers, latency=_STEP / 10, stalls="never", time_limit=900)
        self._network = cluster.network
        self._readers = [cluster.clerk() for _ in range(2)]
        self._writers = [cluster.clerk() for _ in range(servers)]
        """One clerk for each server. Clerk i last found the leader at server i, so it probably tries i first."""
        self._former_leader = 0
        self._version = 0
        self._sent_at: dict[tuple[str, str, bool], float] = {}
        """When the latest message was sent, for each (source, target, is_reply)."""
        self._tried: set[str] = set()
        """Which kinds of leader have been sent a get so far: `_OLD_LEADER`, `_NEW_LEADER`."""
        cluster.journal.subscribe(self._on_sent, [Sent])
        self._put(self._readers[0])

    def read_at_old_and_new_leaders(self) -> None:
        """Sends gets to two kinds of leaders that may have stale data.

        One is an old leader, cut off in the largest possible minority. The other is a new leader whose commit index is
        still stale.
        """
        readers = [*self._readers, *(self._cluster.clerk() for _ in range(4))]
        for at_once in (False, True):
            self._replace_leader(_Faults())
            self._read_at_new_leader(readers, at_once=at_once)
        self._replace_leader(_Faults(leader_has_just_committed=True))
        self._demand_a_get_at(_OLD_LEADER)
        self._demand_a_get_at(_NEW_LEADER)

    def read_after_early_elections(self) -> None:
        """Sends gets to a cut-off leader, while a successor is elected as early as possible and commits a put."""
        self._replace_leader(_Faults(lag=2 * _STEP, leader_pauses=True))
        self._replace_leader(_Faults(leader_may_vote=True))
        restart = _Faults(voters_restart=True)
        lease = self._replace_leader(restart)
        if lease:
            self._elect_before(lease, _Faults())
            self._elect_before(lease, restart)
            for late in map(_Faults, _LAGS):
                longer = self._replace_leader(late)
                if longer > lease + _MARGINS[0]:
                    self._elect_before(longer, late)
        self._demand_a_get_at(_OLD_LEADER)

    def put_at_a_leader_that_is_deposed(self) -> None:
        """Deposes a leader after it has replicated a put, but before it has committed the put.

        The deposed leader may then refuse the put, although its successor commits it. The clerk is paused meanwhile, so
        it receives the refusal no matter how short its timeout is.
        """
        cluster, network = self._cluster, self._network
        leader = self._settled_leader()
        others, writer = self._others(leader), self._writers[leader]
        for other in others:
            network.cut(other, leader)
        putting = cluster.spawn(self._put, writer)
        self._wait_for_message([writer.name], [leader])
        network.pause(writer.name)
        cluster.sleep(0.15)
        network.partition([leader], others)
        self._new_leader(others)
        network.heal()
        cluster.sleep(ELECTION_TIMEOUT)
        network.resume(writer.name)
        putting.join()
        writer.get(_KEY)
        cluster.assert_linearizable()

    def retry_at_a_leader_that_returns(self, max_raft_state: int) -> None:
        """Lets two clerks retry at a restarted leader that has lost their first attempts.

        The leader takes a snapshot while a put and a get are only in its own log, and then crashes. The next leader
        overwrites those two entries. When the first server leads again, the two clerks retry. The server must not
        answer them from anything that it has restored about the lost attempts.
        """
        cluster, network, lag = self._cluster, self._network, 0.04
        leader = self._settled_leader()
        others, writer = self._others(leader), self._writers[leader]
        getter, putter = self._readers
        for clerk in self._readers:
            clerk.get(_KEY)  # now it knows the leader
        self._lag(others, [leader], lag)
        tasks = [cluster.spawn(put_alone, writer, "long", "x" * max_raft_state, 0)]
        cluster.sleep(lag / 2)
        for other in others:
            network.cut(leader, other)  # their replies, which commit the long put, are under way
        tasks += [cluster.spawn(getter.get, _KEY), cluster.spawn(put_alone, putter, "lost", "1", 0)]
        cluster.sleep(2 * _STEP)
        for clerk in self._readers:
            network.pause(clerk.name)
        cluster.sleep(2 * lag)
        cluster.crash(leader)
        self._lag(others, [leader], 0)
        network.heal()
        tasks[0].join()
        self._put(writer)
        cluster.start(leader)
        cluster.elect(leader, lambda: self._put(writer))
        for clerk in self._readers:
            network.resume(clerk.name)
        for task in tasks:
            task.join()
        getter.get("lost")
        cluster.assert_linearizable()

    def close(self) -> None:
        """Ends the cluster, so that the test can build another one."""
        self._cluster.close()

    # -------------------------------------------------------------- the end of a lease

    def _elect_before(self, lease: float, faults: _Faults) -> None:
        for margin in _MARGINS:
            if margin < lease:
                self._replace_leader(faults, wait=lease - margin)

    def _replace_leader(self, faults: _Faults, *, wait: float = 0.0) -> float:
        """Cuts the leader off right after a heartbeat, and lets a candidate start an election `wait` seconds later.

        Returns how many seconds after the heartbeat the old leader still answered gets, or 0 if it was not replaced.
        """
        cluster, network = self._cluster, self._network
        leader = self._settled_leader()
        others = self._successors(leader)
        candidate, *voters = majority = others[: cluster.n // 2 + 1]
        minority = [leader, *others[len(majority) :]]
        steady, last = self._readers
        writer = self._writers[candidate]
        network.disconnect(candidate)
        if network.is_connected(candidate):  # a shrunk run leaves out the whole round with this fault
            return 0.0
        self._make_overdue(candidate)
        if faults.leader_has_just_committed:
            self._put(self._writers[leader])
        for reader in self._readers:
            reader.get(_KEY)

        self._lag(voters, [leader], faults.lag)
        self._wait_for_message(voters, [leader], is_reply=True)
        began = answered = cluster.now
        for voter in voters:
            network.cut(leader, voter)
        if faults.leader_pauses:
            network.pause(leader)
        network.partition([*minority[1:], steady.name, last.name], [*majority, writer.name])
        network.cut(writer.name, leader)
        network.enable(leader, candidate, faults.leader_may_vote)
        is_over = False

        def end_replies() -> None:
            cluster.sleep(faults.lag + _STEP)
            self._lag(voters, [leader], 0)
            for voter in voters:
                network.cut(voter, leader)
                if faults.voters_restart:
                    self._restart(voter)

        def read() -> None:
            nonlocal answered
            cluster.sleep(max(wait, faults.lag + _STEP))
            while not is_over and cluster.now < began + _ELECTION:
                steady.get(_KEY)
                if not is_over:
                    answered = cluster.now
                    cluster.sleep(max(_STEP, (answered - began) / 60))

        ending, reading = cluster.spawn(end_replies), cluster.spawn(read)
        cluster.sleep(max(wait, 2 * _STEP))
        network.connect(candidate)
        network.resume(candidate)
        if faults.leader_may_vote:
            self._new_leader(majority, within=_MARGINS[-1])
            network.enable(leader, candidate, False)
        self._new_leader(majority)
        self._put(writer)
        is_replaced = self._new_leader(majority) is not None
        getting = cluster.spawn(last.get, _KEY)
        if self._wait_for_message([last.name], [leader]) and is_replaced:
            self._tried.add(_OLD_LEADER)
        cluster.sleep(_STEP)
        if faults.leader_pauses:
            network.resume(leader)
        ending.join()
        cluster.sleep(_MARGINS[-1])
        is_over = True
        network.heal()
        reading.join()
        getting.join()
        cluster.assert_linearizable()
        return answered - began if is_replaced else 0.0

    def _make_overdue(self, server: int) -> None:
        """Pauses `server`, which was just disconnected, until its election timer has run out."""
        cluster = self._cluster
        began = cluster.now
        # After one failed election its term is ahead, so a voter that also becomes a candidate cannot split the vote.
        self._wait_for_message([server], self._others(server))
        cluster.sleep(_STEP)
        self._network.pause(server)
        cluster.sleep(2 * (cluster.now - began) + 0.2)  # its next timeout may be longer

    # -------------------------------------------------------------- the beginning of a lease

    def _read_at_new_leader(self, readers: list[Clerk], *, at_once: bool) -> None:
        """Replaces the leader, and sends gets that race with the first replies from the new leader's followers.

        With `at_once`, one more get is sent as soon as the new leader is known.
        """
        cluster, network, lag = self._cluster, self._network, 0.015
        old = self._settled_leader()
        candidate, *voters = others = self._successors(old)
        self._lag([old], others, lag)
        self._put(self._writers[old])
        network.partition([old], others)  # the new commit index is still on its way
        self._lag([old], others, 0)
        self._restart(old)  # now it refuses clerks at once
        self._lag(others, others, lag / 3)
        # A server that has led before may have kept something of its lease. It gets a head start of two terms.
        for voter in voters:
            network.pause(voter)
        for _ in range(2):
            cluster.sleep(lag)
            self._wait_for_message([candidate], voters)
        cluster.sleep(lag / 2)
        for voter in voters:
            network.resume(voter)
        leader = self._new_leader(others)
        if leader is not None:
            gets = [cluster.spawn(self._writers[old].get, _KEY)] if at_once else []
            for pair in zip(readers[::2], readers[1::2], strict=True):
                # After the pause the gets race with the reply, which may commit entries that are not applied yet.
                self._wait_for_message(others, [leader], is_reply=True)
                network.pause(leader)
                cluster.sleep(lag / 2)
                gets += [cluster.spawn(reader.get, _KEY) for reader in pair]
                cluster.sleep(lag)
                network.resume(leader)
            for get in gets:
                get.join()
            self._tried.add(_NEW_LEADER)
        self._lag(others, others, 0)
        network.heal()
        cluster.assert_linearizable()

    # -------------------------------------------------------------- shared steps

    def _settled_leader(self) -> int:
        """Returns the leader, once it has committed a put and the others have had time to catch up."""
        leader = self._cluster.one_leader()
        self._put(self._writers[leader])
        self._cluster.sleep(0.15)
        return leader

    def _successors(self, leader: int) -> list[int]:
        """Records that `leader` is being replaced. Returns the other servers, beginning with its predecessor."""
        former, self._former_leader = self._former_leader, leader
        return sorted(self._others(leader), key=lambda server: server != former)

    def _new_leader(self, servers: list[int], *, within: float = _ELECTION) -> int | None:
        """Waits until the messages of one of `servers` show that it leads. Returns it, or None if none does in time."""

        def find() -> int | None:
            leaders = self._cluster.may_lead()
            return next((server for server in leaders if server in servers and len(leaders) < self._cluster.n), None)

        self._cluster.wait_until(lambda: find() is not None, within=within, every=_STEP)
        return find()

    def _put(self, clerk: Clerk) -> None:
        put_alone(clerk, _KEY, str(self._version), self._version)
        self._version += 1

    def _others(self, server: int) -> list[int]:
        return [other for other in range(self._cluster.n) if other != server]

    def _restart(self, server: int) -> None:
        self._cluster.crash(server)
        self._cluster.start(server)

    def _lag(self, sources: list[int], targets: list[int], seconds: float) -> None:
        for source, target in product(sources, targets):
            if source != target:
                self._network.lag(source, seconds, to=target)

    def _on_sent(self, event: Sent) -> None:
        self._sent_at[event.source, event.target, bool(event.reply_to)] = event.at / 1e9

    def _wait_for_message(self, sources: Iterable[int | str], targets: list[int], *, is_reply: bool = False) -> bool:
        """Waits until one of `sources` sends a request, or a reply, to one of `targets`. Returns whether one did."""
        since = self._cluster.now
        links = [(str(source), str(target), is_reply) for source, target in product(sources, targets)]
        return self._cluster.wait_until(
            lambda: any(self._sent_at.get(link, -1) >= since for link in links),
            within=ELECTION_TIMEOUT if is_reply else _ELECTION,
            every=_STEP,
        )

    def _demand_a_get_at(self, where: str) -> None:
        plan = self._cluster.run.plan
        is_shrunk = plan.calm or plan.overrides  # then the faults that replace a leader may be left out
        if where not in self._tried and not is_shrunk:
            raise SUBJECT_OCCURS.failed(
                f"the test could not send a get request to {where}; check that a majority of your servers elects a "
                f"leader within {_ELECTION:g} s, and that your clerk tries every server"
            )
