"""Tracks how much of its log each server may have discarded, from the snapshots that reach its disk."""

from __future__ import annotations

from labrpc.wire.journal import Booted, Saved, Saving, Stopped
from tester.judge.raft_check import Check, RaftGroup
from tester.trace.payload_decoding import ApplyMsg


class Compaction(Check):
    """Updates `KnownLogs.compacted` when a server's disk gets a new snapshot. It never ends the run.

    Only the service can read a snapshot, so a new one is assumed to cover everything that the server has applied. Many
    solutions pass the same snapshot to every save, which is why the bytes are compared.
    """

    def __init__(self, group: RaftGroup) -> None:
        super().__init__(group)
        self._applied: dict[str, int] = {}
        """server -> the highest index that any of its incarnations has applied."""
        self._snapshots: dict[str, bytes] = {}

    def on_apply(self, server: str, message: ApplyMsg) -> None:
        self._applied[server] = max(self._applied.get(server, 0), message.index or 0)
        if message.is_snapshot:
            self.logs.may_compact(server, message.index or 0)

    def on_host(self, server: str, event: Booted | Stopped | Saving | Saved) -> None:
        # A save that was pending at a crash may have survived it. Hosts that have applied nothing include the clerks.
        if isinstance(event, Saved | Booted) and server in self._applied:
            snapshot = self.probe.disk(int(server)).snapshot
            if snapshot != self._snapshots.get(server, b""):
                self._snapshots[server] = snapshot
                self.logs.may_compact(server, self._applied.get(server, 0))
