"""Streaks: after the faults, one operation is repeated many times with the same outcome, and nothing else happens.

    refused put, refused put, … --> [a follower is cut off] … --> it catches up --> the check --> [all servers restart]

Mixed work hides some bugs, because one kind of request repairs the damage of another. For example, a server might take
snapshots only on writes. Its log then grows without limit only during a long series of reads.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence

from labrpc.base.host_names import host_title
from tester.base.text import listed
from tester.clusters.cluster import Cluster
from tester.clusters.storm import calm
from tester.clusters.storm.draws import Draws

__tracebackhide__ = True

Operation = Callable[[], object]

_SHORTEST = 24
"""The minimum length of a streak, in calls, when the total is divided among several streaks."""

_PIECES = 6
"""A streak is split into this many pieces. A shrunk run can omit any piece, and so shorten the streak."""

_PIECE_S = 3.0
"""Seconds after which a piece ends early, so that slow code does not reach the test's time limit."""


class Streaks:
    """Runs the streaks of one storm. The callback `roles` returns the servers of a random Raft group, leader first."""

    def __init__(
        self, cluster: Cluster, bears: Callable[[str], Collection[str]], roles: Callable[[Draws], list[str]]
    ) -> None:
        self._cluster, self._bears, self._roles = cluster, bears, roles
        self._streams = cluster.coordinator.streams.sub("storm").sub("streaks")

    def run(self, operations: Sequence[Operation], total: int, check: Operation) -> None:
        """See `Storm.with_streaks`."""
        random = Draws(self._streams.stream("mix"))
        chosen = random.shuffled(operations)[: random.choice(1, 3, 3)][: max(total // _SHORTEST, 1)]
        for number, operation in enumerate(chosen):
            self._streak(number, operation, max(total // len(chosen) // _PIECES, 1), check)

    def _streak(self, number: int, operation: Operation, times: int, check: Operation) -> None:
        cluster, random = self._cluster, Draws(self._streams.stream(f"streak {number}"))
        away: list[str] = []
        for piece in range(_PIECES):
            if piece == _PIECES - 2 and random.one_in(3):
                away = self._victims(
                    "disconnect",
                    number,
                    self._roles(random)[2:3],
                    "disconnects {} while one operation is repeated many times",
                )
                for server in away:
                    cluster.network.disconnect(server)
            if self._happens("work", number * _PIECES + piece, f"runs {operation.__name__} {times} times"):
                end = cluster.now + _PIECE_S
                for _ in range(times):
                    if cluster.now < end:
                        operation()
        for server in away:
            cluster.network.connect(server)
        if away:
            calm.converge(cluster)
        operation()  # a new leader commits old entries only with one of its own (§5.4.2)
        calm.converge(cluster)
        check()
        if random.one_in(3):
            servers = self._victims(
                "crash", number, sorted(self._roles(random)), "restarts {} after one operation was repeated many times"
            )
            for server in servers:
                cluster.crash(server)
            for server in servers:
                cluster.start(server)
            calm.converge(cluster)

    def _victims(self, fault: str, number: int, servers: list[str], sentence: str) -> list[str]:
        """Returns the `servers` that tolerate `fault`, or [] if a shrunk run omits the fault."""
        able = [server for server in servers if fault in self._bears(server)]
        return able if able and self._happens(fault, number, sentence.format(listed(map(host_title, able)))) else []

    def _happens(self, kind: str, number: int, sentence: str) -> bool:
        return self._cluster.coordinator.streams.event(f"event/storm/streak/{kind}", number, f"the test {sentence}")
