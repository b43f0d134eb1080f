"""Words the label of a message's arrow. A label has only the fields that matter, so that it fits between two lanes."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any, NamedTuple

from labrpc.base.host_names import CLERKS
from labrpc.wire.codec import Record
from tester.trace.message_text import field_text, fields_beside_the_label, kind_of, label_of
from tester.trace.payload_decoding import err_of
from tester.trace.raft_exchanges import METHODS, PRE_VOTE_FLAGS, Append, Snapshot, Vote, exchange_of, term_of
from tester.trace.run_elements import Message

_MOST_TERMS = 3
_MOST_ADDED_FIELDS = 3
_LONGEST = 64
"""This is enough for a request or a reply with a whole configuration of shards."""

_OF_A_VOTE = "term", "candidate_id", "last_log_index", "last_log_term", "vote_granted", *PRE_VOTE_FLAGS
_OF_AN_APPEND = "term", "leader_id", "prev_log_index", "prev_log_term", "entries", "leader_commit"
_OF_A_SNAPSHOT = "term", "leader_id", "last_included_index", "last_included_term"
"""The fields that a label words in its own way, or does not need. A student has added all others."""

_UNSET: tuple[object, ...] = None, 0, -1, "", b"", (), [], {}
"""The usual default values. A message does not say which of its fields its sender has set."""
_NAMES_A_THING = re.compile(r"(.*_|tx|txn)?(id|number|num|task|leader|hint)|(task_|map_|reduce_)?(index|idx)")
"""Tasks, servers and transactions may be numbered from 0."""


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
        text = _vote_reply(exchange) if message.reply_to else _vote_request(exchange, detail)
        added_fields = _added_to_a_vote(exchange, message)
    elif isinstance(exchange, Append) and message.reply_to:
        text = _append_reply(exchange, message, detail)
        added_fields = _added_to_an_append_reply(exchange, detail)
    elif isinstance(exchange, Append) and exchange.is_whole:
        text = _append_request(exchange, detail)
        added_fields = _added_to_an_append(exchange)
    else:
        if _is_about_a_task(message):
            message = replace(message, body=_without_unset_fields(message.body))
        text = label_of(message, kind_of(message, request), _LONGEST)
        added_fields = _added_to_another_message(message)
    return ", ".join([text, *_field_texts(added_fields)])


def indices(first: int, last: int) -> str:
    return str(first) if first == last else f"{first}–{last}"


# ------------------------------------------------------------------ the fields that a student has added


def _field_texts(fields: dict[str, Any]) -> list[str]:
    """Flags come first, because they change what the whole message means."""
    names = [name for name, value in fields.items() if not isinstance(value, bytes)]
    names.sort(key=lambda name: not isinstance(fields[name], bool))
    return [field_text(name, fields[name]) for name in names[:_MOST_ADDED_FIELDS]]


def _fields_except(message: Message, names: tuple[str, ...]) -> dict[str, Any]:
    fields = message.body.fields if isinstance(message.body, Record) else {}
    return {name: value for name, value in fields.items() if name not in names}


def set_fields(fields: dict[str, Any], *, keeps_false: bool) -> dict[str, Any]:
    """Omits the default values. False may be one too, but it can also take back a yes, as `valid=False` does."""

    def is_set(name: str, value: Any) -> bool:
        if value is False:
            return keeps_false
        return value not in _UNSET or (value == 0 and _NAMES_A_THING.fullmatch(name) is not None)

    return {name: value for name, value in fields.items() if is_set(name, value)}


def _added_to_a_vote(vote: Vote, message: Message) -> dict[str, Any]:
    may_be_a_yes = bool(message.reply_to) and (vote.granted or not vote.has_whole_reply)
    return set_fields(_fields_except(message, _OF_A_VOTE), keeps_false=may_be_a_yes)


def _added_to_an_append(append: Append) -> dict[str, Any]:
    if append.is_snapshot:  # `done=False` marks a piece
        return set_fields(_fields_except(append.message, _OF_A_SNAPSHOT), keeps_false=True)
    return set_fields(_fields_except(append.message, _OF_AN_APPEND), keeps_false=False)


def _added_to_an_append_reply(append: Append, detail: Detail) -> dict[str, Any]:
    fields = dict(append.added_fields())
    # These tell the leader where to go on, even if they are 0.
    if append.is_refused and detail.log and append.reply_term == append.term:
        return fields
    return set_fields(fields, keeps_false=not append.is_refused)


def _added_to_another_message(message: Message) -> dict[str, Any]:
    if not message.is_of_the_lab or message.method in METHODS:
        return {}
    fields = fields_beside_the_label(message)
    has_failed = hasattr(message.body, "err") and err_of(message.body) != "OK"
    if has_failed or message.method in ("KV.get", "KV.put"):
        return set_fields(fields, keeps_false=False)
    if message.reply_to and message.method in ("KV.prepare", "KV.finish"):
        # These replies often share their class with that of `decide`, but have no decision to tell.
        fields = {name: value for name, value in fields.items() if value or not name.startswith("commit")}
    return set_fields(fields, keeps_false=True)


def _is_about_a_task(message: Message) -> bool:
    """Whether `message` is between a worker of part 1A and its coordinator."""
    asker = message.target if message.reply_to else message.source
    return message.service == "Coordinator" and CLERKS.get(asker[:1]) == "worker"


def _without_unset_fields(body: Any) -> Any:
    """One class usually serves for all kinds of task, and each kind sets only some of its fields."""
    if isinstance(body, Record):
        return Record(body.wire_name, _without_unset_fields(body.fields))
    if isinstance(body, dict) and all(isinstance(name, str) for name in body):
        return {name: _without_unset_fields(value) for name, value in set_fields(body, keeps_false=True).items()}
    return body


# ------------------------------------------------------------------ the paper's fields


def _vote_request(vote: Vote, detail: Detail) -> str:
    text = f"{'pre-vote' if vote.is_pre_vote else 'vote'}? term {vote.term}"
    if not (detail.log and vote.offers_log):
        return text
    if not vote.last_index:
        return f"{text}, empty log"
    return f"{text}, log ends at {vote.last_index} (term {vote.last_term})"


def _vote_reply(vote: Vote) -> str:
    if not vote.has_whole_reply:
        return "reply"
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


def _append_reply(append: Append, reply: Message, detail: Detail) -> str:
    if append.is_refused:
        text = "refused"
    elif append.is_snapshot or hasattr(reply.body, "success"):
        text = "ok"
    else:
        text = "reply"
    if term_of(reply) >= 0 and (detail.term or append.reply_term != append.term):
        return f"{text}, term {append.reply_term}"
    return text
