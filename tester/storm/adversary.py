"""Draws a storm's steps, and takes them: each is a fault or some work, now or at the next moment of a kind."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from typing import Any

import pytest

from labrpc.errors import UsageError
from labrpc.host_names import group_of, host_title, is_clerk
from labrpc.random_streams import Streams
from tester.cluster import Cluster, Task
from tester.run import Run
from tester.storm import calm
from tester.storm.draws import Draws
from tester.storm.faults import FAULTS, Blow, Lasting
from tester.storm.moments import MOMENTS, Moment, Moments
from tester.text import listed, span

__all__ = ["CLIENTS_BEAR", "TURNS", "Storm"]

__tracebackhide__ = True

Job = Callable[[Draws, Any], object]

CLIENTS_BEAR = frozenset({"disconnect", "cut", "lag", "lose", "pause", "stall"})
"""The faults of clients, unless a test says otherwise. A request that arrives twice would be done twice."""

TURNS = "event/storm/turn"
"""If a plan overrides decision n of this stream, its value draws the steps from n on anew."""

_OUTAGES = ("disconnect", "crash", "pause")


class Storm:
    """The storm of one run. Make it before the cluster, whose size the test draws with `random`.

    On the real clock the test is skipped.
    """

    def __init__(self, run: Run) -> None:
        if run.options.is_real:
            pytest.skip("a storm needs the virtual clock")
        run.is_stormy = True
        self.random = Draws(Streams(run.seed).sub(f"storm-{len(run.clusters)}").stream("test"))
        self._jobs: dict[tuple[Job, int], Task] = {}
        """(job, the place of an actor in its list) -> the task that it has done last."""
        self._cluster: Cluster | None = None
        self._end = 0.0

    def rage(
        self,
        cluster: Cluster,
        work: Mapping[Job, Sequence[Any]],
        *,
        faults: Collection[str] | Callable[[str], Collection[str]] = tuple(FAULTS),
        pace: float = 1.0,
        until: Callable[[], object] = lambda: False,
    ) -> None:
        """Disturbs `cluster` for a few seconds, now and then for a minute. At the end no fault is in force.

        Args:
            work: job -> its actors, such as clients. The storm calls `job(random, actor)` in a task, for one or more
                actors that are not busy with this job.
            faults: the names in `FAULTS` that the servers must bear; or a function that gives them for any host.
            pace: by how much the protocol's timeouts are longer than Raft's. The storm is as much slower.
            until: whether the storm may end early.

        Raises:
            UsageError: there is no such fault, or the cluster is older than the storm.
        """
        if not cluster.coordinator.disturbance.is_stormy:
            raise UsageError("make the Storm before its cluster")
        bears = faults if callable(faults) else lambda host: CLIENTS_BEAR & {*faults} if is_clerk(host) else faults
        if unknown := {*(() if callable(faults) else faults)} - FAULTS.keys():
            raise UsageError(f"there is no fault {listed(sorted(unknown))}; there are {listed(FAULTS)}")
        self._cluster, self._work, self._bears, self._pace = cluster, work, bears, pace
        self._streams = cluster.coordinator.streams
        self._lasting, self._moments = Lasting(cluster), Moments(cluster.journal)
        self._is_over = False
        for judge in cluster.rafts:
            judge.begin_storm(self._streams.sub("storm").stream(f"probes {judge.group}"))
        cluster.coordinator.calls_wait_until_ns = 1 << 62
        cluster.events.are_certain = cluster.network.events.are_certain = True
        self._take_steps(cluster, until)
        while cluster.now < self._end and not until():
            cluster.sleep(min(1, self._end - cluster.now + 1e-6))
        self._is_over = True
        self._moments.cancel()
        self._lasting.end_all()
        cluster.coordinator.calls_wait_until_ns = cluster.coordinator.now

    def wait_for(self, *jobs: Job) -> None:
        """Waits until these jobs are done; without arguments, all."""
        for (job, _), task in list(self._jobs.items()):
            if job in jobs or not jobs:
                task.join()

    def settle(self, then: Callable[[], object] = lambda: None, *, handlers_return: bool = True) -> None:
        """Demands progress of the calm cluster; see `tester.storm.calm`.

        Args:
            then: gives the cluster new work, once its Rafts have converged without any.
            handlers_return: False for servers whose handlers may wait for good.
        """
        if self._cluster is None:
            raise UsageError("call rage before settle")
        cluster = self._cluster
        messages = cluster.coordinator.messages
        calm.converge(cluster)
        then()
        self.wait_for()
        if handlers_return:
            calm.demand_answers(cluster, messages)

    # -------------------------------------------------------------- steps

    def _take_steps(self, cluster: Cluster, until: Callable[[], object]) -> None:
        course = self._streams.sub("storm")
        self._draw_mix(Draws(course.stream("mix")))
        cluster.sleep(self._first_gap)
        for step in range(self._steps):
            if turn := self._streams.forced(TURNS, step):
                course = course.sub(f"{step} {turn}")
                if turn % 2:
                    self._draw_mix(Draws(course.stream("mix")), keeps_length=True)
            random = Draws(course.stream(f"step {step}"))
            gap = random.seconds(0.0005, self._longest_gap)
            self._arm(cluster, step, random, course)
            cluster.sleep(gap)
            if until():
                return
        cluster.sleep(self._last_gap)

    def _draw_mix(self, random: Draws, *, keeps_length: bool = False) -> None:
        """Switches kinds of faults and work on and off: one with all kinds at once hides what one with few shows."""
        assert self._cluster is not None
        hosts = [*self._cluster.coordinator.hosts, "c0"]
        borne = [name for name in FAULTS if any(name in self._bears(host) for host in hosts)]
        some = random.choice(2, 3, 5, len(FAULTS))
        self._faults = {name: random.choice(1, 1, 3) for name in random.shuffled(borne)[:some]}
        self._job_weights = {job: random.choice(0, 1, 3, 3) for job in self._work}
        self._work_in_ten = random.choice(2, 4, 4, 6) if any(self._job_weights.values()) else 0
        self._aimed_in_ten = random.choice(0, 3, 3, 6)
        self._longest_gap = random.choice(0.06, 0.25, 0.25, 0.5) * self._pace
        self._longest = random.choice(0.25, 1, 1, 2) * self._pace
        self._most_at_once = random.choice(1, 2, 4, 100)
        if not keeps_length:
            self._steps = random.choice(15, 30, 60)
            self._first_gap, self._last_gap = random.choice(0, 0.7, 0.7, 0.7), random.seconds(0.01, 1) * self._pace
            self._outage = random.below(self._steps) if random.one_in(8) else -1

    def _arm(self, cluster: Cluster, step: int, random: Draws, course: Streams) -> None:
        is_work = random.below(10) < self._work_in_ten or not self._faults
        if is_work and not any(self._job_weights.values()):
            return
        take = partial(self._work_step, random.weighted(self._job_weights), course) if is_work else self._fault_step
        delay = random.choice(0, random.seconds(0.0001, 0.03))

        def strike(moment: Moment) -> None:
            when = f"{span(delay) if delay else 'right'} after {moment}, "
            cluster.coordinator.spawn_after(round(delay * 1e9), lambda: take(cluster, step, random, moment, when))

        if random.below(10) < self._aimed_in_ten:
            self._moments.wait(random.weighted(MOMENTS), random.choice(0, 0, 1, 2, random.below(16)), strike)
        else:
            take(cluster, step, random, None, "")

    def _happens(self, kind: str, step: int, sentence: str) -> bool:
        return not self._is_over and self._streams.event(f"event/storm/{kind}", step, sentence)

    def _work_step(
        self, job: Job, course: Streams, cluster: Cluster, step: int, random: Draws, _: Moment | None, when: str
    ) -> None:
        actors = self._work[job]
        chosen = sorted(random.shuffled(range(len(actors)))[: random.choice(1, 2, None, None)])
        idle = [place for place in chosen if (job, place) not in self._jobs or self._jobs[job, place].done]
        names = dict.fromkeys(host_title(actors[place].name) for place in idle if hasattr(actors[place], "name"))
        sentence = f"{when}the test runs {job.__name__}{f' for {listed(names)}' if names else ''}"
        if idle and self._happens("work", step, sentence):
            for place in idle:
                own = Draws(course.stream(f"step {step} actor {place}"))
                self._jobs[job, place] = cluster.spawn(job, own, actors[place])

    def _fault_step(self, cluster: Cluster, step: int, random: Draws, moment: Moment | None, when: str) -> None:
        name, seconds = random.weighted(self._faults), random.seconds(self._longest / 256, self._longest)
        if random.one_in(2):  # most faults show only if they outlast a timeout
            seconds = random.seconds(self._longest / 4, self._longest)
        is_outage = step == self._outage
        if is_outage:
            name, seconds = random.choice(*_OUTAGES), random.seconds(3, 60)
        hosts, others = self._victims(cluster, random, name, moment, is_outage)
        if not hosts or (len(self._lasting) >= self._most_at_once and not is_outage):
            return
        sentence, begin = FAULTS[name](Blow(cluster, self._lasting, random, hosts, others, seconds))
        if self._happens(name, step, when + sentence):
            begin()
            if is_outage:
                self._end = cluster.now + seconds

    def _victims(
        self, cluster: Cluster, random: Draws, fault: str, moment: Moment | None, is_outage: bool
    ) -> tuple[list[str], list[str]]:
        """(the hosts that a fault strikes, the other servers that they talk to).

        They are drawn by their roles, so that a step means the same when a shrunk run has another leader.
        """
        is_up = cluster.coordinator.is_up
        able = [host for host in cluster.coordinator.hosts if fault in self._bears(host)]
        clients = random.shuffled([host for host in able if is_clerk(host) and is_up(host)])[:1]
        groups = random.shuffled(sorted({group_of(host) for host in able if not is_clerk(host)}))[:1]
        aim, is_aimed = (
            random.choice("leader", "leader", "other", "other", "two", "others", "all", "client"),
            random.below(4),
        )
        servers = cluster.group(groups[0]) if groups else []
        leader = self._moments.busiest(groups[0]) if groups else ""
        rest = random.shuffled([server for server in servers if server != leader])
        hosts = {
            "leader": [leader or "".join(rest[:1])],
            "other": rest[:1],
            "two": [leader, *rest[:1]],
            "others": rest,
            "all": servers,
            "client": clients or rest[:1],
        }["all" if is_outage and is_aimed % 2 else aim if servers else "client"]
        if moment is not None and is_aimed and not is_outage:
            hosts = [moment.peer if is_aimed == 1 and moment.peer else moment.host]
        hosts = sorted(host for host in hosts if host in able and is_up(host))
        peers = cluster.names if not hosts or is_clerk(hosts[0]) else cluster.peers_of(hosts[0])
        return hosts, [server for server in peers if server not in hosts]
