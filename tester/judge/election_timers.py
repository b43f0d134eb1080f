"""Checks when servers start elections, and says which server should have started one.

    hears its leader, or gives its vote --> its election timer is reset --> it starts an election in a newer term

Each Raft chooses its own timeouts. So a server breaks the rule only if it starts an election right after its timer must
have been reset. A server that never starts one is named when a test finds no leader.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from msgspec import Struct

from labrpc.coordinator import Coordinator
from labrpc.errors import InvariantViolation
from labrpc.journal import Booted, Delivered, Dropped, Faulted, Saved, Saving, Sent
from tester.judge.send_delays import SendDelays
from tester.trace.payload_decoding import message_body

__all__ = ["ElectionTimers"]

_AT_ONCE_NS = 50_000_000
"""No election timeout is that short: heartbeats come more often, and only 30 a second are allowed."""

_TWICE_NS = 20_000_000
"""Less than an election timeout, even if the first of two candidacies is seen late because a thread was stalled."""

_OVERDUE_NS = 2_500_000_000
"""No election timeout is that long: the tests wait 5 s for a leader, and several elections may be needed."""

_VOTE = "Raft.request_vote"
_FROM_LEADERS = {"Raft.append_entries", "Raft.install_snapshot"}


class _Request(Struct, gc=False):
    term: int
    arrived: int
    """In ns; -1 while it is under way."""


class _Candidacy(Struct, gc=False):
    """An election for `term` that started between `earliest` and `seen`, the time of its first vote request."""

    term: int
    earliest: int
    seen: int
    asked: set[str]
    """The servers that it has asked. Only the first request to each dates the election; a retry is sent later."""


class _Restart(Struct, gc=False):
    """The earliest time at which a server's timer may have been reset."""

    incarnation: int
    at: int
    term: int
    why: str


class ElectionTimers:
    """Listens to a journal.

    Args:
        coordinator: of the run, which a violation ends.
    """

    def __init__(self, coordinator: Coordinator) -> None:
        self._coordinator = coordinator
        self._requests: dict[int, _Request] = {}
        """Message number of a request without an answer -> what is known of it."""
        self._restarts: dict[str, _Restart] = {}
        self._stood: dict[str, _Candidacy] = {}
        """server -> its latest candidacy."""
        self._delays = SendDelays(shortest_break_ns=_AT_ONCE_NS)
        self._voted: dict[str, int] = {}
        """server -> the last term in which it gave its vote. Repeating a vote, whose reply may have been lost, need
        not reset the timer."""
        self._led: dict[str, tuple[int, int]] = {}
        """server -> (the last term that it led, when it last sent something as leader)."""
        self._told: dict[tuple[str, str], int] = {}
        """(leader, server) -> the last term in which the leader has sent something to the server."""
        self._booted: dict[str, int] = {}
        self._resumed: dict[str, int] = {}
        """server -> when its last pause ended. Then it sends its pending messages, and finds its timer overdue."""
        self._outdated: dict[str, tuple[str, int]] = {}
        """server -> (the leader of an older term whose message it last refused, when)."""
        self._paper_only = True
        """False once servers have used messages of their own. One may ask a server to start an election at once."""

    observes = Sent, Delivered, Dropped, Booted, Faulted, Saving, Saved

    def observe(self, event: Any) -> None:
        """Checks one event of the journal. A violation is raised in the test, by the coordinator."""
        self._delays.observe(event)
        kind = type(event)
        if kind is Sent:
            if event.method == _VOTE or event.method in _FROM_LEADERS:
                body = message_body(event.payload)
                if body is not None and type(body.fields.get("term")) is int:
                    (self._on_reply if event.reply_to else self._on_request)(event, body.term, body.fields)
            elif event.method.startswith("Raft."):
                self._paper_only = False
        elif kind is Delivered:
            request = self._requests.get(event.message)
            if request is not None and request.arrived < 0:
                request.arrived = event.at
        elif kind is Dropped:
            self._requests.pop(event.message, None)
        elif kind is Booted:
            self._booted[event.host] = event.at
        elif kind is Faulted and event.kind == "resume":
            self._resumed[event.detail] = event.at

    def _on_request(self, event: Sent, term: int, fields: dict[str, Any]) -> None:
        self._requests[event.message] = _Request(term, -1)
        if event.method in _FROM_LEADERS:
            self._led[event.source] = term, event.at
            self._told[event.source, event.target] = term
            return
        if fields.get("pre_vote"):
            self._paper_only = False
        if not self._paper_only:
            return
        stood = self._stood.get(event.source) or _Candidacy(0, 0, 0, set())
        if term > stood.term:
            self._stood[event.source] = _Candidacy(term, self._delays.waiting_since(event), event.at, {event.target})
            self._check_candidacy(event, term, stood)
        elif term == stood.term and event.target not in stood.asked:
            stood.asked.add(event.target)
            stood.earliest = min(max(stood.earliest, self._delays.waiting_since(event)), stood.seen)

    def _check_candidacy(self, event: Sent, term: int, before: _Candidacy) -> None:
        """Checks the first vote request of `term`. If it was delayed, the server only seems to have waited longer."""
        booted = self._booted.get(event.source, 0)
        caught_up = self._resumed.get(event.source, 0) + _AT_ONCE_NS
        if before.seen > booted and before.earliest > caught_up and event.at - before.earliest < _AT_ONCE_NS:
            why = f"it stood in term {before.term}; a candidate waits for a new, random timeout"
            self._check_waited(event, before.seen, _TWICE_NS, why)
        if event.incarnation > 1:
            self._check_waited(event, booted, _TWICE_NS, "it restarted; servers start as followers")
        last = self._restarts.get(event.source)
        if last is not None and last.incarnation == event.incarnation and term > last.term:
            self._check_waited(
                event,
                last.at,
                _AT_ONCE_NS,
                f"{last.why}: does that reset its timer, and does it look at the deadline again once it has the lock?",
            )

    def _check_waited(self, event: Sent, since: int, least: int, why: str) -> None:
        if event.at - since < least:
            self._violation(
                f"server {event.source} stood for election in term {self._stood[event.source].term}, "
                f"{(event.at - since) / 1e6:.1f} ms after {why} (§5.2)"
            )

    def _violation(self, text: str) -> None:
        self._coordinator.fail(InvariantViolation(f"{text} at {self._coordinator.now / 1e9:.3f} s"))

    def _on_reply(self, event: Sent, term: int, fields: dict[str, Any]) -> None:
        request = self._requests.pop(event.reply_to, None)
        if request is None or request.arrived < 0:
            return
        if term != request.term:
            if term > request.term and event.method in _FROM_LEADERS:
                self._outdated[event.source] = event.target, event.at
            return
        if event.method in _FROM_LEADERS:
            why = f"it heard server {event.target}, the leader of term {term}"
        elif fields.get("vote_granted") is True and self._voted.get(event.source, 0) < term:
            self._voted[event.source] = term
            why = f"it voted for server {event.target} in term {term}"
        else:
            return
        last = self._restarts.get(event.source)
        if last is None or last.incarnation != event.incarnation or request.arrived > last.at:
            self._restarts[event.source] = _Restart(event.incarnation, request.arrived, term, why)

    def who_is_overdue(self, servers: Iterable[int], best: int | None = None) -> str:
        """For an error message: which of `servers` should have started an election long ago; "" if none.

        Args:
            servers: servers that do not lead.
            best: the server whose log is known to be the most up to date, if one is.
        """
        now = self._coordinator.now
        found = {server: since for server in servers if now - (since := self._idle_since(str(server))) > _OVERDUE_NS}
        if not found or not self._paper_only:
            return ""
        if best in found:
            found = {best: found[best]}
        names = [str(server) for server in found]
        who = f"server {names[0]}" if len(names) == 1 else f"servers {', '.join(names[:-1])} and {names[-1]}"
        since = max(found.values())
        text = f"{who} {'has' if len(names) == 1 else 'have'} not stood for election for {(now - since) / 1e9:.1f} s"
        term, led = self._led.get(names[0], (0, 0))
        if len(names) == 1 and led == since and term:
            text += f", since it led term {term}"
        if best in found:
            text += ", though it has the most up-to-date log"
        old = self._outdated.get(names[0])
        if old is not None and now - old[1] < _OVERDUE_NS:
            resets = "does it reset its timer" if len(names) == 1 else "do they reset their timers"
            return f"{text}: {resets} for messages of server {old[0]}, the leader of an older term? (§5.2)"
        return f"{text}; a server that hears no leader must stand (§5.2)"

    def who_is_not_told(self, servers: Iterable[int]) -> str:
        """For an error message: to which of `servers` the newest leader has sent nothing; "" if to all."""
        leader, (term, _) = max(self._led.items(), key=lambda item: item[1], default=("", (0, 0)))
        for server in map(str, servers):
            if server != leader and term and self._told.get((leader, server), 0) < term:
                return f"server {leader} leads term {term}, but has never sent anything to server {server} in that term"
        return ""

    def _idle_since(self, server: str) -> int:
        """When the server last started an election or led, or its election timer was last reset."""
        restart = self._restarts.get(server)
        stood = self._stood.get(server)
        said = self._led.get(server, (0, 0))[1], 0 if stood is None else stood.seen
        began = self._booted.get(server, 0), self._resumed.get(server, 0), 0 if restart is None else restart.at
        return max(*said, *began)
