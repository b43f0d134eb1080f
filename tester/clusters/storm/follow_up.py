"""Adds faults and work right after a warning. A hunt uses them to try to turn the warning into a failure.

    a warning about a server --> a fault on it --> work --> a fault on the leader or the others --> work --> …

A storm follows up warnings only if its plan has the decision `follow_up(subject, variant)`. The run is unchanged up to
the warning. The extra acts are ordinary storm acts: they use only faults that the servers tolerate, and a shrunk run
can omit them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from labrpc.base.random_streams import Streams
from labrpc.simulation.coordinator import Coordinator
from tester.base.text import span
from tester.clusters.storm.draws import Draws
from tester.clusters.storm.mix import ACTS, Act, Job
from tester.clusters.storm.moments import Moment

_STREAMS = "event/storm/follow-up/"
_FIRST_ACT = 1 << 20
"""Follow-up acts are numbered from here on, so that their numbers never collide with those of other acts."""
_MOST_WARNINGS = 4
"""The most warnings that one storm follows up."""
_WEIGHTS = {"hurry": 6, "crash": 4, "disconnect": 4, "partition": 2, "cut": 2}
"""How often each fault is drawn, relative to the others; the default is 1.

These faults are preferred because a wrong state does harm only when the server votes, leads or restarts.
"""

Take = Callable[[Act, int, Streams, Moment, str], None]


def follow_up(subject: str, variant: int) -> tuple[str, int]:
    """Returns a decision, as (stream, value), with which a storm reacts to warnings about `subject`.

    `subject` is a watched variable or a rule's name. With each `variant`, the storm reacts with different random acts.
    """
    return _STREAMS + subject, variant


class FollowUp:
    """Reacts to a warning with a few random acts, made from `faults` and `jobs`. The callback `take` runs each act."""

    def __init__(
        self, coordinator: Coordinator, faults: Sequence[str], jobs: Sequence[Job], pace: float, take: Take
    ) -> None:
        self._coordinator, self._jobs, self._pace, self._take = coordinator, jobs, pace, take
        self._faults = {name: _WEIGHTS.get(name, 1) for name in faults}
        self._count = self._busy_until_ns = 0

    def listen(self) -> None:
        """Subscribes to the warnings that the run's plan asks to follow up, if any."""
        streams = self._coordinator.streams
        for stream, variant, _ in streams.overrides():
            subject = stream.removeprefix(_STREAMS)
            if subject != stream and streams.event(stream, variant, f"the storm waits for warnings about {subject}"):
                self._coordinator.warning_listeners.append(partial(self._on_warning, subject, variant))

    def _on_warning(self, wanted: str, variant: int, subject: str, host: str) -> None:
        coordinator = self._coordinator
        if subject != wanted or self._count == _MOST_WARNINGS or coordinator.clock.now < self._busy_until_ns:
            return
        self._count += 1
        streams = coordinator.streams.sub(f"follow-up {variant} {self._count}")
        moment, delay = Moment(host, f"caused a warning about {subject}"), 0.0
        for number, act in enumerate(self._acts(Draws(streams.stream("acts"))), _FIRST_ACT + self._count * ACTS):
            when = f"{span(delay) if delay else 'right'} after {moment}, "
            take = partial(self._take, act, number, streams.sub(f"act {number}"), moment, when)
            coordinator.spawn_after(round(delay * 1e9), take)
            delay += act.gap
        self._busy_until_ns = coordinator.clock.now + round(delay * 1e9)

    def _acts(self, random: Draws) -> Iterator[Act]:
        for step in range(random.choice(1, 2, 3, 5)):
            if self._faults:
                yield Act(
                    random.weighted(self._faults),
                    gap=random.choice(0, random.seconds(0.0005, 0.3)) * self._pace,
                    aim=random.choice("leader", "leader", "other", "others"),
                    seconds=random.choice(random.seconds(0.001, 0.1), random.seconds(0.3, 1.6)) * self._pace,
                    is_elsewhere=random.one_in(4) != bool(step % 2),
                )
            if self._jobs and random.one_in(2):
                yield Act(random.choice(self._jobs[0], *self._jobs))
