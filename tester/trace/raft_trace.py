"""Tracks the terms, leaders and logs of one Raft, in a live or a stored journal.

    journal --RaftTrace--> Vote, Append, Snapshot, ApplyMsg --> the judge's checks
                 |
                 +--> servers, leaders, votes, logs --changes--> RaftHistory --> timelines, clues

Listeners get a request after the trace has recorded it. They get a reply or an applied message before the trace
records its effect on logs and votes, so that they can compare it with the server's earlier promises.
"""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import Any

from labrpc.wire.journal import (
    Applied,
    Booted,
    Controlled,
    Delivered,
    Dropped,
    Faulted,
    Journal,
    Returned,
    Saved,
    Saving,
    Sent,
    Stopped,
)
from tester.trace.added_fields import AddedFields, has_cargo
from tester.trace.known_logs import KnownLogs
from tester.trace.own_messages import OwnMessages
from tester.trace.payload_decoding import ApplyMsg, apply_msg, message_body, value_of
from tester.trace.raft_exchanges import METHODS, Append, Vote, exchange_of, pre_vote_term, senders_term, term_of
from tester.trace.run_elements import Message
from tester.trace.server_trace import Led, ServerTrace


class TraceListener:
    """Receives the events of a trace. A subclass overrides the hooks that it needs."""

    reads_logs = False
    """Whether the listener needs `RaftTrace.logs`.

    Such a listener gets no further events after an append that lacks the paper's fields.
    """

    def on_message(self, message: Message, term: int) -> None:
        """Called for each request and reply of the paper's RPCs, even for a second reply to the same request."""

    def on_vote(self, vote: Vote) -> None:
        """Called when a candidate requests a vote."""

    def on_append(self, append: Append) -> None:
        """Called when a leader sends entries, a heartbeat or a snapshot."""

    def on_vote_reply(self, vote: Vote, reply: Message) -> None:
        """Called when a server replies to a vote request."""

    def on_append_reply(self, append: Append, reply: Message) -> None:
        """Called when a server replies to an append or a snapshot."""

    def on_apply(self, server: str, message: ApplyMsg) -> None:
        """Called when a server puts a message into `apply_ch`."""

    def on_host(self, server: str, event: Booted | Stopped | Saving | Saved) -> None:
        """Called when a server starts, stops or saves."""

    def on_change(self, server: str, at: int) -> None:
        """Called by `RaftTrace.take` when a server's role, term, indices or log may have changed, at `at` ns."""


class RaftTrace:
    """Tracks the state of one Raft group. Servers are named by their number within the group, as in Raft's messages.

    Args:
        size: the number of servers. Without it, the trace cannot recognize a majority.
        prefix: the prefix of the servers' host names, such as "2." in group 2.
        warn: called with a warning if the messages are not the paper's, so that the logs cannot be tracked.
    """

    def __init__(self, size: int = sys.maxsize, prefix: str = "", warn: Callable[[str], None] = lambda _: None) -> None:
        self._size, self._prefix, self._warn = size, prefix, warn
        self._journal: Journal | None = None
        self.leaders: dict[int, Message] = {}
        """term -> the first append or snapshot of that term. Its source is the leader."""
        self.servers: dict[str, ServerTrace] = defaultdict(ServerTrace)
        self.logs = KnownLogs(size, self.servers)
        self.granted: dict[tuple[str, int], set[str]] = defaultdict(set)
        """(candidate, term) -> the servers that have sent it their votes."""
        self.won: dict[tuple[str, int], set[str]] = defaultdict(set)
        """(candidate, term) -> the servers whose votes have reached it."""
        self.candidacies: dict[str, Vote] = {}
        """Each server's latest vote request that has the paper's fields, not counting pre-votes."""
        self.own_messages = OwnMessages()
        self._added_fields = AddedFields()
        self.has_true_clocks = True
        """False once a server's timers may have fired early."""
        self._knows_logs = size > 1
        self._open: dict[int, Vote | Append] = {}
        """Message number -> request, until its sender has a reply."""
        self._in_flight: dict[int, tuple[Message, int, Vote | Append | None, bool]] = {}
        """Message number -> (the message, its term, the request that it answers, whether the answer is yes)."""
        self._calls: dict[int, Controlled] = {}
        """The test's calls of `get_state` and `start` that have not returned."""
        self._handlers: dict[type, Callable[[Any], None]] = {
            Sent: self._sent,
            Delivered: self._delivered,
            Dropped: self._dropped,
            Applied: self._applied,
            Faulted: self._faulted,
            **dict.fromkeys((Booted, Stopped, Saving, Saved), self._of_host),
        }
        self.listen(())

    def follow(self, journal: Journal) -> None:
        """Tracks a live journal for the judge, which needs neither whole logs nor the test's calls."""
        self._journal = journal
        for kind, handler in self._handlers.items():
            journal.subscribe(handler, [kind])

    def take(self, event: Any, host: str) -> None:
        """Tracks the next event of a stored journal, which happens on `host`."""
        server = host.removeprefix(self._prefix)
        self.logs.whole[server].take(event, self.servers[server].applied_index)
        if type(event) in self._handlers:
            self._handlers[type(event)](event)
        elif type(event) is Controlled and event.name in ("get_state", "start"):
            self._calls[event.control] = event
        elif type(event) is Returned and event.control in self._calls:
            self._returned(server, self._calls.pop(event.control), value_of(event.payload))
        for listen in self._hooks["on_change"]:
            listen(server, event.at)

    @property
    def newest_term(self) -> int:
        """The highest term that any server has sent or received."""
        return max((server.highest_term for server in self.servers.values()), default=0)

    def leader_of(self, term: int) -> str | None:
        """The first server that has sent a message as the leader of `term`, if any has."""
        return self.leaders[term].source if term in self.leaders else None

    def has_begun_its_term(self, vote: Vote) -> bool:
        """Whether the sender of `vote` has surely started this term's election itself.

        That is sure only if no other server has sent it the term. Otherwise the request may come from a delayed thread
        of an earlier election, which has read the server's current term.
        """
        return self.servers[vote.message.source].told_term < vote.term

    def is_for_known_leader(self, vote: Vote) -> bool:
        """Whether the candidate already leads the term of `vote`, and the voter knows. Such a vote changes nothing."""
        request = vote.message
        return self.leader_of(vote.term) == request.source and self.servers[request.target].leaders_term >= vote.term

    def deciding_own_vote(self, append: Append) -> Vote | None:
        """Returns the leader's vote request, if `append` is its first as leader and it needed its own vote to win."""
        server, term = append.message.source, append.term
        if self.leaders[term] is not append.message:
            return None
        vote = self.candidacies.get(server)
        if vote is None or vote.term != term or len(self.won[server, term]) > self._size // 2:
            return None
        return vote

    def listen(self, listeners: Sequence[TraceListener]) -> None:
        """Replaces the listeners. From now on, `listeners` are notified of each event in the given order."""
        self._listeners = [listener for listener in listeners if self._knows_logs or not listener.reads_logs]
        self._hooks: dict[str, list[Callable[..., None]]] = {
            name: [
                getattr(listener, name) for listener in self._listeners if getattr(type(listener), name) is not ignoring
            ]
            for name, ignoring in vars(TraceListener).items()
            if name.startswith("on_")
        }

    def _sent(self, event: Sent) -> None:
        if not event.method.startswith("Raft.") or not event.source.startswith(self._prefix):
            return
        source, target = event.source.removeprefix(self._prefix), event.target.removeprefix(self._prefix)
        body = message_body(event.payload)
        message = Message(event.message, event.reply_to, source, target, event.method, event.at, 0, body)
        message.order = 0 if self._journal is None else len(self._journal)
        exchange = None if event.reply_to else exchange_of(message)
        term = term_of(message) if exchange is None else exchange.term
        if _is_own(message, exchange):
            self.own_messages.record(message, term if term >= 0 else self.newest_term)
            wanted, sender = pre_vote_term(message), self.servers.get(source)
            if wanted and sender is not None and wanted > sender.sent_term:
                sender.record_term(sender.sent_term, "F")
        if term < 0:
            return
        server, request = self.servers[source], self._open.get(event.reply_to)
        message.sender_term = senders_term(message, term, exchange or request)
        server.incarnation = event.incarnation
        if term > server.highest_term:
            server.highest_term = term
        self._in_flight[event.message] = message, term, None, False
        if event.method in METHODS:
            for listen in self._hooks["on_message"]:
                listen(message, term)
        if exchange is not None:
            self._open[event.message] = exchange
            self._request_sent(exchange, server)
        elif request is not None:
            self._reply_sent(request, message, term)
        else:
            server.record_term(message.sender_term)

    def _request_sent(self, exchange: Vote | Append, sender: ServerTrace) -> None:
        if isinstance(exchange, Vote):
            if not exchange.is_pre_vote:
                sender.record_term(exchange.term, "C")
                self.logs.offered(exchange)
                if exchange.is_whole:
                    self.candidacies[exchange.message.source] = exchange
            for listen in self._hooks["on_vote"]:
                listen(exchange)
            return
        message = exchange.message
        self.leaders.setdefault(exchange.term, message)
        sender.record_term(exchange.term, "L", is_saved=True)
        if exchange.commit > sender.commit_index:
            sender.commit_index = exchange.commit
        sender.led = Led(exchange.term, message.sent)
        sender.promised_term = max(sender.promised_term, exchange.term)
        if self._knows_logs and not self.logs.sent(exchange):
            self._knows_logs = False
            self.listen(self._listeners)
            self._warn(
                f"{message.method} lacks the handout's fields, so the rules of logs and commitment were not checked"
            )
        for listen in self._hooks["on_append"]:
            listen(exchange)

    def _reply_sent(self, exchange: Vote | Append, reply: Message, term: int) -> None:
        exchange.answered_by(reply)
        if isinstance(exchange, Append) and exchange.accepted:
            exchange.reservations = self._added_fields.reservations(exchange)
        server, arrivals = self.servers[reply.source], exchange.message.arrivals
        role = "F" if isinstance(exchange, Append) and exchange.accepted and term == exchange.term else ""
        server.record_term(reply.sender_term, role, asked_at=arrivals[0] if arrivals else -1, is_saved=True)
        if exchange.term > server.promised_term and self._is_promise(exchange):
            server.promised_term = exchange.term
        if isinstance(exchange, Vote):
            self._in_flight[reply.number] = reply, term, exchange, exchange.granted
            for listen in self._hooks["on_vote_reply"]:
                listen(exchange, reply)
            if exchange.granted and not exchange.is_pre_vote:
                self.granted[reply.target, exchange.term].add(reply.source)
        else:
            self._in_flight[reply.number] = reply, term, exchange, exchange.accepted
            self.logs.unanswered.pop(reply.reply_to, None)
            for listen in self._hooks["on_append_reply"]:
                listen(exchange, reply)
            if self._knows_logs:
                self.logs.answered(exchange, reply.source)

    def _is_promise(self, exchange: Vote | Append) -> bool:
        if isinstance(exchange, Append):
            is_heartbeat = not exchange.entries and not exchange.is_snapshot
            is_taken = exchange.accepted and not is_heartbeat and not exchange.reservations
            return is_taken and exchange.last_term == exchange.term
        return (
            exchange.granted
            and exchange.is_whole
            and not exchange.is_pre_vote
            and not self.is_for_known_leader(exchange)
        )

    def _delivered(self, event: Delivered) -> None:
        flight = self._in_flight.pop(event.message, None)
        if flight is not None:
            message, term, answered, is_yes = flight
            server = self.servers[message.target]
            if term > server.highest_term:
                server.highest_term = term
            server.record_arrival(message.sender_term, event.at)
            if not message.reply_to and has_cargo(message.method, message.body):
                self.logs.cargo_arrived(message, term)
            if answered is not None:
                message.arrivals.append(event.at)
                self._reply_arrived(answered, is_yes)
                return
        exchange = self._open.get(event.message)
        if exchange is None:
            return
        exchange.message.arrivals.append(event.at)
        if isinstance(exchange, Vote):
            return
        server = self.servers[exchange.message.target]
        if exchange.term > server.leaders_term:
            server.leaders_term = exchange.term
        if self._knows_logs:
            self.logs.arrived(exchange)

    def _reply_arrived(self, exchange: Vote | Append, is_yes: bool) -> None:
        request = exchange.message
        if isinstance(exchange, Vote):
            if is_yes and not exchange.is_pre_vote:
                self.won[request.source, exchange.term].add(request.target)
        elif exchange.entries and not is_yes and len(request.arrivals) == 1:
            return  # a duplicate of the request may still arrive, and the server may accept it
        self._open.pop(request.number, None)
        self.logs.promised.pop(request.number, None)

    def _dropped(self, event: Dropped) -> None:
        if self._in_flight.pop(event.message, None) is not None:
            self._open.pop(event.message, None)

    def _applied(self, event: Applied) -> None:
        if event.host.startswith(self._prefix):
            server, message = event.host.removeprefix(self._prefix), apply_msg(event.payload)
            for listen in self._hooks["on_apply"]:
                listen(server, message)
            state, index = self.servers[server], message.index or 0
            if index > state.applied_index:
                state.applied_index = index
            if state.applied_index > state.commit_index:
                state.commit_index = state.applied_index

    def _returned(self, name: str, call: Controlled, result: Any) -> None:
        server = self.servers[name]
        match call.name, result:
            case "start", (int(index), int(term), True) if term >= server.sent_term:
                server.record_term(term, "L", asked_at=call.at)
                self.logs.whole[name].appends(index, term, call.at)
            case "get_state", (int(term), True):
                server.record_term(term, "L", asked_at=call.at)
            case ("get_state", (int(term), False)) | ("start", (_, int(term), False)) if term > 0:
                has_led = self.leader_of(term) == name and self.leaders[term].sent < call.at
                server.record_term(term, "F" if has_led else "", asked_at=call.at)

    def _of_host(self, event: Booted | Stopped | Saving | Saved) -> None:
        if event.host.startswith(self._prefix):
            server = event.host.removeprefix(self._prefix)
            if type(event) is Booted:
                self.servers[server].boots(event.at, event.raft_state_size > 0)
            elif type(event) is Stopped:
                self.servers[server].is_up = False
            else:
                self.servers[server].has_saved_since = True
            for listen in self._hooks["on_host"]:
                listen(server, event)

    def _faulted(self, event: Faulted) -> None:
        if event.kind == "resume" and event.detail.startswith(self._prefix):
            self.servers[event.detail.removeprefix(self._prefix)].resumes(event.at)
        elif event.kind == "pause" and event.detail.startswith(self._prefix):
            self.servers[event.detail.removeprefix(self._prefix)].pauses()
        self.has_true_clocks &= event.kind not in ("hurry", "clock")


def _is_own(message: Message, exchange: Vote | Append | None) -> bool:
    """Whether `message` is a pre-vote, or belongs to an RPC that is not in the paper. `exchange` is its parsed form."""
    if message.reply_to:
        return message.method not in METHODS
    return exchange is None or exchange.is_pre_vote
