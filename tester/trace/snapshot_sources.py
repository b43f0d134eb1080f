"""Tells where a snapshot that a server hands to its service has come from: the leader, or the server's own disk."""

from __future__ import annotations

from collections import defaultdict
from enum import Enum
from typing import Any

from labrpc.wire.journal import Booted


class SnapshotSource(Enum):
    """The values say what the server does. Only a service "takes" a snapshot, which means that it creates one."""

    LEADER = "installs the leader's snapshot"
    DISK = "loads its saved snapshot"
    UNKNOWN = "gives its service a snapshot"


class SnapshotSources:
    """Follows the snapshots that each server's current incarnation can have."""

    def __init__(self) -> None:
        self._has_only_the_saved_one: dict[str, bool] = {}
        self._received: dict[str, set[tuple[int | None, int | None]]] = defaultdict(set)
        """server -> the `_identity` of each snapshot that has reached it."""

    def booted(self, event: Booted) -> None:
        self._has_only_the_saved_one[event.host] = event.snapshot_size > 0
        self._received[event.host].clear()

    def received(self, server: str, fields: dict[str, Any]) -> None:
        """Notes an InstallSnapshot request with these `fields`."""
        data = max((value for value in fields.values() if isinstance(value, bytes)), key=len, default=None)
        self._received[server].add(_identity(fields.get("last_included_index"), data))

    def applied_command(self, server: str) -> None:
        """Notes a command, after which the service may create a snapshot of its own."""
        self._has_only_the_saved_one[server] = False

    def source_of(self, server: str, index: int | None, data: object) -> SnapshotSource:
        received = self._received[server]
        # The index alone is not enough, because a server may hand on its own old data with the leader's index.
        identity = _identity(index, data)
        if None not in identity and identity in received:
            return SnapshotSource.LEADER
        # Once any snapshot has arrived, the server may have handed it on with a wrong index.
        if self._has_only_the_saved_one.get(server) and not received:
            return SnapshotSource.DISK
        return SnapshotSource.UNKNOWN


def _identity(index: object, data: object) -> tuple[int | None, int | None]:
    """Returns a snapshot's index and the hash of its data. None stands for a value of the wrong type."""
    return index if type(index) is int else None, hash(data) if isinstance(data, bytes) else None
