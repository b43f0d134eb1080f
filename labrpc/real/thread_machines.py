"""Hosts in the supervisor's process, on real threads: `--clock real --servers threads`."""

from __future__ import annotations

import queue
import sys
from typing import NamedTuple, Protocol

from labrpc.base.host_names import host_title
from labrpc.compiler.bundle import CodeBundle
from labrpc.hosts.loader import warm
from labrpc.machine.thread_states import described
from labrpc.real import diagnosis
from labrpc.real.host import RealHost
from labrpc.real.memory_disk import MemoryDisk
from labrpc.real.thread_reaper import Reaper
from labrpc.storage.persister import MemoryPersister
from labrpc.wire import frames

_PATIENCE_S = 2.0
"""Seconds to wait after the run for the threads of all servers to end."""


class ArrivingEffect(NamedTuple):
    """An effect on its way to the coordinator, and the incarnation that it comes from."""

    name: str
    incarnation: int
    effect: frames.Effect


Mailbox = queue.SimpleQueue[ArrivingEffect | None]
"""All threads put their effects here, and the clock takes them out. A `None` item only wakes the clock."""


class RealMachine(Protocol):
    """The interface through which the real clock controls a host."""

    def post(self, item: frames.InboxItem) -> None:
        """Sends `item` to the host and returns at once."""

    def end(self) -> None:
        """Ends the host immediately."""

    def pause(self, paused: bool) -> None:
        """Pauses or resumes the host, if that is possible. No items are sent to a paused host."""

    def surviving_disk(self) -> MemoryPersister | None:
        """Returns what would be on the host's disk after a crash now, or None if the coordinator keeps the disk."""


class RealMachines(Protocol):
    """Creates a machine for each incarnation of a host. The machines put their effects into `mailbox`."""

    mailbox: Mailbox
    warnings: list[str]
    """Warnings about hosts whose threads kept running after the run ended. The list is complete after `close`."""

    def create(self, settings: frames.HostSettings) -> RealMachine: ...

    def close(self) -> None:
        """Waits, up to a timeout, until the threads or processes of the ended machines are gone."""


class ThreadMachines:
    """Creates hosts that run on threads of this process.

    Args:
        bundle: the code under test, not instrumented.
        switch_interval: the value for `sys.setswitchinterval`, in seconds. None keeps Python's default.
    """

    def __init__(self, bundle: CodeBundle, switch_interval: float | None = None) -> None:
        self.mailbox: Mailbox = queue.SimpleQueue()
        self.warnings: list[str] = []
        self._bundle = bundle
        warm(ordered=False)
        self._reaper = Reaper()
        self._interval_before = sys.getswitchinterval()
        if switch_interval is not None:
            sys.setswitchinterval(switch_interval)

    def create(self, settings: frames.HostSettings) -> ThreadMachine:
        def emit(effect: frames.Effect) -> None:
            self.mailbox.put(ArrivingEffect(settings.name, settings.incarnation, effect))

        return ThreadMachine(RealHost(settings, self._bundle, MemoryDisk, emit), self._reaper)

    def close(self) -> None:
        for host in self._reaper.survivors(_PATIENCE_S):
            threads = described(diagnosis.thread_states(host))
            self.warnings.append(
                f"{host_title(host.name)}: these threads are still running after its shutdown, and cannot be "
                "stopped:\n"
                f"{threads}"
            )
        sys.setswitchinterval(self._interval_before)


class ThreadMachine:
    def __init__(self, host: RealHost, reaper: Reaper) -> None:
        self._host = host
        self._reaper = reaper

    def post(self, item: frames.InboxItem) -> None:
        self._host.post(item)

    def end(self) -> None:
        self._host.end()
        self._reaper.take(self._host)

    def pause(self, paused: bool) -> None:
        """Does nothing. The host's threads keep running as far as they can without the network."""

    def surviving_disk(self) -> None:
        """Returns None: the coordinator keeps the disk."""
