"""Raft's logs and messages as plain values, independent of the classes that the code under test uses."""

from __future__ import annotations

from typing import Any, NamedTuple

from labrpc.wire.codec import encode
from tester.trace.raft_exchanges import APPEND, INSTALL, VOTE

FIELDS = {
    VOTE: ("term", "candidate_id", "last_log_index", "last_log_term"),
    APPEND: ("term", "leader_id", "prev_log_index", "prev_log_term", "entries", "leader_commit"),
    INSTALL: ("term", "leader_id", "last_included_index", "last_included_term", "data"),
}

AGREES = {VOTE: "vote_granted", APPEND: "success"}
"""For each RPC method, the name of the reply field that says whether the request was accepted."""


class Entry(NamedTuple):
    term: int
    command: Any


Log = tuple[Entry, ...]
"""All entries from index 1 on, including those that a snapshot has replaced."""


def term_at(log: Log, index: int) -> int:
    return log[index - 1].term if index else 0


def last_of(log: Log) -> tuple[int, int]:
    """Returns (term, index) of the last entry. The log with the greater pair is more up to date (§5.4.1)."""
    return term_at(log, len(log)), len(log)


def starts_with(log: Log, prefix: Log) -> bool:
    return log[: len(prefix)] == prefix


def shared(log: Log, other: Log) -> int:
    """Returns the last index up to which the two logs are equal."""
    shorter = min(len(log), len(other))
    return next((index for index in range(shorter) if log[index] != other[index]), shorter)


def snapshot_of(log: Log) -> bytes:
    """Returns the snapshot that `tester.programs.raft_server` takes after it has applied `log`."""
    return encode((len(log), [entry.command for entry in log]))


class Request(NamedTuple):
    """A RequestVote, AppendEntries or InstallSnapshot request.

    Attributes:
        log: the sender's log, from index 1 to the end of the request: its last entry, or the last index that it names.
        previous, commit: `prev_log_index` and `leader_commit` of an append.
    """

    method: str
    term: int
    sender: int
    log: Log = ()
    previous: int = 0
    commit: int = 0

    @property
    def has_entries(self) -> bool:
        return self.method == APPEND and self.previous < len(self.log)

    def fields(self) -> dict[str, Any]:
        """Returns the request's fields under the paper's names; see `FIELDS`."""
        rest: tuple[Any, ...] = last_of(self.log)[::-1]
        if self.method == APPEND:
            rest = self.previous, term_at(self.log, self.previous), self.log[self.previous :], self.commit
        elif self.method == INSTALL:
            rest += (snapshot_of(self.log),)
        return dict(zip(FIELDS[self.method], (self.term, self.sender, *rest), strict=True))

    def fits(self, log: Log) -> bool:
        """Whether a follower with `log` may accept this request (Fig. 2, AppendEntries receiver 2)."""
        return starts_with(log, self.log[: self.previous])

    def merged(self, log: Log) -> Log:
        """Returns the follower's `log` after it accepts this request (Fig. 2, AppendEntries 3-4; Fig. 13, 6-7)."""
        return log if starts_with(log, self.log) else self.log
