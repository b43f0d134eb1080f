"""A finished run as Raft sees it: requests with their answers, the lives of servers, and what they applied.

A request that lacks the paper's fields is left out.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise
from typing import Any

from tester.trace.raft_exchanges import Append, Vote, exchange_of, term_of
from tester.trace.run_elements import Call, Message, Note, Reading

__all__ = ["Life", "RaftRun"]


@dataclass(frozen=True, slots=True)
class Life:
    """An incarnation of a server: from `start` to `end`, in ns, and from event `order` to event `end_order`."""

    server: str
    incarnation: int
    start: int
    order: int
    end: int
    end_order: int


class RaftRun:
    """What clues are found in. Everything is in the order in which it happened."""

    def __init__(self, reading: Reading) -> None:
        self.reading = reading
        self.servers = reading.servers
        self._replies: dict[int, Message] = {}
        for each in reading.messages.values():
            if each.reply_to:
                self._replies.setdefault(each.reply_to, each)

    @property
    def is_whole(self) -> bool:
        """Whether no events are left out."""
        return self.reading.is_whole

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

    def last_start(self, server: str, term: int) -> int:
        """The event of the last start of `server` while it sent messages as the leader of `term`."""
        reign = self.reigns[server, term]
        first, last = reign[0].message.order, reign[-1].message.order
        starts = [life.order for life in self.lives if life.server == server and first < life.order < last]
        return max(starts, default=last)

    def heard_of(self, server: str, term: int, order: int) -> int | None:
        """When a message of `term` first reached `server`, in ns, if that was before event `order`; else None."""
        arrivals = [
            message.arrivals[0]
            for message in self.reading.messages.values()
            if message.target == server
            and message.arrival_orders
            and message.arrival_orders[0] < order
            and term_of(message) == term
        ]
        return min(arrivals, default=None)

    def newer_term(self, server: str, term: int, order: int) -> tuple[int, int] | None:
        """The first term after `term` of which a message reached `server` before event `order`: (term, time in ns)."""
        heard = [
            (message.arrivals[0], term_of(message))
            for message in self.reading.messages.values()
            if message.target == server
            and message.arrival_orders
            and message.arrival_orders[0] < order
            and term_of(message) > term
        ]
        at, newer = min(heard, default=(0, 0))
        return (newer, at) if newer else None

    def saves_before(self, life: Life) -> tuple[list[Note], set[int]]:
        """The saves that the server began in its life before `life`, and the numbers of those that were durable."""
        earlier = [each.order for each in self.lives if each.server == life.server and each.order < life.order]
        start = max(earlier, default=0)
        saves = [note for note in self.notes(life.server, "save") if start < note.order < life.order]
        ended = {note.value for note in self.notes(life.server, "saved") if start < note.order < life.order}
        return saves, ended

    def term_before(self, server: str, order: int) -> tuple[int, int, int] | None:
        """The highest term of which `server` sent a message before event `order`: (term, time in ns, event)."""
        best = None
        for message in self.reading.messages.values():
            if message.order >= order:
                break
            if message.source == server and term_of(message) > (-1 if best is None else best[0]):
                best = term_of(message), message.sent, message.order
        return best

    @cached_property
    def conversations(self) -> dict[tuple[str, str, int], list[Append]]:
        """(leader, follower, term) -> the leader's messages."""
        found: dict[tuple[str, str, int], list[Append]] = defaultdict(list)
        for append in self.appends:
            found[append.message.source, append.message.target, append.term].append(append)
        return dict(found)

    def grants(self) -> set[tuple[str, int]]:
        """(server, term) if it gave its vote to somebody else in that term."""
        replies = (each for each in self.reading.messages.values() if each.reply_to)
        votes = (exchange_of(self.reading.messages.get(reply.reply_to), reply) for reply in replies)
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
            each
            for each in self.reading.messages.values()
            if each.source == server and each.target == peer and not each.reply_to and each.order < order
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
        orders, highest = self._highest_applied[server]
        place = bisect_right(orders, order)
        return highest[place - 1] if place else 0

    @cached_property
    def _highest_applied(self) -> dict[str, tuple[list[int], list[int]]]:
        found: dict[str, tuple[list[int], list[int]]] = {server: ([], []) for server in self.servers}
        for server, notes in self.applied.items():
            orders, highest = found.setdefault(server, ([], []))
            for note in notes:
                orders.append(note.order)
                highest.append(max(note.value, highest[-1] if highest else 0))
        return found

    @cached_property
    def _exchanges(self) -> list[Vote | Append]:
        """Each with its first reply."""
        found = (exchange_of(each, self._replies.get(each.number)) for each in self.reading.messages.values())
        return [each for each in found if each is not None and each.is_whole]


def _life(start: Note, end: int, end_order: int) -> Life:
    return Life(start.host, _int(start.value), start.at, start.order, end, end_order)


def _int(value: Any) -> int:
    return value if type(value) is int else 0
