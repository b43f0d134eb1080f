"""Decodes messages, calls from the test and applied commands without the classes of the code under test."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from labrpc.codec import CodecError, EnumRecord, Record, decode_record, decode_shared_record

__all__ = ["err_of", "member_name", "message_body", "value_of"]


_LARGE = 4096
"""Bytes of a payload from which on only a few are cached, so that the cache stays small."""


def message_body(payload: bytes) -> Record | None:
    """A message's fields, which the caller must not change; None if `payload` is no message.

    The results are cached, since heartbeats repeat, and each rule decodes the message that it looks at.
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


def member_name(value: Any) -> str:
    """The name of an enum's member; any other value as text."""
    return value.member if isinstance(value, EnumRecord) else str(value)


def err_of(reply: Any) -> str:
    """The name of the `err` in a store's reply; "" if it is no message."""
    return member_name(reply.fields.get("err")) if isinstance(reply, Record) else ""
