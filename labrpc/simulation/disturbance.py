"""How much a run disturbs its hosts: preemption, slow disks and the network profile, drawn from the seed.

    seed + schedule (--schedule) --> Disturbance --> hosts: stalls, priorities, saves
                                             '-----> network: its profile

    uniform   stalls at evenly drawn gaps; the seed draws how often and how long; the default network profile
    swarm     the seed switches each kind of disturbance on or off, and draws its intensity
    pct       threads have random priorities, and at times the running thread drops to the lowest; see `priorities`
    mix       the seed draws one of these three
    none      no thread is ever preempted; the default network profile

Swarm follows Groce, Zhang, Eide, Chen and Regehr, Swarm Testing (ISSTA 2012): some bugs show only when few kinds of
disturbance are on, because the other kinds hide them. Each intensity is limited so that a correct service can still
meet the time limits of the graded tests.
"""

from __future__ import annotations

from labrpc.base.random_streams import Streams
from labrpc.errors import UsageError
from labrpc.simulation.network_climate import SLOW, Climate
from labrpc.wire.frames import StalledLine

SCHEDULES = ("mix", "uniform", "swarm", "pct", "none")

_SHARES = {"uniform": 34, "swarm": 33, "pct": 33}
"""The percentage of seeds that get each schedule under "mix".

The shares are even because no schedule is best: each finds different bugs, and all find about equally many of the
seed-dependent ones.
"""

MS = 1_000_000


def check_schedule(name: str) -> None:
    if name not in SCHEDULES:
        raise UsageError(f"--schedule {name} is not one of {', '.join(SCHEDULES)}")


class Disturbance:
    """How much a run preempts its hosts, how slow their disks are, and its network profile.

    Args:
        streams: the run's streams. This class uses `run/…` only.
        schedule: one of `SCHEDULES`.
    """

    # The chance to find a race is proportional to length / gap. With stalls of 5 ms, a vote handler that lacks its lock
    # fails under every third seed at a gap of 20 steps, and under hardly any at 1000.
    _GAPS = (0, 1_000, 200, 80, 40, 20)
    _LENGTHS = (1 * MS, 5 * MS)
    _SAVES = (0, MS // 2, 5 * MS)

    def __init__(self, streams: Streams, schedule: str = "mix") -> None:
        check_schedule(schedule)
        self._draws = streams.sub("run")
        self.schedule = self._drawn_schedule() if schedule == "mix" else schedule
        """The schedule in use. It is never "mix": in that case it is the schedule that the seed drew."""
        self.mean_gap_steps = 0
        self.longest_stall_ns = self._pick("stall-length", self._LENGTHS)
        self.stretch_steps = 0
        """See `labrpc.virtual.scheduler.StallPlan` for this field and the next three."""
        self.changes = 0
        self.locks_between_stalls = 0
        self.stalls_calls_only = False
        self.stalled_line: StalledLine | None = None
        self.spared: frozenset[str] = frozenset()
        """Hosts whose threads are not preempted."""
        self.longest_async_save_ns = self._pick("async-save", self._SAVES)
        self.longest_sync_save_ns = 0
        self.climate = Climate()
        self.is_stormy = False
        if self.schedule == "uniform":
            self.mean_gap_steps = self._pick("stall-gap", self._GAPS)
        elif self.schedule == "swarm":
            self._swarm()
        elif self.schedule == "pct":
            self._pct()

    def stall(self, where: str) -> None:
        """Makes threads stall often, or never, whatever the seed has drawn.

        Args:
            where: one of these:
                "locks": threads stall only before taking a lock and after starting a thread.
                "steps": threads stall anywhere.
                "calls": threads stall anywhere, but only the threads that run the test's calls to the server.
                "never": no thread stalls, saves take no time, and the network has the default profile.
                "scripted": like "never", but `Coordinator.disturb` can stall threads, as in a storm.

        Raises:
            UsageError: `where` is none of these.
        """
        if where == "scripted":
            self.is_stormy, where = True, "never"
        if where not in ("locks", "steps", "calls", "never"):
            raise UsageError(f"stalls {where!r} is not one of 'locks', 'steps', 'calls' and 'never'")
        if where in ("calls", "never"):
            self.stalled_line = None
        if where == "never":
            self.mean_gap_steps = self.stretch_steps = self.longest_async_save_ns = self.longest_sync_save_ns = 0
            self.climate = Climate()
            return
        if self.schedule == "none":
            return
        self.stretch_steps = 0
        self.spared = frozenset()
        if where == "locks":
            self.mean_gap_steps, self.locks_between_stalls, self.longest_stall_ns = 0, 3, 30 * MS
        else:
            self.mean_gap_steps, self.longest_stall_ns, self.longest_async_save_ns = 5, 5 * MS, 0
            self.stalls_calls_only = where == "calls"

    def storm(self) -> None:
        """Prepares for a storm: turns off random faults of messages and disks, and draws how threads stall.

        A storm injects its own faults, and a run with few random decisions is easier to shrink.
        """
        self.is_stormy = True
        self.longest_async_save_ns = self.longest_sync_save_ns = 0
        self.climate = Climate(is_steady=True, spread_ns=self._pick("storm/spread", (0, 0, 2 * MS, 10 * MS)))
        stalls = self._pick("storm/stalls", ("", "", "", "", "drawn", "locks", "locks", "steps"))
        if not stalls:
            self.mean_gap_steps = self.stretch_steps = 0
        elif stalls != "drawn":
            self.stall(stalls)

    def mean_gap_of(self, host: str) -> int:
        """Returns the mean number of preemption points between stalls of `host`'s threads, or 0 if they never stall."""
        return 0 if host in self.spared else self.mean_gap_steps

    def _swarm(self) -> None:
        self.mean_gap_steps = self._pick("swarm/stall-gap", (0, 1_000, 200, 80, 40, 20, 10))
        self.longest_stall_ns = self._pick("swarm/stall-length", (MS // 5, MS, 5 * MS, 20 * MS))
        spared_count = self._pick("swarm/spared", (0, 0, 1, 2))
        first_spared_server: int = self._pick("swarm/first-spared", (0, 1, 2))
        self.spared = frozenset(str((first_spared_server + offset) % 3) for offset in range(spared_count))
        shape = self._pick("swarm/shape", ("steady", "wide", "late", *SLOW[1:]))
        # Either the disks are slow or the network is. A put waits for each of them several times in a row.
        if shape == "steady":
            self.longest_async_save_ns = self._pick("swarm/async-save", (0, MS // 2, 5 * MS, 7 * MS))
            self.longest_sync_save_ns = self._pick("swarm/sync-save", (0, MS))
        else:
            self.longest_async_save_ns = self._pick("swarm/async-save", (0, MS // 2))
            self.longest_sync_save_ns = self._pick("swarm/sync-save", (0, MS // 5))
        self.climate = Climate(
            spread_ns=self._pick("swarm/spread", (MS, 3 * MS)) if shape == "wide" else 0,
            slow=shape if shape in SLOW else "",
            # If the leader is the slow host, a put is delayed four times.
            slow_ns=self._pick("swarm/slow", (MS, 3 * MS) if shape == "host" else (4 * MS, 10 * MS)),
            late_per_thousand=self._pick("swarm/late-share", (10, 100)) if shape == "late" else 0,
            late_ns=self._pick("swarm/late", (8 * MS, 25 * MS)),
            lost_per_thousand=self._pick("swarm/lost", (50, 100, 150)),
            # Not above the default profile: many clerks wait 0.1 s for an answer, as the Go labs' timing suggests.
            delay_ns=self._pick("swarm/delay", (8 * MS, 16 * MS, 26 * MS)),
            duplicated_per_thousand=self._pick("swarm/duplicated", (0, 0, 10, 30)),
        )

    def _pct(self) -> None:
        self.stretch_steps = self._pick("pct/stretch", (400, 1_500, 6_000))
        self.changes = self._pick("pct/changes", (1, 2, 3))
        self.longest_stall_ns = self._pick("pct/stall-length", (2 * MS, 10 * MS, 30 * MS))

    def _drawn_schedule(self) -> str:
        drawn = self._draws.stream("schedule").at(0, sum(_SHARES.values()))
        for name, share in _SHARES.items():
            if drawn < share:
                return name
            drawn -= share
        raise AssertionError("shares do not add up")

    def _pick[T](self, name: str, choices: tuple[T, ...]) -> T:
        return choices[self._draws.stream(name).at(0, len(choices))]
