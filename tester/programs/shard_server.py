"""Runs one server of a group of the sharded store."""

from __future__ import annotations

from labrpc.hosts.host_program import ProgramHost
from shardkv import ShardServer
from tester.programs.raft_controls import RaftControls
from tester.programs.raft_tap import RaftTap


def boot(host: ProgramHost) -> RaftControls:
    tap, config = RaftTap(host), host.config
    server = ShardServer(host.ends, config["me"], host.persister, config["max_raft_state"], config["group"])
    host.serve(tap.raft, server)
    return RaftControls(tap.raft, server.kill, tap.apply_ch)
