"""What one incarnation did, in order. It is only appended to, and is not read unless a report asks for it."""

from __future__ import annotations

from typing import Any, NamedTuple

from labrpc.analysis.recording.recording import Origin

__all__ = ["MADE", "Received", "Trail", "Turn"]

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


class Turn(NamedTuple):
    """From entry `step` on, `thread` runs. Tasks of `asyncio` count as threads, with negative numbers."""

    step: int
    at: int
    thread: int


class Trail(list[Any]):
    """Its entries are:

    - the site of a statement that begins, or `ENTER` or `LEAVE` of `labrpc.hosts.code.recorded_lines`;
    - an access, as a plain tuple; see `Observer.list_accesses`;
    - a `Change` or a `Received`.

    Attributes:
        parents: thread -> the trail's length when another thread started it.
    """

    def __init__(self, host: str) -> None:
        self.host = host
        self.turns: list[Turn] = []
        self.parents: dict[int, int] = {}
