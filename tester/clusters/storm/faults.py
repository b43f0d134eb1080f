"""The faults of a storm. Each begins on some hosts, lasts for a while, and ends by itself or with the storm.

    FAULTS[name](blow) --> (a description of the fault, a callback that begins it)

Each fault function makes all its random choices up front. It changes nothing until its callback is called.

To add a fault, append its function to `FAULTS`. A test selects it by passing its name to `Storm.rage` in `faults=`. If
the fault distorts a host's timing, also list it in `UPSET_TIMERS`. Leave `DEFAULT_FAULTS` and the tables in `mix.py`
alone, because they determine the graded runs.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from functools import partial

from labrpc.base.host_names import host_title, is_clerk
from labrpc.wire.journal import Faulted, Sent
from tester.base.text import listed, span
from tester.clusters.cluster import Cluster
from tester.clusters.storm.draws import Draws

Action = Callable[[], object]


class Lasting:
    """Tracks the active faults of `cluster`. If two faults with the same key overlap, both end with the later one."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._counts: Counter[Hashable] = Counter()
        self._ends: dict[Hashable, Action] = {}

    def __len__(self) -> int:
        return len(self._ends)

    def add(self, key: Hashable, begin: Action, end: Action, seconds: float) -> None:
        """Calls `begin` now, and schedules `end` for `seconds` later."""
        begin()
        self._counts[key] += 1
        self._ends[key] = end
        self._cluster.coordinator.spawn_after(round(seconds * 1e9), partial(self._end, key, self._counts))

    def end_all(self) -> None:
        self._counts = Counter()  # pending timers keep the old counter, so they cannot end a later fault
        while self._ends:
            self._ends.pop(next(iter(self._ends)))()

    def _end(self, key: Hashable, counts: Counter[Hashable]) -> None:
        counts[key] -= 1
        if counts is self._counts and not counts[key] and key in self._ends:
            self._ends.pop(key)()


@dataclass
class Blow:
    """One fault that is about to begin.

    Attributes:
        hosts: its victims, which are up.
        others: the other servers of their group; for clients, all servers.
        seconds: how long it lasts.
    """

    cluster: Cluster
    lasting: Lasting
    random: Draws
    hosts: Sequence[str]
    others: Sequence[str]
    seconds: float

    @property
    def is_long(self) -> bool:
        """Whether the fault lasts long. A long fault must be mild, or the cluster would do nothing in the storm."""
        return self.seconds > 5

    def on_each(self, name: str, begin: Callable[[str], object], end: Callable[[str], object]) -> Action:
        """Returns a callback that calls `begin` for each host, and schedules `end` for when the fault is over."""
        return self.for_each(
            lambda host: self.lasting.add((name, host), partial(begin, host), partial(end, host), self.seconds)
        )

    def for_each(self, act: Callable[[str], object]) -> Action:
        """Returns a callback that calls `act` for each host."""
        return lambda: [act(host) for host in self.hosts]

    def describe(self, sentence: str) -> str:
        """Returns `sentence` with the hosts in place of {}, followed by the fault's duration."""
        return f"{sentence.format(listed(map(host_title, self.hosts)))} for {span(self.seconds)}"


Fault = tuple[str, Action]


def _disconnect(blow: Blow) -> Fault:
    network = blow.cluster.network
    return blow.describe("the storm disconnects {}"), blow.on_each("disconnect", network.disconnect, network.connect)


def _partition(blow: Blow) -> Fault:
    """Separates the hosts from the other servers. Clients still reach both sides."""
    network = blow.cluster.network
    begin = partial(network.partition, blow.hosts, blow.others)
    action = partial(blow.lasting.add, "partition", begin, network.partition, blow.seconds)
    return blow.describe("the storm separates {} from the other servers"), action


def _cut(blow: Blow) -> Fault:
    """Cuts the links between the hosts and some or all of the other servers, in one direction or in both."""
    network, direction = blow.cluster.network, blow.random.choice("to", "from", "to and from")
    others = sorted(blow.random.shuffled(blow.others)[: blow.random.choice(1, 2, None)])
    links = [(host, other) for host in blow.hosts for other in others if direction != "from"]
    links += [(other, host) for host in blow.hosts for other in others if direction != "to"]

    def begin() -> None:
        for link in links:
            blow.lasting.add(link, partial(network.cut, *link), partial(network.mend, *link), blow.seconds)

    return blow.describe(f"the storm cuts the links of {{}} {direction} {listed(map(host_title, others))}"), begin


def _lag(blow: Blow) -> Fault:
    network, late = blow.cluster.network, blow.random.seconds(0.002, 0.1 if blow.is_long else 2)
    to = blow.random.choice(None, next(iter(blow.random.shuffled(blow.others)), None))
    action = blow.on_each(
        f"lag {to}", partial(network.lag, seconds=late, to=to), partial(network.lag, seconds=0, to=to)
    )
    return blow.describe(
        f"the storm adds a {span(late)} delay to messages from {{}}{f' to {host_title(to)}' if to else ''}"
    ), action


def _echo(blow: Blow) -> Fault:
    network, later = blow.cluster.network, blow.random.seconds(0.001, 4)
    action = blow.on_each("echo", partial(network.echo, seconds=later), partial(network.echo, seconds=0))
    return blow.describe(f"the storm duplicates requests from {{}} (each copy arrives {span(later)} later)"), action


def _lose(blow: Blow) -> Fault:
    network = blow.cluster.network
    begin, end = partial(setattr, network, "reliable", False), partial(setattr, network, "reliable", True)
    return blow.describe("the storm makes the network unreliable"), partial(
        blow.lasting.add, "lose", begin, end, blow.seconds
    )


def _pause(blow: Blow) -> Fault:
    cluster = blow.cluster
    return blow.describe("the storm pauses {}"), blow.on_each("pause", cluster.network.pause, partial(_resume, cluster))


def _resume(cluster: Cluster, host: str) -> None:
    if cluster.coordinator.is_paused(host):
        cluster.network.resume(host)


def _crash(blow: Blow) -> Fault:
    """Crashes the hosts, now or a few effects later. Servers restart when the fault ends, but clients stay down."""
    cluster, effect = blow.cluster, blow.random.choice(0, 0, 1 + blow.random.below(8))

    def crash(host: str, before_effect: int = 0) -> None:
        _resume(cluster, host)
        if cluster.coordinator.is_up(host):
            cluster.crash(host, before_effect=before_effect)

    def restart(host: str) -> None:
        crash(host)  # in case it has not reached that effect yet
        if not is_clerk(host):
            cluster.start(host)

    when = f" (after {effect - 1} more of its actions, such as sends and saves)" if effect else ""
    return blow.describe(f"the storm crashes {{}}{when}"), blow.on_each(
        "crash", lambda host: crash(host, effect), restart
    )


def _slow_disk(blow: Blow) -> Fault:
    disturb, delay = blow.cluster.coordinator.disturb, blow.random.seconds(0.004, 0.06 if blow.is_long else 0.5)
    begin, end = partial(disturb, kind="slow disk", seconds=delay), partial(disturb, kind="slow disk", seconds=0)
    return blow.describe(f"the storm slows the disk of {{}} ({span(delay)} per save)"), blow.on_each(
        "slow disk", begin, end
    )


def _stall(blow: Blow) -> Fault:
    """Stalls threads just before they take a lock. Values that they read under an earlier lock then go stale."""
    disturb, is_between = blow.cluster.coordinator.disturb, not blow.random.one_in(3)
    delay = blow.random.seconds(0.3, 2.4) if is_between else blow.random.seconds(0.01, 1)
    choice = 2 * blow.random.below(1000)
    if is_between:  # an odd choice spares a thread's first lock after a wait; see `Host.ordered_stall`
        choice += 1
    begin = partial(disturb, kind="stall", seconds=delay, choice=choice)
    action = blow.on_each("stall", begin, partial(disturb, kind="stall", seconds=0))
    where = "between two locks" if is_between else "before each lock"
    return blow.describe(f"the storm keeps pausing threads of {{}} ({span(delay)} {where}, in some functions)"), action


def race(blow: Blow) -> Fault:
    """Stalls threads while they hold no lock, so that another thread may change the data that they are using."""
    disturb, delay = blow.cluster.coordinator.disturb, blow.random.seconds(0.002, 0.2)
    begin = partial(disturb, kind="race", seconds=delay, choice=blow.random.below(1000))
    action = blow.on_each("race", begin, partial(disturb, kind="race", seconds=0))
    return blow.describe(
        f"the storm keeps pausing threads of {{}} ({span(delay)} each time, while they hold no lock)"
    ), action


def slow_service(blow: Blow) -> Fault:
    """Stalls the thread that reads `apply_ch`, so the state machine falls behind the log. Needs the lab's programs."""
    cluster, delay = blow.cluster, blow.random.choice(blow.seconds, blow.random.seconds(0.05, 0.4))

    def begin(host: str) -> None:
        cluster.journal.append(Faulted(cluster.coordinator.now, "slow service", f"{host} {span(blow.seconds)}"))
        cluster.spawn(cluster.server(host).call, "slow_down", delay, blow.seconds)

    return blow.describe(
        f"the storm slows the service of {{}} ({span(delay)} per message from apply_ch)"
    ), blow.for_each(begin)


def _hurry(blow: Blow) -> Fault:
    """Makes the hosts' clocks jump ahead, so that their timers fire early and together."""
    seconds = blow.random.seconds(0.2, 1.6)
    sentence = f"the storm moves the clock of {listed(map(host_title, blow.hosts))} ahead by {span(seconds)}"
    return sentence, blow.for_each(partial(blow.cluster.coordinator.disturb, kind="hurry", seconds=seconds))


def fire_timer(blow: Blow) -> Fault:
    """Advances a host's clock in small jumps, and stops as soon as the host sends a request.

    The host's first timer thus fires, but its longer timeouts do not expire.
    """
    coordinator, callers = blow.cluster.coordinator, set[str]()

    def note(message: Sent) -> None:
        if not message.reply_to:
            callers.add(message.source)

    def jump(host: str, jumps: Sequence[float]) -> None:
        if jumps and host not in callers and coordinator.is_up(host):
            coordinator.disturb(host, "hurry", jumps[0])
            coordinator.spawn_after(1_000_000, partial(jump, host, jumps[1:]))

    def begin(host: str) -> None:
        blow.cluster.journal.subscribe(note, [Sent])
        jump(host, (0.25, 0.1, 0.1, 0.15, 0.4, 1.0))

    return (
        f"the storm moves the clock of {listed(map(host_title, blow.hosts))} ahead until a timer triggers a request",
        blow.for_each(begin),
    )


FAULTS: dict[str, Callable[[Blow], Fault]] = {
    "disconnect": _disconnect,
    "partition": _partition,
    "cut": _cut,
    "lag": _lag,
    "echo": _echo,
    "lose": _lose,
    "pause": _pause,
    "crash": _crash,
    "slow disk": _slow_disk,
    "stall": _stall,
    "hurry": _hurry,
}

DEFAULT_FAULTS = frozenset(
    {"disconnect", "partition", "cut", "lag", "echo", "lose", "pause", "crash", "slow disk", "stall", "hurry"}
)
"""The faults of graded storms, and of storms that name none.

This set is frozen: another fault in it would change what each seed draws. Add a new fault at the end of `FAULTS` only.
"""

UPSET_TIMERS = frozenset({"pause", "slow disk", "stall", "hurry"})
"""The faults that distort timing. After one of them, an election may seem to start at any time."""
