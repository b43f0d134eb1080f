"""Raft as a pure function: step(state, event) -> (state, effects).

Nothing here waits, draws random numbers, reads a clock or changes an object. A `State` is a value, an event is what
happened to the server, and effects say what the shell in raft.py has to do about it:

    a message, a timer, the disk, the service --event--> step --effects--> the network, a timer, the disk, the service

The disk is treated like one more server that answers late. `State.durable` is what has to survive a crash, and
`State.on_disk` is the version of it that would survive now. Two rules follow, and no other line has to think of saving:

- `step` compares the durable part before and after each event, and asks for a save if it has changed.
- A server counts its own vote and its own entries only if `on_disk` has them.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Any

from raft.log import Log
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

__all__ = [
    "Answer",
    "Answered",
    "Candidate",
    "Compact",
    "Durable",
    "Effect",
    "ElectionTimeout",
    "Event",
    "Follower",
    "HeartbeatDue",
    "Leader",
    "NewsForDisk",
    "NewsForService",
    "Progress",
    "Reply",
    "Request",
    "RestartElectionTimer",
    "Saved",
    "Send",
    "ServiceReady",
    "Start",
    "State",
    "step",
]

type Request = RequestVoteArgs | AppendEntriesArgs | InstallSnapshotArgs
type Reply = RequestVoteReply | AppendEntriesReply | InstallSnapshotReply


# --- The state -------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Durable:
    """Fig. 2, persistent state on all servers, and the snapshot that stands for the beginning of the log (§7)."""

    term: int = 0
    voted_for: int | None = None
    log: Log = field(default_factory=Log)
    snapshot: bytes = b""


@dataclass(frozen=True)
class Follower:
    """Answers candidates and leaders."""


@dataclass(frozen=True)
class Candidate:
    """Collects votes. `votes` are the others'; its own counts as soon as it is on the disk."""

    votes: frozenset[int] = frozenset()


@dataclass(frozen=True)
class Progress:
    """What a leader knows of one other server (Fig. 2, nextIndex and matchIndex).

    `waiting`: a request is on its way to that server, and until its end is known there is no second one. So no entry is
    sent twice without need, and what a command misses leaves together with the next ones.
    """

    next_index: int
    match_index: int = 0
    waiting: bool = False


@dataclass(frozen=True)
class Leader:
    """Replicates its log. `others` has a place for each server; the leader's own is not used."""

    others: tuple[Progress, ...]


@dataclass(frozen=True)
class State:
    """All that a server knows. `last_applied` is the last index that was given to the service."""

    me: int
    servers: int
    durable: Durable
    on_disk: Durable
    role: Follower | Candidate | Leader
    commit_index: int
    last_applied: int

    @staticmethod
    def restored(me: int, servers: int, durable: Durable) -> State:
        """A server as it starts. The service has read the snapshot itself, and gets the entries after it again."""
        base = durable.log.base
        return State(me, servers, durable, durable, Follower(), commit_index=base, last_applied=base)

    @property
    def is_saved(self) -> bool:
        return self.durable is self.on_disk

    @property
    def has_news_for_service(self) -> bool:
        return self.last_applied < self.commit_index

    @property
    def everybody(self) -> range:
        return range(self.servers)

    @property
    def majority(self) -> int:
        return self.servers // 2 + 1


# --- Events: what happens to a server. A request of another server is an event as it is. ------------------------------


@dataclass(frozen=True)
class ElectionTimeout:
    """The election timer has run out."""


@dataclass(frozen=True)
class HeartbeatDue:
    """It is time that a leader, if this server is one, makes itself heard."""


@dataclass(frozen=True)
class Answered:
    """A request to `peer` has come to its end. `reply` is None if none came, and then some time has passed."""

    peer: int
    request: Request
    reply: Reply | None


@dataclass(frozen=True)
class Saved:
    """This version of the durable state is on the disk."""

    durable: Durable


@dataclass(frozen=True)
class Start:
    """The service wants `command` in the log."""

    command: Any


@dataclass(frozen=True)
class ServiceReady:
    """The service can take the next message."""


@dataclass(frozen=True)
class Compact:
    """The service has made a snapshot of the state that it had after `index`."""

    index: int
    snapshot: bytes


type Event = Request | ElectionTimeout | HeartbeatDue | Answered | Saved | Start | ServiceReady | Compact


# --- Effects: what the shell has to do -------------------------------------------------------------------------------


@dataclass(frozen=True)
class NewsForDisk:
    """The durable state has changed: save it, and report with `Saved`."""


@dataclass(frozen=True)
class NewsForService:
    """The service has something to take: ask for it with `ServiceReady`."""


@dataclass(frozen=True)
class RestartElectionTimer:
    """Draw a new election timeout, and begin to wait anew."""


@dataclass(frozen=True)
class Send:
    """Send a request, and report its end with `Answered`.

    `once_saved`: it relies on the durable state, so a crash after it must not take that state back.
    """

    peer: int
    request: Request
    once_saved: bool = False


@dataclass(frozen=True)
class Answer:
    """The answer for whoever has brought the event. `once_saved` is as in `Send`."""

    value: Reply | StartResult | ApplyMsg | None
    once_saved: bool = False


type Effect = NewsForDisk | NewsForService | RestartElectionTimer | Send | Answer
type Outcome = tuple[State, tuple[Effect, ...]]


# --- The protocol ----------------------------------------------------------------------------------------------------


def step(state: State, event: Event) -> Outcome:
    """What a server becomes when `event` happens to it, and what has to be done about it.

    Raises:
        ValueError: the service has made a snapshot of what it cannot have.
    """
    before = state
    state, effects = _hear_term(state, event)
    state, more = _react(state, event)
    effects += more
    if state.durable is not before.durable:
        effects = (NewsForDisk(), *effects)
    if state.has_news_for_service and state.commit_index > before.commit_index:
        effects = (NewsForService(), *effects)
    return state, effects


def _hear_term(state: State, event: Event) -> Outcome:
    """Fig. 2, rules for all servers: who hears of a newer term becomes a follower in it, and has not voted yet."""
    match event:
        case RequestVoteArgs() | AppendEntriesArgs() | InstallSnapshotArgs():
            term = event.term
        case Answered(reply=reply) if reply is not None:
            term = reply.term
        case _:
            return state, ()
    if term <= state.durable.term:
        return state, ()
    # A leader has no use for its election timer, so that may be about to run out. All others keep theirs: that somebody
    # stands for election is no reason to wait longer (§5.2).
    effects = (RestartElectionTimer(),) if isinstance(state.role, Leader) else ()
    return replace(state, durable=replace(state.durable, term=term, voted_for=None), role=Follower()), effects


def _react(state: State, event: Event) -> Outcome:
    match event:
        case RequestVoteArgs():
            return _on_request_vote(state, event)
        case AppendEntriesArgs():
            return _on_append_entries(state, event)
        case InstallSnapshotArgs():
            return _on_install_snapshot(state, event)
        case Answered():
            return _on_answered(state, event)
        case ElectionTimeout():
            return _on_election_timeout(state)
        case HeartbeatDue():
            return _replicate(state, state.everybody)
        case Saved(durable):
            return _count(replace(state, on_disk=durable))
        case Start(command):
            return _on_start(state, command)
        case ServiceReady():
            return _on_service_ready(state)
        case Compact(index, snapshot):
            return _on_compact(state, index, snapshot)
    raise TypeError(f"{event!r} is no event")


# --- Elections (§5.2, §5.4.1) ----------------------------------------------------------------------------------------


def _on_election_timeout(state: State) -> Outcome:
    if isinstance(state.role, Leader):
        return state, (RestartElectionTimer(),)
    durable = replace(state.durable, term=state.durable.term + 1, voted_for=state.me)
    request = RequestVoteArgs(durable.term, state.me, durable.log.last_index, durable.log.last_term)
    # Saved first: after a crash this server could otherwise vote for somebody else in the term.
    requests = (Send(peer, request, once_saved=True) for peer in state.everybody if peer != state.me)
    return replace(state, durable=durable, role=Candidate()), (RestartElectionTimer(), *requests)


def _on_request_vote(state: State, args: RequestVoteArgs) -> Outcome:
    durable = state.durable
    is_free = durable.voted_for in (None, args.candidate_id)
    is_up_to_date = (args.last_log_term, args.last_log_index) >= (durable.log.last_term, durable.log.last_index)
    if args.term < durable.term or not is_free or not is_up_to_date:
        return state, (Answer(RequestVoteReply(durable.term, vote_granted=False), once_saved=True),)
    if durable.voted_for is None:
        state = replace(state, durable=replace(durable, voted_for=args.candidate_id))
    return state, (RestartElectionTimer(), Answer(RequestVoteReply(durable.term, vote_granted=True), once_saved=True))


# --- The follower's side of replication (§5.3, §7) -------------------------------------------------------------------


def _on_append_entries(state: State, args: AppendEntriesArgs) -> Outcome:
    term, log = state.durable.term, state.durable.log
    if args.term < term:
        return state, (Answer(AppendEntriesReply(term, success=False), once_saved=True),)
    state = replace(state, role=Follower())  # a candidate has lost against the sender
    prev = args.prev_log_index
    if prev > log.last_index:
        reply = AppendEntriesReply(term, success=False, conflict_index=log.last_index + 1)
    elif prev > log.base and log.term_at(prev) != args.prev_log_term:
        reply = AppendEntriesReply(term, False, log.term_at(prev), log.first_of_term_at(prev))
    else:
        # From here on this log and the leader's agree up to `known`. What follows in this log may be anything.
        reply = AppendEntriesReply(term, success=True)
        known = prev + len(args.entries)
        merged = log.merge(prev, args.entries)
        if merged is not log:
            state = replace(state, durable=replace(state.durable, log=merged))
        state = replace(state, commit_index=max(state.commit_index, min(args.leader_commit, known)))
    return state, (RestartElectionTimer(), Answer(reply, once_saved=True))


def _on_install_snapshot(state: State, args: InstallSnapshotArgs) -> Outcome:
    durable, index = state.durable, args.last_included_index
    answer = Answer(InstallSnapshotReply(durable.term), once_saved=True)
    if args.term < durable.term:
        return state, (answer,)
    state = replace(state, role=Follower())
    if index > state.commit_index:  # else this server has all of it already, and the service may be further
        # The service has not taken all entries that leave the log here. It gets the snapshot in their place, because
        # `last_applied` is now before the log's beginning.
        log = durable.log.compact(index, args.last_included_term)
        state = replace(state, durable=replace(durable, log=log, snapshot=args.data), commit_index=index)
    return state, (RestartElectionTimer(), answer)


# --- The leader's side (§5.3, §5.4.2) --------------------------------------------------------------------------------


def _on_start(state: State, command: Any) -> Outcome:
    durable = state.durable
    if not isinstance(state.role, Leader):
        return state, (Answer(StartResult(-1, durable.term, False)),)
    log = durable.log.append(LogEntry(durable.term, command))
    state, sends = _replicate(replace(state, durable=replace(durable, log=log)), state.everybody)
    return state, (*sends, Answer(StartResult(log.last_index, durable.term, True)))


def _replicate(state: State, peers: Iterable[int]) -> Outcome:
    """Sends each of `peers` what it lacks, be it nothing, unless a request is on its way to it."""
    if not isinstance(state.role, Leader):
        return state, ()
    others = list(state.role.others)
    sends = []
    for peer in peers:
        if peer != state.me and not others[peer].waiting:
            sends.append(Send(peer, _request_for(state, others[peer])))
            others[peer] = replace(others[peer], waiting=True)
    return replace(state, role=Leader(tuple(others))), tuple(sends)


def _request_for(state: State, other: Progress) -> Request:
    durable, log, prev = state.durable, state.durable.log, other.next_index - 1
    if prev < log.base:
        return InstallSnapshotArgs(durable.term, state.me, log.base, log.base_term, durable.snapshot)
    entries = list(log.after(prev))
    return AppendEntriesArgs(durable.term, state.me, prev, log.term_at(prev), entries, state.commit_index)


def _on_answered(state: State, event: Answered) -> Outcome:
    """What an answer means depends on the request. One of an older term belongs to a role that is over."""
    peer, request, reply = event.peer, event.request, event.reply
    if request.term != state.durable.term:
        return state, ()
    match state.role, request:
        case Candidate(), RequestVoteArgs() if reply is None:
            return state, (Send(peer, request, once_saved=True),)  # §5.1: who gets no answer asks again
        case Candidate(votes), RequestVoteArgs() if reply.vote_granted:
            return _count(replace(state, role=Candidate(votes | {peer})))
        case Leader(others), AppendEntriesArgs() | InstallSnapshotArgs():
            other = replace(_progress(state.durable.log, others[peer], request, reply), waiting=False)
            state = replace(state, role=Leader((*others[:peer], other, *others[peer + 1 :])))
            if reply is None or other.next_index <= state.durable.log.last_index:
                state, sends = _replicate(state, [peer])
            else:
                sends = ()
            state, more = _count(state)
            return state, sends + more
    return state, ()


def _progress(log: Log, other: Progress, request: Request, reply: Reply | None) -> Progress:
    """What the leader knows of a follower after `reply`: what it had after this request, whatever the log has since."""
    match request, reply:
        case AppendEntriesArgs(), AppendEntriesReply(success=True):
            match_index = request.prev_log_index + len(request.entries)
        case InstallSnapshotArgs(), InstallSnapshotReply():
            match_index = request.last_included_index
        case AppendEntriesArgs(), AppendEntriesReply(success=False):
            # If this log has entries of `conflict_term`, both may agree up to the last of them. Otherwise they agree on
            # none of that term, and the follower's first one is the next to replace.
            next_index = reply.conflict_index
            if reply.conflict_term and request.prev_log_index > log.base:
                last = log.last_up_to_term(reply.conflict_term, request.prev_log_index)
                if log.term_at(last) == reply.conflict_term:
                    next_index = last + 1
            return replace(other, next_index=max(next_index, other.match_index + 1))
        case _:
            return other
    match_index = max(match_index, other.match_index)
    return replace(other, next_index=match_index + 1, match_index=match_index)


def _count(state: State) -> Outcome:
    """Looks whether a majority has voted for this candidate, or has another of this leader's entries.

    This server's own disk counts if it was written in this term. Since then a candidate or leader has only added to its
    log, so what was written is a beginning of it.
    """
    durable, on_disk = state.durable, state.on_disk
    is_written = on_disk.term == durable.term
    match state.role:
        case Candidate(votes) if len(votes) + is_written >= state.majority:
            progress = Progress(next_index=durable.log.last_index + 1)
            return _replicate(replace(state, role=Leader((progress,) * state.servers)), state.everybody)
        case Leader(others):
            copies = [other.match_index for other in others]
            copies[state.me] = on_disk.log.last_index if is_written else 0
            index = sorted(copies, reverse=True)[state.majority - 1]
            # Only an entry of this term is committed by counting, and all before it are with it (§5.4.2, Figure 8).
            if index > state.commit_index and durable.log.term_at(index) == durable.term:
                return replace(state, commit_index=index), ()
    return state, ()


# --- The service -----------------------------------------------------------------------------------------------------


def _on_service_ready(state: State) -> Outcome:
    """Gives the service what comes next: one message, so that `last_applied` is true whenever the service looks."""
    durable, log = state.durable, state.durable.log
    if not state.has_news_for_service:
        return state, (Answer(None),)
    if state.last_applied < log.base:
        message = ApplyMsg(
            snapshot_valid=True, snapshot=durable.snapshot, snapshot_index=log.base, snapshot_term=log.base_term
        )
        return replace(state, last_applied=log.base), (Answer(message),)
    index = state.last_applied + 1
    message = ApplyMsg(command_valid=True, command=log.entry(index).command, command_index=index)
    return replace(state, last_applied=index), (Answer(message),)


def _on_compact(state: State, index: int, snapshot: bytes) -> Outcome:
    if index > state.last_applied:
        raise ValueError(f"snapshot of index {index}, but the service has only got {state.last_applied}")
    durable, log = state.durable, state.durable.log
    if index > log.base:
        state = replace(state, durable=replace(durable, log=log.compact(index, log.term_at(index)), snapshot=snapshot))
    return state, (Answer(None, once_saved=True),)
