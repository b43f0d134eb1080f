"""Queries on the Raft traffic of a finished run: requests and replies, incarnations, and applied commands.

`RaftRun` indexes a `RunTrace`, whose roles and logs come from `RaftTrace`. It leaves out pre-votes, and requests that
lack the paper's fields.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import accumulate, pairwise
from typing import Any, NamedTuple

from tester.trace.raft_exchanges import Append, Vote, exchange_of
from tester.trace.run_elements import Call, Message, Note, RoleSpan, RunTrace


@dataclass(frozen=True, slots=True)
class Incarnation:
    """An incarnation of a server: from `start` to `end`, in ns, and from event `order` to event `end_order`."""

    server: str
    number: int
    start: int
    order: int
    end: int
    end_order: int


class MessageArrival(NamedTuple):
    """`message` arrived at `at` ns, as event `order`."""

    order: int
    at: int
    message: Message


class ClaimedEntry(NamedTuple):
    """At `at` ns, `server` has sent or acknowledged an entry of `term` at `log_index`, or returned it from `start`."""

    at: int
    server: str
    log_index: int
    term: int


class RaftRun:
    """A finished run, indexed for the search for clues. All lists are in chronological order."""

    def __init__(self, trace: RunTrace) -> None:
        self.trace = trace
        self.servers = trace.servers
        self.majority = len(self.servers) // 2 + 1

    @cached_property
    def answers(self) -> list[tuple[Message, Message]]:
        """The (request, reply) pairs of the run. A reply whose request is not in the trace is left out."""
        messages = self.trace.messages
        return [(messages[reply.reply_to], reply) for reply in messages.values() if reply.reply_to in messages]

    @cached_property
    def _replies(self) -> dict[int, Message]:
        """Message number of a request -> its first reply."""
        return {request.number: reply for request, reply in reversed(self.answers)}

    def sent_by(self, server: str) -> list[Message]:
        return [message for message in self.trace.messages.values() if message.source == server]

    def arrivals_at(self, server: str) -> list[MessageArrival]:
        """Returns the arrivals of messages at `server`. A message that the network duplicated arrives twice."""
        arrivals = (
            MessageArrival(order, at, message)
            for message in self.trace.messages.values()
            if message.target == server
            for order, at in zip(message.arrival_orders, message.arrivals, strict=True)
        )
        return sorted(arrivals, key=lambda arrival: arrival.order)

    @cached_property
    def knows_all_starts(self) -> bool:
        """Whether the test itself calls `start`, so that all commands are known."""
        return any(call.name == "start" for call in self.trace.calls)

    @cached_property
    def starts(self) -> list[tuple[Call, int, int]]:
        """(call, index, term) for each call of `start` in which a leader accepted the command."""
        found = []
        for call in self.trace.calls:
            match call.name, call.result:
                case "start", (int(index), int(term), True):
                    found.append((call, index, term))
        return found

    @cached_property
    def appends(self) -> list[Append]:
        """All AppendEntries and InstallSnapshot requests."""
        return [rpc for rpc in self._exchanges if isinstance(rpc, Append) and rpc.is_snapshot == (rpc.size >= 0)]

    @cached_property
    def votes(self) -> list[Vote]:
        return [vote for vote in self._exchanges if isinstance(vote, Vote)]

    @cached_property
    def claimed_entries(self) -> list[ClaimedEntry]:
        """The entries that servers have claimed to have, without those that repeat the last claim for their index."""
        claims: list[tuple[int, str, Iterable[tuple[int, int]]]] = []
        for append in self.appends:
            claims.append((append.message.sent, append.message.source, append.terms))
            is_acknowledged = not append.is_refused if append.is_snapshot else append.accepted
            if append.reply is not None and is_acknowledged:
                claims.append((append.reply.sent, append.reply.source, append.terms))
        claims += ((call.end or 0, call.host, [(index, term)]) for call, index, term in self.starts)
        entries = []
        term_by_place: dict[tuple[str, int], int] = {}
        for at, server, terms in sorted(claims, key=lambda claim: claim[0]):
            for index, term in terms:
                if term_by_place.get((server, index)) != term and index > 0 and term > 0:
                    term_by_place[server, index] = term
                    entries.append(ClaimedEntry(at, server, index, term))
        return entries

    def claimed_terms(self, server: str, at: int) -> dict[int, int]:
        """Returns, for each index, the term of the entry that `server` had last claimed there by `at` ns."""
        own_entries = (entry for entry in self.claimed_entries if entry.server == server and entry.at <= at)
        return {entry.log_index: entry.term for entry in own_entries}

    def appends_to(self, server: str) -> list[Append]:
        return [append for append in self.appends if append.message.target == server]

    def votes_asked_by(self, server: str) -> list[Vote]:
        return [vote for vote in self.votes if vote.message.source == server]

    def candidacy(self, server: str, term: int) -> Message | None:
        """Returns the first vote request that `server` sent in `term`, or None."""
        return next((vote.message for vote in self.votes_asked_by(server) if vote.term == term), None)

    @cached_property
    def appends_by_leader(self) -> dict[tuple[str, int], list[Append]]:
        """(server, term) -> the appends and snapshots that it sent as the leader of that term."""
        found: dict[tuple[str, int], list[Append]] = defaultdict(list)
        for append in self.appends:
            found[append.message.source, append.term].append(append)
        return dict(found)

    def roles_of(self, server: str) -> list[RoleSpan]:
        return [span for span in self.trace.roles if span.lane == server]

    def time_in_term(self, server: str, term: int) -> int:
        """Returns the time, in ns, at which `server` left `term` or stopped. If it did neither, the run's end time."""
        return self._term_ends.get((server, term), self.trace.end)

    @cached_property
    def _term_ends(self) -> dict[tuple[str, int | None], int]:
        changes = [pair for server in self.servers for pair in pairwise(self.roles_of(server))]
        return {(old.lane, old.term): old.end for old, new in changes[::-1] if new.term != old.term or new.role == "-"}

    def saves_before(self, incarnation: Incarnation) -> tuple[list[Note], set[int]]:
        """Returns the saves that the server began in its previous incarnation, and the numbers of the durable ones."""
        server, end = incarnation.server, incarnation.order
        start = max((note.order for note in self.notes(server, "boot") if note.order < end), default=0)
        saves = [note for note in self.notes(server, "save") if start < note.order < end]
        return saves, {note.value for note in self.notes(server, "saved") if start < note.order < end}

    @cached_property
    def conversations(self) -> dict[tuple[str, str, int], list[Append]]:
        """(leader, follower, term) -> the leader's messages."""
        found: dict[tuple[str, str, int], list[Append]] = defaultdict(list)
        for append in self.appends:
            found[append.message.source, append.message.target, append.term].append(append)
        return dict(found)

    def grants(self) -> set[tuple[str, int]]:
        """Returns (server, term) for each term in which a server granted its vote to another server."""
        votes = (exchange_of(request, reply) for request, reply in self.answers if request.sender_term >= 0)
        return {(vote.message.target, vote.term) for vote in votes if isinstance(vote, Vote) and vote.granted}

    def unanswered(self, server: str, peer: str, order: int) -> int | None:
        """Checks whether `server` was waiting for a reply from `peer` at event `order`.

        Returns the time, in ns, at which the server sent its last request to `peer` before that event. Returns None if
        there is no such request, or if the reply had already arrived.
        """
        requests = [
            sent for sent in self.sent_by(server) if sent.target == peer and not sent.reply_to and sent.order < order
        ]
        if not requests:
            return None
        reply = self._replies.get(requests[-1].number)
        answered = reply is not None and reply.arrival_orders and reply.arrival_orders[0] < order
        return None if answered else requests[-1].sent

    @cached_property
    def incarnations(self) -> list[Incarnation]:
        found: list[Incarnation] = []
        began: dict[str, Note] = {}
        for note in self.trace.notes:
            if note.host not in self.servers:
                continue
            if note.kind == "boot":
                began[note.host] = note
            elif note.kind in ("crash", "shutdown") and (start := began.pop(note.host, None)):
                found.append(_incarnation(start, note.at, note.order))
        found += [_incarnation(start, self.trace.end, self.trace.events + 1) for start in began.values()]
        return sorted(found, key=lambda incarnation: incarnation.order)

    @cached_property
    def applied(self) -> dict[str, list[Note]]:
        """server -> the notes of the commands and snapshots that it applied. Each note's `value` is a log index."""
        found: dict[str, list[Note]] = defaultdict(list)
        for note in self.trace.notes:
            if note.kind in ("apply", "snapshot") and type(note.value) is int:
                found[note.host].append(note)
        return found

    @cached_property
    def commands(self) -> dict[int, Any]:
        """index -> the command there. If several leaders sent one for an index, that of the latest leader."""
        newest: dict[int, tuple[int, Any]] = {}
        for append in self.appends:
            for index, command in append.commands:
                if append.term >= newest.get(index, (0, None))[0]:
                    newest[index] = append.term, command
        return {index: command for index, (_, command) in sorted(newest.items())}

    def shrunk_without_snapshot(self, server: str) -> Note | None:
        """Returns the first save of `server` that has no snapshot and shrinks its Raft state by over half."""
        for before, note in pairwise(self.notes(server, "save")):
            if note.state_size < before.state_size // 2 and not note.has_snapshot:
                return note
        return None

    def has_snapshot(self, server: str, order: int) -> bool:
        """Whether `server` had saved a snapshot before event `order`."""
        return any(note.has_snapshot and note.order < order for note in self.notes(server, "save"))

    def notes(self, server: str, *kinds: str) -> Iterator[Note]:
        return (note for note in self.trace.notes if note.host == server and note.kind in kinds)

    def incarnation_at(self, server: str, order: int) -> Incarnation | None:
        """Returns the incarnation of `server` at event `order`, or None if the server was down."""
        own = (life for life in self.incarnations if life.server == server)
        return next((life for life in own if life.order <= order <= life.end_order), None)

    def highest_applied(self, server: str, order: int) -> int:
        """Returns the highest index that any incarnation of `server` had applied before event `order`."""
        place = bisect_right(self.applied.get(server, ()), order, key=lambda note: note.order)
        return self._highest_applied[server][place] if place else 0

    @cached_property
    def _highest_applied(self) -> dict[str, list[int]]:
        """server -> a list whose item n is the highest index among the server's first n notes in `applied`."""
        return {
            server: list(accumulate((note.value for note in notes), max, initial=0))
            for server, notes in self.applied.items()
        }

    @cached_property
    def _exchanges(self) -> list[Vote | Append]:
        """All vote requests and appends, each with its first reply."""
        found = (exchange_of(message, self._replies.get(message.number)) for message in self.trace.messages.values())
        return [rpc for rpc in found if rpc is not None and rpc.is_whole and not rpc.is_pre_vote]


def _incarnation(start: Note, end: int, end_order: int) -> Incarnation:
    return Incarnation(start.host, start.value, start.at, start.order, end, end_order)
