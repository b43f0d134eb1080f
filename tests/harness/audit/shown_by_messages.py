"""A plain model of what a journal has shown of each Raft server. It shares only the decoding with the trace."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any

from labrpc.wire.codec import Record
from labrpc.wire.journal import Applied, Booted, Controlled, Delivered, Returned, Saving, Sent
from tester.judge.trace.payload_decoding import apply_msg, message_body, value_of

OF_LEADERS = "Raft.append_entries", "Raft.install_snapshot"
VOTE = "Raft.request_vote"


def fields_of(message: Sent) -> dict[str, Any]:
    body = message_body(message.payload)
    return body.fields if isinstance(body, Record) else {}


def last_index_of(request: dict[str, Any]) -> int:
    """Returns the index at which an append or a snapshot ends."""
    return request.get("last_included_index", request.get("prev_log_index", 0) + len(request.get("entries") or ()))


def commit_of(request: dict[str, Any]) -> int:
    return request.get("last_included_index", request.get("leader_commit", 0))


def is_accepted(request: dict[str, Any], reply: dict[str, Any]) -> bool:
    return reply.get("success", reply.get("term") == request.get("term")) is True


@dataclass
class Shown:
    """What one incarnation has shown. `roles` has the (role, term) in which it has acted."""

    number: int = 0
    booted_at: int = 0
    roles: set[tuple[str, int]] = field(default_factory=set)
    told_terms: set[int] = field(default_factory=set)
    announced: int = 0
    told_commit: int = 0
    applied: int = 0


class ShownByMessages:
    """Takes the events of a journal in order. Only `now` begins anew with each incarnation."""

    def __init__(self) -> None:
        self.now: dict[str, Shown] = defaultdict(Shown)
        self.terms: dict[str, set[int]] = defaultdict(lambda: {0})
        """server -> the terms that it has sent, returned or received."""
        self.promised: dict[str, set[int]] = defaultdict(set)
        """server -> the terms in which it has voted or sent as the leader."""
        self.log_end: dict[str, int] = defaultdict(int)
        """server -> the highest index that it has sent, acknowledged, offered or returned from `start`."""
        self.ever_applied: dict[str, int] = defaultdict(int)
        """server -> the highest index that any of its incarnations has applied."""
        self.may_compact: dict[str, int] = defaultdict(int)
        """server -> the highest index that a snapshot may cover, of those that it has saved, sent or accepted."""
        self.entries: set[tuple[int, int]] = set()
        """The (index, term) that any server has shown."""
        self.messages: dict[int, tuple[Sent, dict[str, Any]]] = {}
        self._calls: dict[int, str] = {}

    def take(self, event: Any) -> None:
        match event:
            case Booted():
                self.now[event.host] = Shown(self.now[event.host].number + 1, event.at)
            case Sent() if event.method.startswith("Raft."):
                self.messages[event.message] = event, fields_of(event)
                self._sent(*self.messages[event.message])
            case Delivered() if event.message in self.messages:
                message, fields = self.messages[event.message]
                self.terms[message.target].add(fields.get("term", 0))
                self.now[message.target].told_terms.add(fields.get("term", 0))
            case Applied():
                own = self.now[event.host]
                own.applied = max(own.applied, apply_msg(event.payload).index or 0)
                self.ever_applied[event.host] = max(self.ever_applied[event.host], own.applied)
            case Saving() if event.snapshot_size > 0:
                self.may_compact[event.host] = max(self.may_compact[event.host], self.now[event.host].applied)
            case Controlled():
                self._calls[event.control] = event.name
            case Returned():
                self._returned(event.host, self._calls.pop(event.control, ""), value_of(event.payload))

    def _sent(self, message: Sent, fields: dict[str, Any]) -> None:
        host, own, term = message.source, self.now[message.source], fields.get("term", 0)
        self.terms[host].add(term)
        if message.reply_to:
            request = self.messages[message.reply_to][1]
            if message.method == VOTE and fields.get("vote_granted") and not request.get("pre_vote"):
                self.promised[host].add(term)
            if message.method in OF_LEADERS and is_accepted(request, fields):
                own.told_commit = max(own.told_commit, min(commit_of(request), last_index_of(request)))
                self._has(host, request)
        elif message.method in OF_LEADERS:
            own.roles.add(("L", term))
            self.promised[host].add(term)
            own.announced = max(own.announced, commit_of(fields))
            self._has(host, fields)
            previous = last_index_of(fields) - len(entries := fields.get("entries") or ())
            self.entries.add((previous, fields.get("last_included_term", fields.get("prev_log_term"))))
            self.entries.update(enumerate((entry.fields["term"] for entry in entries), previous + 1))
        elif message.method == VOTE and not fields.get("pre_vote"):
            own.roles.add(("C", term))
            self._has_entry(host, fields.get("last_log_index", 0), fields.get("last_log_term", 0))

    def _returned(self, host: str, name: str, result: Any) -> None:
        match name, result:
            case ("start", (_, int(term), leads)) | ("get_state", (int(term), leads)):
                self.terms[host].add(term)
                if leads:
                    self.now[host].roles.add(("L", term))
                if leads and name == "start":
                    self._has_entry(host, result[0], term)

    def _has(self, host: str, request: dict[str, Any]) -> None:
        self.log_end[host] = max(self.log_end[host], last_index_of(request))
        self.may_compact[host] = max(self.may_compact[host], request.get("last_included_index", 0))

    def _has_entry(self, host: str, index: int, term: int) -> None:
        self.log_end[host] = max(self.log_end[host], index)
        self.entries.add((index, term))
