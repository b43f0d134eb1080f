"""Runs one Raft server: creates `Raft`, serves its handlers, and reports to the judge what comes out of `apply_ch`.

The config may have `snapshot_intervals`, a number n for each server. The server then keeps the applied commands as its
state, and calls Raft's `snapshot` with them at every index i with (i + 1) % n == 0.
"""

from __future__ import annotations

import queue
import threading
import time
from typing import Any

from labrpc import decode, encode
from labrpc.hosts.host_program import ProgramHost
from raft import ApplyMsg, Raft
from tester.programs.plain_results import plain_tuple
from tester.programs.raft_controls import RaftControls


class StartControls(RaftControls):
    def __init__(self, raft: Raft, apply_ch: queue.Queue[Any] | None = None) -> None:
        super().__init__(raft, raft.kill, apply_ch)

    def start(self, command: Any) -> Any:
        return plain_tuple(self._raft.start(command))


class Controls(StartControls):
    def __init__(self, raft: Raft, service: Service, apply_ch: queue.Queue[Any] | None = None) -> None:
        super().__init__(raft, apply_ch)
        self._service = service

    def be_busy(self, seconds: float) -> None:
        """Stops the service from reading `apply_ch` for `seconds`."""
        self._service.busy_until = time.monotonic() + seconds


class Service:
    """The state machine: the list of all applied commands."""

    def __init__(self, host: ProgramHost, snapshot_interval: int) -> None:
        self._host = host
        self._interval = snapshot_interval
        self._commands: list[Any] = []
        self.raft: Raft | None = None
        self.busy_until = 0.0
        saved = host.persister.read_snapshot()
        if saved:
            index, self._commands = decode(saved)
            # Report to the judge at which index this incarnation starts.
            host.apply(ApplyMsg(snapshot_valid=True, snapshot=saved, snapshot_index=index))

    def apply(self, message: Any) -> None:
        self._host.apply(message)
        if not self._interval:
            return
        if message.snapshot_valid:
            _, self._commands = decode(message.snapshot)
        elif message.command_valid:
            self._commands.append(message.command)
            index = message.command_index
            if (index + 1) % self._interval == 0 and self.raft is not None:
                self.raft.snapshot(index, encode((index, self._commands)))


def boot(host: ProgramHost) -> Controls:
    apply_ch: queue.Queue[Any] = queue.Queue(1)  # as an unbuffered channel would be
    service = Service(host, host.config.get("snapshot_intervals", {}).get(host.config["me"], 0))
    ready = threading.Event()

    def drain() -> None:
        message = apply_ch.get()
        ready.wait()  # until `service.raft` is set
        while True:
            service.apply(message)
            message = apply_ch.get()
            if service.busy_until:
                time.sleep(max(service.busy_until - time.monotonic(), 0))
                service.busy_until = 0.0

    # The thread keeps running after kill(), so that Raft cannot block on putting one last message into apply_ch.
    threading.Thread(target=drain, name="lab apply", daemon=True).start()
    service.raft = raft = Raft(host.ends, host.config["me"], host.persister, apply_ch)
    ready.set()
    host.serve(raft)
    return Controls(raft, service, apply_ch)
