"""Follows one Raft while it runs: pairs requests with replies, and knows what each server has heard and promised.

    journal --RaftTrace--> Vote, Append, Snapshot, ApplyMsg --> each Listener
                 |
                 +--> servers, votes, logs: what the messages so far show

A listener sees a request when the trace has taken note of it. It sees a reply, or what a server applies, before the
trace takes note of what that says about logs and votes: so it can hold it against what the server had promised.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from labrpc.wire.journal import Applied, Booted, Delivered, Dropped, Faulted, Journal, Saved, Saving, Sent, Stopped
from tester.judge.trace.known_logs import KnownLogs
from tester.judge.trace.payload_decoding import ApplyMsg, apply_msg, message_body
from tester.judge.trace.raft_exchanges import METHODS, Append, Vote, exchange_of, term_of
from tester.judge.trace.run_elements import Message

__all__ = ["Listener", "RaftTrace", "ServerTrace"]


class Listener:
    """What a trace tells. A subclass overrides what it needs."""

    reads_logs = False
    """Whether it needs `RaftTrace.logs`. If so, it hears nothing after an append that is not as in the paper."""

    def on_message(self, message: Message, term: int) -> None:
        """One of the paper's messages is sent, also a reply whose caller has had another."""

    def on_vote(self, vote: Vote) -> None:
        """A candidate asks for a vote."""

    def on_append(self, append: Append) -> None:
        """A leader sends entries, a heartbeat or a snapshot."""

    def on_vote_arrival(self, vote: Vote) -> None:
        """A copy of a vote request arrives."""

    def on_vote_reply(self, vote: Vote, reply: Message) -> None:
        """A voter answers."""

    def on_append_reply(self, append: Append, reply: Message) -> None:
        """A follower answers."""

    def on_apply(self, server: str, message: ApplyMsg) -> None:
        """A server hands something to its service."""

    def on_host(self, server: str, event: Booted | Stopped | Saving | Saved) -> None:
        """A server starts, stops or saves."""


@dataclass(slots=True)
class ServerTrace:
    """What the messages show of one server. Times are in ns."""

    incarnation: int = 1
    """That of its latest message."""
    heard: int = 0
    """The highest term of the messages that it has sent, or that have reached it."""
    leaders_term: int = 0
    """The highest term of the appends and snapshots that have reached it. They may have cut its log."""
    led: tuple[int, int] = (0, 0)
    """(the last term that it led, when it last sent something as the leader)."""
    knew_a_leader_at: int | None = None
    """When it last got or sent a leader's message. After a pause it may find one that has waited."""
    booted_at: int = 0
    resumed_at: int = 0
    """When its last pause ended. Then it sends its pending messages, and finds its timer overdue."""


class RaftTrace:
    """Listens to `journal`. A server is known by its number within its group, as it is in Raft's messages.

    Args:
        size: the number of servers.
        prefix: what their hosts' names begin with, as "2." in group 2.
        warn: is told if the messages are not the paper's, so that nothing is known of the logs.
    """

    def __init__(self, journal: Journal, size: int, prefix: str, warn: Callable[[str], None]) -> None:
        self._journal, self._prefix, self._warn = journal, prefix, warn
        self.servers: dict[str, ServerTrace] = defaultdict(ServerTrace)
        self.logs = KnownLogs(size, self.servers)
        self.granted: dict[tuple[str, int], set[str]] = defaultdict(set)
        """(candidate, term) -> the servers that have sent it their votes."""
        self.won: dict[tuple[str, int], set[str]] = defaultdict(set)
        """The same, of the votes that it has received."""
        self.has_own_messages = False
        """Whether a server has sent a request that is not in the paper. It may carry a vote, or start an election."""
        self.has_true_clocks = True
        """False once a server's timers may have fired early."""
        self._knows_logs = size > 1
        self._open: dict[int, Vote | Append] = {}
        """Message number -> request, until its sender has a reply."""
        self._in_flight: dict[int, tuple[Message, int, Vote | Append | None, bool]] = {}
        """Message number -> (the message, its term, the request that it answers, whether it says yes)."""
        self.listen(())
        journal.subscribe(self._sent, [Sent])
        journal.subscribe(self._delivered, [Delivered])
        journal.subscribe(self._dropped, [Dropped])
        journal.subscribe(self._applied, [Applied])
        journal.subscribe(self._of_host, [Booted, Stopped, Saving, Saved])
        journal.subscribe(self._faulted, [Faulted])

    def listen(self, listeners: Sequence[Listener]) -> None:
        """From now on tells `listeners` of each event, in this order."""
        self._listeners = [each for each in listeners if self._knows_logs or not each.reads_logs]
        self._hooks: dict[str, list[Callable[..., None]]] = {
            name: [getattr(each, name) for each in self._listeners if getattr(type(each), name) is not ignoring]
            for name, ignoring in vars(Listener).items()
            if name.startswith("on_")
        }

    def _tell(self, hook: str, *args: Any) -> None:
        for listen in self._hooks[hook]:
            listen(*args)

    def _sent(self, event: Sent) -> None:
        if not event.method.startswith("Raft.") or not event.source.startswith(self._prefix):
            return
        source, target = event.source.removeprefix(self._prefix), event.target.removeprefix(self._prefix)
        body = message_body(event.payload)
        message = Message(event.message, event.reply_to, source, target, event.method, event.at, 0, body)
        message.order = len(self._journal)
        term, exchange = term_of(message), exchange_of(message)
        if exchange is None and not event.reply_to:
            self.has_own_messages = True
        if term < 0:
            return
        server = self.servers[source]
        server.incarnation = event.incarnation
        if term > server.heard:
            server.heard = term
        self._in_flight[event.message] = message, term, None, False
        if event.method in METHODS:
            self._tell("on_message", message, term)
        if exchange is not None:
            self._open[event.message] = exchange
            self._asked(exchange, server)
        elif event.reply_to in self._open:
            self._answered(self._open[event.reply_to], message, term)

    def _asked(self, exchange: Vote | Append, sender: ServerTrace) -> None:
        if isinstance(exchange, Vote):
            self._tell("on_vote", exchange)
            return
        message = exchange.message
        sender.led, sender.knew_a_leader_at = (exchange.term, message.sent), message.sent
        if self._knows_logs and not self.logs.sent(exchange):
            self._knows_logs = False
            self.listen(self._listeners)
            self._warn(
                f"{message.method} has other fields than the handout's, so nobody judged the rules of logs and "
                "commitment"
            )
        self._tell("on_append", exchange)

    def _answered(self, exchange: Vote | Append, reply: Message, term: int) -> None:
        exchange.answered_by(reply)
        if isinstance(exchange, Vote):
            self._in_flight[reply.number] = reply, term, exchange, exchange.granted
            self._tell("on_vote_reply", exchange, reply)
            if exchange.granted and not exchange.is_pre_vote:
                self.granted[reply.target, exchange.term].add(reply.source)
        else:
            self._in_flight[reply.number] = reply, term, exchange, exchange.accepted
            self.logs.unanswered.pop(reply.reply_to, None)
            self._tell("on_append_reply", exchange, reply)
            if self._knows_logs:
                self.logs.answered(exchange, reply.source)

    def _delivered(self, event: Delivered) -> None:
        flight = self._in_flight.pop(event.message, None)
        if flight is not None:
            message, term, answered, is_yes = flight
            server = self.servers[message.target]
            if term > server.heard:
                server.heard = term
            if answered is not None:
                message.arrivals.append(event.at)
                self._reply_arrived(answered, is_yes)
                return
        exchange = self._open.get(event.message)
        if exchange is None:
            return
        exchange.message.arrivals.append(event.at)
        if isinstance(exchange, Vote):
            self._tell("on_vote_arrival", exchange)
            return
        server = self.servers[exchange.message.target]
        server.leaders_term, server.knew_a_leader_at = max(exchange.term, server.leaders_term), event.at
        if self._knows_logs:
            self.logs.arrived(exchange)

    def _reply_arrived(self, exchange: Vote | Append, is_yes: bool) -> None:
        request = exchange.message
        if isinstance(exchange, Vote):
            if is_yes and not exchange.is_pre_vote:
                self.won[request.source, exchange.term].add(request.target)
        elif exchange.entries and not is_yes and len(request.arrivals) == 1:
            return  # a second copy may still come, and the server may take that one
        self._open.pop(request.number, None)
        self.logs.promised.pop(request.number, None)

    def _dropped(self, event: Dropped) -> None:
        if self._in_flight.pop(event.message, None) is not None:
            self._open.pop(event.message, None)

    def _applied(self, event: Applied) -> None:
        if event.host.startswith(self._prefix):
            server, message = event.host.removeprefix(self._prefix), apply_msg(event.payload)
            self._tell("on_apply", server, message)
            self.logs.may_compact(server, message.index or 0)

    def _of_host(self, event: Booted | Stopped | Saving | Saved) -> None:
        if event.host.startswith(self._prefix):
            server = event.host.removeprefix(self._prefix)
            if type(event) is Booted:
                self.servers[server].booted_at = event.at
            self._tell("on_host", server, event)

    def _faulted(self, event: Faulted) -> None:
        if event.kind == "resume" and event.detail.startswith(self._prefix):
            server = self.servers[event.detail.removeprefix(self._prefix)]
            server.resumed_at = server.knew_a_leader_at = event.at
        self.has_true_clocks &= event.kind not in ("hurry", "clock")
