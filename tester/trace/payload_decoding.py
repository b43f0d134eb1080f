"""Decodes messages, the test's calls and applied commands. It needs none of the classes of the code under test."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from msgspec import Struct

from labrpc.wire.codec import CodecError, EnumRecord, Record, decode_record, decode_shared_record

_LARGE = 4096
"""Payloads of this many bytes or more go into a separate, smaller cache, to bound the memory used."""


def message_body(payload: bytes) -> Record | None:
    """Decodes `payload` as a message. Returns None if it is not one.

    The results are cached, since heartbeats repeat, so the caller must not change them.
    """
    return (_decoded if len(payload) < _LARGE else _decoded_large)(payload)


def _decode(payload: bytes) -> Record | None:
    try:
        body = decode_shared_record(payload)
    except CodecError:
        return None
    return body if isinstance(body, Record) else None


_decoded = lru_cache(maxsize=4096)(_decode)
_decoded_large = lru_cache(maxsize=64)(_decode)


def value_of(payload: bytes) -> Any:
    """Decodes `payload` as any value, with messages as `Record`s. Returns None if it cannot be decoded."""
    try:
        return decode_record(payload)
    except CodecError:
        return None


class ApplyMsg(Struct, gc=False):
    """A value that a server has put into `apply_ch`.

    Attributes:
        index: the log index of its command or snapshot, or None if it has neither.
        content: the command or the snapshot. If there is no index, the whole value.
        is_void: whether it is a message in which neither `command_valid` nor `snapshot_valid` is set.
    """

    index: int | None
    content: Any
    is_snapshot: bool = False
    is_void: bool = False


def apply_msg(payload: bytes) -> ApplyMsg:
    """Decodes the payload of an `Applied` event."""
    message = message_body(payload) or value_of(payload)
    fields = message.fields if isinstance(message, Record) else {}
    has_snapshot, has_command = fields.get("snapshot_valid"), fields.get("command_valid")
    if has_snapshot and type(fields.get("snapshot_index")) is int:
        return ApplyMsg(fields["snapshot_index"], fields.get("snapshot"), is_snapshot=True)
    if has_command and type(fields.get("command_index")) is int:
        return ApplyMsg(fields["command_index"], fields.get("command"))
    return ApplyMsg(None, message, is_void=bool(fields) and not has_snapshot and not has_command)


def member_name(value: Any) -> str:
    """Returns the name of an enum member, or `str(value)` for any other value."""
    return str(value.member if isinstance(value, EnumRecord) else value)


def err_of(reply: Any) -> str:
    """Returns the name of the `err` in a store's reply, or "" if `reply` is not a message."""
    return member_name(reply.fields.get("err")) if isinstance(reply, Record) else ""
