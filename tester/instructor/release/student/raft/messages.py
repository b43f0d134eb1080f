"""The messages that Raft servers send to each other and to their service. Log indices start at 1."""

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
    """A command for the state machine, and the term in which the leader received it (Fig. 2, log[])."""

    term: int
    command: Any


@message
@dataclass
class RequestVoteArgs:
    """A candidate's request for a vote (Fig. 2, RequestVote RPC)."""

    term: int
    candidate_id: int
    last_log_index: int
    last_log_term: int


@message
@dataclass
class RequestVoteReply:
    """The reply to a vote request. `term` is the voter's term, which may be newer than the candidate's (Fig. 2)."""

    term: int
    vote_granted: bool


@message
@dataclass
class AppendEntriesArgs:
    """A leader's request to append entries, or a heartbeat if `entries` is empty (Fig. 2, AppendEntries RPC)."""

    term: int
    leader_id: int
    prev_log_index: int
    prev_log_term: int
    entries: list[LogEntry]
    leader_commit: int


@message
@dataclass
class AppendEntriesReply:
    """The reply to an AppendEntries RPC (Fig. 2).

    `success` is true if the leader's term is not out of date and the follower has an entry that matches
    `prev_log_index` and `prev_log_term`.

    In part 2B, a follower that is far behind should catch up in few RPCs (see the end of §5.3). Add any fields that you
    need for this, and give each of them a default value.
    """

    term: int
    success: bool


@message
@dataclass
class InstallSnapshotArgs:
    """A leader's request to replace the beginning of a follower's log with a snapshot (Fig. 13).

    Deviation: the snapshot is sent in one piece, so this message does not need the paper's fields `offset` and `done`.
    """

    term: int
    leader_id: int
    last_included_index: int
    last_included_term: int
    data: bytes


@message
@dataclass
class InstallSnapshotReply:
    """The reply to a snapshot. `term` is the follower's term, which may be newer than the leader's (Fig. 13)."""

    term: int


@message
@dataclass
class ApplyMsg:
    """A message from a Raft server to its service, sent through `apply_ch`.

    It contains either a committed command (`command_valid` is true) or a snapshot that replaces the service's state
    (`snapshot_valid` is true).
    """

    command_valid: bool = False
    command: Any = None
    command_index: int = 0
    snapshot_valid: bool = False
    snapshot: bytes = b""
    snapshot_index: int = 0
    snapshot_term: int = 0


class StartResult(NamedTuple):
    """The result of `Raft.start`. `index` is the log index that the command will have if it is committed.

    A server that is not the leader returns (-1, term, False).
    """

    index: int  # type: ignore[assignment]  # this field hides tuple.index, which is not needed
    term: int
    is_leader: bool
