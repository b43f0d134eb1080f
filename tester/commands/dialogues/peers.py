"""The peers that the test plays. They are correct Raft servers. Messages between them arrive at once or never.

Each action of a peer follows Figure 2. So any sequence of actions is legal, even after shrinking has removed steps.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from tester.commands.dialogues.messages import Entry, Log, Request, last_of
from tester.trace.raft_exchanges import APPEND, INSTALL, VOTE

Outcome = Literal["yes", "stale", "no", "short", "conflict"]
"""A peer's answer: "yes", or why it refuses (stale term, no vote, log too short, conflicting entry)."""


@dataclass
class Peer:
    number: int
    term: int = 0
    voted_for: int | None = None
    log: Log = ()
    commit: int = 0
    leads: bool = False

    def enter(self, term: int) -> None:
        """Becomes a follower in `term`, if that is newer than the current term (Fig. 2, All Servers)."""
        if term > self.term:
            self.term, self.voted_for, self.leads = term, None, False

    def receive(self, request: Request) -> Outcome:
        """Handles `request` as the receivers in Figures 2 and 13 do, and returns the outcome."""
        if request.term < self.term:
            return "stale"
        self.enter(request.term)
        if request.method == VOTE:
            if self.voted_for not in (None, request.sender) or last_of(request.log) < last_of(self.log):
                return "no"
            self.voted_for = request.sender
            return "yes"
        if not request.fits(self.log):
            return "short" if len(self.log) < request.previous else "conflict"
        self.log, end = request.merged(self.log), len(request.log)
        self.commit = max(self.commit, end if request.method == INSTALL else min(request.commit, end))
        return "yes"


class Peers:
    """All servers of a cluster except `me`. If `size` is at least 3, they form a majority on their own."""

    def __init__(self, size: int, me: int) -> None:
        self.all = {number: Peer(number) for number in range(size) if number != me}
        self.majority = size // 2 + 1
        self.candidacies: list[Request] = []
        """The vote request of each election so far."""
        self.leaderships: list[Request] = []
        """Each state that a leader has been in, stored as an AppendEntries request with the leader's whole log."""

    def starting_at(self, choice: int) -> list[Peer]:
        """Returns all peers, rotated by `choice` places."""
        peers = list(self.all.values())
        return peers[choice % len(peers) :] + peers[: choice % len(peers)]

    @property
    def leader(self) -> Peer | None:
        return max((peer for peer in self.all.values() if peer.leads), key=lambda peer: peer.term, default=None)

    def stand(self, peer: Peer, term: int) -> None:
        """Makes `peer` a candidate in `term`, or in its own next term if that is later."""
        peer.enter(max(term, peer.term + 1))
        peer.voted_for = peer.number
        self.candidacies.append(Request(VOTE, peer.term, peer.number, peer.log))

    def elect(self, choice: int, term: int) -> Peer:
        """Elects a peer as the leader of `term` or a later term, and returns that peer.

        The winner is the first peer in `starting_at(choice)` whose log is up to date enough to win.
        """
        peers = self.starting_at(choice)
        least = sorted(last_of(peer.log) for peer in peers)[self.majority - 1]
        winner = next(peer for peer in peers if last_of(peer.log) >= least)
        if winner.leads or winner.voted_for != winner.number or winner.term < term or self._has_led(winner.term):
            self.stand(winner, term)
        while not self._wins(winner):
            self.stand(winner, max(peer.term for peer in peers) + 1)
        winner.leads = True
        self._record(winner)
        return winner

    def latest(self, term: int) -> Request:
        """Returns the latest state of the leader of `term`; see `leaderships`."""
        return [leadership for leadership in self.leaderships if leadership.term == term][-1]

    def _has_led(self, term: int) -> bool:
        return any(leadership.term == term for leadership in self.leaderships)

    def _wins(self, candidate: Peer) -> bool:
        request = Request(VOTE, candidate.term, candidate.number, candidate.log)
        votes = 1  # the candidate's own
        for peer in self.all.values():
            if votes >= self.majority:
                break
            if peer is not candidate and peer.receive(request) == "yes":
                votes += 1
        return votes >= self.majority

    def write(self, leader: Peer, commands: Iterable[Any]) -> None:
        leader.log += tuple(Entry(leader.term, command) for command in commands)
        self._record(leader)

    def replicate(self, leader: Peer, followers: Sequence[Peer]) -> None:
        """Sends the log of `leader` to `followers`, and commits it if the rules for leaders in Fig. 2 allow that."""
        request = Request(APPEND, leader.term, leader.number, leader.log, 0, leader.commit)
        copies = 1 + sum(peer.receive(request) == "yes" for peer in followers if peer is not leader)
        if copies >= self.majority and last_of(leader.log)[0] == leader.term:
            leader.commit = len(leader.log)
            self._record(leader)

    def _record(self, leader: Peer) -> None:
        self.leaderships.append(Request(APPEND, leader.term, leader.number, leader.log, 0, leader.commit))
