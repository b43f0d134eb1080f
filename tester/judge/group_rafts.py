"""Judges the Raft of each group of servers apart, by the rules that judge a single Raft.

    an event of server 2.0 --GroupRafts--> the same event of server 0 --> the rules of group 2

Within its group a server is known by its number, as it is in Raft's messages.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, cast

from msgspec.structs import replace

from labrpc import frames
from labrpc.coordinator import Coordinator
from labrpc.errors import InvariantViolation
from labrpc.journal import Applied, Booted, Delivered, Dropped, Sent, Stopped
from labrpc.persister import MemoryPersister
from labrpc.virtual.step_machine import StepMachines
from tester.judge.applied_commands import AppliedLogs
from tester.judge.durability import DurabilityProbe
from tester.judge.elections import RaftInvariants
from tester.judge.raft_log import LogInvariants

__all__ = ["GroupRafts"]

_Observers = dict[type, list[Callable[[Any], None]]]


class _GroupView:
    """What the rules use of a coordinator, as if one group were the whole run."""

    def __init__(self, coordinator: Coordinator, group: str) -> None:
        self._coordinator = coordinator
        self._group = group
        self.warnings = coordinator.warnings

    @property
    def now(self) -> int:
        return self._coordinator.now

    def disk(self, name: str) -> MemoryPersister:
        return self._coordinator.disk(f"{self._group}.{name}")

    def settings(self, name: str, incarnation: int) -> frames.HostSettings:
        return self._coordinator.settings(f"{self._group}.{name}", incarnation)

    def fail(self, error: InvariantViolation) -> None:
        self._coordinator.fail(InvariantViolation(f"in group {self._group}, {error}"))


class GroupRafts:
    """Listens to the journal of `coordinator`.

    Args:
        machines: creates the throwaway servers of the durability probes.
        sizes: group -> the number of its servers.
    """

    def __init__(self, coordinator: Coordinator, machines: StepMachines, sizes: Mapping[str, int]) -> None:
        self._probes: list[DurabilityProbe] = []
        self._members: dict[str, tuple[_Observers, str]] = {}
        """server -> the rules of its group, and its name within the group."""
        self._messages: dict[int, _Observers] = {}
        """Message number -> the rules of the group within which it was sent."""
        for group, size in sizes.items():
            view = cast(Coordinator, _GroupView(coordinator, group))
            probe = DurabilityProbe(machines, view, size)
            self._probes.append(probe)
            observers: _Observers = {}
            applied = AppliedLogs(view, opaque_snapshots=True)
            for rules in RaftInvariants(view, probe, size), LogInvariants(view, probe, size), applied:
                for kind in rules.observes:
                    observers.setdefault(kind, []).append(rules.observe)
            self._members |= {f"{group}.{number}": (observers, str(number)) for number in range(size)}
        coordinator.journal.subscribe(self._sent, [Sent])
        coordinator.journal.subscribe(self._of_message, [Delivered, Dropped])
        coordinator.journal.subscribe(self._of_host, [Applied, Booted, Stopped])

    def close(self) -> None:
        """Must be called before the run ends."""
        for probe in self._probes:
            probe.close()

    def _sent(self, event: Sent) -> None:
        source, target = self._members.get(event.source), self._members.get(event.target)
        if source is not None and target is not None:
            self._messages[event.message] = source[0]
            within = replace(event, source=source[1], target=target[1])
            for observe in source[0][Sent]:
                observe(within)

    def _of_message(self, event: Delivered | Dropped) -> None:
        observers = self._messages.get(event.message)
        if observers is not None:
            for observe in observers[type(event)]:
                observe(event)

    def _of_host(self, event: Applied | Booted | Stopped) -> None:
        if event.host in self._members:
            observers, name = self._members[event.host]
            for observe in observers[type(event)]:
                observe(replace(event, host=name))
