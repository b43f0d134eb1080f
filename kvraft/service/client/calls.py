"""What a client has asked, and how an operation can end: with an answer, `Unavailable`, `Closed` or `Refused`."""

from __future__ import annotations

from typing import Any, NamedTuple

from kvraft.rpc import Err

__all__ = ["MESSAGE_OVERHEAD", "Answer", "Call", "Closed", "NoRoom", "Refused", "Unavailable", "Watched"]

MESSAGE_OVERHEAD = 32
"""About how many bytes an operation takes in a message beside its key and its value."""


class Unavailable(TimeoutError):
    """No answer came in time. A put may have taken effect, or may still do so."""


class Closed(Unavailable):
    """The client was closed before the answer came."""


class Refused(Exception):
    """The cluster does not accept this operation or this client: too large, no token, too busy. Nothing was done."""


class NoRoom(Refused, Unavailable):
    """The leader has as many clients as it takes. Nothing was done, and a later attempt may succeed."""


class Watched(NamedTuple):
    """The value of a watched key: its present one, or (`is_change`) one that it has just been given."""

    key: str
    value: str
    version: int
    is_change: bool


class Answer(NamedTuple):
    """How an operation ended. `value` and `version` are those that a get has found."""

    err: Err
    value: str
    version: int


class Call:
    """An operation that has not been answered.

    Attributes:
        done: the future of its `Answer`.
        attempts: how often a node may have put it into its log.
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
        """Ends it with `kind`; a put that was sent before may have been done, and ends with `Unavailable`."""
        is_not_done = self.value is None or not self.attempts
        self.done.set_exception(kind(detail) if is_not_done else Unavailable(f"refused when sent again: {detail}"))


def _bytes_in(text: str) -> int:
    """Raises: TypeError, UnicodeEncodeError: it is no text."""
    if not isinstance(text, str):
        raise TypeError(f"{text!r} is a {type(text).__name__}")
    return len(text) if text.isascii() else len(text.encode())
