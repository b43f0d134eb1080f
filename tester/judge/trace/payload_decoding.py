"""Decodes messages, calls from the test and applied commands without the classes of the code under test."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from msgspec import Struct

from labrpc.wire.codec import CodecError, EnumRecord, Record, decode_record, decode_shared_record

__all__ = ["ApplyMsg", "apply_msg", "err_of", "member_name", "message_body", "value_of"]


_LARGE = 4096
"""Bytes of a payload from which on only a few are cached, so that the cache stays small."""


def message_body(payload: bytes) -> Record | None:
    """A message's fields, which the caller must not change; None if `payload` is no message.

    The results are cached, since heartbeats repeat.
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
    """The value that `payload` encodes, with messages as `Record`s; None if it encodes none."""
    try:
        return decode_record(payload)
    except CodecError:
        return None


class ApplyMsg(Struct, gc=False):
    """What a server has put into apply_ch.

    Attributes:
        index: that of its command or snapshot; None if it has neither.
        content: the command or the snapshot; without an index, the whole value.
        is_void: whether it is a message, but says that neither its command nor its snapshot is valid.
    """

    index: int | None
    content: Any
    is_snapshot: bool = False
    is_void: bool = False


def apply_msg(payload: bytes) -> ApplyMsg:
    """Reads the payload of an `Applied` event."""
    message = message_body(payload) or value_of(payload)
    fields = message.fields if isinstance(message, Record) else {}
    has_snapshot, has_command = fields.get("snapshot_valid"), fields.get("command_valid")
    if has_snapshot and type(fields.get("snapshot_index")) is int:
        return ApplyMsg(fields["snapshot_index"], fields.get("snapshot"), is_snapshot=True)
    if has_command and type(fields.get("command_index")) is int:
        return ApplyMsg(fields["command_index"], fields.get("command"))
    return ApplyMsg(None, message, is_void=bool(fields) and not has_snapshot and not has_command)


def member_name(value: Any) -> str:
    """The name of an enum's member; any other value as text."""
    return str(value.member if isinstance(value, EnumRecord) else value)


def err_of(reply: Any) -> str:
    """The name of the `err` in a store's reply; "" if it is no message."""
    return member_name(reply.fields.get("err")) if isinstance(reply, Record) else ""
