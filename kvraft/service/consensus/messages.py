"""The messages that the service adds to those of `raft.messages`. Section numbers are those of Ongaro's thesis.

The names of the classes and their fields are sent to peers of other versions, so they must not change.
"""

from __future__ import annotations

from dataclasses import dataclass

from kvraft.service.consensus.membership import Membership
from labrpc import message
from raft.messages import InstallSnapshotArgs, RequestVoteArgs

SICK = -2
"""A follower whose disk is sick (see node/health.py) puts this value into conflict_index of a successful reply."""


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
class TimeoutNowReply:
    """`term` is for the leader to update itself."""

    term: int


@message
@dataclass
class SuccessorVoteArgs(RequestVoteArgs):
    """A RequestVote of a server that its leader has asked to take over. Leases do not stop it (§4.2.3, §3.10)."""


@message
@dataclass
class MembersSnapshotArgs(InstallSnapshotArgs):
    """An InstallSnapshot of a cluster whose members have changed, with the membership at its last index (§5.1)."""

    membership: Membership
