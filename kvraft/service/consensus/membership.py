"""Who belongs to a cluster, and how its log says so (thesis, chapter 4, where a membership is a "configuration").

    new number --adding--> learner --promoting--> voter --removing--> removed, for ever

Pure: no lock, no clock.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from labrpc import message
from raft.log import Log
from raft.rules import majority


@message
@dataclass(frozen=True)
class Membership:
    """The servers of a cluster, by number.

    Attributes:
        voters: those that count for elections and for commitment.
        learners: newcomers, which get the log and do not count yet (§4.2.1).
        addresses: one for each number that was ever given out. Raft only carries them. No number is given out twice, so
            a server with an empty disk is never taken for one that has voted.
    """

    voters: tuple[int, ...]
    learners: tuple[int, ...]
    addresses: tuple[str, ...]

    @classmethod
    def founded_by(cls, servers: int) -> Membership:
        """The membership with which a cluster of so many servers begins."""
        return cls(tuple(range(servers)), (), ("",) * servers)

    @property
    def members(self) -> list[int]:
        """Voters and learners, in order."""
        return sorted(self.voters + self.learners)

    def has_removed(self, server: int) -> bool:
        """Whether `server` was a member and is none any more."""
        return 0 <= server < len(self.addresses) and server not in self.members

    def is_quorum(self, servers: Collection[int]) -> bool:
        """Whether a majority of the voters is among `servers`."""
        return sum(voter in servers for voter in self.voters) >= majority(len(self.voters))

    def adding(self, address: str = "") -> Membership:
        """This membership with one more learner, which has the next number."""
        return replace(self, learners=(*self.learners, len(self.addresses)), addresses=(*self.addresses, address))

    def promoting(self, learner: int) -> Membership:
        """This membership with `learner` as a voter."""
        return replace(self.removing(learner), voters=(*self.voters, learner))

    def removing(self, server: int) -> Membership:
        """This membership without `server`."""
        voters = tuple(each for each in self.voters if each != server)
        return replace(self, voters=voters, learners=tuple(each for each in self.learners if each != server))

    def check_step_to(self, other: Membership) -> None:
        """Checks that `other` may follow this membership.

        With one voter more or less, each old majority shares a server with each new one (§4.1, Fig. 4.3).

        Raises:
            ValueError: it may not.
        """
        if not other.voters:
            raise ValueError("the last voter cannot be removed; add another server first")
        if len(set(self.voters) ^ set(other.voters)) > 1:
            raise ValueError(f"voters {self.voters} and {other.voters} differ in more than one server")
        if len(other.addresses) < len(self.addresses) or any(map(self.has_removed, other.members)):
            raise ValueError("the number of a removed server cannot be used again")


class _Change(NamedTuple):
    at: int
    membership: Membership


class MembershipHistory:
    """The memberships in one server's snapshot and log.

    Args:
        base: the membership at the last index of the snapshot.
        membership_in: returns the membership that a command holds; None for any other command.
    """

    def __init__(self, base: Membership, membership_in: Callable[[Any], Membership | None]) -> None:
        self.base = base
        self._membership_in = membership_in
        self._changes: list[_Change] = []
        # Index and term of the last entry that `follow` has read.
        self._read = (0, 0)

    @property
    def changed_at(self) -> int:
        """Index of the last membership in the log; 0 if the log has none."""
        return self._changes[-1].at if self._changes else 0

    def at(self, index: int) -> Membership:
        """The membership that is in force at `index`, which must not be before the snapshot's."""
        for change in reversed(self._changes):
            if change.at <= index:
                return change.membership
        return self.base

    def follow(self, log: Log) -> None:
        """Catches up with `log`, which may have been extended, cut or compacted since the last call."""
        while self._changes and self._changes[0].at <= log.last_included_index:
            self.base = self._changes.pop(0).membership
        index, term = self._read
        # If the last entry that was read is still there, so are all before it (extended paper, Log Matching).
        if not (log.last_included_index <= index <= log.last_index and log.term_at(index) == term):
            index, self._changes = log.last_included_index, []
        for at, entry in enumerate(log.entries(index + 1, len(log)), index + 1):
            if (membership := self._membership_in(entry.command)) is not None:
                self._changes.append(_Change(at, membership))
        self._read = log.last_index, log.last_term
