"""Words the label of a message's arrow. A label has only the fields that matter, so that it fits between two lanes."""

from __future__ import annotations

from typing import NamedTuple

from labrpc.wire.codec import Record
from tester.judge.trace.message_text import kind_of, label_of, words
from tester.judge.trace.raft_exchanges import Append, Snapshot, Vote, exchange_of
from tester.judge.trace.run_elements import Message

__all__ = ["BRIEF", "Detail", "indices", "label"]

_MOST_TERMS = 3
_MOST_ADDED_FIELDS = 3
_LONGEST = 64
"""This is enough for a request or a reply with a whole configuration of shards."""


class Detail(NamedTuple):
    """What a label of Raft shows besides the kind of message and its entries.

    Attributes:
        term: the term, even if the sender and the receiver agree on it.
        log: the fields that describe a log, such as `prev_log_index`.
        commit: the leader's commit index.
    """

    term: bool = False
    log: bool = False
    commit: bool = False


BRIEF = Detail()


def label(message: Message, request: Message | None, detail: Detail = BRIEF) -> str:
    """Returns the label of `message`, such as "append 3–4" or "yes, term 2". A reply needs its `request`."""
    exchange = exchange_of(request, message) if message.reply_to else exchange_of(message)
    if isinstance(exchange, Vote):
        return _vote_reply(exchange) if message.reply_to else _vote_request(exchange, detail)
    if isinstance(exchange, Append) and message.reply_to:
        return _append_reply(exchange, detail)
    if isinstance(exchange, Append) and exchange.is_whole:
        return _append_request(exchange, detail)
    return ", ".join([label_of(message, kind_of(message, request), _LONGEST), *_flags(message)])


def indices(first: int, last: int) -> str:
    return str(first) if first == last else f"{first}–{last}"


def _flags(message: Message) -> list[str]:
    """Returns the boolean fields of a clerk's request, such as "commits=False", since they change what it asks for."""
    if message.reply_to or not (message.is_of_the_lab and isinstance(message.body, Record)):
        return []
    flags = [f"{name}={value}" for name, value in message.body.fields.items() if isinstance(value, bool)]
    return flags[:_MOST_ADDED_FIELDS]


def _vote_request(vote: Vote, detail: Detail) -> str:
    text = f"{'pre-vote' if vote.is_pre_vote else 'vote'}? term {vote.term}"
    if not (detail.log and vote.offers_log):
        return text
    if not vote.last_index:
        return f"{text}, empty log"
    return f"{text}, log ends at {vote.last_index} (term {vote.last_term})"


def _vote_reply(vote: Vote) -> str:
    # A vote counts for the term of its request, whatever the reply says. A refusal tells the voter's own term.
    if not vote.granted:
        return f"no, term {vote.reply_term}"
    if vote.is_pre_vote:  # it binds nobody, so two of them must not look like two votes
        return f"yes to a pre-vote, term {vote.term}"
    if vote.reply_term != vote.term:
        return f"yes to term {vote.term}, in term {vote.reply_term}"
    return f"yes, term {vote.term}"


def _append_request(append: Append, detail: Detail) -> str:
    parts = [_cargo(append)]
    if detail.term or append.term < append.message.receiver_term:
        parts.append(f"term {append.term}")
    if detail.log and not append.is_snapshot:
        parts.append(f"prev {append.previous} (term {append.previous_term})" if append.previous else "prev 0")
    if detail.commit and not append.is_snapshot:
        parts.append(f"commit {append.commit}")
    return ", ".join(parts)


def _cargo(append: Append) -> str:
    """Says what the request carries. The terms of its entries are named unless all are the leader's own."""
    if isinstance(append, Snapshot):
        return f"snapshot up to {append.last}"
    if not append.entries:
        return "heartbeat"
    text = f"append {indices(append.first, append.last)}"
    terms = list(dict.fromkeys(term for index, term in append.terms if index >= append.first))
    if terms == [append.term]:
        return text
    if len(terms) > _MOST_TERMS:
        return f"{text} (of terms {terms[0]} to {terms[-1]})"
    return f"{text} (of {'term' if len(terms) == 1 else 'terms'} {', '.join(map(str, terms))})"


def _append_reply(append: Append, detail: Detail) -> str:
    parts = ["ok" if append.accepted else "refused"]
    if detail.term or append.reply_term != append.term:
        parts.append(f"term {append.reply_term}")
    # The fields that a student adds to a refusal tell the leader where to go on.
    if detail.log and not append.accepted and append.reply_term == append.term:
        hints = [(name, value) for name, value in append.added_fields() if not isinstance(value, Record)]
        parts += (f"{name} {words(value, 12)}" for name, value in hints[:_MOST_ADDED_FIELDS])
    return ", ".join(parts)
