"""A client's pending operation, and the ways it can end: with an answer, `Unavailable`, `Closed` or `Refused`."""

from __future__ import annotations

from typing import Any, NamedTuple

from kvraft.rpc import Err

MESSAGE_OVERHEAD = 32
"""The approximate number of bytes that an operation takes in a message, apart from its key and value."""


class Unavailable(TimeoutError):
    """No answer came in time. A put may have taken effect, or may still do so."""


class Closed(Unavailable):
    """The client was closed before the answer came."""


class Refused(Exception):
    """The cluster rejected the operation or the client (too large, no token, too busy). Nothing was done."""


class NoRoom(Refused, Unavailable):
    """The leader has reached its limit of clients. Nothing was done, and a later attempt may succeed."""


class WrongStore(Refused):
    """The client's nodes belong to several stores, or all to another one than before. Nothing was done."""


class Watched(NamedTuple):
    """A value of a watched key.

    `is_change` is true if the value was just written, and false if the watch is reporting the key's existing value.
    """

    key: str
    value: str
    version: int
    is_change: bool


class Answer(NamedTuple):
    """The result of an operation. For a get, `value` and `version` are those of the key."""

    err: Err
    value: str
    version: int


class Call:
    """An operation that has not been answered.

    Attributes:
        done: the future of its `Answer`.
        attempts: how many earlier attempts may have reached a node's log.
        sent_at: when it was last sent, in time.monotonic() seconds; 0.0: never.
        detail: why there is no answer yet, for the error message.
        size: about how many bytes it takes in a message.
    """

    __slots__ = (
        "attempts",
        "began",
        "deadline",
        "detail",
        "done",
        "key",
        "reads",
        "sent_at",
        "size",
        "value",
        "version",
    )

    def __init__(
        self, key: str, value: str | None, version: int, reads: int, began: float, deadline: float, done: Any
    ) -> None:
        self.key, self.value, self.version, self.reads = key, value, version, reads
        self.began, self.deadline, self.done = began, deadline, done
        self.attempts = 0
        self.sent_at = 0.0
        self.detail = "no node has answered"
        self.size = _bytes_in(key) + (0 if value is None else _bytes_in(value)) + MESSAGE_OVERHEAD

    def refuse(self, detail: str, kind: type[Refused] = Refused) -> None:
        """Fails the call with an error of class `kind`.

        A put fails with `Unavailable` instead if an earlier attempt may have succeeded.
        """
        is_not_done = self.value is None or not self.attempts
        self.done.set_exception(kind(detail) if is_not_done else Unavailable(f"refused when sent again: {detail}"))


def _bytes_in(text: str) -> int:
    """Returns the size of `text` in UTF-8. Raises TypeError or UnicodeEncodeError if it is not a valid string."""
    if not isinstance(text, str):
        raise TypeError(f"{text!r} is a {type(text).__name__}")
    return len(text) if text.isascii() else len(text.encode())
