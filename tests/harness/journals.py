"""Journals that tests make up, event by event."""

from __future__ import annotations

import io
from collections.abc import Iterable
from typing import Any

from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Journal, Sent

MS = 1_000_000
"""Nanoseconds in a millisecond."""


def journal_of(events: Iterable[Any], **options: Any) -> Journal:
    """A journal of these events; `options` are those of `Journal`."""
    journal = Journal(**options)
    for event in events:
        journal.append(event)
    return journal


def written(journal: Journal) -> bytes:
    """The bytes of the journal's file."""
    file = io.BytesIO()
    journal.write(file)
    return file.getvalue()


def sent(at_ms: int, number: int, /, source: str, target: str, method: str, reply_to: int = 0, **fields: Any) -> Sent:
    """A message with these fields, sent by the first incarnation of `source`."""
    return Sent(at_ms * MS, number, reply_to, source, 1, target, method, encode(Record("Message", fields)))
