"""Sends a node's requests to its peers, and passes their replies to Raft. It does the work of the lab's peer loops.

    EventRaft --next_send--> _flush --> Sender --> the peer
    EventRaft.handle_reply_locked <-- on_reply <------'

The lab sends one request at a time to each peer, once everything before it is durable. Three things differ here:

* A leader sends new entries while its own disk still writes them (thesis §10.2.1).
* While appends are in flight, next_index is ahead of what is known to match. A refusal, a lost stream or silence sets
  it back (thesis §10.2.2, pipelining).
* A heartbeat's prev_log_index is the last entry known to match, so the follower can answer without waiting for its
  disk.
"""

from __future__ import annotations

import asyncio
import logging
import threading
import time
from functools import partial
from itertools import count
from typing import Any, Protocol

from kvraft.service.consensus.events import Listeners
from kvraft.service.consensus.log_store import Save
from kvraft.service.consensus.membership import Membership, MembershipHistory
from kvraft.service.consensus.memory_log import RecordedLog
from kvraft.service.consensus.messages import SICK, MembersSnapshotArgs, PreVoteArgs, SuccessorVoteArgs, TimeoutNowArgs
from kvraft.service.consensus.progress import Progress, State, size_of
from kvraft.service.consensus.read_rounds import ReadRounds
from kvraft.service.consensus.timing import Timing
from kvraft.service.consensus.transport import Sender
from labrpc import decode, encode
from raft.messages import AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, LogEntry, RequestVoteArgs
from raft.raft import MAX_BATCH, Role

log = logging.getLogger("kvraft")

MOST_IN_FLIGHT = 24
"""The most requests of all kinds in flight to one peer."""

MOST_APPEND_BYTES = 1 << 17
"""The most bytes of entries in one append, unless one entry is larger. It keeps replies frequent on a slow link."""


class Replica(Protocol):
    """The part of `EventRaft` that `PeerTraffic` uses."""

    me: int
    mu: threading.Lock
    killed: bool
    role: Role
    current_term: int
    commit_index: int
    log: RecordedLog
    snapshot_data: Any
    hard_state_save: Save
    founding: Membership
    membership: Membership
    memberships: MembershipHistory
    pre_voting: bool
    is_successor: bool
    has_abdicated: bool
    voters_heard: set[int]
    others: list[int]
    next_index: list[int]
    match_index: list[int]
    next_send: list[float]
    progress_of: list[Progress]
    transfer_target: int | None
    reads: ReadRounds

    def handle_reply_locked(self, peer: int, request: Any, reply: Any, sent_at: float | None) -> None: ...


class PeerTraffic:
    """The requests of `raft` to all its peers. The transport calls the methods whose names begin with `on_`."""

    window_bytes = 1 << 30
    """The most bytes of commands in flight to all peers together. A node sets it from its budget."""

    def __init__(self, raft: Replica, transport: Sender, timing: Timing, listeners: Listeners) -> None:
        self._loop = asyncio.get_running_loop()
        self._raft = raft
        self._transport = transport
        self._timing = timing
        self._listeners = listeners
        self._sequences = count(1)
        self._flush_is_due = False
        self._flush_timer: asyncio.TimerHandle | None = None

    # -------------------------------------------------------------- requests

    def send_now_locked(self, peer: int | None = None) -> None:
        """Makes the next request to `peer`, or to all peers, due now. Calls that come together share one flush."""
        raft = self._raft
        if peer is None:
            raft.next_send = [0.0] * len(raft.next_send)
        else:
            raft.next_send[peer] = 0.0
        if not self._flush_is_due:
            self._flush_is_due = True
            self._loop.call_soon(self._flush)

    def _flush(self) -> None:
        """Sends all requests that are due, and sets a timer for the next ones."""
        self._flush_is_due = False
        if self._flush_timer is not None:
            self._flush_timer.cancel()
        raft, now = self._raft, time.monotonic()
        times = []
        with raft.mu:
            if raft.killed:
                return
            for peer in filter(self._transport.is_connected, raft.others):
                if raft.progress_of[peer].gives_up(now):
                    self._loop.call_soon(self._transport.reset, peer)
                if self._has_requests_for_locked(peer):
                    while (request := self._due_locked(peer, now)) is not None:
                        self._dispatch_locked(peer, request, now)
                    times.append(raft.next_send[peer])
        if times:
            self._flush_timer = self._loop.call_later(max(min(times) - now, 0.001), self._flush)

    def _due_locked(self, peer: int, now: float) -> Any:
        """Returns the request that is due to be sent to `peer` now, or None."""
        raft, heartbeat = self._raft, self._timing.heartbeat
        progress, leads = raft.progress_of[peer], raft.role is Role.LEADER
        if leads and len(progress.flights) >= MOST_IN_FLIGHT:
            raft.next_send[peer] = now + heartbeat
            return None
        is_successor = peer == raft.transfer_target and raft.match_index[peer] == raft.log.last_index
        if raft.next_send[peer] <= now and (is_successor or not leads):
            raft.next_send[peer] = now + self._timing.vote_retry
            return self._election_request_locked()
        first = raft.next_index[peer]
        if leads and first <= raft.log.last_index:
            if progress.has_room() and self._fits_window(progress, first):
                raft.next_send[peer] = now + heartbeat
                if first <= raft.log.last_included_index:
                    return self._snapshot_request_locked()
                entries = raft.log.entries_up_to(first, MAX_BATCH, MOST_APPEND_BYTES)
                raft.next_index[peer] = first + len(entries)
                return self._append_request_locked(first - 1, entries)
            if raft.reads.round is None:
                # The peer is due only because of entries that do not fit. Do not send an early heartbeat instead.
                raft.next_send[peer] = max(raft.next_send[peer], progress.asked_at + heartbeat)
        if raft.next_send[peer] > now:
            return None
        raft.next_send[peer] = now + heartbeat
        known = raft.match_index[peer]
        return self._append_request_locked(known if known >= raft.log.last_included_index else 0, [])

    def _fits_window(self, progress: Progress, first: int) -> bool:
        """Whether an append that starts at index `first` fits into this peer's share of `window_bytes`.

        It always fits if no entries are in flight to the peer.
        """
        raft = self._raft
        if not progress.flights or first <= raft.log.last_included_index or not (taken := progress.bytes_in_flight):
            return True
        size = size_of(raft.log.entries_up_to(first, MAX_BATCH, MOST_APPEND_BYTES))
        return (taken + size) * len(raft.others) <= self.window_bytes

    def _append_request_locked(self, prev_log_index: int, entries: list[LogEntry]) -> AppendEntriesArgs:
        raft = self._raft
        # Index 0 has term 0 in every log, so a heartbeat can use it for a peer whose log is unknown.
        term = raft.log.term_at(prev_log_index) if prev_log_index else 0
        return AppendEntriesArgs(raft.current_term, raft.me, prev_log_index, term, entries, raft.commit_index)

    def _has_requests_for_locked(self, peer: int) -> bool:
        """Whether this server will have to send the member `peer` a request, now or later."""
        raft = self._raft
        if raft.role is Role.LEADER:
            return True
        asks_for_votes = raft.role is Role.CANDIDATE or raft.pre_voting
        return asks_for_votes and peer in raft.membership.voters and peer not in raft.voters_heard

    def _election_request_locked(self) -> TimeoutNowArgs | PreVoteArgs | RequestVoteArgs:
        """Returns a leader's request that its successor take over, or else a request for a vote or a pre-vote."""
        raft = self._raft
        last_index, last_term = raft.log.last_index, raft.log.last_term
        if raft.role is Role.LEADER:
            raft.has_abdicated = True
            return TimeoutNowArgs(raft.current_term, raft.me)
        if raft.pre_voting:
            return PreVoteArgs(raft.current_term + 1, raft.me, last_index, last_term)
        kind = SuccessorVoteArgs if raft.is_successor else RequestVoteArgs
        return kind(raft.current_term, raft.me, last_index, last_term)

    def _snapshot_request_locked(self) -> InstallSnapshotArgs:
        """Returns the request that announces the snapshot. Its data is empty, because the file is sent after it."""
        raft = self._raft
        index, term = raft.log.last_included_index, raft.log.last_included_term
        request = InstallSnapshotArgs(raft.current_term, raft.me, index, term, b"")
        if raft.memberships.base != raft.founding:
            return MembersSnapshotArgs(**vars(request), membership=raft.memberships.base)
        return request

    def _dispatch_locked(self, peer: int, request: Any, now: float) -> None:
        raft = self._raft
        progress = raft.progress_of[peer]
        if isinstance(request, InstallSnapshotArgs):
            progress.state, progress.snapshot_sent_at = State.SNAPSHOT, now
            self._listeners.tell("request_sent", peer, request, len(raft.snapshot_data))
            self._listeners.tell("snapshot_began", "send", peer)
            self._transport.send_snapshot(peer, request, raft.snapshot_data)
            return
        sequence = next(self._sequences)
        progress.sent(sequence, request, now)
        # The request waits only for its term and vote to be durable. Entries may be sent before they are durable.
        raft.hard_state_save.then(partial(self._send, peer, sequence, request))

    def _send(self, peer: int, sequence: int, request: Any) -> None:
        payload = encode(request)
        self._listeners.tell("request_sent", peer, request, len(payload))
        self._transport.send(peer, sequence, payload)

    # -------------------------------------------------------------- replies, and streams that open or break

    def on_reply(self, peer: int, sequence: int, payload: bytes) -> None:
        """Handles the encoded reply of `peer` to the request with the number `sequence`."""
        self._listeners.tell("reply_received", peer, len(payload))
        raft, now = self._raft, time.monotonic()
        progress = raft.progress_of[peer]
        flight = progress.answered(sequence, now)
        if flight is None:
            return
        self._listeners.tell("request_ended", peer, flight.request, True, now - flight.sent_at)
        if raft.killed:
            return
        request, reply = flight.request, decode(payload)
        with raft.mu:
            if isinstance(reply, AppendEntriesReply) and request.term == reply.term == raft.current_term:
                progress.is_sick = reply.conflict_index == SICK
                if not reply.success:
                    if self._has_lost_its_log_locked(peer, request):
                        return
                    # The appends sent after this one will be refused too, before anything new is sent. Set next_index
                    # back, because `Raft` handles a refusal as if nothing else were in flight.
                    progress.doubted()
                    raft.next_index[peer] = request.prev_log_index + 1
                elif request.entries:
                    progress.matched()
            raft.handle_reply_locked(peer, request, reply, flight.sent_at)
            if raft.role is Role.LEADER and raft.next_index[peer] <= raft.log.last_index:
                self.send_now_locked(peer)  # there is room in the window
            elif peer == raft.transfer_target and getattr(request, "entries", None):
                self.send_now_locked(peer)  # its log may be complete now, and writes wait

    def _has_lost_its_log_locked(self, peer: int, request: AppendEntriesArgs) -> bool:
        """Whether a refusal from `peer` shows that it has lost entries that it acknowledged in this term.

        That happens if its disk was emptied or rolled back. No message can repair it, and immediate retries would go on
        for ever. A learner is exempt: its replication starts again from the beginning.
        """
        raft = self._raft
        if raft.role is not Role.LEADER or request.prev_log_index > raft.match_index[peer]:
            return False
        if peer in raft.membership.learners:  # no commit depends on a learner's log, so it may start again
            raft.match_index[peer] = 0
            return False
        if not raft.progress_of[peer].has_lost_log:
            log.error(
                "node %d had acknowledged entries up to %d and has lost them: its directory was emptied or is an older "
                "one; it may vote against what is committed. Stop it, and see kvraft member replace --help",
                peer,
                raft.match_index[peer],
            )
        raft.progress_of[peer].has_lost_log = True
        return True

    def on_snapshot_sent(self, peer: int, request: InstallSnapshotArgs, payload: bytes | None) -> None:
        """Handles the reply of `peer` to a snapshot. `payload` is None if no reply came."""
        raft = self._raft
        progress = raft.progress_of[peer]
        seconds = time.monotonic() - progress.snapshot_sent_at
        self._listeners.tell("request_ended", peer, request, payload is not None, seconds)
        self._listeners.tell("snapshot_ended", "send", peer, 0, seconds)
        if progress.state is State.SNAPSHOT:  # else it was sent in an earlier term
            progress.state = State.PROBE
        with raft.mu:
            if payload is not None:
                # A snapshot travels long, so its reply proves no recent contact.
                raft.handle_reply_locked(peer, request, decode(payload), sent_at=None)
            self.send_now_locked(peer)

    def on_connected(self, peer: int) -> None:
        self._listeners.tell("peer_connected", peer, True)
        with self._raft.mu:
            self.send_now_locked(peer)

    def on_disconnected(self, peer: int) -> None:
        """Handles the loss of the stream to `peer`. All requests in flight to it count as lost."""
        self._listeners.tell("peer_connected", peer, False)
        raft, now = self._raft, time.monotonic()
        progress = raft.progress_of[peer]
        for flight in progress.flights.values():
            self._listeners.tell("request_ended", peer, flight.request, False, now - flight.sent_at)
        with raft.mu:
            progress.flights.clear()
            progress.doubted()
            progress.has_lost_log = False  # the peer may come back with its log restored
            raft.next_index[peer] = min(raft.next_index[peer], raft.match_index[peer] + 1)
