"""Records the fields of a Raft at its saves, and pairs them with its fields after a start from one of those saves."""

from __future__ import annotations

from collections import defaultdict, deque
from typing import NamedTuple

from labrpc.analysis.recording.recording import Origin
from labrpc.analysis.recording.state_copies import State

__all__ = ["Restart", "SavedState", "SavedStates"]

_MOST_SAVES = 32
"""A server starts from one of its latest saves."""


class SavedState(NamedTuple):
    """A save of `data`. `fields` is a shallow copy.

    Attributes:
        changed: a field -> where it was last changed.
    """

    origin: Origin
    data: bytes
    fields: State
    changed: dict[str, Origin]


class Restart(NamedTuple):
    """A Raft that has been built from `saved`, and has handled no request yet.

    Attributes:
        fields: a deep copy.
        read: where it read the disk.
        changed: a field -> where the constructor last changed it.
        event: the number of the start in the journal; 0 for a throwaway server of the judge.
        is_last_save: whether the server had begun no later save.
    """

    saved: SavedState
    fields: State
    read: Origin
    changed: dict[str, Origin]
    event: int
    is_last_save: bool


class SavedStates:
    """What the Rafts of a cluster have saved and restored."""

    def __init__(self) -> None:
        self.saves: dict[str, deque[SavedState]] = defaultdict(lambda: deque(maxlen=_MOST_SAVES))
        self.reads: dict[str, Origin] = {}
        """A host -> where its constructor has last read Raft's state."""
        self.restarts: list[Restart] = []
        self.probes: dict[str, Restart] = {}
        """A host -> the latest start of a throwaway server from its disk."""

    def note_start(self, host: str, data: bytes, fields: State, changed: dict[str, Origin], event: int) -> None:
        """Pairs `fields` with the latest save of `data`, if that is known."""
        saved = next((each for each in reversed(self.saves[host]) if each.data == data), None)
        if saved is None or host not in self.reads:
            return
        restart = Restart(saved, fields, self.reads[host], changed, event, saved is self.saves[host][-1])
        if event:
            self.restarts.append(restart)
        else:
            self.probes[host] = restart
