"""Infers what is Raft's in a timeline: the role, term, log and commit index of each server.

They follow from the messages of the service `Raft` (Fig. 2), without help from the code under test. In a run without
such messages, a server is only up or down.
"""

from __future__ import annotations

from typing import Any

from labrpc.base.host_names import group_of
from labrpc.wire.journal import Applied, Booted, Saving, Sent, Stopped
from tester.judge.trace.raft_exchanges import Append, Vote, exchange_of, term_of
from tester.judge.trace.raft_logs import RaftLogs
from tester.judge.trace.run_elements import Message, Progress, Reading, RoleSpan

__all__ = ["RaftRoles"]


class _Server:
    """One server's state at the event that is being read."""

    __slots__ = (
        "applied_index",
        "commit_index",
        "followed",
        "last_index",
        "last_term",
        "order",
        "role",
        "since",
        "term",
    )

    def __init__(self, at: int, order: int, before: _Server | None = None) -> None:
        """A server that has just started. From the incarnation `before` it keeps what was persistent."""
        self.role, self.since, self.order = "F", at, order
        self.term: int = before.term if before else 0
        self.last_index: int = before.last_index if before else 0
        self.last_term: int = before.last_term if before else 0
        self.commit_index = self.applied_index = 0
        self.followed = 0
        """The last term in which it accepted a leader's entries."""


class RaftRoles:
    """Adds roles and progress to a reading, while its journal is read."""

    def __init__(self, reading: Reading) -> None:
        self._reading = reading
        self._servers: dict[str, _Server] = {}
        self.logs = RaftLogs(reading)

    def saving(self, event: Saving) -> None:
        if (server := self._servers.get(event.host)) is not None:
            self.logs.saves_snapshot(event.at, event.host, event.snapshot_size, server.applied_index)

    def booted(self, event: Booted) -> None:
        old = self._servers.get(event.host)
        if old is not None:
            self._end_span(event.host, old, event.at)
        self._servers[event.host] = server = _Server(event.at, self._reading.events, old)
        self._progress(event.at, event.host, server)

    def stopped(self, event: Stopped) -> None:
        server = self._servers.setdefault(event.host, _Server(event.at, self._reading.events))
        self._turn(event.at, event.host, server, "-", server.term)

    def applied(self, event: Applied, index: Any) -> None:
        server = self._servers.get(event.host)
        if server is not None and type(index) is int and index > server.applied_index:
            server.applied_index = index
            server.commit_index = max(server.commit_index, index)
            server.last_index = max(server.last_index, index)
            self._progress(event.at, event.host, server)

    def delivered(self, at: int, message: Message) -> None:
        """`message` of Raft arrives. It is not yet among its `arrivals`."""
        if not message.arrivals and message.target in self._servers:
            message.receiver_term = self._servers[message.target].term
        self._saw_term(at, message.target, term_of(message))

    def finish(self) -> list[str]:
        """Ends the last role of each server, and returns the servers."""
        reading = self._reading
        for name, server in self._servers.items():
            self._end_span(name, server, reading.end, is_last=True)
        has_groups = any(map(group_of, self._servers))
        for span in reading.roles:
            if span.role != "-" and (not reading.has_raft or (has_groups and not group_of(span.lane))):
                span.role = ""
        without_log = {span.lane for span in reading.roles if not span.role}
        without_log -= {each.lane for each in reading.progress if each.last_index}
        reading.progress = [each for each in reading.progress if each.lane not in without_log]
        return list(self._servers)

    def sent(self, event: Sent, body: Any) -> None:
        """A message of Raft is sent. The reading has it already."""
        messages, at, name = self._reading.messages, event.at, event.source
        message = messages[event.message]
        term = term_of(message)
        server = self._saw_term(at, name, term)
        if server is None:
            return
        exchange = exchange_of(messages.get(event.reply_to), message) if event.reply_to else exchange_of(message)
        if event.reply_to:
            if isinstance(exchange, Append) and exchange.accepted and exchange.term == server.term:
                self.logs.has(at, name, exchange)
            if isinstance(exchange, Append) and exchange.accepted and not exchange.is_snapshot:
                server.followed = term
                if server.role == "C" and term == server.term:
                    self._turn(at, name, server, "F", term)
                if exchange.entries or exchange.last > server.last_index:
                    self._has_log(at, name, server, exchange.last, exchange.last_term)
                self._committed(at, name, server, min(exchange.commit, exchange.last))
        elif isinstance(exchange, Append) and term == server.term:
            self._turn(at, name, server, "L", term)
            self.logs.has(at, name, exchange)
            if exchange.last >= server.last_index:
                self._has_log(at, name, server, exchange.last, exchange.last_term)
            self._committed(at, name, server, 0 if exchange.is_snapshot else exchange.commit)
        # A request for a vote may be a late one, of an election that is over.
        elif isinstance(exchange, Vote) and server.followed != term == server.term and server.role != "L":
            self._turn(at, name, server, "C", term)
            if exchange.offers_log:
                self.logs.offers(at, name, exchange)
                self._has_log(at, name, server, exchange.last_index, exchange.last_term)

    def _has_log(self, at: int, name: str, server: _Server, index: int, term: int) -> None:
        if (index, term) != (server.last_index, server.last_term):
            server.last_index, server.last_term = index, term
            self._progress(at, name, server)

    def _committed(self, at: int, name: str, server: _Server, index: int) -> None:
        if index > server.commit_index:
            server.commit_index = index
            self._progress(at, name, server)

    # -------------------------------------------------------------- roles and terms

    def _turn(self, at: int, name: str, server: _Server, role: str, term: int) -> None:
        if (role, term) != (server.role, server.term):
            self._end_span(name, server, at)
            server.role, server.term, server.since, server.order = role, term, at, self._reading.events

    def _end_span(self, name: str, server: _Server, at: int, *, is_last: bool = False) -> None:
        if at > server.since or is_last:
            self._reading.roles.append(RoleSpan(name, server.since, at, server.role, server.term, server.order))

    def _saw_term(self, at: int, name: str, term: int) -> _Server | None:
        """Server `name` has sent or received a message of `term`. If the term is higher than its own, it follows."""
        server = self._servers.get(name)
        if server is None or server.role == "-" or term < 0:
            return None
        if term > server.term:
            self._turn(at, name, server, "F", term)
        return server

    def _progress(self, at: int, name: str, server: _Server) -> None:
        self._reading.progress.append(
            Progress(
                at,
                name,
                server.last_index,
                server.last_term,
                server.commit_index,
                server.applied_index,
                self._reading.events,
            )
        )
