"""Runs one server of the fault-tolerant key/value service."""

from __future__ import annotations

from kvraft import ReplicatedKVServer
from labrpc.hosts.host_program import ProgramHost
from tester.programs.memory_usage import kept_bytes, largest_field
from tester.programs.raft_controls import RaftControls
from tester.programs.raft_tap import RaftTap


class Controls(RaftControls):
    def __init__(self, server: ReplicatedKVServer, tap: RaftTap, host: ProgramHost) -> None:
        super().__init__(tap.raft, server.kill, tap.apply_ch)
        self._persister = host.persister
        self._server = server

    def snapshot_bytes(self) -> int:
        return self._persister.snapshot_size()

    def kept_bytes(self) -> int:
        return kept_bytes(self._server)

    def largest_field(self) -> str:
        return largest_field(self._server)


def boot(host: ProgramHost) -> Controls:
    tap = RaftTap(host)
    server = ReplicatedKVServer(host.ends, host.config["me"], host.persister, host.config.get("max_raft_state", -1))
    host.serve(tap.raft, server)
    return Controls(server, tap, host)
