"""What one incarnation did, in order. It is only appended to, and is not read unless a report asks for it."""

from __future__ import annotations

from typing import Any, NamedTuple

from msgspec import Struct

from labrpc.analysis.recording.recording import Origin

__all__ = ["MADE", "Received", "Seen", "Trail", "Turn"]

MADE = "<made>"
"""The key of the write that creates an object."""


class Received(NamedTuple):
    """The thread has got a message or a saved state that was made at `origin`.

    Attributes:
        value: the `id` of its copy, or 0 for bytes from a socket.
        is_applied: whether a request has come out of Raft's log, and not from the network.
    """

    value: int
    origin: Origin
    is_applied: bool = False


class Seen(Struct, gc=False):
    """The statement at `site` has read or computed a value; see `labrpc.hosts.code.recorded_values`.

    Attributes:
        value: a number, a bool or None as it is; anything else as text, or "" if it is no data.
    """

    site: str
    label: str
    value: float | str | None


class Turn(NamedTuple):
    """From entry `step` on, `thread` runs. Tasks of `asyncio` count as threads, with negative numbers."""

    step: int
    at: int
    thread: int


class Trail(list[Any]):
    """Its entries are:

    - the site of a statement that begins, or `ENTER` or `LEAVE` of `labrpc.hosts.code.recorded_lines`;
    - an access, as a plain tuple; see `Observer.list_accesses`;
    - a `Change`, a `Received` or a `Seen`.

    Attributes:
        parents: thread -> the trail's length when another thread started it.
    """

    def __init__(self, host: str) -> None:
        self.host = host
        self.turns: list[Turn] = []
        self.parents: dict[int, int] = {}
