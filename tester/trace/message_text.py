"""Formats messages and values as short text, for timelines, pages and traces.

    AppendEntriesArgs(term=3, prev_log_index=4, entries=[...], ...)  -->  "append 5-7, term 3", kind append, fields
    Op(id=3976200514398127533, req=PutArgs(key='k', ...))            -->  "Op(id=3976…, req=PutArgs('k', '7', 3))"

The HTML page colours and filters messages by their kind. A reply has the kind of its request. Where a text is too long,
long strings and numbers are shortened before anything is cut off.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Any

from labrpc.base.host_names import is_clerk
from labrpc.wire.codec import Record
from tester.base.text import shortened
from tester.trace.packet_text import packet_of, packet_text
from tester.trace.payload_decoding import member_name
from tester.trace.raft_exchanges import APPEND, INSTALL, VOTE
from tester.trace.run_elements import GRPC, Message

KINDS = ("vote", "append", "heartbeat", "snapshot", "client", "other")

_LOSSES = {
    "cut while in flight": "the link was cut while it was in flight",
    "the way back is cut": "the return link is cut",
    "its server is gone": "the server has stopped",
    "its caller is gone": "the caller has stopped",
    "its caller has gone on": "the caller is no longer waiting",
}

_MOST_CHARACTERS = 160
"""The default limit on the length of a formatted value."""

_MOST_OF_A_CALL = 100
"""The default limit on the length of a formatted call, including its arguments."""

_MOST_OF_A_LABEL = 48
_MOST_OF_A_FIELD = 24

_LONG_NUMBER = 10**12
"""Numbers from this size on, such as random ids, are cut to four digits when they are nested in another value."""

_LONG_ID = re.compile(r"(?=.*\d)[\da-fA-F-]{13,}")
"""Matches a long hexadecimal id. Such a string is shortened in the middle when it is part of a value."""

_CONFIGURATION = re.compile(r"\[(\d+),\[((?:\d+,){11}\d+)\],\{[^{}]*\}\]")
"""Matches a serialized `labrpc.Configuration`. Only its number and the group of each shard are shown."""

_STORED = ("key", "value", "version")
"""The main fields of the store's messages. A record with only these fields and `err` is shown without field names."""

_MOST_ITEMS = 6
"""How many items of a list, tuple or dict, or log entries of a message, are shown."""

_EXCEPTION_BY_RECORD = {"RaisedTimeout": "TimeoutError", "RaisedNoEffect": "NoEffect"}
"""`tester.programs.own_class` sends such a record to the test if a method has raised the exception."""

_ANSWERS = {"vote_granted": ("vote yes", "vote no"), "success": ("ok", "refused")}
_RAFT_KINDS = {VOTE: "vote", APPEND: "append", INSTALL: "snapshot"}


def kind_of(message: Message, request: Message | None) -> str:
    """Returns the kind of `message`, which is one of `KINDS`.

    Args:
        request: the request that `message` replies to, if it is a reply.
    """
    asked = request or message
    if asked.method in _RAFT_KINDS:
        entries = asked.body.fields.get("entries") if isinstance(asked.body, Record) else None
        return "heartbeat" if asked.method == APPEND and entries == [] else _RAFT_KINDS[asked.method]
    return "client" if is_clerk(asked.source) or is_clerk(asked.target) else "other"


def label_of(message: Message, kind: str, most: int = _MOST_OF_A_LABEL) -> str:
    """Returns a label for `message` that is short enough to stand on its arrow. `kind` comes from `kind_of`."""
    if not message.is_of_the_lab:
        return words(message.body, most) if message.reply_to else _as_call(message, most)
    fields = message.body.fields if isinstance(message.body, Record) else {}
    name = message.method.rpartition(".")[2]
    label = _reply_label(fields, name, kind, most) if message.reply_to else _request_label(fields, name, kind, most)
    return shortened(label, most)


def fields_beside_the_label(message: Message) -> dict[str, Any]:
    """Returns the fields that `label_of` omits, for a message of the lab that is not one of the paper's."""
    fields = message.body.fields if isinstance(message.body, Record) else {}
    if message.reply_to:
        # The `state` of a shard is too long for a label.
        labelled_names = [*_STORED, "err", "state"] if message.method == "KV.freeze" else [*_STORED, "err"]
        if answers := [name for name in _ANSWERS if type(fields.get(name)) is bool]:
            labelled_names = [answers[0], "term"]
        elif "err" not in fields:
            labelled_names = list(fields)[:1]
    elif _moves_a_shard(fields):
        labelled_names = ["shard", "number", "state"]
    else:
        labelled_names = [name for name in _STORED if name in fields] or list(fields)[:1]
    return {name: value for name, value in fields.items() if name not in labelled_names}


def field_text(name: str, value: Any) -> str:
    """Formats a field for a label, such as `txn=(3976…, 'k')`. A record loses its names, and a long list is counted."""
    if isinstance(value, Record):
        value = tuple(value.fields.values())
    text = words([value])[1:-1]  # only a nested id is abbreviated
    if len(text) > _MOST_OF_A_FIELD and isinstance(value, list | dict):
        text = "<1 item>" if len(value) == 1 else f"<{len(value)} items>"
    return f"{name}={shortened(text, _MOST_OF_A_FIELD)}"


def _request_label(fields: dict[str, Any], name: str, kind: str, most: int) -> str:
    term = f", term {fields['term']}" if "term" in fields else ""
    if kind == "vote":
        return f"vote?{term}"
    if kind == "append":
        first = fields.get("prev_log_index")
        entries = fields.get("entries")
        if type(first) is int and isinstance(entries, list):
            last = first + len(entries)
            return f"append {first + 1}{f'-{last}' if len(entries) > 1 else ''}{term}"
    elif kind == "snapshot":
        return f"snapshot up to {fields.get('last_included_index', '?')}{term}"
    elif kind != "heartbeat":
        return _request(name, fields, most)
    return f"{kind}{term}"


def _reply_label(fields: dict[str, Any], name: str, kind: str, most: int) -> str:
    for field, (yes, no) in _ANSWERS.items():
        if type(fields.get(field)) is bool:
            return f"{yes if fields[field] else no}, term {fields.get('term', '?')}"
    if "err" in fields:
        return result_text(fields, most, name)
    if kind == "snapshot":
        return f"snapshot received, term {fields.get('term', '?')}"
    return f"{name}: {words(next(iter(fields.values())))}" if fields else f"reply to {name}"


def call_text(name: str, args: Sequence[Any], most: int = _MOST_OF_A_CALL) -> str:
    """Formats a call in Python syntax, such as `put('k', '7', 3)`, in at most `most` characters."""
    return _fitted(lambda longest: f"{name}({', '.join(_top_level(arg, longest) for arg in args)})", most)


def ending_verb(result: Any) -> str:
    """Returns "returns" or "raises", for a call of the test with this `result`."""
    return "raises" if _is_raised(result) else "returns"


def _is_raised(result: Any) -> bool:
    return isinstance(result, Record) and result.type_name in _EXCEPTION_BY_RECORD


def request_text(message: Message) -> str:
    """Formats a request as a call with its essential arguments, such as `put('k', '7', 3)`."""
    if not message.is_of_the_lab:
        return _as_call(message, _MOST_OF_A_CALL)
    fields = message.body.fields if isinstance(message.body, Record) else {}
    return _request(message.method.rpartition(".")[2], fields, _MOST_OF_A_CALL)


def _as_call(request: Message, most: int) -> str:
    """Formats a request to a service that is not the lab's, as a call or as a socket's packet."""
    body = request.body
    if packet := packet_of(request.method, body):
        return packet_text(packet[0], *packet[2:], most)
    if request.service == GRPC:
        return words(body, most)  # the body has the name of the method
    match request.method, body:  # a worker of part 1A calls only `write`, which sends these two requests
        case "Storage.begin_write", (name, *_):
            return shortened(f"first half of write({words(name)}, …)", most)
        case "Storage.end_write", _:
            return shortened("second half of write()", most)
    args = body if isinstance(body, tuple) else [body]
    return call_text(request.method.rpartition(".")[2], [] if body is None else args, most)


def _moves_a_shard(fields: dict[str, Any]) -> bool:
    return fields.keys() >= {"shard", "number"} and "key" not in fields


def _request(name: str, fields: dict[str, Any], most: int) -> str:
    if _moves_a_shard(fields):
        return shortened(f"{name}(shard {words(fields['shard'])}, number {words(fields['number'])})", most)
    stored = [fields[field] for field in _STORED if field in fields]
    return call_text(name, stored or list(fields.values())[:1], most) if fields else name


def result_text(fields: dict[str, Any], most: int = _MOST_OF_A_CALL, method: str = "") -> str:
    """Formats a reply with these `fields`: its error, or else its result, such as `'7', version 4`."""
    if "err" in fields:
        text = member_name(fields["err"])
        if text != "OK" or not _has_read_a_key(fields, method):
            return text
        version = f", version {words(fields['version'])}" if "version" in fields else ""
        return _fitted(lambda longest: _top_level(fields["value"], longest) + version, most)
    return words(next(iter(fields.values()), None), most)


def _has_read_a_key(fields: dict[str, Any], method: str) -> bool:
    """If one class serves for all replies, each has a `value`. `method` is a name such as "get", or "" if unknown."""
    if "value" not in fields:
        return False
    if fields["value"] or fields.get("version"):
        return True
    return method == "get" if method else fields.keys() <= {*_STORED, "err"}


def fields_of(message: Message) -> tuple[str, tuple[str, ...], tuple[int | str, ...]]:
    """Returns the message's type name, field names and field values (int or text), all empty if unreadable."""
    body = message.body
    if body is None:
        return "", (), ()
    if packet := packet_of(message.method, body):
        kind, number, port, data = packet
        shown: dict[str, int | str] = {
            "connection": number,
            "port": port,
            "data": packet_text(kind, port, data, 1000) if data else "",
        }
        given = {name: value for name, value in shown.items() if value}
        return kind, tuple(given), tuple(given.values())
    if not isinstance(body, Record):
        return type(body).__name__, ("value",), (words(body),)
    first = body.fields.get("prev_log_index")
    values = tuple(
        value
        if type(value) is int and abs(value) < 2**53  # what a JavaScript number holds exactly
        else _entries(value, first)
        if name == "entries" and isinstance(value, list) and type(first) is int
        else words(value)
        for name, value in body.fields.items()
    )
    return body.type_name, tuple(body.fields), values


def _entries(entries: list[Any], previous: int) -> str:
    """Formats log entries, one per line, with their indices. `previous` is the index before the first entry."""
    if not entries:
        return "none"
    lines = []
    for index, entry in enumerate(entries[:_MOST_ITEMS], previous + 1):
        if isinstance(entry, Record) and set(entry.fields) == {"term", "command"}:
            lines.append(f"{index}: term {entry.fields['term']}, {words(entry.fields['command'])}")
        else:
            lines.append(f"{index}: {words(entry)}")
    if len(entries) > _MOST_ITEMS:
        lines.append(f"… {len(entries) - _MOST_ITEMS} more, up to {previous + len(entries)}")
    return "\n".join(lines)


def returned_text(method: str, result: Any, most: int) -> str:
    """Formats the result of a test's call. A host sends the result of a put or a commit as text, even if it is None."""
    if method in ("put", "commit") and isinstance(result, str):
        return shortened(result, most)
    return words(result, most)


def words(value: Any, most: int = _MOST_CHARACTERS) -> str:
    """Formats `value` in Python syntax, in at most `most` characters. Long strings are shortened in the middle."""
    if isinstance(value, str):
        return _fitted(lambda longest: _quoted(value, longest), most)
    return _fitted(lambda longest: _top_level(value, longest), most)


def _fitted(write: Callable[[int], str], most: int) -> str:
    """Returns a text of at most `most` characters, made by `write(longest)`.

    `longest` limits the length of each string in the text. It is lowered until the text fits. If the text never fits,
    it is cut.
    """
    text = ""
    for longest in (most, most * 3 // 4, most // 2, most // 4, 16, 8):
        text = write(longest)
        if len(text) <= most:
            break
    return shortened(text, most)


def _top_level(value: Any, longest: int) -> str:
    """Formats a top-level value. An int is shown in full here, unlike one nested in another value."""
    try:
        return repr(value) if type(value) is int else _nested(value, longest)
    except RecursionError:  # a server's process may send a value nested more deeply than `encode` allows
        return f"a deeply nested {type(value).__name__}"


def _nested(value: Any, longest: int) -> str:
    """Formats `value` recursively, and shortens each string in it to about `longest` characters."""
    if isinstance(value, bytes):
        return repr(value) if len(value) <= 24 else f"{len(value)} bytes: {value[:16]!r}…"
    if isinstance(value, str):
        return _quoted(value, 9 if _LONG_ID.fullmatch(value) else longest)
    if type(value) is int:
        if abs(value) < _LONG_NUMBER:
            return repr(value)
        sign = "-" if value < 0 else ""
        return f"{sign}{str(abs(value))[:4]}…"

    def inner(part: Any) -> str:
        return _nested(part, longest)

    if _is_raised(value):
        return f"{_EXCEPTION_BY_RECORD[value.type_name]}({inner(value.fields.get('text'))})"
    if isinstance(value, Record):
        fields = value.fields.items()
        named = not value.fields.keys() <= {*_STORED, "err"}
        return (
            f"{value.type_name}({_joined(f'{name}={inner(part)}' if named else inner(part) for name, part in fields)})"
        )
    if isinstance(value, dict):
        items = (f"{inner(key)}: {inner(part)}" for key, part in _first_items(value.items()))
        return f"{{{_joined(items, len(value))}}}"
    if isinstance(value, list):
        return f"[{_joined(map(inner, value[:_MOST_ITEMS]), len(value))}]"
    if isinstance(value, tuple):
        return f"({_joined(map(inner, value[:_MOST_ITEMS]), len(value))}{',' if len(value) == 1 else ''})"
    return repr(value)


def _quoted(text: str, longest: int) -> str:
    if found := _CONFIGURATION.fullmatch(text):
        return f"<configuration {found[1]}: {found[2].replace(',', ' ')}>"
    half = longest // 2
    return repr(text if len(text) <= longest else f"{text[:half]}…{text[half + 1 - longest :]}")


def _first_items(items: Any) -> list[Any]:
    return list(items)[:_MOST_ITEMS]


def _joined(texts: Any, count: int = 0) -> str:
    more = f", … {count - _MOST_ITEMS} more" if count > _MOST_ITEMS else ""
    return ", ".join(texts) + more


def loss_text(reason: str) -> str:
    """Translates the reason of a `Dropped` event for display. The event's own words are part of the journal hash."""
    return _LOSSES.get(reason, reason)
