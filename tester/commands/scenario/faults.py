"""Injects the faults of a scenario's plan into a simulated cluster. Each function returns when its fault is over."""

from __future__ import annotations

import itertools
import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import NamedTuple

from tester.clusters.raft_cluster import RaftCluster
from tester.commands.scenario.settings import Settings
from tester.load.plans import Step


@dataclass(frozen=True)
class Fault:
    """One step of a plan, with the servers that it strikes."""

    cluster: RaftCluster
    settings: Settings
    step: Step
    targets: list[int]

    def text(self, roles: Sequence[str]) -> str:
        """Describes the fault. It names the target's actual role, because there may be no leader to strike."""
        numbers = ", ".join(map(str, self.targets))
        by_role = f"{roles[self.targets[0]]} {numbers}"
        names = {"leader": by_role, "follower": by_role, "minority": f"minority ({numbers})"}
        return self._kind.text.format(names.get(self.step.target, f"server {numbers}"))

    def inject(self) -> None:
        self._kind.inject(self)

    @property
    def _kind(self) -> _Kind:
        kind = _KINDS[self.step.fault]
        # A Raft of part 2B saves nothing yet, so it cannot survive a crash.
        return _DISCONNECT if kind is _CRASH and self.settings.part == "2B" else kind


def _strike(fault: Fault, begin: Callable[[int], None], end: Callable[[int], None]) -> None:
    for server in fault.targets:
        begin(server)
    fault.cluster.sleep(fault.step.seconds)
    for server in fault.targets:
        end(server)


def _slow_disk(fault: Fault) -> None:
    def set_delay(server: int, seconds: float) -> None:
        fault.cluster.coordinator.disturb(str(server), "slow disk", fault.settings.disk_ms / 1e3 + seconds)

    _strike(fault, partial(set_delay, seconds=fault.step.strength), partial(set_delay, seconds=0))


def _cut(cluster: RaftCluster, links: Sequence[tuple[int, int]], seconds: float) -> None:
    for link in links:
        cluster.network.cut(*link)
    cluster.sleep(seconds)
    cluster.network.heal()


def _isolate(fault: Fault, *, outgoing: bool = True, incoming: bool = True) -> None:
    """Cuts links between the targets and the other servers. Clerks still reach all servers."""
    links = [
        (source, target)
        for source, target in itertools.permutations(range(fault.cluster.n), 2)
        if (outgoing and source in fault.targets) or (incoming and target in fault.targets)
    ]
    _cut(fault.cluster, links, fault.step.seconds)


def _flap(fault: Fault) -> None:
    """Cuts another random share of the links about twice a second."""
    choice, rounds = random.Random(fault.step.draw), round(2 * fault.step.seconds)
    for _ in range(rounds):
        pairs = [pair for pair in itertools.combinations(fault.targets, 2) if choice.random() < fault.step.strength]
        _cut(fault.cluster, [*pairs, *((second, first) for first, second in pairs)], fault.step.seconds / rounds)


def _lose_messages(fault: Fault) -> None:
    fault.cluster.network.reliable = False
    fault.cluster.sleep(fault.step.seconds)
    fault.cluster.network.reliable = True


class _Kind(NamedTuple):
    text: str
    inject: Callable[[Fault], None]


_CRASH = _Kind("{} crashes", lambda fault: _strike(fault, fault.cluster.crash, fault.cluster.start))
_DISCONNECT = _Kind("{} is disconnected", _isolate)
_KINDS = {
    "kill": _CRASH,
    "restart": _CRASH,
    "isolate": _DISCONNECT,
    "half-open": _DISCONNECT,
    "mute": _Kind("{} cannot send to its peers", partial(_isolate, incoming=False)),
    "deaf": _Kind("{} cannot hear its peers", partial(_isolate, outgoing=False)),
    "pause": _Kind(
        "{} is paused", lambda fault: _strike(fault, fault.cluster.network.pause, fault.cluster.network.resume)
    ),
    "slow-disk": _Kind("{} saves slowly", _slow_disk),
    "flap": _Kind("links fail and come back", _flap),
    "weather": _Kind("the network loses messages", _lose_messages),
}
