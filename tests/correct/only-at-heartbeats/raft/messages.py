"""The messages between Raft servers (Fig. 2, Fig. 13), and from a server to its service. Indices start at 1."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, NamedTuple

from labrpc import message

__all__ = [
    "AppendEntriesArgs",
    "AppendEntriesReply",
    "ApplyMsg",
    "InstallSnapshotArgs",
    "InstallSnapshotReply",
    "LogEntry",
    "RequestVoteArgs",
    "RequestVoteReply",
    "StartResult",
]


@message
@dataclass
class LogEntry:
    """A command for the state machine, and the term in which a leader received it (Fig. 2, log[])."""

    term: int
    command: Any


@message
@dataclass
class RequestVoteArgs:
    """A candidate asks for a vote (Fig. 2, RequestVote RPC)."""

    term: int
    candidate_id: int
    last_log_index: int
    last_log_term: int


@message
@dataclass
class RequestVoteReply:
    """`term` is for the candidate to update itself (Fig. 2)."""

    term: int
    vote_granted: bool


@message
@dataclass
class AppendEntriesArgs:
    """A leader replicates entries. Without entries it is a heartbeat (Fig. 2, AppendEntries RPC)."""

    term: int
    leader_id: int
    prev_log_index: int
    prev_log_term: int
    entries: list[LogEntry]
    leader_commit: int


@message
@dataclass
class AppendEntriesReply:
    """`success`: the follower had an entry that matches prev_log_index and prev_log_term (Fig. 2).

    A follower that refuses says where the leader should look next (§5.3, end). `conflict_term` is the term of its entry
    at prev_log_index, and `conflict_index` the first index of that term. If its log is too short, `conflict_term` is 0
    and `conflict_index` is just after its end.
    """

    term: int
    success: bool
    conflict_term: int = 0
    conflict_index: int = 0


@message
@dataclass
class InstallSnapshotArgs:
    """A leader replaces the beginning of a follower's log by a snapshot (Fig. 13).

    Deviation: the snapshot is sent in one piece, so the fields offset and done are missing.
    """

    term: int
    leader_id: int
    last_included_index: int
    last_included_term: int
    data: bytes


@message
@dataclass
class InstallSnapshotReply:
    """`term` is for the leader to update itself (Fig. 13)."""

    term: int


@message
@dataclass
class ApplyMsg:
    """What a server hands to its service: a committed command, or a snapshot that replaces the service's state."""

    command_valid: bool = False
    command: Any = None
    command_index: int = 0
    snapshot_valid: bool = False
    snapshot: bytes = b""
    snapshot_index: int = 0
    snapshot_term: int = 0


class StartResult(NamedTuple):
    """The index that the command gets if it is committed; (-1, term, False) from a server that does not lead."""

    index: int  # type: ignore[assignment]  # hides tuple.index, which nobody wants here
    term: int
    is_leader: bool
