"""Words the messages and calls of a job, a sharded store or a transaction, as in "finish 'a', <A>, commit=False".

A configuration is written as its number, such as "config 28".
"""

from __future__ import annotations

from typing import Any

from labrpc.wire.codec import EnumRecord
from tester.report.story.labels import label, set_fields
from tester.report.subjects.configuration import configurations_in
from tester.report.subjects.traffic import atoms_of, fields_in, is_id, name_of
from tester.trace.message_text import field_text, words
from tester.trace.payload_decoding import err_of, member_name
from tester.trace.run_elements import Message
from tester.trace.shard_moves import move_of

_LONGEST_VALUE = 20


def is_a_read(request: Message) -> bool:
    """Whether the answer to `request` says more than the request does."""
    return request.method in ("KV.get", "Storage.read", "Storage.list") or not request.body


def value_text(value: Any, most: int = _LONGEST_VALUE) -> str:
    return " and ".join(f"config {each.number}" for each in configurations_in(value)) or words(value, most)


def service_label(message: Message, request: Message | None) -> str:
    if message.service == "Storage":
        return _of_the_storage(message)
    if message.service == "Coordinator":
        return _of_a_task(message)
    if message.service != "KV" or not fields_in(message.body):
        return label(message, request)
    return _reply(message) if message.reply_to else _request(message)


def _field(name: str, value: Any) -> str:
    return member_name(value) if isinstance(value, EnumRecord) else field_text(name, value)


def _request(request: Message) -> str:
    name, fields = name_of(request), fields_in(request.body)
    if move := move_of(request.method, request.target, request.body):
        return f"{name} shard {move.shard}, config {move.number}"
    key = words(fields["key"], _LONGEST_VALUE) if "key" in fields else ""
    if name == "get":
        return f"get {key}"
    if name == "put":
        return f"put {key} = {value_text(fields.get('value'))}, version {words(fields.get('version'))}"
    # The table of the transaction has its versions and values.
    ids = [str(atom) for atom in atoms_of(request.body) if is_id(atom) and atom != fields.get("key")][:1]
    flags = [_field(field, value) for field, value in fields.items() if isinstance(value, bool | EnumRecord)]
    if not (ids and key):
        return label(request, None)
    return ", ".join([" ".join([name, *ids, key]), *flags])


def _reply(reply: Message) -> str:
    fields = fields_in(reply.body)
    if err_of(reply.body) == "OK" and configurations_in(fields.get("value")):
        return f"{value_text(fields['value'])}, version {words(fields.get('version'))}"
    outcomes = [member_name(value) for name, value in fields.items() if name != "err" and isinstance(value, EnumRecord)]
    if err_of(reply.body) == "OK" and len(outcomes) == len(fields) - 1 == 1:
        return outcomes[0]
    text = label(reply, None)
    # With one class for all replies, an OK and an empty value only accompany what the reply has to say.
    return text.removeprefix("OK, ").removeprefix("'', version 0, ")


def _of_the_storage(message: Message) -> str:
    match message.method.rpartition(".")[2], message.body, bool(message.reply_to):
        case "begin_write", (name, *_), False:
            return f"begins to write {words(name, 32)}"
        case "end_write", _, False:
            return "ends its write"
        case "rename", (old, new), False:
            return f"rename {words(old, 16)} to {words(new, 32)}"
        case "read", name, False:
            return f"read {words(name, 32)}"
        case ("read", None, True) | ("rename", False, True):
            return "no such file"
        case "read", str(contents), True:
            return f"{len(contents)} characters"
        case "begin_write" | "end_write" | "rename", _, True:
            return "OK"
    return label(message, None)


def _of_a_task(message: Message) -> str:
    """The first fields of a task say which one it is. The others mostly repeat the size of the job."""
    fields = message.body if isinstance(message.body, dict) else fields_in(message.body)
    if not fields or not all(isinstance(name, str) for name in fields):
        return label(message, None)
    texts = [_field(name, value) for name, value in set_fields(fields, keeps_false=True).items()]
    text = ", ".join([*texts[:3], "…"] if len(texts) > 3 else texts)
    return text if message.reply_to else f"{message.method.rpartition('.')[2]} {text}"
