"""The elements of a run that timelines and pages show: messages, roles, faults, calls and notes.

`journal_reader.read` builds them from a journal. Times are ns since the run began. Several events can have the same
time, so elements also carry `order`: the event's number in the journal.
"""

from __future__ import annotations

from collections.abc import Collection, Set
from dataclasses import dataclass, field
from typing import Any

from labrpc.analysis.recording.recording import ServerState
from tester.trace.faults import Blocks, Detail, Fault
from tester.trace.snapshot_sources import SnapshotSource

RAFT, STORE = "Raft", "KV"
"""The names of the lab's RPC services. Timelines can interpret their messages."""

ROLE_NAMES = {"F": "follower", "C": "candidate", "L": "leader"}
"""The name of each `role` that a `RoleSpan` of a running Raft can have."""

GRPC = "gRPC"
"""The service of all gRPC requests and replies, whatever their service is called in the `.proto` file."""

LEFT_OUT = "left-out"
"""The `kind` of the `Reported` event that replaces the middle of a shortened journal."""


@dataclass(slots=True)
class Message:
    """One message: a request, or a reply to the message `reply_to` if that is not 0."""

    number: int
    reply_to: int
    source: str
    target: str
    method: str
    sent: int
    size: int
    body: Any
    """The decoded message: a `Record` for the lab's services, any value for other services. None if unreadable."""
    arrivals: list[int] = field(default_factory=list)
    dropped: int | None = None
    reason: str = ""
    """Why the message was dropped."""
    order: int = 0
    drop_order: int = 0
    arrival_orders: list[int] = field(default_factory=list)
    receiver_term: int = 0
    """The target's term when the message first arrived; 0 if it is unknown."""
    sender_term: int = -1
    """The term that the sender must have entered, judging by this message; -1 if unknown, as for a pre-vote."""
    is_retransmitted: bool = False
    """Whether TCP, and not the program, is sending a gRPC message again. The receiver gets only one copy."""
    is_unread: bool = False
    """Whether this reply arrived after its call had timed out. Only a recording shows that."""

    @property
    def service(self) -> str:
        return self.method.partition(".")[0]

    @property
    def is_of_the_lab(self) -> bool:
        return self.service in (RAFT, STORE)


@dataclass(slots=True)
class RoleSpan:
    """From `start` to `end`, the messages showed server `lane` in this `role` and `term`.

    A server counts as a candidate or a leader once it has acted as one. It counts as a follower once it has been sent a
    newer term, until its own messages show that it has ignored that term.

    The roles are "F" (follower), "C" (candidate), "L" (leader) and "-" (down). If no server ever sent a Raft message,
    the role of a running server is "".
    """

    lane: str
    start: int
    end: int
    role: str
    term: int | None
    """None if the term is unknown, because a crash may have lost it."""
    order: int = 0
    last_append: int = 0
    """When the server last sent a message as a leader."""
    is_presumed: bool = False
    """Whether the server had not yet shown `term` itself when the span began."""

    @property
    def shown_term(self) -> int | str:
        return "?" if self.term is None else self.term


@dataclass(slots=True)
class Progress:
    """The indices of the last log entry, last committed entry and last applied entry of server `lane`, from `at` on.

    Each index is the highest that the messages have shown. For `commit_index` that includes the `leader_commit` of an
    append that the server has accepted, so the server's own commit index may be lower.
    """

    at: int
    lane: str
    last_index: int
    last_term: int
    commit_index: int
    applied_index: int
    order: int = 0


@dataclass(slots=True)
class Band:
    """A fault that lasted from `start` to `end`. It affects `hosts`, or the whole network if `hosts` is empty."""

    fault: Fault
    detail: Detail
    start: int
    end: int
    order: int = 0
    end_order: int | None = None
    """None if the fault lasted to the end of the run."""

    @property
    def kind(self) -> str:
        """The fault's name on timelines. To decide something, look at `fault` instead."""
        return self.fault.name

    @property
    def hosts(self) -> tuple[str, ...]:
        return self.detail.hosts

    @property
    def shown(self) -> str:
        """The text that timelines show while the fault lasts, or "" if its name and detail are enough."""
        return self.fault.describe(self.detail)

    def blocks_host(self, host: str) -> bool:
        """Whether the fault stops all messages from and to `host`."""
        return self.fault.blocks is Blocks.HOST and self.hosts == (host,)

    def separates(self, hosts: Collection[str]) -> bool:
        """Whether the fault puts some of `hosts` on different sides."""
        return sum(not set(side).isdisjoint(hosts) for side in self.detail.sides) > 1

    def puts_in_minority(self, host: str, group: Set[str]) -> bool:
        """Whether the fault puts `host` on a side that lacks a majority of `group`."""
        return any(host in side and 2 * len(group & set(side)) <= len(group) for side in self.detail.sides)

    def is_in_force(self, order: int) -> bool:
        """Whether the fault lasts just after event `order`."""
        return self.order <= order and (self.end_order is None or order < self.end_order)


@dataclass(slots=True)
class Call:
    """A call that the test made on a server, or an operation of a client. If it did not return, `end` is None."""

    host: str
    number: int
    name: str
    args: tuple[Any, ...]
    start: int
    end: int | None = None
    result: Any = None
    order: int = 0
    end_order: int = 0


@dataclass(slots=True)
class Note:
    """Something that happened on a host at one instant.

    `kind` is one of boot, crash, shutdown, save, saved, apply, snapshot, print, annotate, report. `topic` is the tag of
    an annotation, the thread that printed a line, or the kind of a report.
    """

    at: int
    host: str
    kind: str
    text: str
    topic: str = ""
    value: Any = None
    """The index that was applied, the number of a save, or the incarnation that started or stopped."""
    order: int = 0
    state_size: int = 0
    """The size in bytes of the Raft state that was saved, or read at a start."""
    snapshot_size: int = -1
    """The size in bytes of the snapshot that was saved or read; -1 if the save left the snapshot unchanged."""
    snapshot_source: SnapshotSource = SnapshotSource.UNKNOWN
    """Where the snapshot has come from, if `kind` is "snapshot"."""
    verb: str = "applies"
    """What was seen of the entry, if `kind` is "apply". A student's service may never take it out of `apply_ch`."""

    @property
    def has_snapshot(self) -> bool:
        """Whether a snapshot was saved or read. Many Rafts pass b"" to every save until they have one."""
        return self.snapshot_size > 0


@dataclass(slots=True)
class Interval:
    """An annotation on host `lane` that has a duration. Intervals may overlap. An instant annotation is a `Note`.

    `ended_by` is "code", "crash", "shutdown", or "run" if the annotation lasted to the end of the run.
    """

    lane: str
    topic: str
    text: str
    start: int
    end: int
    ended_by: str = "code"
    order: int = 0
    end_order: int = 0


@dataclass(slots=True)
class Holding:
    """From `start` to `end`, a group served a shard or had it frozen, under configuration `number`."""

    group: str
    shard: int
    number: int
    is_frozen: bool
    start: int
    end: int


@dataclass
class RunTrace:
    """The trace of a run: all the data that timelines and pages show."""

    servers: list[str] = field(default_factory=list)
    clerks: list[str] = field(default_factory=list)
    messages: dict[int, Message] = field(default_factory=dict)
    roles: list[RoleSpan] = field(default_factory=list)
    progress: list[Progress] = field(default_factory=list)
    bands: list[Band] = field(default_factory=list)
    calls: list[Call] = field(default_factory=list)
    notes: list[Note] = field(default_factory=list)
    intervals: list[Interval] = field(default_factory=list)
    """Sorted by their beginning."""
    events: int = 0
    end: int = 0
    """The time of the last event."""
    left_out: int = 0
    """How many events at the start of a long run are left out. Only their effects on roles and terms are kept."""
    begin: int = 0
    """The time of the first event that was not left out."""
    gap: Band | None = None
    """The time span that was cut out of a shortened journal, if any. Its `detail` describes the cut in a sentence."""
    services: set[str] = field(default_factory=set)
    holdings: list[Holding] = field(default_factory=list)
    states: list[ServerState] = field(default_factory=list)
    """What the servers' own objects held, if the run was recorded; see `tester.report.state`.

    Only these may be shown as a server's state. `roles` and `progress` assume that its code is correct.
    """
    restarted_copies: list[ServerState] = field(default_factory=list)

    @property
    def has_raft(self) -> bool:
        """Whether servers have roles and terms."""
        return RAFT in self.services

    @property
    def is_whole(self) -> bool:
        return not self.left_out and self.gap is None

    @property
    def what_is_left_out(self) -> str:
        """A sentence that says which events are left out, or "" if none are."""
        first = f"its first {self.left_out:,} events, up to {self.begin / 1e9:.3f} s, are left out"
        parts = [*([first] if self.left_out else []), *([self.gap.detail.text] if self.gap is not None else [])]
        return f"the run is long: {' and '.join(parts)}" if parts else ""
