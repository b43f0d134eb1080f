"""Raft with what a production cluster adds: pre-vote, check-quorum, leadership transfer, cheap reads, new members.

    Raft (raft.py)  <--  ProductionRaft: overrides what happens at a timeout, a vote request, a reply

Section numbers are those of Ongaro's thesis, "Consensus: Bridging Theory and Practice". With all options off, and if
none of its additional methods is called, it sends the same messages as `Raft`.
"""

from __future__ import annotations

import queue
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

from kvraft.service.consensus.membership import Membership, MembershipHistory
from labrpc import ClientEnd, Persister, decode, encode, message, rpc
from raft.messages import (
    InstallSnapshotArgs,
    InstallSnapshotReply,
    LogEntry,
    PersistentState,
    RequestVoteArgs,
    RequestVoteReply,
    StartResult,
)
from raft.raft import ELECTION_TIMEOUT, VOTE_RETRY_INTERVAL, Raft, Role
from raft.rules import committed_index, quorum_heard_at

__all__ = ["MembersSnapshotArgs", "Options", "ProductionRaft"]


@dataclass(frozen=True)
class Options:
    """Which extensions are switched on. All servers of a cluster must have the same.

    Attributes:
        pre_vote: before an election, a server asks whether it could win. So a server that was cut off does not depose a
            working leader when it comes back (§9.6).
        check_quorum: a leader steps down if it has not heard from a majority for an election timeout, so that its
            clients ask another server (§6.2).
        leases: followers refuse to vote while they hear from a leader (§4.2.3). So the leader may answer reads without
            asking them; see `ProductionRaft.lease_read`.
        max_clock_drift: by how much the speeds of two servers' clocks may differ, as a fraction. Leases end that much
            earlier. If the clocks differ more, `lease_read` may be wrong.
        no_op: a new leader appends an entry with command None, so that it can commit and answer reads at once (extended
            paper, §8). The service must ignore that entry.
    """

    pre_vote: bool = False
    check_quorum: bool = False
    leases: bool = False
    max_clock_drift: float = 0.05
    no_op: bool = False

    def __post_init__(self) -> None:
        if not 0 <= self.max_clock_drift < 1:
            raise ValueError(f"max_clock_drift {self.max_clock_drift} is not in 0..1")


@message
@dataclass
class PreVoteArgs:
    """A server asks whether it would get a vote in `term`, which it has not entered yet (§9.6)."""

    term: int
    candidate_id: int
    last_log_index: int
    last_log_term: int


@message
@dataclass
class PreVoteReply:
    """`term` is the voter's current term, for the asking server to update itself."""

    term: int
    vote_granted: bool


@message
@dataclass
class TimeoutNowArgs:
    """A leader that hands over asks its successor to start an election at once (§3.10)."""

    term: int
    leader_id: int


@message
@dataclass
class SuccessorVoteArgs(RequestVoteArgs):
    """A RequestVote of a server that its leader has asked to take over. Leases do not stop it (§4.2.3, §3.10)."""


@message
@dataclass
class TimeoutNowReply:
    """`term` is for the leader to update itself."""

    term: int


@message
@dataclass
class MembersSnapshotArgs(InstallSnapshotArgs):
    """An InstallSnapshot of a cluster whose members have changed, with the membership at its last index (§5.1)."""

    membership: Membership


@message
@dataclass
class MembersState(PersistentState):
    """The persistent state, with the membership at the last index of the snapshot."""

    membership: Membership


class ProductionRaft(Raft):
    """A `Raft` with `options`. The other arguments are those of `Raft`.

    Args:
        founders: the cluster begins with the first so many of `peers`; None: with all. The others wait to be added.
    """

    methods: ClassVar[dict[type, str]] = {
        **Raft.methods,
        PreVoteArgs: "Raft.pre_vote",
        TimeoutNowArgs: "Raft.timeout_now",
        SuccessorVoteArgs: "Raft.successor_vote",
        MembersSnapshotArgs: "Raft.members_snapshot",
    }
    election_timeout: tuple[float, float] = ELECTION_TIMEOUT
    """Bounds leases and refusals to vote. Subclasses whose timing differs from the lab's replace it."""

    def __init__(
        self,
        peers: Sequence[ClientEnd],
        me: int,
        persister: Persister,
        apply_ch: queue.Queue[Any],
        options: Options | None = None,
        *,
        founders: int | None = None,
    ) -> None:
        self.options = options or Options()
        self.founding = Membership.founded_by(founders or len(peers))
        self.memberships = MembershipHistory(self.founding, self._membership_in)
        # The last membership in the log. It is in force at once, committed or not (§4.1).
        self.membership = self.founding
        super().__init__(peers, me, persister, apply_ch)

    def _prepare(self) -> None:
        self.progress = threading.Condition(self.mu)
        """Wakes readers when a reply has come or the role has changed."""
        # When this server last heard from a leader, in time.monotonic() seconds. Its own start counts, since it has
        # forgotten which leader may still hold a lease.
        self.leader_heard_at = time.monotonic()
        # When the latest message to each server was sent, and when the latest one was sent that the server has answered
        # in this leader's term.
        self.sent_at = [0.0] * len(self.peers)
        self.heard_at = [0.0] * len(self.peers)
        # When this leader was elected.
        self.led_since = 0.0
        # Whether this follower asks for pre-votes. Invariant: only followers do.
        self.pre_voting = False
        # Whether this server is a candidate because its leader has asked it to.
        self.is_successor = False
        # Whether this leader has asked another server to take over. Then its lease of this term is void.
        self.has_abdicated = False
        # The server to which this leader hands over; None: it does not.
        self.transfer_target: int | None = None
        # The round in which each learner is: the index that it is to reach, and when the round began.
        self.catching_up: dict[int, tuple[int, float]] = {}
        self._follow_log_locked()

    def kill(self) -> None:
        super().kill()
        with self.mu:
            self.progress.notify_all()

    # -------------------------------------------------------------- roles

    def _become_follower_locked(self, term: int) -> None:
        super()._become_follower_locked(term)
        self.pre_voting = self.is_successor = self.has_abdicated = False
        self.transfer_target = None
        self.progress.notify_all()

    def _become_candidate_locked(self) -> None:
        self.pre_voting = self.is_successor = False
        super()._become_candidate_locked()

    def _become_leader_locked(self) -> None:
        """As in `Raft`, but the majority is one of the voters, not of all `peers`."""
        assert self.role is Role.CANDIDATE, f"{self.role.value} {self.me} cannot become leader"
        assert self.membership.is_quorum(self.votes), f"{sorted(self.votes)} is no majority of {self.membership.voters}"
        self.is_successor = False
        self.heard_at = [0.0] * len(self.peers)
        self.led_since = time.monotonic()
        self.catching_up = {}
        self.role = Role.LEADER
        self.next_index = [self.log.last_index + 1] * len(self.peers)
        self.match_index = [0] * len(self.peers)
        self._send_now_locked()
        if self.options.no_op:
            self.log.append(LogEntry(self.current_term, None))
            self._save_locked()

    def _follow_leader_locked(self, term: int) -> None:
        super()._follow_leader_locked(term)
        self.leader_heard_at = time.monotonic()

    def _hears_a_leader_locked(self) -> bool:
        """Whether this server leads, or has heard from a leader within the shortest election timeout."""
        return self.role is Role.LEADER or time.monotonic() < self.leader_heard_at + self.election_timeout[0]

    # -------------------------------------------------------------- pre-vote (§9.6), check-quorum (§6.2)

    def _election_timeout_locked(self) -> None:
        if self.role is Role.LEADER:
            self.transfer_target = None  # it has not been elected in time
            heard = max(self._quorum_heard_at_locked(), self.led_since)
            is_alone = self.options.check_quorum and time.monotonic() > heard + self.election_timeout[1]
            if is_alone or not self._may_lead_locked():
                self._become_follower_locked(self.current_term)
            elif self._decides_alone_locked():
                self._advance_commit_locked()  # no reply will do it
            self._reset_election_timer_locked()
        elif not self._may_lead_locked():
            self._reset_election_timer_locked()
        elif self.options.pre_vote and not self._decides_alone_locked():
            super()._become_follower_locked(self.current_term)
            self.pre_voting = True
            self._ask_for_votes_locked()
        else:
            self._become_candidate_locked()

    @rpc
    def pre_vote(self, args: PreVoteArgs) -> PreVoteReply:
        """Whether this server would vote for the asking server in an election now. Changes nothing."""
        with self.mu:
            granted = (
                args.term > self.current_term
                and not self._hears_a_leader_locked()
                and self._may_be_led_by_locked(args.last_log_index, args.last_log_term)
            )
            return PreVoteReply(self.current_term, granted)

    def _handle_pre_vote_locked(self, peer: int, args: PreVoteArgs, reply: PreVoteReply) -> None:
        if not self.pre_voting or args.term != self.current_term + 1:
            return  # a reply to an earlier question
        self.voters_heard.add(peer)
        if reply.vote_granted:
            self.votes.add(peer)
            if self.membership.is_quorum(self.votes):
                self._become_candidate_locked()

    def _grant_vote_locked(self, args: RequestVoteArgs) -> bool:
        # The leader may be answering reads on its lease. A removed server hears no leader, and keeps campaigning.
        is_unwelcome = self.options.leases or args.candidate_id not in self.membership.voters
        if is_unwelcome and self._hears_a_leader_locked():
            return False  # its term is ignored, too (§4.2.3)
        return super()._grant_vote_locked(args)

    # -------------------------------------------------------------- leadership transfer (§3.10)

    def start(self, command: Any) -> StartResult:
        """See `Raft.start`. Returns (-1, term, False) also while the leadership is being transferred."""
        with self.mu:
            if self.transfer_target is not None:
                return StartResult(-1, self.current_term, False)
        result = super().start(command)
        self._commit_if_alone()
        return result

    def transfer_leadership(self, target: int) -> bool:
        """Asks `target` to start an election as soon as its log is complete. Commands are refused until then.

        The transfer is given up if an election timeout passes first.

        Returns:
            Whether this server leads, and so has begun the transfer.

        Raises:
            ValueError: `target` is this server, or is no voter of the cluster.
        """
        if target == self.me or not 0 <= target < len(self.peers):
            raise ValueError(f"server {target} is not another server of 0..{len(self.peers) - 1}")
        with self.mu:
            if self.role is not Role.LEADER or self.killed:
                return False
            if target not in self.membership.voters:
                raise ValueError(f"server {target} is none of the voters {sorted(self.membership.voters)}")
            self._hand_over_locked(target)
            return True

    def _hand_over_locked(self, target: int) -> None:
        self.transfer_target = target
        self._reset_election_timer_locked()
        self._send_now_locked(target)

    @rpc
    def timeout_now(self, args: TimeoutNowArgs) -> TimeoutNowReply:
        """Handler: starts an election at once, without pre-vote, because the leader hands over."""
        with self.mu:
            if args.term == self.current_term and self.role is Role.FOLLOWER:
                self._become_candidate_locked()
                self.is_successor = True
            reply, saved = TimeoutNowReply(self.current_term), self.latest_save
        self._wait_until_durable(saved)
        return reply

    @rpc
    def successor_vote(self, args: SuccessorVoteArgs) -> RequestVoteReply:
        """Handler: like `request_vote`, but leases do not matter."""
        with self.mu:
            granted = super()._grant_vote_locked(args)
            reply, saved = RequestVoteReply(self.current_term, granted), self.latest_save
        self._wait_until_durable(saved)
        return reply

    # -------------------------------------------------------------- reads without the log (§6.4)

    def read_index(self, timeout: float = 1.0) -> int | None:
        """Returns an index. Once the service has applied it, a read of the service's state is linearizable.

        Nothing is written to the log. Instead this server sends messages and waits until a majority has answered. That
        shows that no newer leader had been elected at the time of the call. Then it waits until the index has been
        handed to the service.

        Returns:
            The index; None if this server does not lead, has not yet committed in its term, or `timeout` s pass.
        """
        with self.mu:
            if not self._may_read_locked():
                return None
            asked_at, term, index = time.monotonic(), self.current_term, self.commit_index
            self._send_now_locked()
            while self._quorum_heard_at_locked() < asked_at or self.last_applied < index:
                wait = asked_at + timeout - time.monotonic()
                if self.role is not Role.LEADER or self.current_term != term or self.killed or wait <= 0:
                    return None
                self.progress.wait(min(wait, 0.01))  # replies wake it; the applier does not
            return index

    def lease_read(self) -> int | None:
        """Like `read_index`, but answers at once if the leader holds a lease (§6.4.1).

        A majority has answered messages that were sent at time t or later. Each of these servers refuses votes for the
        shortest election timeout after it got the message. So no other server can be elected before t plus that
        timeout, measured by the fastest clock. The lease ends earlier, by the fraction `max_clock_drift` of the
        timeout. If two clocks drift apart faster than that, a read may be stale.

        Returns:
            The index; None if this server does not lead, holds no lease, or has not yet handed over what is committed.
        """
        with self.mu:
            lease = self.election_timeout[0] * (1 - self.options.max_clock_drift)
            may_hold = self.options.leases and not self.has_abdicated
            holds = may_hold and time.monotonic() < self._quorum_heard_at_locked() + lease
            if not (holds and self._may_read_locked() and self.last_applied >= self.commit_index):
                return None
            return self.commit_index

    def _may_read_locked(self) -> bool:
        """Whether this leader knows what is committed: it does once an entry of its own term is (§6.4, step 1)."""
        leads = self.role is Role.LEADER and not self.killed and self.transfer_target is None
        return leads and self.log.term_at(self.commit_index) == self.current_term

    def _quorum_heard_at_locked(self) -> float:
        """A time, in time.monotonic() seconds, after which a majority has still accepted this server as leader."""
        self.heard_at[self.me] = time.monotonic()
        return quorum_heard_at([self.heard_at[voter] for voter in self.membership.voters])

    # -------------------------------------------------------------- changes of membership (chapter 4)

    def change_members(self, change: Callable[[Membership], Membership]) -> int | None:
        """Appends the membership that `change` makes of the present one, such as `Membership.adding`.

        Like a command, it may never be committed. The service gets it as a command, and must ignore it. The leader
        makes a learner a voter by itself, once the learner keeps up.

        Returns:
            Its index. None if this server does not lead, has not committed in its term, or another change is under way.

        Raises:
            ValueError: the new membership may not follow the present one.
        """
        with self.mu:
            if not self._may_change_locked():
                return None
            index = self._append_membership_locked(change(self.membership))
        self._commit_if_alone()
        return index

    def _may_change_locked(self) -> bool:
        """Whether the last change is committed (§4.1), and so is an entry of this leader's term.

        The second condition is Ongaro's correction of 2015. Without it, two leaders of {a, b, c, d} can each take one
        step, to {a, b, c, d, e} and to {b, c, d}, and then {a, d, e} and {b, c} are majorities with nobody in common.
        """
        return self._may_read_locked() and self.memberships.changed_at <= self.commit_index

    def _append_membership_locked(self, membership: Membership) -> int:
        self.membership.check_step_to(membership)
        self._make_room_locked(len(membership.addresses))
        index = self.log.append(LogEntry(self.current_term, self._command_of(membership)))
        self._save_locked()
        self._send_now_locked()
        return index

    def _promote_if_caught_up_locked(self, learner: int) -> None:
        """§4.2.1: each round brings a learner what the log held at its beginning. A short round makes it a voter."""
        now = time.monotonic()
        goal, began = self.catching_up.setdefault(learner, (self.log.last_index, now))
        if self.match_index[learner] >= goal:
            self.catching_up[learner] = self.log.last_index, now
            if now - began < self.election_timeout[0] and self._may_change_locked():
                self._append_membership_locked(self.membership.promoting(learner))

    def _may_lead_locked(self) -> bool:
        """Whether this server votes, or its removal is not committed: no other may have that entry (§4.2.2)."""
        # All changes but the last are committed, even if a restart has set commit_index back.
        committed = self.memberships.at(max(self.commit_index, self.memberships.changed_at - 1))
        return self.me in self.membership.voters or self.me in committed.voters

    def _decides_alone_locked(self) -> bool:
        return self.membership.voters == (self.me,)

    def _count_votes_locked(self) -> None:
        if self.membership.is_quorum(self.votes):
            self._become_leader_locked()

    def _advance_commit_locked(self) -> None:
        """As in `Raft`, but only voters count. A leader that has committed its own removal hands over (§4.2.2)."""
        voters = self.membership.voters
        self.match_index[self.me] = self._own_match_locked()
        index = committed_index([self.match_index[voter] for voter in voters])
        if index > self.commit_index and self.log.term_at(index) == self.current_term:
            self._commit_locked(index)
            if self.transfer_target is None and not self._may_lead_locked():
                self._hand_over_locked(max(voters, key=self.match_index.__getitem__))

    def _own_match_locked(self) -> int:
        """How much of its own log a leader counts. What another voter has was durable here before it was sent."""
        is_pending = self._decides_alone_locked() and not self.latest_save.done()
        return self.commit_index if is_pending else self.log.last_index

    def _commit_if_alone(self) -> None:
        """The only voter commits its entries once they are durable."""
        if not self._decides_alone_locked():  # one read, which needs no lock
            return
        self._wait_until_durable(self.latest_save)
        with self.mu:
            if self.role is Role.LEADER:
                self._advance_commit_locked()

    # -------------------------------------------------------------- memberships in the log and in snapshots

    @staticmethod
    def _membership_in(command: Any) -> Membership | None:
        """The membership that a command holds, if any. Subclasses whose commands are bytes replace it."""
        return command if isinstance(command, Membership) else None

    @staticmethod
    def _command_of(membership: Membership) -> Any:
        """The reverse of `_membership_in`."""
        return membership

    def _make_room_locked(self, servers: int) -> None:
        """Makes sure that this server can talk to so many. Subclasses that make connections replace it."""
        if servers > len(self.peers):
            raise ValueError(f"server {servers - 1} is not in 0..{len(self.peers) - 1}, the places in peers")

    def _follow_log_locked(self) -> None:
        """Puts the last membership in the log in force. If its entry was cut, that is the one before it (§4.1)."""
        self.memberships.follow(self.log)
        self.membership = self.memberships.at(self.log.last_index)

    def _save_locked(self, snapshot: bytes | None = None) -> None:
        self._follow_log_locked()  # every change of the log is saved
        log, base = self.log, self.memberships.base
        if base == self.founding:
            super()._save_locked(snapshot)
            return
        state = MembersState(
            self.current_term, self.voted_for, log.last_included_index, log.last_included_term, log.encoded(), base
        )
        self.latest_save = self.persister.save_async(encode(state), snapshot)

    def _restore(self) -> None:
        super()._restore()
        if self.log.last_included_index and isinstance(state := decode(self.persister.read_raft_state()), MembersState):
            self.memberships.base = state.membership

    @rpc
    def members_snapshot(self, args: MembersSnapshotArgs) -> InstallSnapshotReply:
        """Handler: like `install_snapshot`."""
        return self.install_snapshot(args)

    def _install_locked(self, args: InstallSnapshotArgs) -> None:
        if args.term >= self.current_term and args.last_included_index > self.commit_index:  # it will be installed
            self._follow_leader_locked(args.term)  # first: that may save the old log, which has the old membership
            base = args.membership if isinstance(args, MembersSnapshotArgs) else self.founding
            self.memberships = MembershipHistory(base, self._membership_in)
        super()._install_locked(args)

    # -------------------------------------------------------------- one loop a peer

    def _talks_to_locked(self, peer: int) -> bool:
        if peer not in self.membership.voters:
            return self.role is Role.LEADER and peer in self.membership.learners
        return super()._talks_to_locked(peer) or (self.pre_voting and peer not in self.voters_heard)

    def _request_locked(self, peer: int) -> Any:
        if self.pre_voting:
            self.next_send[peer] = time.monotonic() + VOTE_RETRY_INTERVAL
            return PreVoteArgs(self.current_term + 1, self.me, self.log.last_index, self.log.last_term)
        if peer == self.transfer_target and self.match_index[peer] == self.log.last_index:
            self.next_send[peer] = time.monotonic() + VOTE_RETRY_INTERVAL
            self.has_abdicated = True
            return TimeoutNowArgs(self.current_term, self.me)
        self.sent_at[peer] = time.monotonic()  # messages go one at a time, so the next reply answers this one
        request = super()._request_locked(peer)
        if self.is_successor and isinstance(request, RequestVoteArgs):
            return SuccessorVoteArgs(**vars(request))
        if isinstance(request, InstallSnapshotArgs) and self.memberships.base != self.founding:
            return MembersSnapshotArgs(**vars(request), membership=self.memberships.base)
        return request

    def _handle_reply_locked(self, peer: int, request: Any, reply: Any) -> None:
        if self.role is Role.LEADER and request.term == reply.term == self.current_term:
            self.heard_at[peer] = max(self.heard_at[peer], self.sent_at[peer])
        if isinstance(request, PreVoteArgs) and reply.term <= self.current_term:
            self._handle_pre_vote_locked(peer, request, reply)
        elif not isinstance(request, TimeoutNowArgs) or reply.term > self.current_term:
            super()._handle_reply_locked(peer, request, reply)
        if peer in self.membership.learners and self.role is Role.LEADER:
            self._promote_if_caught_up_locked(peer)
        self.progress.notify_all()
