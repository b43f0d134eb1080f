"""The faults that a scenario can inject into a cluster.

Each fault is a generator. It injects the fault, yields a number of seconds to wait (once or several times), and undoes
the fault when it ends or is closed. The fault is therefore undone however the run ends.

To add a fault, put its generator into `FAULTS`, and list it among the faults of nodes or of links in
`tester.load.plans`.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Protocol

from kvraft.service.scenarios import member_changes
from kvraft.service.scenarios.network import CLIENTS, Network
from kvraft.service.scenarios.nodes import Nodes
from tester.load.plans import Step


class World(Protocol):
    """The cluster into which faults are injected."""

    @property
    def nodes(self) -> Nodes: ...

    @property
    def network(self) -> Network: ...


Harm = Callable[[World, list[int], Step, random.Random], Iterator[float]]


@dataclass(frozen=True)
class Fault:
    """A kind of fault.

    Attributes:
        text: its description, with {target}, {strength} and {percent} to fill in.
        run: the generator function that injects the fault into the target nodes.
    """

    text: str
    run: Harm


def describe(step: Step, targets: list[int] | None = None) -> str:
    """Describes a step in words, including the numbers of its `targets` if they are given."""
    target = {"leader": "the leader", "follower": "a follower", "node": "a node", "all": "all nodes"}.get(step.target)
    if target is None:
        target = "a minority with the leader" if step.target == "minority" else f"node {step.target}"
    if targets is not None and step.target not in ("all", *map(str, targets)):
        target += f" ({', '.join(map(str, targets))})"
    return FAULTS[step.fault].text.format(target=target, strength=step.strength, percent=100 * step.strength)


def _of_nodes(do: Callable[[Nodes, int], object], undo: Callable[[Nodes, int], object]) -> Harm:
    """Returns a fault that calls `do` for each target node at its beginning, and `undo` at its end."""

    def run(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
        try:
            for node in targets:
                do(world.nodes, node)
            yield step.seconds
        finally:
            for node in targets:
                undo(world.nodes, node)

    return run


_restart = _of_nodes(Nodes.stop, Nodes.start)


def _upgrade(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
    world.nodes.outdated.difference_update(targets)
    yield from _restart(world, targets, step, choice)


def _replace(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
    with member_changes.lost(world.nodes, targets[0]):
        yield step.seconds


def _leave(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
    with member_changes.removed(world.nodes, targets):
        yield step.seconds


def _of_links(field: str, value: Any, *, cut: bool = False, outgoing: bool = True, incoming: bool = True) -> Harm:
    """Returns a fault that changes the links between the target nodes and all other nodes.

    The fault sets the field `field` of their `Conditions` to `value`. With `cut`, it also resets existing connections,
    because some conditions affect only new ones.
    """

    def run(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
        network = world.network
        names = set(map(str, targets))
        links = [
            (source, target)
            for source, target in network.between(names)
            if (outgoing and source in names) or (incoming and target in names)
        ]
        network.change(links, **{field: value})
        if cut:
            network.cut(links)
        try:
            yield step.seconds
        finally:
            network.change(links, **{field: type(value)()})

    return run


def _flap(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
    """Repeatedly blocks a random selection of links, and resets some of their connections after unblocking them.

    `step.strength` is the share of links to block.
    """
    network = world.network
    left = step.seconds
    try:
        while left > 0:
            pairs = [(a, b) for a, b in network.all() if a < b and choice.random() < step.strength]
            links = [link for a, b in pairs for link in ((a, b), (b, a))]
            network.change(links, hold=True)
            down = min(choice.uniform(0.1, 0.8), left)
            yield down
            network.change(links, hold=False)
            network.cut(link for link in links if choice.random() < 0.3)
            up = min(choice.uniform(0.1, 0.6), left - down)
            yield max(up, 0.0)
            left -= down + max(up, 0.01)
    finally:
        network.change(network.all(), hold=False)


def _weather(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
    """Delays all links, including those of the clients, and resets one now and then."""
    network = world.network
    nodes = network.all()
    clients = [link for end in network.ends for link in ((CLIENTS, end), (end, CLIENTS))]
    left = step.seconds
    network.change([*nodes, *clients], jitter=step.strength)
    try:
        while left > 0:
            wait = min(choice.uniform(0.2, 0.7), left)
            yield wait
            left -= wait
            network.cut([choice.choice(nodes + clients)])
    finally:
        network.change([*nodes, *clients], jitter=0.0)


def _slow_link(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
    links = world.network.between(map(str, targets))
    world.network.change(links, delay=step.strength, jitter=step.strength, rate=200_000.0)
    try:
        yield step.seconds
    finally:
        world.network.change(links, delay=0.0, jitter=0.0, rate=0.0)


def _surroundings(name: str, normal: float) -> Harm:
    def run(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
        for node in targets:
            world.nodes.change(node, **{name: step.strength})
        try:
            yield step.seconds
        finally:
            for node in targets:
                world.nodes.change(node, **{name: normal})

    return run


def _fill_disk(nodes: Nodes, node: int) -> None:
    nodes.change(node, disk_full=True)


def _empty_disk(nodes: Nodes, node: int) -> None:
    nodes.kill(node)  # a node that had nothing to write has not noticed the full disk, and still runs
    nodes.change(node, disk_full=False)
    nodes.start(node)


def _skew(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
    """Makes each target's clock run at a random rate between 1 - `step.strength` and 1 + `step.strength`.

    One clock gets exactly the lowest rate, and one the highest.
    """
    rates = [1 + step.strength, 1 - step.strength]
    rates += [1 + choice.uniform(-step.strength, step.strength) for _ in targets]
    order = choice.sample(targets, len(targets))
    for node, rate in zip(order, rates, strict=False):
        world.nodes.change(node, clock_rate=rate)
    try:
        yield step.seconds
    finally:
        for node in targets:
            world.nodes.change(node, clock_rate=1.0)


def _jump(world: World, targets: list[int], step: Step, choice: random.Random) -> Iterator[float]:
    for node in targets:
        world.nodes.change(node, clock_jump=step.strength)
    yield step.seconds


FAULTS = {
    "kill": Fault("SIGKILL to {target}", _of_nodes(Nodes.kill, Nodes.start)),
    "restart": Fault("SIGTERM to {target}, then started again", _restart),
    "upgrade": Fault("SIGTERM to {target}, then started with this release", _upgrade),
    "replace": Fault("{target} is lost with its disk, and replaced by a new member", _replace),
    "leave": Fault("{target} is removed while it runs; then as many new members are added", _leave),
    "pause": Fault("SIGSTOP to {target}", _of_nodes(Nodes.pause, Nodes.resume)),
    "isolate": Fault("black holes between {target} and the others", _of_links("hold", True)),
    "mute": Fault("what {target} sends to the others is held back", _of_links("hold", True, incoming=False)),
    "deaf": Fault("what the others send to {target} is held back", _of_links("hold", True, outgoing=False)),
    "refuse": Fault("links of {target} are reset, and refuse new ones", _of_links("refuse", True, cut=True)),
    "garbage": Fault(
        "links of {target} are reset, and new ones begin with garbage", _of_links("garbage", True, cut=True)
    ),
    "half-open": Fault("the far ends of links of {target} are gone, and nobody is told", _of_links("half_open", True)),
    "flap": Fault("{percent:.0f} % of all links are black holes, now these, now others", _flap),
    "weather": Fault("all links, clients' too, delay by up to {strength:.3f} s, and are reset now and then", _weather),
    "slow-link": Fault("links of {target}: {strength:.3f} s and more each way, 200 kB/s", _slow_link),
    "slow-disk": Fault("each fsync of {target} takes {strength:.3f} s more", _surroundings("disk_delay", 0.0)),
    "slow-cpu": Fault("{target} gets no processor time for {percent:.0f} % of the time", _surroundings("busy", 0.0)),
    "full-disk": Fault(
        "the disk of {target} is full; it is emptied and the node started again", _of_nodes(_fill_disk, _empty_disk)
    ),
    "skew": Fault("clocks of {target} run up to {percent:.1f} % fast or slow", _skew),
    "jump": Fault("the clock of {target} jumps by {strength:+.1f} s", _jump),
}
