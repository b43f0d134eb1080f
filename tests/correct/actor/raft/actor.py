"""The one thread that owns a server's state. Everything reaches it through one queue, and it needs no lock.

    inbox --> a batch of events, each handled in memory --> one save --> all answers, votes, commits

So a save serves all that came while the last one was under way. Nothing that a batch promises leaves before it is on
the disk, with one exception: a leader's entries go to its followers while it still saves them itself (thesis 10.2.1);
it counts itself only afterwards.
"""

from __future__ import annotations

import enum
import queue
import random
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from labrpc import ClientEnd, Persister, decode, encode
from raft.log import Log
from raft.mail import LANES, Line, Slot
from raft.messages import (
    AppendEntriesArgs,
    AppendEntriesReply,
    ApplyMsg,
    InstallSnapshotArgs,
    InstallSnapshotReply,
    LogEntry,
    RequestVoteArgs,
    RequestVoteReply,
    StartResult,
)

__all__ = ["Actor"]

HEARTBEAT = 0.1
SHORTEST, LONGEST = 0.35, 0.8
"""Seconds without a leader after which a server stands for election."""
VOTE_TIMEOUT = 0.25
APPEND_TIMEOUT = 0.2
SNAPSHOT_TIMEOUT = 0.5
WINDOW = LANES - 2
"""Appends with entries under way to one follower; a lane is left for a heartbeat, and one for a vote request."""
LARGEST = 256
"""Entries in a message."""
PATIENCE = 0.012
"""Seconds for which a follower keeps an append that has overtaken the one before it."""
PARKED = 8
TERMS = 40
"""In the outline of a refusal."""


class Role(enum.Enum):
    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEADER = "leader"


@dataclass(eq=False)
class Progress:
    """What the leader of one term knows of one follower."""

    next: int
    match: int = 0
    is_known: bool = False
    """Whether `match` is where the logs part; until then appends go without entries, one at a time."""
    round: int = 0
    """Grows whenever `next` goes back: refusals of what was sent before say nothing new."""
    flying: int = 0
    """Appends of this round that are under way."""
    losses: int = 0
    """Calls without a reply since the last reply."""
    told: int = 0
    """The commit index that was sent last."""
    sent_at: float = float("-inf")
    installs: bool = False
    """A snapshot is under way."""


class Actor:
    """Raft's state (Fig. 2), and all that changes it."""

    def __init__(
        self, peers: Sequence[ClientEnd], me: int, persister: Persister, deliveries: queue.Queue[ApplyMsg | None]
    ) -> None:
        self.me = me
        self.majority = len(peers) // 2 + 1
        self.persister = persister
        self.deliveries = deliveries
        self.inbox: queue.Queue[Any] = queue.Queue()

        saved = persister.read_raft_state()
        self.term: int = 0
        self.vote: int | None = None
        self.log = Log()
        if saved:
            self.term, self.vote, base_index, base_term, blobs = decode(saved)
            self.log = Log(base_index, base_term, blobs)
        self.image = persister.read_snapshot()
        self.is_dirty = False
        self.has_new_image = False

        self.role = Role.FOLLOWER
        self.commit = self.delivered = self.log.base_index
        self.votes: set[int] = set()
        self.progress: dict[int, Progress] = {}
        self.durable = self.log.last_index
        """The last entry on this server's own disk."""

        self.answers: list[tuple[Slot, Any]] = []
        self.ballots: list[RequestVoteArgs] = []
        self.parked: list[tuple[float, AppendEntriesArgs, Slot]] = []
        self.published = (self.term, False)  # race: ok, it is replaced as a whole
        """For whoever asks without a wait: the term, and whether this server leads it."""
        self.lines = {peer: Line(peer, end, self.inbox) for peer, end in enumerate(peers) if peer != me}
        self.rest()

    # -------------------------------------------------------------- the loop

    def run(self) -> None:
        while True:
            for event in self.gather():
                if event is None:
                    return
                do, *what = event
                do(*what)
            self.look_at_the_clock()
            self.settle()

    def gather(self) -> list[Any]:
        """All that has come; waits until something has, or until something is due."""
        events = []
        try:
            events.append(self.inbox.get(timeout=max(0.0001, self.next_deadline() - time.monotonic())))
            while True:
                events.append(self.inbox.get_nowait())
        except queue.Empty:
            return events

    def next_deadline(self) -> float:
        due = [expires for expires, _, _ in self.parked]
        if self.role is Role.LEADER:
            due += [progress.sent_at + HEARTBEAT for progress in self.progress.values()]
        else:
            due.append(self.stands_at)
        return min(due, default=time.monotonic() + HEARTBEAT)

    def look_at_the_clock(self) -> None:
        now = time.monotonic()
        if self.parked:
            waiting, self.parked = self.parked, []
            for expires, args, slot in waiting:
                if expires <= now or args.term != self.term or args.prev_log_index <= self.log.last_index:
                    self.append_entries(args, slot, may_wait=False)
                else:
                    self.parked.append((expires, args, slot))
        if self.role is not Role.LEADER and now >= self.stands_at:
            self.stand()

    def settle(self) -> None:
        """Makes a batch durable, and then known."""
        self.feed_followers()
        if self.is_dirty:
            state = encode([self.term, self.vote, self.log.base_index, self.log.base_term, self.log.blobs])
            self.persister.save(state, self.image if self.has_new_image else None)
            self.is_dirty = self.has_new_image = False
        self.durable = self.log.last_index
        self.published = (self.term, self.role is Role.LEADER)
        answers, self.answers = self.answers, []
        for slot, answer in answers:
            slot.put(answer)
        ballots, self.ballots = self.ballots, []
        for ballot in ballots:
            for line in self.lines.values():
                line.post("Raft.request_vote", ballot, VOTE_TIMEOUT, self.voted, line.peer)
        self.count_acknowledgements()
        self.deliver()
        self.feed_followers()

    # -------------------------------------------------------------- terms and roles

    def rest(self) -> None:
        """A leader was heard, or a vote given: no election for a while."""
        self.stands_at = time.monotonic() + random.uniform(SHORTEST, LONGEST)

    def follow(self, term: int) -> None:
        """Someone has spoken of `term`, which is this server's or newer."""
        if term > self.term:
            self.term, self.vote, self.is_dirty = term, None, True
        if self.role is Role.LEADER:
            self.rest()
        self.role = Role.FOLLOWER
        self.progress = {}

    def stand(self) -> None:
        self.role = Role.CANDIDATE
        self.term, self.vote, self.is_dirty = self.term + 1, self.me, True
        self.votes = {self.me}
        self.rest()
        self.ballots = [RequestVoteArgs(self.term, self.me, self.log.last_index, self.log.last_term)]
        self.count_votes()

    def voted(self, peer: int, args: RequestVoteArgs, reply: RequestVoteReply | None) -> None:
        if reply is None:
            return
        if reply.term > self.term:
            self.follow(reply.term)
        elif self.role is Role.CANDIDATE and args.term == self.term and reply.vote_granted:
            self.votes.add(peer)
            self.count_votes()

    def count_votes(self) -> None:
        if len(self.votes) >= self.majority:
            self.role = Role.LEADER
            self.progress = {peer: Progress(next=self.log.last_index + 1) for peer in self.lines}

    def request_vote(self, args: RequestVoteArgs, slot: Slot) -> None:
        if args.term > self.term:
            self.follow(args.term)
        is_granted = (
            args.term == self.term
            and self.vote in (None, args.candidate_id)
            and (args.last_log_term, args.last_log_index) >= (self.log.last_term, self.log.last_index)
        )
        if is_granted:
            if self.vote is None:
                self.vote, self.is_dirty = args.candidate_id, True
            self.rest()
        self.answers.append((slot, RequestVoteReply(self.term, is_granted)))

    # -------------------------------------------------------------- a follower's log

    def append_entries(self, args: AppendEntriesArgs, slot: Slot, may_wait: bool = True) -> None:
        if args.term < self.term:
            self.answers.append((slot, AppendEntriesReply(self.term, False)))
            return
        self.follow(args.term)
        self.rest()
        log, previous = self.log, args.prev_log_index
        if previous > log.last_index and args.is_next and may_wait and len(self.parked) < PARKED:
            self.parked.append((time.monotonic() + PATIENCE, args, slot))
            return
        if previous > log.last_index or (previous >= log.base_index and log.term_at(previous) != args.prev_log_term):
            self.answers.append((slot, AppendEntriesReply(self.term, False, log.outline(previous, TERMS))))
            return
        for index, entry in enumerate(args.entries, previous + 1):
            if index <= log.base_index:
                continue  # committed long ago
            if index <= log.last_index:
                if log.term_at(index) == entry.term:
                    continue
                assert index > self.commit, f"leader {args.leader_id} replaces index {index}, which is committed"
                log.cut(index)
            log.append(entry)
            self.is_dirty = True
        self.commit = max(self.commit, min(args.leader_commit, previous + len(args.entries)))
        self.answers.append((slot, AppendEntriesReply(self.term, True)))

    def install_snapshot(self, args: InstallSnapshotArgs, slot: Slot) -> None:
        if args.term >= self.term:
            self.follow(args.term)
            self.rest()
            if args.last_included_index > self.commit:
                self.log.compact(args.last_included_index, args.last_included_term)
                self.image, self.has_new_image, self.is_dirty = args.data, True, True
                self.commit = self.delivered = args.last_included_index
                self.deliveries.put(
                    ApplyMsg(
                        snapshot_valid=True,
                        snapshot=args.data,
                        snapshot_index=args.last_included_index,
                        snapshot_term=args.last_included_term,
                    )
                )
        self.answers.append((slot, InstallSnapshotReply(self.term)))

    # -------------------------------------------------------------- the service

    def start(self, command: Any, slot: Slot) -> None:
        if self.role is not Role.LEADER:
            slot.put(StartResult(-1, self.term, False))
            return
        index = self.log.append(LogEntry(self.term, command))
        self.is_dirty = True
        slot.put(StartResult(index, self.term, True))

    def snapshot(self, index: int, image: bytes) -> None:
        if index > self.log.base_index:
            self.log.compact(index, self.log.term_at(index))
            self.image, self.has_new_image, self.is_dirty = image, True, True

    def deliver(self) -> None:
        """What is committed goes to the service, through a thread that may wait for it."""
        while self.delivered < self.commit:
            self.delivered += 1
            command = self.log.command_at(self.delivered)
            self.deliveries.put(ApplyMsg(command_valid=True, command=command, command_index=self.delivered))

    # -------------------------------------------------------------- a leader's followers

    def count_acknowledgements(self) -> None:
        if self.role is Role.LEADER:
            held = sorted([self.durable, *(progress.match for progress in self.progress.values())], reverse=True)
            index = held[self.majority - 1]
            if index > self.commit and self.log.term_at(index) == self.term:  # Fig. 8
                self.commit = index

    def feed_followers(self) -> None:
        if self.role is Role.LEADER:
            now = time.monotonic()
            for line in self.lines.values():
                self.feed(line, self.progress[line.peer], now)

    def feed(self, line: Line, follower: Progress, now: float) -> None:
        """Sends what a follower lacks: entries, the news of a commit, or a sign of life."""
        is_due = now >= follower.sent_at + HEARTBEAT
        if line.busy >= LANES - 1:
            if is_due:
                follower.sent_at = now  # the lanes are full of what says the same
            return
        is_there = follower.losses < 2  # else heartbeats alone ask whether it is back
        if follower.next <= self.log.base_index:
            if not follower.installs and (is_there or is_due):
                self.send_snapshot(line, follower, now)
            elif is_due:
                self.send(line, follower, now, self.log.base_index, [])
        elif not follower.is_known:
            if is_due or (is_there and not follower.flying):
                self.send(line, follower, now, follower.next - 1, [])
        elif not is_there:
            if is_due:
                self.send(line, follower, now, follower.next - 1, [])
        else:
            while follower.next <= self.log.last_index and line.busy < WINDOW:
                entries = self.log.slice(follower.next, follower.next + LARGEST - 1)
                follower.next += len(entries)
                self.send(line, follower, now, follower.next - 1 - len(entries), entries)
                is_due = False
            if is_due or (follower.told < self.commit and not line.busy):
                self.send(line, follower, now, follower.next - 1, [])

    def send(self, line: Line, follower: Progress, now: float, previous: int, entries: list[LogEntry]) -> None:
        args = AppendEntriesArgs(
            self.term,
            self.me,
            previous,
            self.log.term_at(previous),
            entries,
            self.commit,
            is_next=follower.is_known and follower.flying > 0,
        )
        follower.sent_at, follower.told = now, self.commit
        follower.flying += 1
        line.post("Raft.append_entries", args, APPEND_TIMEOUT, self.appended, follower, follower.round)

    def appended(
        self, follower: Progress, sent_in: int, args: AppendEntriesArgs, reply: AppendEntriesReply | None
    ) -> None:
        if reply is not None and reply.term > self.term:
            self.follow(reply.term)
        if self.role is not Role.LEADER or args.term != self.term:
            return
        is_of_now = sent_in == follower.round
        follower.flying -= is_of_now
        last = len(args.entries) + args.prev_log_index
        if reply is None:
            follower.losses += 1
            if is_of_now and follower.is_known and follower.match < last:
                self.go_back(follower, follower.match + 1)
            return
        follower.losses = 0
        if reply.success:
            follower.match = max(follower.match, last)
            follower.next = max(follower.next, follower.match + 1)
            follower.is_known = True
        elif is_of_now and not follower.installs and args.prev_log_index > follower.match:
            common = self.log.last_in_common(reply.outline)
            if common is None:
                common = min((first for _, first, _ in reply.outline), default=args.prev_log_index) - 1
            self.go_back(follower, max(common, follower.match) + 1)

    def go_back(self, follower: Progress, index: int) -> None:
        follower.next = index
        follower.round += 1
        follower.flying = 0

    def send_snapshot(self, line: Line, follower: Progress, now: float) -> None:
        args = InstallSnapshotArgs(self.term, self.me, self.log.base_index, self.log.base_term, self.image)
        follower.installs, follower.sent_at = True, now
        line.post("Raft.install_snapshot", args, SNAPSHOT_TIMEOUT, self.installed, follower)

    def installed(self, follower: Progress, args: InstallSnapshotArgs, reply: InstallSnapshotReply | None) -> None:
        follower.installs = False
        if reply is None:
            follower.losses += 1
            return
        if reply.term > self.term:
            self.follow(reply.term)
        if self.role is not Role.LEADER or args.term != self.term:
            return
        follower.losses = 0
        follower.match = max(follower.match, args.last_included_index)
        follower.is_known = True
        if follower.next <= follower.match:
            self.go_back(follower, follower.match + 1)
