"""A server program for a cluster that begins with three servers and changes. It takes snapshots of what it applied."""

from __future__ import annotations

import queue
import threading

from kvraft.service.consensus.production import Options, ProductionRaft
from labrpc import decode, encode
from tester.programs.raft_server import StartControls


class Controls(StartControls):
    def __init__(self, raft, saved):
        super().__init__(raft)
        self._applied = decode(saved) if saved else []

    def _drain(self):
        while True:
            message = self._raft.apply_ch.get()
            if message.snapshot_valid:
                self._applied = decode(message.snapshot)
                continue
            self._applied.append(repr(message.command))
            if message.command_index % 7 == 0:
                self._raft.snapshot(message.command_index, encode(self._applied))

    def applied(self):
        return list(self._applied)

    def members(self):
        return self._raft.membership.members

    def change(self, draw):
        def changed(old):
            if draw % 2 and len(old.voters) > 1:
                return old.removing(old.voters[draw // 2 % len(old.voters)])
            return old.adding() if len(old.addresses) < len(self._raft.peers) else old

        return self._raft.change_members(changed)


def boot(host):
    options = Options(**host.config["options"])
    raft = ProductionRaft(host.ends, host.config["me"], host.persister, queue.Queue(1), options, founders=3)
    controls = Controls(raft, host.persister.read_snapshot())
    threading.Thread(target=controls._drain, daemon=True).start()
    host.serve(raft)
    return controls
