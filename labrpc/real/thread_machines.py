"""Hosts in the supervisor's process, on real threads: `--clock real --servers threads`."""

from __future__ import annotations

import queue
import sys
from typing import NamedTuple, Protocol

from labrpc.base.host_names import host_title
from labrpc.hosts.code.bundle import CodeBundle
from labrpc.hosts.code.loader import warm
from labrpc.hosts.thread_states import described
from labrpc.real import diagnosis
from labrpc.real.host import RealHost
from labrpc.real.memory_disk import MemoryDisk
from labrpc.real.thread_reaper import Reaper
from labrpc.storage.persister import MemoryPersister
from labrpc.wire import frames

__all__ = ["ArrivingEffect", "Mailbox", "RealMachine", "RealMachines", "ThreadMachine", "ThreadMachines"]

_PATIENCE_S = 2.0
"""Seconds that the threads of all servers have to end after the run."""


class ArrivingEffect(NamedTuple):
    """An effect on its way to the coordinator, and the incarnation that it comes from."""

    name: str
    incarnation: int
    effect: frames.Effect


Mailbox = queue.SimpleQueue[ArrivingEffect | None]
"""All threads put their effects here, and the clock takes them out. None only wakes the clock."""


class RealMachine(Protocol):
    """A host as the real clock sees it."""

    def post(self, item: frames.InboxItem) -> None:
        """Sends `item` to the host and returns at once."""

    def end(self) -> None:
        """Ends the host at this instant."""

    def pause(self, paused: bool) -> None:
        """Stops the host or lets it go on, if that is possible. No items are sent to it while it is paused."""

    def surviving_disk(self) -> MemoryPersister | None:
        """What a crash now leaves on the host's own disk. None if it has no disk of its own."""


class RealMachines(Protocol):
    """Makes the machine of each incarnation. Their effects come into the mailbox."""

    mailbox: Mailbox
    warnings: list[str]
    """Names of hosts that went on after the run's end. Complete after `close`."""

    def create(self, settings: frames.HostSettings) -> RealMachine: ...

    def close(self) -> None:
        """Waits until nothing is left of the machines, which have all ended, or gives up."""


class ThreadMachines:
    """Makes hosts in this process.

    Args:
        bundle: the code under test, not instrumented.
        switch_interval: seconds that a thread may keep the interpreter's lock while others wait for it; None leaves
            Python's own.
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
                f"{host_title(host.name)}: threads go on after its end, and nothing can stop them:\n{threads}"
            )
        sys.setswitchinterval(self._interval_before)


class ThreadMachine:
    """One host in this process."""

    def __init__(self, host: RealHost, reaper: Reaper) -> None:
        self._host = host
        self._reaper = reaper

    def post(self, item: frames.InboxItem) -> None:
        self._host.post(item)

    def end(self) -> None:
        self._host.end()
        self._reaper.take(self._host)

    def pause(self, paused: bool) -> None:
        """Does nothing. The host's threads go on as far as they can without the network."""

    def surviving_disk(self) -> None:
        """Returns None: the coordinator keeps the disk."""
