"""A run as Raft sees it: requests with their answers, the lives of servers, and what they applied.

It reads the paper's fields only. A field of another type counts as missing, and a message without its fields is left
out.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise
from typing import Any

from labrpc.codec import Record
from tester.trace.run_elements import Call, Message, Note, Reading

__all__ = ["METHODS", "Append", "Life", "RaftRun", "Vote", "span", "term_of"]

_VOTE, _APPEND, _INSTALL = METHODS = "Raft.request_vote", "Raft.append_entries", "Raft.install_snapshot"
"""The paper's requests."""


@dataclass(frozen=True, slots=True)
class Append:
    """A leader's message with entries, with a snapshot, or with neither.

    Attributes:
        first, last: the indices of its entries; `last` is the one before `first` if it has none. Of a snapshot, `last`
            is its index, and `first` is 0.
        commit: its leader_commit.
        own_from: the first index whose entry is of the leader's own term; 0: there is none.
        size: the bytes of its snapshot; -1: it has none.
        reply: the answer, if there was one.
        reply_term: the term in the answer.
        accepted: whether the answer is a success.
    """

    message: Message
    term: int
    first: int
    last: int
    commit: int
    own_from: int = 0
    size: int = -1
    reply: Message | None = None
    reply_term: int = 0
    accepted: bool = False

    @property
    def is_snapshot(self) -> bool:
        """Whether it carries a snapshot."""
        return self.size >= 0

    @property
    def terms(self) -> Iterator[tuple[int, int]]:
        """(index, term) of each entry that the message names."""
        fields = self.message.body.fields
        if self.is_snapshot:
            yield self.last, _int(fields.get("last_included_term"))
            return
        yield self.first - 1, _int(fields.get("prev_log_term"))
        yield from ((index, _int(_term_of(entry))) for index, entry in enumerate(fields["entries"], self.first))


@dataclass(frozen=True, slots=True)
class Vote:
    """A request for a vote, with its answer if there was one."""

    message: Message
    term: int
    last_index: int
    last_term: int
    reply: Message | None = None
    reply_term: int = 0
    granted: bool = False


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
        return [each for message in self._requests(_APPEND, _INSTALL) if (each := self._append(message)) is not None]

    @cached_property
    def votes(self) -> list[Vote]:
        """All RequestVote requests."""
        return [each for message in self._requests(_VOTE) if (each := self._vote(message)) is not None]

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
        found = set()
        for reply in self.reading.messages.values():
            if reply.reply_to and reply.method == _VOTE and isinstance(reply.body, Record):
                request = self.reading.messages.get(reply.reply_to)
                if reply.body.fields.get("vote_granted") is True and request is not None:
                    found.add((reply.source, term_of(request)))
        return found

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
            if append.is_snapshot:
                continue
            for index, entry in enumerate(append.message.body.fields["entries"], append.first):
                if isinstance(entry, Record) and append.term >= newest.get(index, (0, None))[0]:
                    newest[index] = append.term, entry.fields.get("command")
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

    def _requests(self, *methods: str) -> Iterator[Message]:
        for message in self.reading.messages.values():
            if not message.reply_to and message.method in methods and isinstance(message.body, Record):
                yield message

    def _append(self, message: Message) -> Append | None:
        fields = message.body.fields
        term, commit = fields.get("term"), _int(fields.get("leader_commit"))
        reply, reply_term, answer = self._answer(message)
        if type(term) is not int:
            return None
        if message.method == _INSTALL:
            data = [value for value in fields.values() if isinstance(value, bytes)]
            index = fields.get("last_included_index")
            if type(index) is not int or not data:
                return None
            accepted = reply is not None and reply_term == term
            return Append(message, term, 0, index, index, 0, max(map(len, data)), reply, reply_term, accepted)
        before, entries = fields.get("prev_log_index"), fields.get("entries")
        if type(before) is not int or not isinstance(entries, list | tuple):
            return None
        accepted = answer.get("success") is True
        own = next((place for place, entry in enumerate(entries) if _term_of(entry) == term), None)
        own_from = 0 if own is None else before + 1 + own
        return Append(
            message, term, before + 1, before + len(entries), commit, own_from, -1, reply, reply_term, accepted
        )

    def _vote(self, message: Message) -> Vote | None:
        fields = message.body.fields
        term, last = fields.get("term"), fields.get("last_log_index")
        reply, reply_term, answer = self._answer(message)
        if type(term) is not int or type(last) is not int:
            return None
        return Vote(
            message,
            term,
            last,
            _int(fields.get("last_log_term")),
            reply,
            reply_term,
            answer.get("vote_granted") is True,
        )

    def _answer(self, request: Message) -> tuple[Message | None, int, dict[str, Any]]:
        reply = self._replies.get(request.number)
        fields = reply.body.fields if reply is not None and isinstance(reply.body, Record) else {}
        return reply, _int(fields.get("term")), fields


def term_of(message: Message) -> int:
    """The term in a message; -1 if it has none."""
    term = message.body.fields.get("term") if isinstance(message.body, Record) else None
    return term if type(term) is int else -1


def span(append: Append) -> str:
    """The indices of the entries in `append`, in words."""
    return f"index {append.first}" if append.first == append.last else f"index {append.first} to {append.last}"


def _life(start: Note, end: int, end_order: int) -> Life:
    return Life(start.host, _int(start.value), start.at, start.order, end, end_order)


def _term_of(entry: Any) -> Any:
    return entry.fields.get("term") if isinstance(entry, Record) else None


def _int(value: Any) -> int:
    return value if type(value) is int else 0
