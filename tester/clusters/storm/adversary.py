"""Draws and runs the steps of a storm.

A step causes faults or gives the cluster work. Each action happens at once, or waits for an event such as a vote or a
save; see `tester.clusters.storm.moments`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from typing import Any

import pytest

from labrpc.base.host_names import group_of, host_title, is_clerk
from labrpc.base.random_streams import Streams
from labrpc.errors import UsageError
from tester.base.text import listed, span
from tester.clusters.cluster import Cluster, Task
from tester.clusters.run import Run
from tester.clusters.storm import calm
from tester.clusters.storm.draws import Draws
from tester.clusters.storm.faults import (
    DEFAULT_FAULTS,
    FAULTS,
    UPSET_TIMERS,
    Blow,
    Fault,
    Lasting,
    fire_timer,
    race,
    slow_service,
)
from tester.clusters.storm.follow_up import FollowUp
from tester.clusters.storm.late import LateJob, LateMessages
from tester.clusters.storm.mix import ACTS, Act, Job, Mix
from tester.clusters.storm.moments import Moment, Moments
from tester.clusters.storm.small_scenario import SmallDraws, SmallScenario, is_small
from tester.clusters.storm.streaks import Operation, Streaks
from tester.clusters.storm.themes import STREAKS, THEMES, ThemeActs

__all__ = ["CLIENTS_BEAR", "Storm"]

__tracebackhide__ = True


CLIENTS_BEAR = frozenset({"disconnect", "cut", "lag", "lose", "pause", "stall"})
"""The faults that clients tolerate by default. `echo` is not one, since a duplicated request would run twice."""

_FIRST_THEME_ACT = 1 << 16
"""The acts of a theme are numbered from here on, so that their numbers never collide with those of the mix."""

_Tolerance = Callable[[str], Collection[str]]
"""Returns the names of the faults that a host must tolerate."""


class Storm:
    """The storm of one run. Create it before the cluster, so that the test can draw the cluster's size with `random`.

    On the real clock the test is skipped.

    Args:
        name: storms with different names take different steps under the same seed. Without names, two tests with
            similar clusters and work may produce the same run.
    """

    def __init__(self, run: Run, *, name: str = "") -> None:
        if run.options.is_real:
            pytest.skip("a storm needs the virtual clock")
        run.is_stormy = True
        self._name = name
        self._is_small = is_small(run)
        draws = SmallDraws if self._is_small else Draws
        self.random = draws(Streams(run.seed).sub(f"storm-{len(run.clusters)}").stream("test"))
        self._jobs: dict[tuple[Job, int], Task] = {}
        """The latest task of each (job, index of the actor)."""
        self._is_over = False
        self._end = 0.0
        self._theme = ""
        """The theme that has begun, if any."""
        self._stalled: list[str] = []

    def rage(
        self,
        cluster: Cluster,
        work: Mapping[Job, Sequence[Any]],
        *,
        faults: Collection[str] | Callable[[str], Collection[str]] = DEFAULT_FAULTS,
        pace: float = 1.0,
        until: Callable[[], object] = lambda: False,
        late_at: Collection[str] = (),
        themes: Sequence[str] = (),
        theme_work: Mapping[Job, Sequence[Any]] | None = None,
    ) -> None:
        """Disturbs `cluster` for a few seconds, or occasionally for a minute. All faults have ended when it returns.

        Clients get only the faults in `CLIENTS_BEAR`, unless `faults` is a function. Half of all storms also delay
        single messages of hosts that tolerate `lag`, and duplicate single requests of hosts that tolerate `echo`.

        Args:
            work: maps each job to its actors, such as clients. The storm calls `job(random, actor)` in a task, for one
                or more actors that are not busy with this job.
            faults: the names in `FAULTS` that the servers must tolerate, or a function that returns them for a host.
                The default stays the same in later releases, so a new fault strikes only if it is named.
            pace: the ratio of the protocol's timeouts to Raft's. The storm slows down by this factor.
            until: a condition that ends the storm early.
            late_at: hosts to and from which single messages are delayed for up to 2 s, even without the fault `lag`.
            themes: fault patterns in `THEMES`. Each takes over one storm in eight, or more if named several times.
                All but `streaks` need one of the lab's own Raft clusters.
            theme_work: extra jobs that only themes use. Themes prefer them to the jobs in `work`.

        Raises:
            UsageError: a fault, theme or pace is invalid, the cluster was built before the storm, or the storm is over.
        """
        bears = _tolerance(faults)
        self._check_arguments(cluster, bears, pace, themes)
        self._cluster = cluster
        self._work = work
        self._bears = bears
        self._pace = pace
        self._theme_work = theme_work or {}
        self._streams = cluster.coordinator.streams
        self._lasting = Lasting(cluster)
        self._moments = Moments(cluster.journal)
        self._late = LateMessages(cluster, self._lasting, bears, late_at, pace)
        for judge in cluster.rafts:
            judge.begin_storm(self._streams.sub("storm").stream(f"probes {judge.group}"))
            judge.timers.judges = not self._is_small
        # A call's time limit starts only when the faults stop.
        cluster.coordinator.calls_wait_until_ns = 1 << 62
        # The shrinker removes whole acts, so it must not also remove the single faults that an act consists of.
        cluster.events.are_certain = cluster.network.events.are_certain = True
        if self._is_small:
            self._jobs = SmallScenario(cluster, bears, pace).play(work, until)
        else:
            self._take_steps(cluster, until, themes)
        while cluster.now < self._end and not until():
            cluster.sleep(min(1, self._end - cluster.now + 1e-6))
        self._is_over = True
        self._moments.cancel()
        self._late.end()
        self._lasting.end_all()
        cluster.coordinator.calls_wait_until_ns = cluster.coordinator.now

    def _check_arguments(self, cluster: Cluster, bears: _Tolerance, pace: float, themes: Sequence[str]) -> None:
        if not cluster.coordinator.disturbance.is_stormy:
            raise UsageError("the cluster was built before the Storm; make the Storm before its cluster")
        if self._is_over:
            raise UsageError("this storm is over; make a new Storm, and then a new cluster")
        if not pace > 0:
            raise UsageError(f"pace {pace} must be more than 0; pace=1 suits Raft's timeouts")
        if unknown := {name for host in cluster.coordinator.hosts for name in bears(host)} - FAULTS.keys():
            raise UsageError(f"there is no fault {listed(sorted(unknown))}; there are {listed(FAULTS)}")
        possible = list(THEMES) if cluster.rafts else [STREAKS]
        if unknown := {*themes} - {*possible}:
            raise UsageError(f"this cluster has no theme {listed(sorted(unknown))}; it has {listed(possible)}")

    def wait_for(self, *jobs: Job) -> None:
        """Waits until the tasks of these jobs are done, or of all jobs if none is given."""
        for (job, _), task in list(self._jobs.items()):
            if job in jobs or not jobs:
                task.join()

    def settle(self, then: Callable[[], object] = lambda: None, *, handlers_return: bool = True) -> None:
        """Checks that the cluster makes progress after the storm; see `tester.clusters.storm.calm`.

        Args:
            then: a callback that gives the cluster new work, after its Raft groups have converged without any.
            handlers_return: False for servers whose handlers may block forever.
        """
        if not self._is_over:
            raise UsageError("call rage() before settle()")
        cluster = self._cluster
        sent_so_far = cluster.coordinator.messages  # only these must be answered, since heartbeats never end
        calm.converge(cluster)
        then()
        self.wait_for()
        if handlers_return:
            calm.demand_answers(cluster, sent_so_far)

    def without_a_minority(self, work: Callable[[], object]) -> None:
        """In half of all storms, cuts a minority off during the recovery period, runs `work`, and reconnects it.

        The minority usually includes the leader. This catches code that makes progress only once all faults have ended,
        which would pass the rest of the storm.
        """
        cluster, random = self._cluster, Draws(self._streams.sub("storm").stream("minority"))
        first = [] if random.one_in(4) else [self._moments.busiest("")]
        order = dict.fromkeys(filter(None, (*first, *random.shuffled(cluster.names))))
        away = sorted(list(order)[: (len(order) - 1) // 2])
        sentence = f"the test disconnects {listed(map(host_title, away))} until the others have done some work"
        if random.one_in(2) or not away or not self._streams.event("event/storm/minority", 0, sentence):
            return
        for server in away:
            cluster.network.disconnect(server)
        work()
        for server in away:
            cluster.network.connect(server)

    def with_late_requests(self, *jobs: LateJob) -> None:
        """Runs each job up to ten times after the faults. Each time, another of its requests is delayed or duplicated.

        The storm calls `job(random, late)`. The job does one operation inside `with late:`, and then the operations
        that should overtake the late request. It may return a check, which is called after all late requests arrive.

        Raises:
            UsageError: the storm is not over.
        """
        if not self._is_over:
            raise UsageError("call rage() before with_late_requests()")
        checks = [check for job in jobs for check in self._late.rounds(job)]
        self._late.end()
        if checks:
            self._cluster.sleep(0.1 * self._pace)  # for the last request to take effect
        for check in filter(None, checks):
            check()

    def with_streaks(self, *operations: Operation, total: int, check: Operation = lambda: None) -> bool:
        """If the storm's theme is `streaks`, repeats a few of `operations` many times each, after the faults.

        Returns whether the storm has that theme.

        Args:
            total: the approximate number of calls in all streaks together.
            check: called after each streak, once all servers have applied it and before any other work.

        Raises:
            UsageError: the storm is not over.
        """
        if not self._is_over:
            raise UsageError("call rage() before with_streaks()")
        if self._theme == STREAKS:
            Streaks(self._cluster, self._bears, self._roles).run(operations, total, check)
        return self._theme == STREAKS

    # -------------------------------------------------------------- steps

    def _take_steps(self, cluster: Cluster, until: Callable[[], object], themes: Sequence[str]) -> None:
        course = self._streams.sub("storm")
        # Using the name is an event, so a shrunk run that was stored without this event keeps its steps.
        if self._name and self._happens("name/work", 0, f"the test begins the {self._name} storm"):
            course = course.sub(f"name {self._name}")
        mix = self._draw_mix(course)
        FollowUp(cluster.coordinator, self._possible_faults(), list(self._work), self._pace, self._take).listen()
        cluster.sleep(mix.first_gap)
        theme = Draws(course.stream("theme")).choice(*themes, *[""] * (8 - len(themes)))
        first_step_of_theme = 1 if theme == STREAKS else mix.steps // 4
        for step in range(mix.steps):
            is_due = theme and step == first_step_of_theme
            if is_due and self._happens("theme/work", 0, f"the storm now concentrates on {THEMES[theme]}"):
                self._take_theme(theme, course.sub("theme"))
                return
            self._late.step(step)
            for number, act in enumerate(mix.step(step, Draws(course.stream(f"step {step}"))), step * ACTS):
                self._arm(act, number, course.sub(f"act {number}"))
                cluster.sleep(act.gap)
            if until():
                return

    def _take_theme(self, theme: str, streams: Streams) -> None:
        self._theme = theme
        if theme == STREAKS:
            return
        cluster, random = self._cluster, Draws(streams.stream("acts"))
        cluster.sleep(max(self._end - cluster.now, 0))
        self._moments.cancel()
        self._lasting.end_all()
        self._work = {**self._theme_work, **self._work}
        servers = sorted(self._roles(random))
        leader = partial(self._moments.busiest, group_of(servers[0]))
        acts = ThemeActs(random, servers, leader, self._bears(servers[0]), list(self._work))
        for number, act in enumerate(acts.of(theme), _FIRST_THEME_ACT):
            self._arm(act, number, streams.sub(f"act {number}"))
            cluster.sleep(act.gap)

    def _roles(self, random: Draws) -> list[str]:
        """Picks a random Raft group, and returns its servers, the leader first. [] if the cluster has no Raft."""
        if not self._cluster.rafts:
            return []
        group = random.choice(*self._cluster.rafts).group
        leader = self._moments.busiest(group)
        return sorted(random.shuffled(self._cluster.group(group)), key=lambda server: server != leader)

    def _possible_faults(self) -> list[str]:
        hosts = [*self._cluster.coordinator.hosts, "c0"]
        return [name for name in FAULTS if any(name in self._bears(host) for host in hosts)]

    def _draw_mix(self, course: Streams) -> Mix:
        return Mix(Draws(course.stream("mix")), self._possible_faults(), list(self._work), self._pace)

    def _arm(self, act: Act, number: int, streams: Streams) -> None:
        take = partial(self._take, act, number, streams)

        def strike(moment: Moment) -> None:
            when = f"{span(act.delay) if act.delay else 'right'} after {moment}, "
            self._cluster.coordinator.spawn_after(round(act.delay * 1e9), partial(take, moment, when))

        if act.moment:
            self._moments.wait(act.moment, act.skipped, strike)
        elif act.what is not None:
            take(None, "")

    def _take(self, act: Act, number: int, streams: Streams, moment: Moment | None, when: str) -> None:
        if isinstance(act.what, str):
            self._fault(act, number, streams, moment, when)
        else:
            self._job(act, number, streams, when)

    def _happens(self, kind: str, number: int, sentence: str) -> bool:
        return not self._is_over and self._streams.event(f"event/storm/{kind}", number, sentence)

    def _job(self, act: Act, number: int, streams: Streams, when: str) -> None:
        job, random = act.what, Draws(streams.stream("actors"))
        assert callable(job)
        actors = self._work[job]
        chosen = sorted(random.shuffled(range(len(actors)))[: random.choice(1, 2, None, None, None)])
        idle = [place for place in chosen if (job, place) not in self._jobs or self._jobs[job, place].done]
        names = dict.fromkeys(host_title(actors[place].name) for place in idle if hasattr(actors[place], "name"))
        sentence = f"{when}the test runs {job.__name__}"
        if names:
            sentence += f" for {listed(names)}"
        if idle and self._happens("work", number, sentence):
            are_alike = random.one_in(2)  # actors that do the same make equal lengths and equal numbers
            for place in idle:
                own = Draws(streams.stream("job" if are_alike else f"job {place}"))
                self._jobs[job, place] = self._cluster.spawn(job, own, actors[place])

    def _fault(self, act: Act, number: int, streams: Streams, moment: Moment | None, when: str) -> None:
        name, random = str(act.what), Draws(streams.stream("fault"))
        hosts, others = self._victims(act, random, moment)
        if name == "stall":
            self._stalled = hosts
        fault = _fault_of(act)
        sentence, begin = fault(Blow(self._cluster, self._lasting, random, hosts, others, act.seconds))
        if hosts and self._happens(name, number, when + sentence):
            if name in UPSET_TIMERS:  # even a correct timer now fires at unexpected times
                for judge in self._cluster.rafts:
                    judge.timers.judges = False
            begin()
            if act.is_outage:
                self._end = self._cluster.now + act.seconds

    def _victims(self, act: Act, random: Draws, moment: Moment | None) -> tuple[list[str], list[str]]:
        """Returns the hosts that a fault strikes, and the other servers that those hosts talk to.

        Victims are drawn by role, so a step keeps its meaning when a shrunk run has a different leader.
        """
        cluster = self._cluster
        able = [host for host in cluster.coordinator.hosts if act.what in self._bears(host)]
        hosts = self._aimed_at(act.aim, able, random)
        if moment is not None and not act.is_elsewhere:
            hosts = _hosts_of_moment(moment, random) or hosts
        hosts = sorted(host for host in act.hosts or hosts if host in able and cluster.coordinator.is_up(host))
        return hosts, self._servers_beside(hosts)

    def _aimed_at(self, aim: str, able: list[str], random: Draws) -> list[str]:
        """Returns the hosts that have the role `aim` in a random group. `able` are those that tolerate the fault."""
        # Every aim makes the same draws, so the fault's later draws do not depend on its aim.
        is_up = self._cluster.coordinator.is_up
        client = random.shuffled([host for host in able if is_clerk(host) and is_up(host)])[:1]
        servers, leader = self._draw_group(able, random)
        rest = random.shuffled([server for server in servers if server != leader])
        if not servers:
            return client
        hosts_by_aim = {
            "leader": [leader] if leader else rest[:1],
            "other": rest[:1] or [leader],
            "two": [leader, *rest[:1]],
            "others": rest,
            "all": servers,
            "client": client or rest[:1],
            "same": self._stalled,
        }
        return hosts_by_aim[aim]

    def _draw_group(self, able: list[str], random: Draws) -> tuple[list[str], str]:
        """Picks a group with a server in `able`, and returns its servers and its leader. Both may be empty."""
        groups = {group_of(host) for host in able if not is_clerk(host)}
        if len(groups) > 1 and not random.one_in(4):
            groups.discard("")  # the servers that belong to no group
        shuffled = random.shuffled(sorted(groups))
        if not shuffled:
            return [], ""
        return self._cluster.group(shuffled[0]), self._moments.busiest(shuffled[0])

    def _servers_beside(self, victims: list[str]) -> list[str]:
        """Returns the other servers of the victims' group, or all servers if the victims are clients."""
        if victims and not is_clerk(victims[0]):
            peers = self._cluster.peers_of(victims[0])
        else:
            peers = self._cluster.names
        return [server for server in peers if server not in victims]


def _tolerance(faults: Collection[str] | _Tolerance) -> _Tolerance:
    if callable(faults):
        return faults
    return lambda host: CLIENTS_BEAR & {*faults} if is_clerk(host) else faults


def _hosts_of_moment(moment: Moment, random: Draws) -> list[str]:
    """Usually returns the host at which `moment` happened, sometimes its peer, and sometimes neither."""
    whom = random.below(6)
    if whom == 0:
        return []
    return [moment.peer if whom == 1 and moment.peer else moment.host]


def _fault_of(act: Act) -> Callable[[Blow], Fault]:
    if act.is_race:
        return race
    if act.is_of_the_service:
        return slow_service
    return fire_timer if act.fires_a_timer else FAULTS[str(act.what)]
