"""Tells where a snapshot that a server hands to its service has come from: the leader, or the server's own disk."""

from __future__ import annotations

from collections import defaultdict
from enum import Enum
from typing import Any

from labrpc.wire.journal import Booted

__all__ = ["SnapshotSource", "SnapshotSources"]


class SnapshotSource(Enum):
    """The values say what the server does. Only a service "takes" a snapshot, which means that it creates one."""

    LEADER = "installs the leader's snapshot"
    DISK = "loads its saved snapshot"
    UNKNOWN = "gives its service a snapshot"


class SnapshotSources:
    """Follows the snapshots that each server's current incarnation can have."""

    def __init__(self) -> None:
        self._has_saved_one: dict[str, bool] = {}
        self._received: dict[str, set[int | None]] = defaultdict(set)
        """server -> the indices of the snapshots that have reached it. None stands for an unreadable index."""

    def booted(self, event: Booted) -> None:
        self._has_saved_one[event.host] = event.snapshot_size > 0
        self._received[event.host].clear()

    def received(self, server: str, index: Any) -> None:
        self._received[server].add(index if type(index) is int else None)

    def source_of(self, server: str, index: int | None) -> SnapshotSource:
        received = self._received[server]
        if index is not None and index in received:
            return SnapshotSource.LEADER
        # Once any snapshot has arrived, the server may have handed it on with a wrong index.
        if self._has_saved_one.get(server) and not received:
            return SnapshotSource.DISK
        return SnapshotSource.UNKNOWN
