"""Infers what is Raft's in a timeline: the role, term, log and commit index of each server.

They follow from the messages of the service `Raft` (Fig. 2), without help from the code under test. In a run without
such messages, a server is only up or down.
"""

from __future__ import annotations

from typing import Any

from labrpc.codec import Record
from labrpc.host_names import group_of
from labrpc.journal import Applied, Booted, Sent, Stopped
from tester.trace.run_elements import Message, Progress, Reading, RoleSpan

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
        if isinstance(message.body, Record):
            self._saw_term(at, message.target, message.body.fields.get("term"))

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
        """A message of Raft is sent."""
        if not isinstance(body, Record):
            return
        fields = body.fields
        server = self._saw_term(event.at, event.source, fields.get("term"))
        if server is None:
            return
        if event.reply_to:
            self._replied(event, server, fields)
        elif fields["term"] == server.term:
            if event.method == "Raft.request_vote":
                if server.role == "L" or server.followed == server.term:
                    return  # a late request of an election that is over
                self._turn(event.at, event.source, server, "C", server.term)
                self._has_log(event.at, event.source, server, fields.get("last_log_index"), fields.get("last_log_term"))
            elif event.method in ("Raft.append_entries", "Raft.install_snapshot"):
                self._turn(event.at, event.source, server, "L", server.term)
                self._led(event, server, fields)

    def _led(self, event: Sent, server: _Server, fields: dict[str, Any]) -> None:
        index, term = _end_of(fields)
        if index >= server.last_index:
            self._has_log(event.at, event.source, server, index, term)
        self._committed(event.at, event.source, server, fields.get("leader_commit"))

    def _replied(self, event: Sent, server: _Server, fields: dict[str, Any]) -> None:
        request = self._reading.messages.get(event.reply_to)
        if request is None or not isinstance(request.body, Record):
            return
        asked = request.body.fields
        if event.method == "Raft.append_entries" and fields.get("success") is True:
            server.followed = fields["term"]
            if server.role == "C" and fields.get("term") == server.term:
                self._turn(event.at, event.source, server, "F", server.term)
            index, term = _end_of(asked)
            entries = asked.get("entries")
            if entries or index > server.last_index:
                self._has_log(event.at, event.source, server, index, term)
            commit = asked.get("leader_commit")
            if type(commit) is int:
                self._committed(event.at, event.source, server, min(commit, index))

    def _has_log(self, at: int, name: str, server: _Server, index: Any, term: Any) -> None:
        if type(index) is int and (index, term) != (server.last_index, server.last_term):
            server.last_index, server.last_term = index, term if type(term) is int else 0
            self._progress(at, name, server)

    def _committed(self, at: int, name: str, server: _Server, index: Any) -> None:
        if type(index) is int and index > server.commit_index:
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

    def _saw_term(self, at: int, name: str, term: Any) -> _Server | None:
        """Server `name` has sent or received a message of `term`. If the term is higher than its own, it follows."""
        server = self._servers.get(name)
        if server is None or server.role == "-" or type(term) is not int:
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


def _end_of(fields: dict[str, Any]) -> tuple[int, int]:
    """(index, term) of the last entry in the receiver's log after it has accepted this append or snapshot."""
    if "last_included_index" in fields:
        return _int(fields.get("last_included_index")), _int(fields.get("last_included_term"))
    entries = fields.get("entries")
    if not isinstance(entries, list | tuple):
        entries = ()
    index = _int(fields.get("prev_log_index")) + len(entries)
    last = entries[-1] if entries else None
    return index, _int(last.fields.get("term") if isinstance(last, Record) else fields.get("prev_log_term"))


def _int(value: Any) -> int:
    return value if type(value) is int else 0
