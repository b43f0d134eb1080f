"""Runs one server of a group of the store with transactions."""

from __future__ import annotations

from kvraft import Clerk
from labrpc.hosts.host_program import ProgramHost
from tester.programs.named_ends import connector
from tester.programs.raft_controls import RaftControls
from tester.programs.raft_tap import RaftTap
from txnkv import TxnServer


def boot(host: ProgramHost) -> RaftControls:
    tap, config = RaftTap(host), host.config
    peers = host.ends[: config["servers"]]
    server = TxnServer(peers, config["me"], host.persister, config["max_raft_state"], config["group"])
    if hasattr(server, "meet_groups"):  # for designs in which servers coordinate
        connect = connector(host)
        server.meet_groups(Clerk([connect("0")]), connect)
    host.serve(tap.raft, server)
    return RaftControls(tap.raft, server.kill, tap.apply_ch)
