"""A small replacement for a storm: the smallest cluster runs each job once, with only the faults that the plan names.

    start --> Rafts converge --> all jobs --> Rafts converge --> the storm's recovery period
    '------------ points: each message, each save ------------'

At a message, the possible faults are: it is lost, late or duplicated; its receiver's timers fire; or its sender crashes
instead of sending it. At a save, the host may crash before the data is durable. A crashed server restarts at once.

A "placement" puts one fault at one point. It is decision n of `event/storm/small/KIND`, where n is the point's number.
`Run.placements` lists the placements that could follow the run's last one, so `tester.commands.hunt.placements` can
enumerate them all.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from typing import Any

from labrpc.base.host_names import host_title, is_clerk
from labrpc.simulation.network import Fate
from labrpc.storage.file_system.server_disk import in_words
from labrpc.wire import frames
from labrpc.wire.journal import Sent
from tester.base.text import span
from tester.clusters.cluster import Cluster, Task
from tester.clusters.run import Run
from tester.clusters.storm.draws import Draws

__tracebackhide__ = True


_STREAMS = "event/storm/small"

SMALL = f"{_STREAMS}/work", 0
"""The decision that replaces a storm with the small scenario."""

# Seconds, at Raft's pace.
_LATE = 0.5
_JUMP = 2.0
_DOWN = 0.001
_AFTER_WORK = 0.05
_PATIENCE = 3.0


def is_small(run: Run) -> bool:
    """Whether the next storm of `run` is replaced by the small scenario. Always False once `run` has a cluster."""
    return bool(run.plan.overrides.get(SMALL)) and not run.clusters


class SmallDraws(Draws):
    """Replaces random choices with fixed, simple ones.

    `choice` picks the first option, and `one_in` never picks the rare case. `spread` picks the second smallest amount,
    such as two commands instead of one. Only `below` and `shuffled` are still random.
    """

    def one_in(self, cases: int) -> bool:
        return cases == 1

    def choice[T](self, *options: T) -> T:
        return options[0]

    def spread(self, low: int, high: int) -> int:
        return min(low + 1, high)


class SmallScenario:
    """Plays the small scenario in `cluster`. See `Storm.rage` for the arguments."""

    def __init__(self, cluster: Cluster, bears: Callable[[str], Collection[str]], pace: float) -> None:
        self._cluster, self._coordinator, self._bears, self._pace = cluster, cluster.coordinator, bears, pace
        self._points = 0
        self._message: Sent
        """The message that was sent last."""
        self._end = 0.0
        """When the last fault is over."""

    def play[Job: Callable[[Draws, Any], object]](
        self, work: Mapping[Job, Sequence[Any]], until: Callable[[], object]
    ) -> dict[tuple[Job, int], Task]:
        """Runs each job once for each actor, and waits until all faults are over.

        Returns the tasks by (job, actor index).

        Unfinished jobs are not an error here, because progress is required only in the recovery period.
        """
        cluster, coordinator = self._cluster, self._coordinator
        coordinator.streams.event(*SMALL, "the small scenario begins: once the servers are ready, each job runs once")
        cluster.journal.subscribe(partial(setattr, self, "_message"), [Sent])
        coordinator.send, coordinator.is_fatal = self._send, self._is_fatal
        self._converge()
        random = SmallDraws(coordinator.streams.stream("storm/small"))
        tasks = {
            (job, place): cluster.spawn(job, random, actor) for job in work for place, actor in enumerate(work[job])
        }
        self._wait(lambda: until() or all(task.done for task in tasks.values()))
        cluster.sleep(_AFTER_WORK * self._pace)
        self._converge()
        coordinator.send, coordinator.is_fatal = cluster.network.send, None
        cluster.sleep(max(0.0, self._end - cluster.now) + 1e-6)
        return tasks

    def _wait(self, condition: Callable[[], object]) -> None:
        self._cluster.wait_until(condition, within=_PATIENCE * self._pace, every=0.01 * self._pace)

    def _converge(self) -> None:
        self._wait(lambda: not any(judge.convergence.lack(0) for judge in self._cluster.rafts))

    def _is_placed(self, kind: str, host: str, sentence: str) -> bool:
        """Whether the plan puts the fault `kind` at the current point.

        If the plan does not, but `host` tolerates the fault, it is added to `Run.placements` for later runs to try.
        """
        if kind not in self._bears(host):
            return False
        run, key = self._cluster.run, (f"{_STREAMS}/{kind}", self._points)
        if key in run.plan.overrides and self._coordinator.streams.event(*key, sentence):
            run.placements.clear()
            return True
        run.placements.append(key)
        return False

    def _send(self, source: str, target: str, size: int, *, is_reply: bool = False) -> Fate:
        fate = self._cluster.network.send(source, target, size, is_reply=is_reply)
        self._points += 1
        method = self._message.method.rpartition(".")[2]
        what = f"answer to {host_title(target)}'s {method}" if is_reply else f"{method} to {host_title(target)}"
        name = f"message {self._message.message}, {host_title(source)}'s {what},"
        late, jump = _LATE * self._pace, _JUMP * self._pace
        if self._is_placed(
            "hurry",
            target,
            f"the test moves the clock of {host_title(target)} {span(jump)} ahead, just before {name[:-1]}",
        ):
            self._coordinator.spawn_after(0, partial(self._coordinator.disturb, target, "hurry", jump))
        if fate.reason:
            return fate
        if self._is_placed("lose", source, f"{name} is lost"):
            return Fate(fate.number, (), "lost")
        later = fate.delays[0] + round(late * 1e9)
        if self._is_placed("lag", source, f"{name} is {span(late)} late"):
            fate = Fate(fate.number, (later,))
        elif not is_reply and self._is_placed("echo", source, f"{name} arrives again after {span(late)}"):
            fate = Fate(fate.number, (*fate.delays, later))
        self._end = max(self._end, self._cluster.now + max(fate.delays) / 1e9)
        return fate

    def _is_fatal(self, host: str, effect: frames.Effect) -> bool:
        match effect:
            case frames.Call():
                when = f"it sends {effect.method.rpartition('.')[2]} to {host_title(effect.target)}"
            case frames.Packet(kind="data" | "datagram"):
                when = "it sends on a socket"
            case frames.Answer():
                when = "it answers"
            case frames.Saved():
                when = "its save is durable"
            case frames.DiskChange():
                when = f"it {in_words(effect)}"
            case _:
                return False
        self._points += 1
        restarts = "" if is_clerk(host) else ", and restarts"
        if not self._is_placed("crash", host, f"{host_title(host)} crashes just before {when}{restarts}"):
            return False
        if restarts:
            self._coordinator.spawn_after(round(_DOWN * 1e9), partial(self._cluster.start, host))
            self._end = max(self._end, self._cluster.now + _DOWN)
        return True
