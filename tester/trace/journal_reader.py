"""Reads a journal: turns its events into the messages, roles, faults and calls that timelines and pages show.

    journal events --read--> RunTrace --> terminal timeline, HTML page, Perfetto trace, reports

`raft_history` and `shard_holdings` add the details of Raft and of shard moves, if the run has such messages.
"""

from __future__ import annotations

import copy
from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from labrpc.base.host_names import group_of, host_order, is_clerk
from labrpc.virtual.untrusted_child import harmless
from labrpc.wire.journal import (
    Annotated,
    AnnotationEnded,
    Applied,
    Booted,
    Controlled,
    Delivered,
    Dropped,
    Faulted,
    Printed,
    Reported,
    Returned,
    Saved,
    Saving,
    Sent,
    Stopped,
)
from tester.trace.annotations import End, OpenAnnotations
from tester.trace.faults import NOT_DRAWN, Detail, Fault, fault_of
from tester.trace.grpc_messages import GrpcMessages
from tester.trace.message_text import words
from tester.trace.payload_decoding import apply_msg, message_body, value_of
from tester.trace.raft_exchanges import INSTALL
from tester.trace.raft_history import RaftHistory
from tester.trace.raft_trace import RaftTrace
from tester.trace.run_elements import (
    LEFT_OUT,
    RAFT,
    STORE,
    Band,
    Call,
    Interval,
    Message,
    Note,
    RunTrace,
)
from tester.trace.shard_holdings import ShardHoldings
from tester.trace.snapshot_sources import SnapshotSources


def read(events: Iterable[Any], *, last: int | None = None, end: int = 0) -> RunTrace:
    """Reads a journal's events, which are given in order.

    Args:
        last: keep only the end of a long run: at least this many events, and at most twice as many. None keeps all.
        end: when the run ended, in ns, if that was after its last event.
    """
    reader = Reader()
    for event in events:
        if last is not None and reader.unpruned >= 2 * last:
            reader.prune(last, event.at)
        reader.take(event)
    return reader.finish(end)


_LONGEST_TEXT = 10_000


class Reader:
    """Builds the trace of a run from its events, one event at a time."""

    def __init__(self) -> None:
        self._run_trace = RunTrace()
        self._traces: dict[str, RaftTrace] = {}
        self._holdings = ShardHoldings(self._run_trace)
        self._grpc = GrpcMessages()
        self._snapshots = SnapshotSources()
        self._has_submitted = False
        self._open_bands: dict[tuple[Fault, tuple[str, ...]], Band] = {}
        """(fault, its hosts) -> the band that has not ended."""
        self._open_calls: dict[int, Call] = {}
        self._annotations: OpenAnnotations[Note] = OpenAnnotations()
        self._lasted: set[int] = set()
        """The event numbers of the annotations that have a duration. These become intervals, not notes."""
        self._take: dict[type, Any] = {
            Booted: self._booted,
            Stopped: self._stopped,
            Sent: self._sent,
            Delivered: self._delivered,
            Dropped: self._dropped,
            Saving: self._saving,
            Saved: self._saved,
            Applied: self._applied,
            Controlled: self._controlled,
            Returned: self._returned,
            Faulted: self._faulted,
            Printed: lambda e: self._note(e.at, e.host, "print", e.text, e.thread),
            Annotated: self._annotated,
            AnnotationEnded: lambda e: self._end_intervals(self._annotations.take(e)),
            Reported: self._reported,
        }

    def take(self, event: Any) -> None:
        self._run_trace.events += 1
        self._run_trace.end = max(self._run_trace.end, event.at)
        self._take[type(event)](event)
        if host := getattr(event, "host", ""):
            self.trace_of(host).take(event, host)

    def trace_of(self, host: str) -> RaftTrace:
        group = group_of(host)
        if group not in self._traces:
            self._traces[group] = RaftHistory(self._run_trace, group).trace
        return self._traces[group]

    @property
    def unpruned(self) -> int:
        """How many of the events read so far are still kept."""
        return self._run_trace.events - self._run_trace.left_out

    def prune(self, last: int, now: int) -> None:
        """Drops everything that ended before the latest `last` events."""
        run_trace = self._run_trace
        run_trace.left_out = first = run_trace.events - last
        run_trace.messages = {
            message.number: message for message in run_trace.messages.values() if message.order > first
        }
        run_trace.notes = [note for note in run_trace.notes if note.order > first]
        run_trace.intervals = [interval for interval in run_trace.intervals if interval.end_order > first]
        self._prune_calls_and_faults(first)
        run_trace.begin = self._first_time(now)
        self._prune_states(first)

    def _prune_calls_and_faults(self, first: int) -> None:
        """Drops those that had ended by the event `first`. One that is still going on stays, however old it is."""
        run_trace = self._run_trace
        run_trace.calls = [call for call in run_trace.calls if call.end is None or call.end_order > first]
        run_trace.bands = [band for band in run_trace.bands if band.end_order is None or band.end_order > first]

    def _first_time(self, now: int) -> int:
        """Returns the time of the earliest note or message that is kept, or `now` if no note is kept."""
        first_note = min((note.at for note in self._run_trace.notes), default=now)
        return min([first_note, *(message.sent for message in self._run_trace.messages.values())])

    def _prune_states(self, first: int) -> None:
        """Drops old roles and old progress, but keeps the state in which each server was at the event `first`."""
        run_trace = self._run_trace
        self._end_roles()
        run_trace.roles = [span for span in run_trace.roles if span.end >= min(run_trace.begin, run_trace.end)]
        before = {point.lane: point for point in run_trace.progress if point.order <= first}
        after = [point for point in run_trace.progress if point.order > first]
        run_trace.progress = [*before.values(), *after]

    def so_far(self, end: int) -> RunTrace:
        """Like `finish`, but more events may follow. The returned trace is valid until the next event."""
        run_trace = self._run_trace
        own = replace(run_trace, roles=[*map(replace, run_trace.roles)], holdings=[*map(replace, run_trace.holdings)])
        own.intervals = [*run_trace.intervals]
        shared = self._take, self._open_bands, self._open_calls, self._traces, self._grpc
        return copy.deepcopy(self, {id(run_trace): own, **{id(table): table for table in shared}}).finish(end)

    def finish(self, end: int = 0) -> RunTrace:
        """Completes and returns the trace. The run ends with its last event, or at `end` ns if that is later."""
        run_trace = self._run_trace
        run_trace.end = max(run_trace.end, end)
        run_trace.servers.sort(key=host_order)
        self._end_roles()
        self._clear_raft_states(self._servers_without_raft())
        # A role that took no time cannot be drawn, but each server's last role is needed to describe the server.
        last = {span.lane: span for span in run_trace.roles}
        run_trace.roles = [span for span in run_trace.roles if span.end > span.start or span is last[span.lane]]
        self._holdings.finish()
        for band in self._open_bands.values():
            band.end = run_trace.end
        self._end_intervals(self._annotations.finish(run_trace.end))
        run_trace.intervals.sort(key=lambda interval: interval.order)
        run_trace.notes = [note for note in run_trace.notes if note.order not in self._lasted]
        run_trace.roles.sort(key=lambda span: (span.start, span.end))
        run_trace.clerks.sort(key=host_order)
        return run_trace

    def _servers_without_raft(self) -> set[str]:
        servers = self._run_trace.servers
        if not self._run_trace.has_raft:
            return set(servers)
        # In a cluster with groups, only the servers of a group run Raft.
        outside = {name for name in servers if not group_of(name)}
        return outside if any(map(group_of, servers)) else set()

    def _clear_raft_states(self, servers: set[str]) -> None:
        """Removes the roles and the empty logs that were presumed for `servers`, which turned out not to run Raft."""
        run_trace = self._run_trace
        for span in run_trace.roles:
            if span.role != "-" and span.lane in servers:
                span.role = ""
        without_log = servers - {point.lane for point in run_trace.progress if point.last_index}
        run_trace.progress = [point for point in run_trace.progress if point.lane not in without_log]

    def _end_roles(self) -> None:
        starts: dict[str, int] = {}
        for span in reversed(self._run_trace.roles):
            span.end, starts[span.lane] = starts.get(span.lane, self._run_trace.end), span.start

    def _annotated(self, event: Annotated) -> None:
        self._note(event.at, event.host, "annotate", event.text, event.tag)
        self._annotations.take(event, self._run_trace.notes[-1])

    def _end_intervals(self, ends: list[End[Note]]) -> None:
        for note, end, by in ends:
            self._lasted.add(note.order)
            self._run_trace.intervals.append(
                Interval(note.host, note.topic, note.text, note.at, end, by, note.order, self._run_trace.events)
            )

    def _note(self, at: int, host: str, kind: str, text: str, topic: str = "", value: Any = None) -> Note:
        note = Note(at, host, kind, text, topic, value, self._run_trace.events)
        self._run_trace.notes.append(note)
        return note

    def _reported(self, event: Reported) -> None:
        if event.kind == LEFT_OUT and not event.host:  # a host must not be able to fake a gap
            order = self._run_trace.events
            self._run_trace.gap = Band(fault_of(""), Detail(event.text), int(event.detail), event.at, order, order)
        else:
            text = f"{event.text} at {event.site}" if event.site else event.text
            self._note(event.at, event.host, "report", text, event.kind)

    # -------------------------------------------------------------- starts and stops

    def _booted(self, event: Booted) -> None:
        self._annotations.take(event)
        hosts = self._run_trace.clerks if is_clerk(event.host) else self._run_trace.servers
        if event.host not in hosts:
            hosts.append(event.host)
        if is_clerk(event.host):
            return
        self._snapshots.booted(event)
        text = "starts" if event.incarnation == 1 else f"restarts (incarnation {event.incarnation})"
        note = self._note(event.at, event.host, "boot", text, value=event.incarnation)
        note.state_size, note.snapshot_size = event.raft_state_size, event.snapshot_size

    def _stopped(self, event: Stopped) -> None:
        self._end_intervals(self._annotations.take(event))
        kind, text = ("crash", "crashes") if event.how == "crash" else ("shutdown", "is shut down")
        self._note(event.at, event.host, kind, text, value=event.incarnation)

    # -------------------------------------------------------------- messages

    def _sent(self, event: Sent) -> None:
        body = message_body(event.payload)
        message = Message(
            event.message, event.reply_to, event.source, event.target, event.method, event.at, len(event.payload), body
        )
        message.order = self._run_trace.events
        self._run_trace.messages[event.message] = message
        self._run_trace.services.add(message.service)
        if message.service == RAFT:
            self.trace_of(event.source).take(event, event.source)
        elif message.service == STORE:
            self._holdings.sent(message)
        elif body is None:
            message.body = value_of(event.payload)
            self._grpc.take(message)

    def _delivered(self, event: Delivered) -> None:
        message = self._run_trace.messages.get(event.message)
        if message is not None:
            if message.service == RAFT:
                trace = self.trace_of(message.target)
                if not message.arrivals:
                    message.receiver_term = trace.servers[message.target.rpartition(".")[2]].term or 0
                trace.take(event, message.target)
            if message.method == INSTALL and not message.reply_to:
                self._snapshots.received(message.target, getattr(message.body, "fields", {}))
            message.arrivals.append(event.at)
            message.arrival_orders.append(self._run_trace.events)

    def _dropped(self, event: Dropped) -> None:
        message = self._run_trace.messages.get(event.message)
        if message is not None:
            message.dropped, message.reason, message.drop_order = event.at, event.reason, self._run_trace.events
            self.trace_of(message.source).take(event, message.source)

    # -------------------------------------------------------------- disk, service, test

    def _saving(self, event: Saving) -> None:
        snapshot = f" and a snapshot of {event.snapshot_size} bytes" if event.snapshot_size >= 0 else ""
        text = f"saves {event.raft_state_size} bytes{snapshot}"
        note = self._note(event.at, event.host, "save", text, value=event.number)
        note.state_size, note.snapshot_size = event.raft_state_size, event.snapshot_size

    def _saved(self, event: Saved) -> None:
        self._note(event.at, event.host, "saved", f"save {event.number} is durable", value=event.number)

    def _applied(self, event: Applied) -> None:
        applied = apply_msg(event.payload)
        index = applied.index
        if applied.is_snapshot:
            source = self._snapshots.source_of(event.host, index, applied.content)
            note = self._note(event.at, event.host, "snapshot", f"{source.value} (index {index})", value=index)
            note.snapshot_source = source
        elif applied.is_void:  # the tester ignores such a message, so the server has applied nothing
            text = "an ApplyMsg with neither command_valid nor snapshot_valid"
            self._note(event.at, event.host, "annotate", text, topic="apply_ch")
        elif index is None:
            self._note(event.at, event.host, "apply", f"puts {_shown(applied.content)} into apply_ch")
        else:
            self._snapshots.applied_command(event.host)
            has_a_service = self._has_submitted or STORE in self._run_trace.services
            verb = "Raft delivers" if has_a_service else "applies"
            note = self._note(event.at, event.host, "apply", f"{verb} {index}: {_shown(applied.content)}", value=index)
            note.verb = verb

    def _controlled(self, event: Controlled) -> None:
        args = value_of(event.payload)
        name = "acquire" if event.name == "acquire_with_another" else event.name  # it calls a second `Lock`'s method
        call = Call(event.host, event.control, name, tuple(args) if isinstance(args, tuple | list) else (), event.at)
        call.order = self._run_trace.events
        self._run_trace.calls.append(call)
        self._open_calls[event.control] = call
        self._has_submitted |= event.name == "submit"

    def _returned(self, event: Returned) -> None:
        call = self._open_calls.pop(event.control, None)
        if call is not None:
            call.end, call.result, call.end_order = event.at, value_of(event.payload), self._run_trace.events

    # -------------------------------------------------------------- faults

    def _faulted(self, event: Faulted) -> None:
        if event.detail in self._run_trace.servers:
            self.trace_of(event.detail).take(event, event.detail)
        order = self._run_trace.events
        for key, band in list(self._open_bands.items()):
            if _ends(event, band):
                band.end, band.end_order = event.at, order
                del self._open_bands[key]

        fault = fault_of(event.kind)
        if event.kind in NOT_DRAWN or event.detail == fault.off:
            return
        detail = fault.parse(event.detail)
        if (fault, detail.hosts) in self._open_bands:  # the same fault goes on
            return
        band = Band(fault, detail, event.at, event.at, order, None if fault.lasts else order)
        self._run_trace.bands.append(band)
        if fault.lasts:
            self._open_bands[fault, detail.hosts] = band


def _ends(event: Faulted, band: Band) -> bool:
    fault = band.fault
    is_replaced = event.kind == fault.kind and event.detail != band.detail.text
    if not is_replaced and event.kind not in fault.ended_by:
        return False
    named = fault.parse(event.detail).hosts
    return not named or named == band.hosts


def _shown(value: Any) -> str:
    """Returns `value` as text that is safe to print in a terminal. The code under test may supply any value."""
    return harmless(value if isinstance(value, str) else words(value), _LONGEST_TEXT)
