"""Takes the load and the faults off a cluster that has stopped answering, until it answers again.

    no answer for a while --> one client goes on alone --> it gets its answer: the scenario continues
                                                       --> its usual time limit passes: the run fails

Silence alone is no failure, because the servers may be electing a leader, repairing a log or working off a queue.
But clerks repeat their requests, so under the full load a queue only grows. In a store that hangs, each of those
requests leaves a log entry and a waiting thread behind, and the cost of the run grows with the square of the wait.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from typing import NamedTuple

from labrpc.base.host_names import is_clerk
from labrpc.wire.journal import Applied, Saving, Sent
from tester.clusters.raft_cluster import RaftCluster
from tester.commands.scenario.clients import RaftClients, StoreClients
from tester.commands.scenario.settings import Settings

SILENT_SECONDS = 1.5
"""So long a cluster without a fault may leave all operations unanswered. Faults are at least 2 s apart."""

_CHECK_SECONDS = 0.05
_RECENT_SECONDS = 5
"""Servers that have done no work for so long are stuck, and not overloaded."""

_BUSY_SHARE = 0.75
"""A disk that saves for this share of the time has a queue. Heartbeats and a single client keep it far less busy."""


class Call(NamedTuple):
    """When an operation was due, and when a client called it."""

    due: float
    called: float


@dataclass
class Silence:
    """A period in which only one client went on. `ended` is None as long as that client has no answer."""

    began: float
    ended: float | None = None


class SilenceWatch:
    """Finds the silences of one run.

    Args:
        call_by_client: the operations that have no answer yet. The caller keeps them up to date.
    """

    def __init__(self, cluster: RaftCluster, settings: Settings, call_by_client: Mapping[int, Call]) -> None:
        self._cluster, self._settings, self._call_by_client = cluster, settings, call_by_client
        self.silences: list[Silence] = []
        self._quiet_since = 0.0
        """When the latest answer came or the latest fault ended."""
        self._has_fault = False
        self._last_work_at = 0.0
        self._recent_saves: defaultdict[str, deque[float]] = defaultdict(deque)
        """For each server, when it began the saves of the `_RECENT_SECONDS` before its latest one."""
        cluster.journal.subscribe(self._on_applied, [Applied])
        cluster.journal.subscribe(self._on_sent, [Sent])
        cluster.journal.subscribe(self._on_save, [Saving])

    @property
    def is_silent(self) -> bool:
        return bool(self.silences) and self.silences[-1].ended is None

    @contextmanager
    def fault(self) -> Iterator[None]:
        """Marks a fault, during which no answer is expected."""
        self._has_fault = True
        yield
        self._has_fault = False
        self._quiet_since = self._cluster.now

    def watch(self, clients: RaftClients | StoreClients) -> None:
        """Begins a silence whenever one is due. Never returns, so it needs a task of its own."""
        cluster = self._cluster
        while True:
            cluster.sleep(_CHECK_SECONDS)
            if self.is_silent or self._has_fault or not self._call_by_client:
                continue
            client, call = min(self._call_by_client.items(), key=lambda pair: pair[1].called)
            if cluster.now - max(self._quiet_since, call.called) >= SILENT_SECONDS:
                self.silences.append(Silence(cluster.now))
                clients.pause_all_but(client)
                # No further fault begins, so the time limit need not wait for the end of the load.
                cluster.coordinator.calls_wait_until_ns = cluster.coordinator.now

    def answered(self, clients: RaftClients | StoreClients) -> None:
        """Notes that an operation has ended, which ends a silence."""
        self._quiet_since = self._cluster.now
        if self.is_silent:
            self.silences[-1].ended = self._cluster.now
            clients.resume()
            self._cluster.coordinator.calls_wait_until_ns = round(self._settings.seconds * 1e9)

    # -------------------------------------------------------------- stuck or overloaded?

    def is_at_work(self, now: float) -> bool:
        """Whether the servers were still working off the load shortly before `now`."""
        return now - self._last_work_at < _RECENT_SECONDS

    def _on_applied(self, event: Applied) -> None:
        # In a silence, the Raft below a store that hangs keeps applying the requests that the one clerk repeats.
        if not self.is_silent:
            self._last_work_at = event.at / 1e9

    def _on_sent(self, event: Sent) -> None:
        """A reply to a paused clerk shows that a queue of old requests is getting shorter.

        The client that goes on may stand at the end of that queue, so its time limit starts again.
        """
        coordinator = self._cluster.coordinator
        if self.is_silent and is_clerk(event.target) and coordinator.is_paused(event.target):
            self._last_work_at = event.at / 1e9
            coordinator.calls_wait_until_ns = event.at

    def _on_save(self, event: Saving) -> None:
        """A single save shows nothing, because a Raft that never commits saves each repeated request too."""
        at, saves = event.at / 1e9, self._recent_saves[event.host]
        saves.append(at)
        while saves[0] < at - _RECENT_SECONDS:
            saves.popleft()
        if len(saves) * self._settings.disk_ms / 1e3 >= _BUSY_SHARE * _RECENT_SECONDS:
            self._last_work_at = at
