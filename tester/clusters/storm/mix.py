"""Draws the faults and the work of a storm, without looking at the cluster.

    mix:   which faults and jobs are on, and how strong; lasting faults from the first step on
    step:  [work]  a fault that takes a server away  [work]  [a lesser fault]  [something at the next moment]  a gap

Each storm uses only some kinds of faults, since all kinds at once hide certain bugs (Groce et al., Swarm Testing,
2012). Most bugs need several leader changes, each with requests in flight. So work comes right before and after a
fault, and most faults and gaps outlast an election timeout.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from tester.clusters.storm.draws import Draws
from tester.clusters.storm.moments import MOMENTS

Job = Callable[[Draws, Any], object]

ACTS = 16
"""The most acts that one step can have."""

LENGTHS = (6, 10, 16)
"""The numbers of steps that a storm can have. Each length detects about equally many bugs for its CPU time."""

_TAKE_AWAY = ("disconnect", "partition", "pause", "crash", "hurry", "cut")
_LASTING = {"slow disk": 2, "lag": 4, "echo": 6, "lose": 6}
"""The faults that may last for a whole storm. For example, `"lag": 4` means that lag does so in one storm of 4."""
_OUTAGES = ("disconnect", "crash", "pause")
_AIMS = {"leader": 3, "other": 3, "two": 1, "others": 1, "all": 1, "client": 2}
_MAIN_AIMS = {"leader": 9, "other": 4, "two": 2, "others": 1, "all": 1}


@dataclass
class Act:
    """One action of a storm, and the `gap` until the next one. Times are in seconds.

    Attributes:
        what: a fault's name, a job, or None for an act that only waits.
        aim, seconds: which hosts a fault strikes, and for how long.
        moment, skipped, delay: if `moment` is set, the act lets `skipped` moments of that kind pass, and happens
            `delay` after the next one.
        is_race: whether the fault is a stall where no lock is held.
        is_elsewhere: whether the fault strikes the hosts in `aim`, instead of the host of its moment.
        is_outage: whether the storm lasts until this fault ends.
        hosts: if given, the fault strikes these servers, regardless of `aim`.
        is_of_the_service: whether the fault is a stall of the thread that reads `apply_ch`.
        fires_a_timer: whether the fault is a clock jump just far enough for the host to send a request.
    """

    what: str | Job | None
    gap: float = 0.0
    aim: str = "all"
    seconds: float = 0.0
    moment: str = ""
    skipped: int = 0
    delay: float = 0.0
    is_race: bool = False
    is_elsewhere: bool = False
    is_outage: bool = False
    hosts: Sequence[str] = ()
    is_of_the_service: bool = False
    fires_a_timer: bool = False


class Mix:
    """The faults and jobs that one storm uses, and how often. They are drawn from `faults` and `jobs`.

    See `Storm.rage` for the arguments.
    """

    def __init__(self, random: Draws, faults: Sequence[str], jobs: Sequence[Job], pace: float) -> None:
        # The order of the draws decides which storm a seed gives, so stored runs depend on that order.
        self._pace = pace
        self._draw_faults(random, faults)
        self._draw_work(random, jobs)
        self._lesser_in_ten = random.choice(0, 3, 7)
        self._aimed_in_ten = random.choice(0, 4, 8)
        self._hurries = "hurry" in faults and random.one_in(2)
        """Whether a clock jump follows most faults, so that little idle time is spent waiting for elections."""
        self._holds_up_clients = random.one_in(2) and "pause" in faults
        self._stalls = random.one_in(3) and "stall" in faults
        self._draw_course(random)
        self._races = random.one_in(2) and "stall" in faults and not self._stalls
        self._churns = random.one_in(4) and "hurry" in faults and bool(jobs)
        """Whether the storm is mainly a series of quick leader changes, each in the middle of some work."""
        if self._churns:
            self._concentrate_on_churn(jobs[0])

    def _draw_faults(self, random: Draws, faults: Sequence[str]) -> None:
        main = random.shuffled([name for name in faults if name in _TAKE_AWAY] or faults)
        self._main = main[: random.choice(1, 2, 2, 6)]
        self._lesser = random.shuffled(faults)[: random.choice(1, 2, 4, None)]
        self._lasting = [name for name, one_in in _LASTING.items() if random.one_in(one_in) and name in faults]
        self._outages = [name for name in _OUTAGES if name in faults]

    def _draw_work(self, random: Draws, jobs: Sequence[Job]) -> None:
        self._jobs = {job: random.choice(0, 0, 1, 3) for job in jobs}
        """The weight of each job. The first job is the main one, which most storms use often."""
        if jobs and not random.one_in(8):
            self._jobs[jobs[0]] = 3
        self._work_in_ten = random.choice(4, 7, 10) if any(self._jobs.values()) else 0

    def _draw_course(self, random: Draws) -> None:
        self.steps = random.choice(*LENGTHS)
        if self._hurries:  # its steps are shorter
            self.steps *= 2
        self._outage = random.below(self.steps) if random.one_in(8) else None
        """The number of the step that has a long outage, if any."""
        self.first_gap = random.choice(0, 0.6, 0.6, 0.6)

    def _concentrate_on_churn(self, main_job: Job) -> None:
        """Gives every step work, and turns off the faults that would keep the leaders from doing that work."""
        self.steps = 14
        self._jobs[main_job] = 9
        self._work_in_ten = 10
        self._outage = None
        self._lasting = [name for name in self._lasting if name != "lose"]
        self._stalls = False

    def step(self, number: int, random: Draws) -> Iterator[Act]:
        """Yields the acts of one step. Acts are numbered by position, so `Act(None)` replaces an absent one."""
        pace = self._pace / 4 if self._hurries else self._pace
        yield from self._background(number, random, pace)
        gap = random.choice(0, random.seconds(0.0002, 0.03))
        if self._stalls:  # the work needs time to reach a stall
            gap += 0.15
        yield self._work(random, gap)
        if self._churns:
            yield from self._change_of_leader(random, pace)
            return
        if number == self._outage and self._outages:
            yield from self._long_outage(random)
        elif self._main:
            yield self._main_fault(random, pace)
            yield from self._aftermath(random, pace)
        long, short = random.seconds(0.3, 1.2), random.seconds(0.005, 0.3)
        yield Act(None, random.choice(long, long, short) * pace)

    def _background(self, number: int, random: Draws, pace: float) -> Iterator[Act]:
        """Yields the faults that go on while the rest of the step happens."""
        if number == 0:
            for name in self._lasting:
                yield Act(name, aim=random.choice("all", "all", "other", "two"), seconds=30 * self._pace)
        if self._stalls:  # each step picks different functions to stall in
            aim = random.choice("other", "other", "other", "leader", "all")
            yield Act("stall", aim=aim, seconds=random.seconds(0.4, 1.6) * pace)
        if self._races:  # each step picks different preemption points
            yield Act("stall", aim=random.choice("all", "leader", "others"), seconds=0.5 * pace, is_race=True)

    def _change_of_leader(self, random: Draws, pace: float) -> Iterator[Act]:
        """Makes one or two followers start an election while the work is half done."""
        moment = random.choice("apply", "apply", "apply", "request", "save")
        hurry = Act("hurry", aim="other", moment=moment, skipped=random.below(8), is_elsewhere=True)
        yield replace(hurry, delay=random.seconds(0.0005, 0.01))
        yield replace(hurry, delay=random.seconds(0.015, 0.04)) if random.one_in(2) else Act(None)
        yield self._fault(random, pace / 4) if random.below(20) < self._lesser_in_ten else Act(None)
        yield Act(None, random.seconds(0.05, 0.4) * self._pace)

    def _long_outage(self, random: Draws) -> Iterator[Act]:
        """Takes servers away for up to a minute, and starts work that has to wait for them."""
        aim = random.choice("all", "all", "others", "leader")
        seconds = random.seconds(4, 60)
        yield Act(random.choice(*self._outages), aim=aim, seconds=seconds, is_outage=True)
        for job in list(self._jobs)[:4]:
            yield Act(job)

    def _main_fault(self, random: Draws, pace: float) -> Act:
        name = random.choice(*self._main)
        # A clock jump is meant to start an election, which only a follower would do.
        aim = random.choice("other", "other", "others") if name == "hurry" else random.weighted(_MAIN_AIMS)
        long, short = random.seconds(0.4, 1.6), random.seconds(0.001, 0.4)
        seconds = random.choice(long, long, long, short) * pace
        if self._stalls and not random.one_in(3):  # the world changes while a thread is halfway through something
            name = random.choice(name, *self._outages[:1])
            aim = "same"
            seconds = random.seconds(0.05, 0.4) * pace
        return Act(name, random.seconds(0.0002, 0.03), aim, seconds)

    def _aftermath(self, random: Draws, pace: float) -> Iterator[Act]:
        """Yields the work and the lesser faults that strike while the cluster deals with the main fault."""
        yield self._work(random, gap=random.seconds(0.0002, 0.03))
        yield self._fault(random, pace) if random.below(10) < self._lesser_in_ten else Act(None)
        yield self._aimed(self._fault(random, pace), random) if random.below(10) < self._aimed_in_ten else Act(None)
        yield self._aimed(self._work(random), random, "turn" if random.one_in(2) else "")
        if self._holds_up_clients:
            pause = Act("pause", aim="client", seconds=random.seconds(0.1, 1) * pace)
            yield self._aimed(pause, random, "client")
        yield Act("hurry" if self._hurries and not random.one_in(4) else None, aim="other")

    def _work(self, random: Draws, gap: float = 0.0) -> Act:
        return Act(random.weighted(self._jobs) if random.below(10) < self._work_in_ten else None, gap)

    def _fault(self, random: Draws, pace: float) -> Act:
        seconds = random.choice(random.seconds(0.001, 0.3), random.seconds(0.3, 2)) * pace
        return Act(random.choice(*self._lesser), aim=random.weighted(_AIMS), seconds=seconds)

    def _aimed(self, act: Act, random: Draws, moment: str = "") -> Act:
        if act.what is not None:
            act.moment = moment or random.weighted(MOMENTS)
            act.skipped = random.choice(0, 0, 1, 1, 2, random.below(12))
            act.delay = random.choice(0, random.seconds(0.0001, 0.03))
        return act
