"""Themes, or fault patterns: scripted work and faults that independent random draws would hardly ever produce.

    the first steps of the mix --> "backlog":  state machines fall far behind their logs, and then the roles change
                               --> "comeback": a leader loses its place in the middle of work, and regains it at once
                               --> "streaks":  the recovery period, with `tester.clusters.storm.streaks`

A theme replaces most steps of its storm, so it adds no cost. The switch to the theme is an event: if a shrunk run omits
it, the storm takes all steps of the mix.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from itertools import chain, repeat

from tester.clusters.storm.draws import Draws
from tester.clusters.storm.mix import Act, Job

BACKLOG, COMEBACK, STREAKS = "backlog", "comeback", "streaks"

THEMES = {
    BACKLOG: "state machines that fall behind",
    COMEBACK: "a leader that is elected again",
    STREAKS: "repeating one operation many times",
}


class ThemeActs:
    """Draws the acts of a theme for one Raft group.

    Args:
        servers: the group's servers.
        leader: a callback that returns the current leader.
        faults: the faults that the servers tolerate.
    """

    def __init__(
        self,
        random: Draws,
        servers: Sequence[str],
        leader: Callable[[], str],
        faults: Collection[str],
        jobs: Sequence[Job],
    ) -> None:
        self._random, self._servers, self._leader, self._faults = random, servers, leader, faults
        self._jobs = [job for job, weight in zip(jobs, chain((4, 2), repeat(1)), strict=False) for _ in range(weight)]

    def of(self, theme: str) -> Iterator[Act]:
        """Yields each act of `theme` when it is due. The number and timing of the acts do not depend on the cluster."""
        yield Act(None, 0.5)  # for an election
        for _ in range(1 if theme == BACKLOG else 3):
            leader = self._leader() or self._servers[0]
            others = self._random.shuffled([server for server in self._servers if server != leader])
            yield from (self._backlog if theme == BACKLOG else self._comeback)(leader, others)

    def _backlog(self, leader: str, others: list[str]) -> Iterator[Act]:
        random = self._random
        slow = random.choice(others[:1], others, others, [leader], [leader, *others])
        rounds = random.choice(6, 10, 16)
        yield Act("stall", hosts=slow, seconds=0.06 * rounds + random.seconds(0.4, 1.2), is_of_the_service=True)
        for _ in range(rounds):
            yield self._work(0.06)
        match random.choice("leads", "leads", "leads", "disconnect", "crash", ""):
            case "leads":
                yield self._election(others[0], instead_of=leader)
            case fault:  # a slow server needs a snapshot, or restarts, while it has unapplied entries
                yield Act(fault or None, hosts=slow[:1], seconds=random.seconds(0.1, 0.5))
        for _ in range(4):
            yield self._work(0.15)
        yield Act(None, 0.6)

    def _comeback(self, leader: str, others: list[str]) -> Iterator[Act]:
        random, rival = self._random, others[0]
        is_quiet = random.one_in(2)  # further entries would wake up whoever waits for the lost ones
        away = random.seconds(0.06, 0.2)
        match random.choice(*["replaced"] * 3, "deposed", "unopposed", "restarted"):
            case "replaced":  # the leader appends entries that the rival then overwrites
                alone = random.choice(0.02, 0.25)
                yield Act("partition", hosts=[leader, *others[3 : random.choice(3, 4)]], seconds=alone + 0.03 + away)
                yield self._work(alone)
                yield self._election(rival, instead_of=leader)
                yield self._work(away)
                yield self._work(random.seconds(0.02, 0.2), unless=is_quiet)
            case "deposed":
                yield self._work(random.seconds(0.001, 0.02))
                yield replace(self._election(rival, instead_of=leader), gap=random.seconds(0.005, 0.06))
            case "unopposed":  # the rival's log is too old, so nobody leads in between
                yield Act("partition", hosts=[rival], seconds=away)
                yield self._work(away)
                yield self._election(rival, instead_of=leader)
            case "restarted":
                yield self._work(random.seconds(0.001, 0.02))
                yield Act("crash", 0.01, hosts=[leader], seconds=0.005)
        yield self._election(leader, instead_of=rival)
        yield self._work(random.seconds(0.05, 0.3), unless=is_quiet)

    def _election(self, server: str, *, instead_of: str) -> Act:
        """Returns an act that makes `server` start an election.

        If the servers do not tolerate clock jumps, the act cuts off the leader `instead_of`. Then `server` is only
        likely to start one.
        """
        if "hurry" in self._faults:
            return Act("hurry", 0.03, hosts=[server], fires_a_timer=True)
        return Act("partition", 0.7, hosts=[instead_of], seconds=0.6)

    def _work(self, gap: float, *, unless: bool = False) -> Act:
        return Act(None if unless or not self._jobs else self._random.choice(*self._jobs), gap)
