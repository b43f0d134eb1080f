"""Records a Raft's fields at each save, and pairs them with its fields after a restart from that save."""

from __future__ import annotations

from collections import defaultdict, deque
from typing import NamedTuple

from labrpc.analysis.recording.recording import Origin
from labrpc.analysis.recording.state_copies import State

_MOST_SAVES = 32
"""The number of saves kept for each host. A server always restarts from a recent save."""


class SavedState(NamedTuple):
    """The state of a Raft at the moment when it saved `data`.

    Attributes:
        fields: a shallow copy of its fields.
        changed: where each field was last changed.
        snapshot: the latest snapshot that this incarnation had saved by then, or None if it had saved none.
    """

    origin: Origin
    data: bytes
    fields: State
    changed: dict[str, Origin]
    snapshot: bytes | None


class Restart(NamedTuple):
    """The state of a Raft that has just restarted from `saved`, and has handled no request yet.

    Attributes:
        fields: a deep copy of its fields.
        read: where it read Raft's state from the disk.
        snapshot_reads: for each field whose value is the disk's snapshot, where it read that snapshot.
        changed: where the constructor last changed each field.
        event: the journal number of the start; 0 for a throwaway server of the judge.
        is_last_save: whether `saved` was the last save that the server had begun.
    """

    saved: SavedState
    fields: State
    read: Origin
    snapshot_reads: dict[str, Origin]
    changed: dict[str, Origin]
    event: int
    is_last_save: bool


class SavedStates:
    """What the Rafts of a cluster have saved and restored."""

    def __init__(self) -> None:
        self.saves: dict[str, deque[SavedState]] = defaultdict(lambda: deque(maxlen=_MOST_SAVES))
        self.reads: dict[str, Origin] = {}
        """For each host, where its constructor last read Raft's state from the disk."""
        self.snapshot_reads: dict[str, Origin] = {}
        """The same for the snapshot."""
        self.restarts: list[Restart] = []
        self.probes: dict[str, Restart] = {}
        """For each host, the latest start of a throwaway server from that host's disk."""

    def record_start(
        self, host: str, data: bytes, snapshot: bytes, fields: State, changed: dict[str, Origin], event: int
    ) -> None:
        """Records that `host` has restarted from `data` and `snapshot`, and pairs that with the latest save of both.

        Does nothing if no such save was recorded. A save of equal data with another snapshot was lost in the crash.
        """
        saves = (save for save in reversed(self.saves[host]) if save.snapshot in (None, snapshot))
        saved = next((save for save in saves if save.data == data), None)
        if saved is None or host not in self.reads:
            return
        holders = [field for field, value in fields.items() if type(value) is bytes and value == snapshot]
        snapshot_reads = dict.fromkeys(holders, self.snapshot_reads[host]) if host in self.snapshot_reads else {}
        is_last_save = saved is self.saves[host][-1]
        restart = Restart(saved, fields, self.reads[host], snapshot_reads, changed, event, is_last_save)
        if event:
            self.restarts.append(restart)
        else:
            self.probes[host] = restart
