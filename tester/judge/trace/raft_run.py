"""A finished run as Raft sees it: requests with their answers, the lives of servers, and what they applied.

A request that lacks the paper's fields is left out.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import accumulate, pairwise
from typing import Any, NamedTuple

from tester.judge.trace.raft_exchanges import Append, Vote, exchange_of, term_of
from tester.judge.trace.run_elements import Call, Message, Note, Reading

__all__ = ["Arrival", "Life", "RaftRun"]


@dataclass(frozen=True, slots=True)
class Life:
    """An incarnation of a server: from `start` to `end`, in ns, and from event `order` to event `end_order`."""

    server: str
    incarnation: int
    start: int
    order: int
    end: int
    end_order: int


class Arrival(NamedTuple):
    """`message` arrived at `at` ns, as event `order`."""

    order: int
    at: int
    message: Message


class RaftRun:
    """What clues are found in. Everything is in the order in which it happened."""

    def __init__(self, reading: Reading) -> None:
        self.reading = reading
        self.servers = reading.servers
        self.majority = len(self.servers) // 2 + 1

    @cached_property
    def answers(self) -> list[tuple[Message, Message]]:
        """(request, reply) of each reply whose request is among the events."""
        messages = self.reading.messages
        return [(messages[each.reply_to], each) for each in messages.values() if each.reply_to in messages]

    @cached_property
    def _replies(self) -> dict[int, Message]:
        """The number of a request -> its first reply."""
        return {request.number: reply for request, reply in reversed(self.answers)}

    def sent_by(self, server: str) -> list[Message]:
        """The requests and replies of `server`."""
        return [each for each in self.reading.messages.values() if each.source == server]

    def arrivals_at(self, server: str) -> list[Arrival]:
        """What reached `server`. A message that the network duplicated arrives twice."""
        arrivals = (
            Arrival(order, at, message)
            for message in self.reading.messages.values()
            if message.target == server
            for order, at in zip(message.arrival_orders, message.arrivals, strict=True)
        )
        return sorted(arrivals, key=lambda each: each.order)

    @cached_property
    def tells_starts(self) -> bool:
        """Whether the test itself calls `start`, so that all commands are known."""
        return any(call.name == "start" for call in self.reading.calls)

    @cached_property
    def starts(self) -> list[tuple[Call, int, int]]:
        """The calls of `start` by which a leader took a command, with the index and the term that it returned."""
        found = []
        for call in self.reading.calls:
            result = call.result
            if call.name == "start" and isinstance(result, list | tuple) and len(result) == 3 and result[2] is True:
                found.append((call, _int(result[0]), _int(result[1])))
        return found

    @cached_property
    def appends(self) -> list[Append]:
        """All AppendEntries and InstallSnapshot requests."""
        return [each for each in self._exchanges if isinstance(each, Append) and each.is_snapshot == (each.size >= 0)]

    @cached_property
    def votes(self) -> list[Vote]:
        """All RequestVote requests."""
        return [each for each in self._exchanges if isinstance(each, Vote)]

    def appends_to(self, server: str) -> list[Append]:
        """Those of `appends` that were sent to `server`."""
        return [each for each in self.appends if each.message.target == server]

    def votes_asked_by(self, server: str) -> list[Vote]:
        """Those of `votes` that `server` sent."""
        return [each for each in self.votes if each.message.source == server]

    def candidacy(self, server: str, term: int) -> Message | None:
        """The first request for a vote that `server` sent in `term`."""
        return next((vote.message for vote in self.votes_asked_by(server) if vote.term == term), None)

    @cached_property
    def reigns(self) -> dict[tuple[str, int], list[Append]]:
        """(server, term) -> what it sent as the leader of that term."""
        found: dict[tuple[str, int], list[Append]] = defaultdict(list)
        for append in self.appends:
            found[append.message.source, append.term].append(append)
        return dict(found)

    @cached_property
    def _left(self) -> dict[tuple[str, int], int]:
        """(server, term) -> when it left that term or stopped, in ns."""
        left: dict[tuple[str, int], int] = {}
        current: dict[str, int] = {}
        for span in self.reading.roles:
            before = current.get(span.lane)
            if before is not None and (span.term > before or span.role == "-"):
                left.setdefault((span.lane, before), span.start)
            current[span.lane] = span.term
        return left

    def time_in_term(self, server: str, term: int) -> int:
        """When `server` left `term`, in ns; the run's end if it did not."""
        return self._left.get((server, term), self.reading.end)

    def saves_before(self, life: Life) -> tuple[list[Note], set[int]]:
        """The saves that the server began in its life before `life`, and the numbers of those that were durable."""
        earlier = [each.order for each in self.lives if each.server == life.server and each.order < life.order]
        start = max(earlier, default=0)
        saves = [note for note in self.notes(life.server, "save") if start < note.order < life.order]
        ended = {note.value for note in self.notes(life.server, "saved") if start < note.order < life.order}
        return saves, ended

    def term_before(self, server: str, order: int) -> tuple[int, int, int] | None:
        """The highest term of which `server` sent a message before event `order`: (term, time in ns, event)."""
        sent = [each for each in self.sent_by(server) if each.order < order and term_of(each) >= 0]
        best = max(sent, key=term_of, default=None)
        return None if best is None else (term_of(best), best.sent, best.order)

    @cached_property
    def conversations(self) -> dict[tuple[str, str, int], list[Append]]:
        """(leader, follower, term) -> the leader's messages."""
        found: dict[tuple[str, str, int], list[Append]] = defaultdict(list)
        for append in self.appends:
            found[append.message.source, append.message.target, append.term].append(append)
        return dict(found)

    def grants(self) -> set[tuple[str, int]]:
        """(server, term) if it gave its vote to somebody else in that term."""
        votes = (exchange_of(request, reply) for request, reply in self.answers)
        return {(vote.message.target, vote.term) for vote in votes if isinstance(vote, Vote) and vote.granted}

    def best_log(self, server: str, order: int) -> tuple[int, int]:
        """(term, index) of the most up-to-date last entry that `server` is known to have had before event `order`."""
        known = [
            (each.last_term, each.last_index)
            for each in self.reading.progress
            if each.lane == server and each.order < order
        ]
        known += [(term, index) for call, index, term in self.starts if call.host == server and call.order < order]
        return max(known, default=(0, 0))

    def unanswered(self, server: str, peer: str, order: int) -> int | None:
        """When `server` sent `peer` its latest request before event `order`, in ns, if that got no answer by then."""
        requests = [
            each for each in self.sent_by(server) if each.target == peer and not each.reply_to and each.order < order
        ]
        if not requests:
            return None
        reply = self._replies.get(requests[-1].number)
        answered = reply is not None and reply.arrival_orders and reply.arrival_orders[0] < order
        return None if answered else requests[-1].sent

    @cached_property
    def lives(self) -> list[Life]:
        """The incarnations of all servers."""
        found: list[Life] = []
        began: dict[str, Note] = {}
        for note in self.reading.notes:
            if note.host not in self.servers:
                continue
            if note.kind == "boot":
                began[note.host] = note
            elif note.kind in ("crash", "shutdown") and (start := began.pop(note.host, None)):
                found.append(_life(start, note.at, note.order))
        found += [_life(start, self.reading.end, self.reading.events + 1) for start in began.values()]
        return sorted(found, key=lambda life: life.order)

    @cached_property
    def applied(self) -> dict[str, list[Note]]:
        """server -> its notes of applied commands and snapshots whose `value` is an index."""
        found: dict[str, list[Note]] = defaultdict(list)
        for note in self.reading.notes:
            if note.kind in ("apply", "snapshot") and type(note.value) is int:
                found[note.host].append(note)
        return found

    @cached_property
    def commands(self) -> dict[int, Any]:
        """index -> the command that the latest leader has there."""
        newest: dict[int, tuple[int, Any]] = {}
        for append in self.appends:
            for index, command in append.commands:
                if append.term >= newest.get(index, (0, None))[0]:
                    newest[index] = append.term, command
        return {index: command for index, (_, command) in sorted(newest.items())}

    def shrunk_without_snapshot(self, server: str) -> Note | None:
        """The first save of `server` whose Raft state is much shorter than the one before, and that has no snapshot."""
        for before, note in pairwise(self.notes(server, "save")):
            if note.state_size < before.state_size // 2 and note.snapshot_size < 0:
                return note
        return None

    def replaced_by(self, append: Append) -> bool:
        """Whether the receiver of `append` is known to have had another entry in the place of one of its entries."""
        server, sent = append.message.target, append.message.order
        had: dict[int, int] = {}
        for each in self.appends:
            if each.message.order >= sent:
                break
            if not each.is_snapshot and server in (each.message.source, each.message.target if each.accepted else ""):
                had.update(each.terms)
        return any(had.get(index, term) != term for index, term in append.terms)

    def has_snapshot(self, server: str, order: int) -> bool:
        """Whether `server` had saved a snapshot before event `order`."""
        return any(note.snapshot_size >= 0 and note.order < order for note in self.notes(server, "save"))

    def notes(self, server: str, *kinds: str) -> Iterator[Note]:
        """What `server` did of these kinds."""
        return (note for note in self.reading.notes if note.host == server and note.kind in kinds)

    def life_at(self, server: str, order: int) -> Life | None:
        """The incarnation of `server` at event `order`."""
        lives = [life for life in self.lives if life.server == server and life.order <= order <= life.end_order]
        return lives[-1] if lives else None

    def highest_applied(self, server: str, order: int) -> int:
        """The highest index that any incarnation of `server` had applied before event `order`."""
        place = bisect_right(self.applied.get(server, ()), order, key=lambda note: note.order)
        return self._highest_applied[server][place] if place else 0

    @cached_property
    def _highest_applied(self) -> dict[str, list[int]]:
        """server -> the highest index among its first 0, 1, 2, … notes in `applied`."""
        return {
            server: list(accumulate((note.value for note in notes), max, initial=0))
            for server, notes in self.applied.items()
        }

    @cached_property
    def _exchanges(self) -> list[Vote | Append]:
        """Each with its first reply."""
        found = (exchange_of(each, self._replies.get(each.number)) for each in self.reading.messages.values())
        return [each for each in found if each is not None and each.is_whole]


def _life(start: Note, end: int, end_order: int) -> Life:
    return Life(start.host, _int(start.value), start.at, start.order, end, end_order)


def _int(value: Any) -> int:
    return value if type(value) is int else 0
