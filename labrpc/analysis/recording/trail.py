"""The trail: an append-only list of what one incarnation did. It is read only if a report needs it."""

from __future__ import annotations

from typing import Any, NamedTuple

from msgspec import Struct

from labrpc.analysis.recording.recording import Origin

MADE = "<made>"
"""The key of the write that creates an object."""


class Received(NamedTuple):
    """A trail entry: the thread received a message or a saved state that was created at `origin`.

    Attributes:
        value: the `id` of the received copy, or 0 for bytes from a socket.
        is_applied: whether it is a request that came from Raft's log, and not from the network.
        is_grpc: whether it came through gRPC, whose own threads may have passed it on without a trace.
    """

    value: int
    origin: Origin
    is_applied: bool = False
    is_grpc: bool = False


class Handed(NamedTuple):
    """A trail entry: Raft put the `ApplyMsg` whose `id` is `value` into `apply_ch`. It reaches up to `log_index`."""

    value: int
    log_index: int


class Queued(NamedTuple):
    """A trail entry: the running statement passes the object whose `id` is `value` to a `put`."""

    value: int


class Seen(Struct, gc=False):
    """A trail entry: the statement `key` read or computed a value; see `labrpc.compiler.recorded_values`.

    Attributes:
        value: a number, a bool or None is stored unchanged, other data as text, and non-data (such as a lock) as "".
        operand: which operand of the statement's condition, or which argument, has this value; 0 if it is neither.
    """

    key: str
    label: str
    value: float | str | None
    operand: int


class Yielded(NamedTuple):
    """A trail entry: a generator pauses at a `yield`, or resumes there. The two entries have the same `number`."""

    number: int
    resumes: bool


class Woke(NamedTuple):
    """A trail entry: the running thread ended the wait of `thread`, for example with `Event.set` or `Queue.put`."""

    thread: int


class Turn(NamedTuple):
    """A thread switch: `thread` runs from trail entry `step` on. `asyncio` tasks get negative thread numbers."""

    step: int
    at: int
    thread: int


class Trail(list[Any]):
    """Everything that one incarnation did, in order. Each entry is one of:

    - the key of a statement that begins, or `ENTER` or `LEAVE` of `labrpc.compiler.recorded_lines`;
    - an access, as a plain tuple; see `Observer.list_accesses`;
    - a `Change`, a `Handed`, a `Queued`, a `Received`, a `Seen`, a `Woke` or a `Yielded`.

    Attributes:
        parents: for each thread, the length of the trail when another thread started it.
        releases: the turns with which threads continued after the test had held them.
    """

    def __init__(self, host: str) -> None:
        self.host = host
        self.turns: list[Turn] = []
        self.parents: dict[int, int] = {}
        self.releases: list[Turn] = []
