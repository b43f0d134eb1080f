"""Runs one Raft server without a service, for the judge's durability probe."""

from __future__ import annotations

import queue
import threading
from typing import Any

from labrpc.hosts.host_program import ProgramHost
from raft import Raft
from tester.programs.raft_controls import RaftControls


def boot(host: ProgramHost) -> RaftControls:
    host.registry.takes_strangers = True  # the log holds commands whose types belong to a service that is missing here
    apply_ch: queue.Queue[Any] = queue.Queue(1)

    def drain() -> None:
        while True:
            apply_ch.get()

    threading.Thread(target=drain, name="lab apply", daemon=True).start()
    raft = Raft(host.ends, host.config["me"], host.persister, apply_ch)
    host.serve(raft)
    return RaftControls(raft, raft.kill)
