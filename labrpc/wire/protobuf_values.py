"""Reads the fields of protobuf messages, so that reports can show them.

This module does not import protobuf, because each host has its own copy of that library. It uses only protobuf's public
interface, and does not change the messages.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from labrpc.wire.codec import EnumRecord, Record


def is_protobuf_message(cls: type) -> bool:
    return any((base.__module__, base.__name__) == ("google.protobuf.message", "Message") for base in cls.__mro__)


def is_protobuf_list(cls: type) -> bool:
    """Whether `cls` is the class of a repeated field."""
    return str(cls.__module__).startswith("google.protobuf.") and cls.__name__.startswith("Repeated")


def fields_of(message: Any) -> dict[str, Any]:
    """Returns the fields of `message` by name. A repeated field becomes a list, and a map becomes a dict.

    A field that has its default value is included, because `success=False` matters as much as `success=True`. An unset
    field is left out if it is optional, belongs to a `oneof`, or would hold a message.
    """
    given = {field.name: value for field, value in message.ListFields()}
    fields = {}
    for field in message.DESCRIPTOR.fields:
        if field.name in given or (field.containing_oneof is None and field.default_value is not None):
            value = given.get(field.name, field.default_value)
            if field.message_type is not None and field.message_type.GetOptions().map_entry:
                value = dict(value)
            elif not isinstance(value, str | bytes | int | float) and not is_protobuf_message(type(value)):
                value = list(value)
            fields[field.name] = value
    return fields


def record_of(message: Any) -> Record:
    """Returns a deep copy of `message` that can be encoded, and that names the members of enums."""
    described = message.DESCRIPTOR
    fields = {
        name: _copy(value, described.fields_by_name[name].enum_type) for name, value in fields_of(message).items()
    }
    return Record(described.name, fields)


def _copy(value: Any, enum_type: Any) -> Any:
    if isinstance(value, list):
        return [_copy(item, enum_type) for item in value]
    if isinstance(value, Mapping):
        return {key: _copy(item, None) for key, item in value.items()}
    if enum_type is not None and value in enum_type.values_by_number:
        return EnumRecord(enum_type.name, enum_type.values_by_number[value].name)
    return value if isinstance(value, str | bytes | int | float) else record_of(value)
