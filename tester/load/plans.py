"""The scenarios: what each shows, and how its plan is drawn from a seed.

A plan depends only on the scenario, the seed, the seconds, the number of nodes, the kind of reads and the election
timeout. Which node will lead when a fault begins is not known beforehand, so a step names its target by role.
"""

from __future__ import annotations

import itertools
import random
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

from labrpc.errors import UsageError

WARM_SECONDS = 2.0
"""Time before the first fault."""

CALM_SECONDS = 3.0
"""Time after the last fault, while the load goes on."""

LEASE_SKEW = 0.02
"""How far a clock's rate may differ from real time, as a fraction, when reads use the lease.

Two clocks then differ by up to 4 %, and leases allow 5 %.
"""

SKEW = 0.2
"""How far a clock's rate may differ from real time, as a fraction, when reads do not use the lease."""


@dataclass(frozen=True, kw_only=True)
class Step:
    """One fault of a plan.

    Attributes:
        at: when it begins, in seconds after the load has begun.
        seconds: how long it lasts.
        fault: the name of its kind, such as "kill". Each command has its own table of faults by these names.
        target: a node's number, or "leader", "follower", "node" (any), "minority" (as many nodes as may fail, including
            the leader) or "all". Which nodes these are is decided when the fault begins.
        strength: how bad the fault is; the unit depends on the fault.
        draw: the seed of the fault's random choices.
        survivable: whether the cluster must go on answering during the fault, and not only after it.
    """

    at: float
    seconds: float
    fault: str
    target: str
    strength: float = 0.0
    draw: int = 0
    survivable: bool = True

    def as_json(self) -> dict[str, Any]:
        return asdict(self)

    def targets(
        self, choice: random.Random, nodes: int, running: Sequence[int], find_leader: Callable[[], int | None]
    ) -> list[int]:
        """Resolves `target`, such as "leader", to node numbers. `running` are the nodes that are up now."""
        every = list(range(nodes))
        if self.target == "all":
            return every
        if self.target.isdigit():
            return [int(self.target)]
        running = running or every
        if self.target == "node":
            return [choice.choice(running)]
        leader = find_leader()
        if leader is None:
            leader = choice.choice(running)
        others = [number for number in running if number != leader] or running
        if self.target == "leader":
            return [leader]
        if self.target == "follower":
            return [choice.choice(others)]
        count = (nodes - 1) // 2
        return sorted([leader, *choice.sample(others, max(min(count - 1, len(others)), 0))])[: max(count, 1)]


@dataclass(frozen=True, kw_only=True)
class Draw:
    """The inputs from which a random plan is made. `pace` multiplies the pauses between faults."""

    choice: random.Random
    end: float
    pace: float
    nodes: int
    reads: str

    def rhythm(self, pause: tuple[float, float], lasts: tuple[float, float]) -> Iterator[tuple[float, float]]:
        """Yields (start, duration) of consecutive faults until `end`.

        `pause` and `lasts` are (min, max) seconds: for the pause after a fault, and for the fault itself.
        """
        at = WARM_SECONDS
        while True:
            seconds = round(self.choice.uniform(*lasts), 2)
            if at + seconds > self.end:
                return
            yield at, seconds
            at = round(at + seconds + self.pace * self.choice.uniform(*pause), 2)

    def strength(self, low: float, high: float) -> float:
        return round(self.choice.uniform(low, high), 3)


@dataclass(frozen=True, kw_only=True)
class Scenario:
    """A named recipe for a plan of faults.

    Attributes:
        shows: what the scenario demonstrates, in one sentence.
        plan: generates the random steps.
        snapshot_bytes: the size of the log at which nodes take a snapshot.
        needs_fronts: whether clients must connect through the proxy, because the scenario disturbs their links.
        must_install: whether a run is meaningful only if some node has installed a snapshot.
    """

    name: str
    shows: str
    plan: Callable[[Draw], Iterator[Step]]
    snapshot_bytes: int = 16 << 20
    needs_fronts: bool = False
    must_install: bool = False


def make_plan(
    scenario: Scenario, *, seed: int, seconds: float, nodes: int, reads: str, timeout: float = 0.6
) -> list[Step]:
    """Draws the steps of a run, in order.

    Args:
        timeout: the longest election timeout. If it exceeds one second, the pauses between faults are stretched,
            because recoveries take longer.

    Raises:
        UsageError: `seconds` is too short for a single fault.
    """
    pace = max(timeout, 1.0)

    def steps_until(end: float) -> list[Step]:
        draw = Draw(choice=random.Random(f"{scenario.name}/{seed}"), end=end, pace=pace, nodes=nodes, reads=reads)
        steps = sorted(scenario.plan(draw), key=lambda step: step.at)
        return [replace(step, draw=draw.choice.getrandbits(32)) for step in steps]

    if plan := steps_until(seconds - pace * CALM_SECONDS):
        return plan
    enough = next(filter(steps_until, itertools.count())) + pace * CALM_SECONDS
    raise UsageError(f"{seconds:g} s are too few for a fault of {scenario.name}: give it --seconds {enough:g} or more")


def _in_turn(
    faults: list[str],
    targets: list[str],
    *,
    pause: tuple[float, float],
    lasts: tuple[float, float],
    strength: tuple[float, float] | None = None,
    survivable: bool = True,
) -> Callable[[Draw], Iterator[Step]]:
    """Returns a plan of consecutive faults, each drawn from `faults`, with a target drawn from `targets`."""

    def plan(draw: Draw) -> Iterator[Step]:
        for at, seconds in draw.rhythm(pause, lasts):
            fault, target = (draw.choice.choice(names) if len(names) > 1 else names[0] for names in (faults, targets))
            drawn = 0.0 if strength is None else draw.strength(*strength)
            yield Step(at=at, seconds=seconds, fault=fault, target=target, strength=drawn, survivable=survivable)

    return plan


def _rolling_restart(draw: Draw) -> Iterator[Step]:
    order = draw.choice.sample(range(draw.nodes), draw.nodes)
    for number, (at, seconds) in enumerate(draw.rhythm(pause=(3.0, 3.5), lasts=(0.3, 0.6))):
        yield Step(at=at, seconds=seconds, fault="restart", target=str(order[number % draw.nodes]))


def _rolling_upgrade(draw: Draw) -> Iterator[Step]:
    """Upgrades each node once, and then replaces nodes one by one.

    The first replacement makes the remaining nodes migrate their data directories to the new format.
    """
    for number, step in enumerate(_rolling_restart(draw)):
        yield replace(step, fault="upgrade" if number < draw.nodes else "replace")


def _frozen_node(draw: Draw) -> Iterator[Step]:
    """Pauses one node at a time with SIGSTOP. Some pauses are long enough for keepalive pings to drop connections."""
    for at, seconds in draw.rhythm(pause=(2.5, 3.5), lasts=(2.0, max(2.0, min(draw.end / 3, 20.0)))):
        yield Step(at=at, seconds=seconds, fault="pause", target=draw.choice.choice(["leader", "leader", "follower"]))


def _slow_follower(draw: Draw) -> Iterator[Step]:
    kinds = ["slow-cpu", "slow-link", "slow-disk"]
    draw.choice.shuffle(kinds)
    bounds = {"slow-cpu": (0.5, 0.9), "slow-link": (0.02, 0.06), "slow-disk": (0.05, 0.2)}
    for number, (at, seconds) in enumerate(draw.rhythm(pause=(2.0, 3.0), lasts=(3.0, 5.0))):
        fault = kinds[number % 3]
        yield Step(at=at, seconds=seconds, fault=fault, target="follower", strength=draw.strength(*bounds[fault]))


def _clock_skew(draw: Draw) -> Iterator[Step]:
    most = LEASE_SKEW if draw.reads == "lease" else SKEW
    for at, seconds in draw.rhythm(pause=(1.5, 2.5), lasts=(4.0, 6.0)):
        yield Step(at=at, seconds=seconds, fault="skew", target="all", strength=most)
        if draw.reads == "lease":  # leases assume that clocks do not jump, so isolate the leader instead
            yield Step(at=at + 1.0, seconds=1.0, fault="isolate", target="leader")
        else:
            jump = draw.choice.choice([-3600.0, 0.5, 5.0, 60.0])
            yield Step(at=at + 1.0, seconds=1.0, fault="jump", target="node", strength=jump)


def _mixed(draw: Draw) -> Iterator[Step]:
    """Plans node faults and link faults independently of each other, so that they overlap in all combinations."""
    for at, seconds in draw.rhythm(pause=(2.0, 4.0), lasts=(1.0, 4.0)):
        fault, target, bounds = draw.choice.choice(_OF_NODES)
        jumps = fault in ("skew", "jump") and draw.reads == "lease"
        if not jumps:
            yield Step(at=at, seconds=seconds, fault=fault, target=target, strength=draw.strength(*bounds))
    for at, seconds in draw.rhythm(pause=(3.0, 5.0), lasts=(1.0, 4.0)):
        fault, target, bounds = draw.choice.choice(_OF_LINKS)
        at = round(at + 1.3, 2)
        if at + seconds <= draw.end:
            yield Step(
                at=at, seconds=seconds, fault=fault, target=target, strength=draw.strength(*bounds), survivable=False
            )


_OF_NODES = [
    ("kill", "leader", (0.0, 0.0)),
    ("kill", "node", (0.0, 0.0)),
    ("pause", "leader", (0.0, 0.0)),
    ("pause", "node", (0.0, 0.0)),
    ("restart", "leader", (0.0, 0.0)),
    ("restart", "node", (0.0, 0.0)),
    ("replace", "node", (0.0, 0.0)),
    ("leave", "leader", (0.0, 0.0)),
    ("full-disk", "node", (0.0, 0.0)),
    ("slow-disk", "leader", (0.03, 0.15)),
    ("slow-cpu", "node", (0.3, 0.8)),
    ("skew", "all", (SKEW, SKEW)),
    ("jump", "node", (0.2, 10.0)),
]
_OF_LINKS = [
    ("isolate", "leader", (0.0, 0.0)),
    ("isolate", "node", (0.0, 0.0)),
    ("mute", "leader", (0.0, 0.0)),
    ("deaf", "leader", (0.0, 0.0)),
    ("refuse", "node", (0.0, 0.0)),
    ("garbage", "node", (0.0, 0.0)),
    ("half-open", "node", (0.0, 0.0)),
    ("slow-link", "node", (0.02, 0.05)),
    ("weather", "all", (0.01, 0.03)),
    ("flap", "all", (0.2, 0.4)),
]

SCENARIOS = {
    scenario.name: scenario
    for scenario in (
        Scenario(
            name="leader-churn",
            shows="The leader is killed again and again: another one takes over, and nothing acknowledged is lost.",
            plan=_in_turn(["kill"], ["leader"], pause=(2.0, 3.5), lasts=(1.0, 2.0)),
        ),
        Scenario(
            name="rolling-restart",
            shows="Each node is stopped in good order and started again, as for an upgrade: clients hardly notice.",
            plan=_rolling_restart,
        ),
        Scenario(
            name="kill-minority",
            shows="As many nodes as may fail are killed at once, the leader among them: the rest goes on.",
            plan=_in_turn(["kill"], ["minority"], pause=(3.0, 4.0), lasts=(2.0, 3.0)),
        ),
        Scenario(
            name="partition-leader",
            shows="A leader that is disconnected, in one direction or in both, answers nothing that is no longer true.",
            plan=_in_turn(
                ["isolate", "isolate", "mute", "deaf", "half-open"], ["leader"], pause=(2.5, 3.5), lasts=(2.0, 3.5)
            ),
        ),
        Scenario(
            name="flapping-links",
            shows="Links between nodes come and go; the cluster answers again soon after they stay.",
            plan=_in_turn(["flap"], ["all"], pause=(2.5, 3.5), lasts=(3.0, 5.0), strength=(0.2, 0.5), survivable=False),
        ),
        Scenario(
            name="unreliable",
            shows="Delays and resets on all links, the clients' too: operations are sent again, none is done twice.",
            plan=_in_turn(
                ["weather"], ["all"], pause=(2.0, 3.0), lasts=(4.0, 6.0), strength=(0.01, 0.05), survivable=False
            ),
            needs_fronts=True,
        ),
        Scenario(
            name="slow-disk",
            shows="A slow disk costs time while it is the leader's, or a majority's, and never an answer.",
            plan=_in_turn(
                ["slow-disk"],
                ["leader", "follower", "minority"],
                pause=(2.0, 2.5),
                lasts=(3.0, 4.0),
                strength=(0.03, 0.2),
            ),
        ),
        Scenario(
            name="slow-follower",
            shows="A follower that lags, for want of processor, network or disk, holds nobody up.",
            plan=_slow_follower,
        ),
        Scenario(
            name="snapshot-catch-up",
            shows="A follower comes back when the log it lacks is gone: it is brought up to date by a snapshot.",
            plan=_in_turn(["kill", "isolate"], ["follower"], pause=(3.0, 4.0), lasts=(4.0, 6.0)),
            snapshot_bytes=24 << 10,
            must_install=True,
        ),
        Scenario(
            name="clock-skew",
            shows="Clocks run 20 % fast and slow, and jump; with leases they differ by less than those allow.",
            plan=_clock_skew,
        ),
        Scenario(
            name="frozen-node",
            shows="A node hangs with its connections open, and wakes up later: the others go on without it.",
            plan=_frozen_node,
        ),
        Scenario(
            name="replace-node",
            shows="A node is lost with its disk, again and again: a new member takes its place while clients go on.",
            plan=_in_turn(["replace"], ["node"], pause=(4.0, 5.0), lasts=(0.3, 0.8)),
            snapshot_bytes=1 << 20,
        ),
        Scenario(
            name="grow-and-shrink",
            shows="Running nodes are removed, the leader too, and new ones added: the majority follows the members.",
            plan=_in_turn(["leave"], ["minority", "follower"], pause=(7.0, 9.0), lasts=(2.0, 3.0)),
            snapshot_bytes=1 << 20,
        ),
        Scenario(
            name="rolling-upgrade",
            shows="Nodes of an earlier release (--upgrade-from) get this one in turn; then the members can change.",
            plan=_rolling_upgrade,
        ),
        Scenario(
            name="mixed",
            shows="All of these, by a seed: what nobody would think of trying.",
            plan=_mixed,
            snapshot_bytes=1 << 20,
            needs_fronts=True,
        ),
    )
}
