"""Raft's requests with their replies, as typed values. No other module reads the fields of these messages.

    Message --exchange_of--> Vote, Append or Snapshot --answered_by(reply)--> granted, accepted

The names are those of the paper's Figures 2 and 13. Students may design their own messages, so a field that is missing
or has the wrong type counts as 0. `is_whole` says whether the request has the paper's fields.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from labrpc.wire.codec import Record
from tester.trace.run_elements import Message

VOTE, APPEND, INSTALL = METHODS = "Raft.request_vote", "Raft.append_entries", "Raft.install_snapshot"

_VOTE_FIELDS = frozenset({"term", "candidate_id", "last_log_index", "last_log_term"})

PRE_VOTE_FLAGS = "pre_vote", "is_pre_vote", "prevote", "is_prevote"
"""The usual names of the field that turns a vote request into a pre-vote."""


class Exchange:
    """A request of `term`, and its reply if there is one. If the network duplicates a request, there may be two."""

    message: Message
    term: int
    is_whole: bool
    is_pre_vote = False
    reply: Message | None = None
    reply_term = 0

    def answered_by(self, reply: Message) -> None:
        fields = reply.body.fields if isinstance(reply.body, Record) else {}
        term = fields.get("term")
        self.reply, self.reply_term = reply, term if type(term) is int and term > 0 else 0
        self._read_reply(fields)

    def _read_reply(self, fields: dict[str, Any]) -> None:
        raise NotImplementedError


class Vote(Exchange):
    """RequestVote. The candidate offers a log that ends with an entry of `last_term` at `last_index`."""

    granted = False
    has_whole_reply = False

    def __init__(self, message: Message, term: int, fields: dict[str, Any]) -> None:
        self.message, self.term = message, term
        candidate = fields.get("candidate_id")
        index, last_term = fields.get("last_log_index"), fields.get("last_log_term")
        self.is_whole = fields.keys() >= _VOTE_FIELDS and type(candidate) is int
        self.candidate, self.last_index, self.last_term = _int(candidate), _int(index), _int(last_term)
        self.offers_log = type(index) is int and type(last_term) is int
        flag = pre_vote_flag(fields)
        self.is_pre_vote = bool(flag)
        self.has_unclear_flag = self.is_pre_vote and flag != 1
        """Whether the flag has a value such as "no", so that the request may be a real one after all."""
        self.has_extra_values = any(map(fields.get, fields.keys() - _VOTE_FIELDS))
        """Whether a field that the student has added is set to a true value."""

    def _read_reply(self, fields: dict[str, Any]) -> None:
        self.granted, self.has_whole_reply = fields.get("vote_granted") is True, "vote_granted" in fields


class Append(Exchange):
    """AppendEntries with the entries from index `first` to `last`. Without entries, `last` is `first - 1`."""

    is_snapshot = False
    accepted = False
    reservations: Sequence[Any] = ()
    """The values in a successful reply that may limit what it acknowledges; see `AddedFields`."""
    size = -1
    """The size of its snapshot in bytes, or -1 if it has no snapshot."""

    def __init__(self, message: Message, term: int, fields: dict[str, Any]) -> None:
        self.message, self.term = message, term
        previous, previous_term = fields.get("prev_log_index"), fields.get("prev_log_term")
        entries = fields.get("entries")
        self.entries: Sequence[Any] = entries if isinstance(entries, (list, tuple)) else ()
        self.is_whole = type(previous) is int and type(previous_term) is int and self.entries is entries
        self.previous, self.previous_term = _int(previous), _int(previous_term)
        self.first = self.previous + 1
        self.last = self.previous + len(self.entries)
        self.commit = _int(fields.get("leader_commit"))

    @property
    def last_term(self) -> int:
        """The term of the entry at index `last`."""
        return _entry_term(self.entries[-1]) if self.entries else self.previous_term

    @property
    def terms(self) -> Iterator[tuple[int, int]]:
        """The (index, term) of the previous entry, and then of each entry in the message."""
        yield self.last - len(self.entries), self.previous_term
        yield from enumerate(map(_entry_term, self.entries), self.first)

    @property
    def commands(self) -> Iterator[tuple[int, Any]]:
        entries = enumerate(self.entries, self.first)
        return ((index, entry.fields.get("command")) for index, entry in entries if isinstance(entry, Record))

    @property
    def own_from(self) -> int:
        """The index of the first entry from the leader's own term, or 0 if the message has no such entry."""
        own = (index for index, entry in enumerate(self.entries, self.first) if _entry_term(entry) == self.term)
        return next(own, 0)

    @property
    def span(self) -> str:
        """The range of its entries as text, such as "index 5 to 7"."""
        return f"index {self.first}" if self.first == self.last else f"index {self.first} to {self.last}"

    @property
    def is_refused(self) -> bool:
        """Whether the reply says no. A snapshot's reply with an older term is neither `accepted` nor a refusal."""
        fields = getattr(self.reply.body, "fields", {}) if self.reply is not None else {}
        return not fields["success"] if "success" in fields else self.reply_term > self.term

    def added_fields(self) -> list[tuple[str, Any]]:
        """Returns the name and the value of each field that the student has added to the reply."""
        fields = getattr(self.reply.body, "fields", {}) if self.reply is not None else {}
        return [field for field in fields.items() if field[0] not in ("term", "success")]

    def _read_reply(self, fields: dict[str, Any]) -> None:
        self.accepted = fields.get("success", self.reply_term == self.term) is True


class Snapshot(Append):
    """InstallSnapshot, as an append without entries. `last` is the snapshot's index; `previous` and `first` are 0."""

    is_snapshot = True

    def __init__(self, message: Message, term: int, fields: dict[str, Any]) -> None:
        super().__init__(message, term, {})
        index = fields.get("last_included_index")
        self.is_whole = type(index) is int
        self.first = 0
        self.last = self.commit = _int(index)
        self.previous_term = _int(fields.get("last_included_term"))
        self.size = max((len(value) for value in fields.values() if isinstance(value, bytes)), default=-1)


_KINDS: dict[str, type[Vote | Append]] = {VOTE: Vote, APPEND: Append, INSTALL: Snapshot}


def exchange_of(request: Message | None, reply: Message | None = None) -> Vote | Append | None:
    """Parses `request` and its `reply`. Returns None if it is not one of the paper's requests, or has no term."""
    if request is None or request.reply_to or request.method not in _KINDS or (term := term_of(request)) < 0:
        return None
    exchange = _KINDS[request.method](request, term, request.body.fields)
    if reply is not None:
        exchange.answered_by(reply)
    return exchange


def term_of(message: Message) -> int:
    """Returns the `term` field of `message`, or -1 if it has none."""
    term = message.body.fields.get("term") if isinstance(message.body, Record) else None
    return term if type(term) is int else -1


def pre_vote_flag(fields: dict[str, Any]) -> Any:
    """Returns the value of a message's flag for pre-votes, or False if no such flag is set."""
    return next(filter(None, map(fields.get, PRE_VOTE_FLAGS)), False)


def is_pre_vote(message: Message) -> bool:
    """Whether the name of its RPC, or its flag, shows that `message` belongs to a pre-vote."""
    has_flag = isinstance(message.body, Record) and bool(pre_vote_flag(message.body.fields))
    return has_flag or "prevote" in message.method.lower().replace("_", "")


def pre_vote_term(message: Message) -> int:
    """Returns the term for which `message` requests a pre-vote, or 0 if it is not a pre-vote request."""
    if message.reply_to or message.body is None or not is_pre_vote(message):
        return 0
    return max((_int(value) for name, value in message.body.fields.items() if "term" in name), default=0)


def senders_term(message: Message, term: int, exchange: Exchange | None) -> int:
    """Returns the term that the sender of `message` has surely entered: `term`, the message's term, or else -1.

    The result is -1 for a pre-vote, which names a future term, and for a reply that grants one, which may repeat that
    term. It is also -1 for any request that is not in the paper, since that may be a pre-vote too.
    """
    if exchange is not None and not exchange.is_pre_vote:
        return term
    may_repeat = message.method == VOTE or is_pre_vote(message)
    is_grant = any(value is True for name, value in message.body.fields.items() if name not in PRE_VOTE_FLAGS)
    return term if message.reply_to and not (may_repeat and is_grant) else -1


def _entry_term(entry: Any) -> int:
    return _int(entry.fields.get("term")) if isinstance(entry, Record) else 0


def _int(value: Any) -> int:
    return value if type(value) is int else 0
