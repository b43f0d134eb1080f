"""Learns from example messages how a solution fills the extra fields that it has added to the paper's.

A fact is a value that the sender knew, such as the index of the last entry in the request. A field is explained if it
is constant, or if it always equals the same fact plus -1, 0 or 1. The field's name does not matter.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from labrpc.wire.codec import Record

Facts = Mapping[str, Any]
Example = tuple[Any, Facts]
"""A message, and the facts that its sender knew, by name. The sender may have copied them into the message."""


def fields_of(message: object) -> dict[str, Any]:
    """Returns the fields of a message or a dictionary, and {} for any other value."""
    return message.fields if isinstance(message, Record) else message if isinstance(message, dict) else {}


@dataclass
class Form:
    """A template for one kind of message, learned from the messages that a solution has sent.

    Attributes:
        name: the name of the message's class on the wire; "" for a dictionary.
        formulas: for each field that varies, all pairs (fact, offset) with field == fact + offset in every example.
    """

    name: str
    constants: dict[str, Any] = field(default_factory=dict)
    formulas: dict[str, list[tuple[str, int]]] = field(default_factory=dict)

    @classmethod
    def learn(cls, examples: Sequence[Example], given: Collection[str]) -> Form | None:
        """Learns a constant or formulas for each field of the examples, except for the `given` fields.

        Returns None if there are no examples, if they have different fields, or if they lack a `given` field.
        """
        rows = [(fields_of(message), facts) for message, facts in examples]
        if not rows or any(row.keys() != rows[0][0].keys() or not row.keys() >= {*given} for row, _ in rows):
            return None
        form = cls(getattr(examples[0][0], "wire_name", ""))
        for name, first in rows[0][0].items():
            if name in given:
                continue
            if all(row[name] == first for row, _ in rows):
                form.constants[name] = first
                continue
            formulas = [(fact, offset) for fact in rows[0][1] for offset in (0, 1, -1)]
            form.formulas[name] = [
                formula for formula in formulas if all(row[name] == _value(facts, *formula) for row, facts in rows)
            ]
        return form

    @property
    def unexplained(self) -> list[str]:
        return [name for name, formulas in self.formulas.items() if not formulas]

    def make(self, given: Facts, facts: Facts) -> Any:
        """Builds a message from the `given` fields. Returns None if the other fields cannot be derived from `facts`."""
        fields = {**given, **self.constants}
        for name, formulas in self.formulas.items():
            values = [_value(facts, *formula) for formula in formulas]
            if not values or values[0] is NotImplemented or values.count(values[0]) < len(values):
                return None
            fields[name] = values[0]
        return Record(self.name, fields) if self.name else fields


def _value(facts: Facts, name: str, offset: int) -> Any:
    value = facts.get(name, NotImplemented)
    return value if not offset else value + offset if type(value) is int else NotImplemented
