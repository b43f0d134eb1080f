"""Checks what servers answer: never in an older term than they were asked in, and a vote that was given stays given.

request of term 5 --> an answer of term 4?      asks the disk whether the server is still in term 4
vote, answer lost --> the same request again --> refused?

The second rule has a known false positive; see `AnswerRules._may_have_left_term`.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from labrpc.codec import Record
from labrpc.coordinator import Coordinator
from labrpc.errors import InvariantViolation
from labrpc.journal import Delivered, Dropped, Faulted, Sent
from tester.judge.durability import DurabilityProbe
from tester.trace.payload_decoding import message_body

__all__ = ["AnswerRules"]

_VOTE = "Raft.request_vote"
_KINDS = {_VOTE: "a vote request", "Raft.append_entries": "an append", "Raft.install_snapshot": "a snapshot"}
_VOTE_FIELDS = {"term", "candidate_id", "last_log_index", "last_log_term"}

_LEASE_NS = 1_000_000_000
"""A server may ignore candidates, and their terms, for an election timeout after it has heard from a leader (§6)."""


class _Vote(NamedTuple):
    incarnation: int
    offered: tuple[Any, Any]
    """The last entry of the candidate's log, as (term, index)."""


class AnswerRules:
    """Listens to a journal.

    Args:
        coordinator: of the run, which a violation ends.
        probe: tells which term a server has saved.
    """

    def __init__(self, coordinator: Coordinator, probe: DurabilityProbe) -> None:
        self._coordinator = coordinator
        self._probe = probe
        self._requests: dict[int, tuple[Record, str]] = {}
        """Message number of a request -> (the request, its target)."""
        self._leased: set[int] = set()
        """Message numbers of the vote requests that arrived while their target was allowed to ignore candidates."""
        self._replies: dict[int, int] = {}
        """Message number of a reply in flight -> that of its request."""
        self._led: dict[str, int] = {}
        """server -> when a leader's message last reached it, or when it last sent one itself. After a pause it may find
        one that has waited."""
        self._leaders_term: dict[str, int] = {}
        """server -> the highest term of the leaders' messages that have reached it. They may have changed its log."""
        self._votes: dict[tuple[str, str, int], _Vote] = {}
        """(voter, candidate, term) -> the vote that it gave."""
        self._in_flight: dict[int, tuple[str, int]] = {}
        """Message number of a message in flight -> (target, term)."""
        self._heard: dict[str, int] = {}
        """server -> the highest term of the messages that it has sent, or that have reached it."""

    observes = Sent, Delivered, Faulted, Dropped

    def observe(self, event: Any) -> None:
        """Checks one event of the journal. A violation is raised in the test, by the coordinator."""
        kind = type(event)
        if kind is Sent:
            body = message_body(event.payload) if event.method.startswith("Raft.") else None
            if body is None or type(body.fields.get("term")) is not int:
                return
            self._in_flight[event.message] = event.target, body.term
            self._hears(event.source, body.term)
            if event.method not in _KINDS:
                return
            if event.reply_to:
                self._replies[event.message] = event.reply_to
                request = self._requests.get(event.reply_to)
                if request is not None:
                    self._on_reply(event, body, request[0])
                return
            if event.method != _VOTE:
                self._led[event.source] = event.at
            elif any(body.fields[name] for name in body.fields.keys() - _VOTE_FIELDS):
                return
            self._requests[event.message] = body, event.target
        elif kind is Delivered:
            if event.message in self._in_flight:
                self._hears(*self._in_flight.pop(event.message))
            self._forget(self._replies.pop(event.message, 0))
            body, target = self._requests.get(event.message, (None, ""))
            if body is not None and "candidate_id" not in body.fields:
                self._led[target] = event.at
                self._leaders_term[target] = max(body.term, self._leaders_term.get(target, 0))
            elif body is not None and self._has_lease(target, event.at):
                self._leased.add(event.message)
        elif kind is Faulted and event.kind == "resume":
            self._led[event.detail] = event.at
        elif kind is Dropped:
            self._forget(event.message)
            self._replies.pop(event.message, None)
            self._in_flight.pop(event.message, None)

    def _hears(self, server: str, term: int) -> None:
        self._heard[server] = max(term, self._heard.get(server, 0))

    def _forget(self, request: int) -> None:
        self._requests.pop(request, None)
        self._leased.discard(request)

    def _has_lease(self, server: str, at: int) -> bool:
        return at - self._led.get(server, -_LEASE_NS) < _LEASE_NS

    def _on_reply(self, event: Sent, reply: Record, request: Record) -> None:
        server = event.source
        if reply.term < request.term:
            self._check_term(event, reply, request)
        elif reply.term == request.term and event.method == _VOTE:
            key = server, event.target, request.term
            offered = request.fields.get("last_log_term"), request.fields.get("last_log_index")
            given = self._votes.get(key)
            if reply.fields.get("vote_granted") is True:
                self._votes[key] = _Vote(event.incarnation, offered)
            elif (
                given is not None
                and given == (event.incarnation, offered)
                and self._leaders_term.get(server, 0) < request.term
                and not self._may_have_left_term(server, request)
            ):
                self._violation(
                    f"server {server} refused server {event.target} the vote that it had given it in term "
                    f"{request.term}; the first answer may be lost (Fig. 2, RequestVote receiver 2: votedFor is null "
                    "or candidateId)"
                )

    def _may_have_left_term(self, server: str, request: Record) -> bool:
        """Whether `server` may be in a newer term than `request`, although its answer says the request's term.

        A server with several locks may enter a newer term after it has read its term and before it votes. It then
        rightly refuses, and its reply may still carry the old term.

        Known limit: the judge sees a term only in a message or on a disk. Suppose that such a server gets a vote
        request again, and its own timer starts a newer term while it handles the request. If it refuses in the old term
        before it has sent or saved the new one, the judge wrongly reports a vote that was taken back.
        """
        term: int = request.term
        return self._heard.get(server, 0) > term or (self._probe.saved_term(int(server), _VOTE, request) or 0) > term

    def _check_term(self, event: Sent, reply: Record, request: Record) -> None:
        """A reply may carry an older term than the server's own, which is harmless. So this checks the saved term."""
        server = event.source
        # It decided at some time between the request's arrival and now: the answer may have waited for the disk.
        if event.method == _VOTE and (event.reply_to in self._leased or self._has_lease(server, event.at)):
            return
        saved = self._probe.saved_term(int(server), event.method, request)
        if saved is not None and saved < request.term:
            self._violation(
                f"server {server} answered {_KINDS[event.method]} of term {request.term} with term {reply.term}, and "
                f"is still in term {saved} (Fig. 2, All Servers: a server must enter a newer term that it hears of)"
            )

    def _violation(self, text: str) -> None:
        self._coordinator.fail(InvariantViolation(f"{text} at {self._coordinator.now / 1e9:.3f} s"))
