"""Delays or duplicates single messages, while all other messages are on time.

    prepare --------- held, or its copy ---------.
        prepare again --> abort --> a later put   '--> arrives

The faults `lag` and `echo` cannot produce this order, because they delay all messages of a host alike. A request or
reply is held only if its sender tolerates `lag`. A request is copied only if its sender tolerates `echo`. If a client
tolerates `pause`, it may also be paused right after it sends a message. That can happen several times in one operation.

All draws and events here use their own random streams, and an event that a shrunk run omits takes no time.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from functools import partial

from labrpc.base.host_names import group_of, host_title, is_clerk
from labrpc.simulation.network import Fate
from labrpc.wire.journal import Sent
from tester.base.text import span
from tester.clusters.cluster import Cluster
from tester.clusters.storm.draws import Draws
from tester.clusters.storm.faults import FAULTS, Blow, Lasting

__tracebackhide__ = True

Late = AbstractContextManager[None]
LateJob = Callable[[Draws, Late], Callable[[], object] | None]
"""See `Storm.with_late_requests`."""

_LONGEST = 15.0
"""The longest delay of a message in seconds, at any pace. It is half the timeout of a call from the test."""

_BRIEF = 2.0
"""The longest delay in seconds if the sender does not tolerate `lag`. A stalled handler can cause such a delay too."""

_TRAPS = 8
"""The most traps that one step can set."""

_MOST_REQUESTS = 10
"""The most rounds of one job. Round n makes the operation's n-th request late."""


@dataclass(eq=False)
class _Trap:
    """Strikes a single message with one of `faults`.

    The trap lets `skipped` matching messages pass, and strikes the next one. `wants` decides which messages match.
    `number` identifies the strike among the random events, so that a shrunk run can omit it.
    """

    number: int
    wants: Callable[[Sent], bool]
    skipped: int
    faults: Sequence[str]
    seconds: float
    stream: str = "late"
    repeats: int = 0
    """How many more times the trap fires, on later messages of the same sender."""


class LateMessages:
    """Makes single messages late in one storm. See `Storm.rage` for the arguments."""

    def __init__(
        self,
        cluster: Cluster,
        lasting: Lasting,
        bears: Callable[[str], Collection[str]],
        late_at: Collection[str],
        pace: float,
    ) -> None:
        self._cluster, self._lasting, self._bears, self._pace = cluster, lasting, bears, pace
        self._late_at = frozenset(late_at)
        self._streams = cluster.coordinator.streams.sub("storm").sub("late")
        self._per_step = Draws(self._streams.stream("mix")).choice(0, 0, 1, 3)
        self._traps: list[_Trap] = []
        self._jobs = 0
        self._last_arrival = 0.0
        self._message: Sent
        """The message that was sent last."""
        cluster.journal.subscribe(partial(setattr, self, "_message"), [Sent])

    def step(self, step: int) -> None:
        """Sets the traps for step number `step` of the storm. Each trap will strike one of the next messages."""
        random, first = Draws(self._streams.stream(f"step {step}")), step * _TRAPS
        for number in range(first, first + self._per_step):
            wants = random.choice(_is_request, _is_reply, self._is_of_an_operation, self._is_of_an_operation)
            faults = random.shuffled(("lag", "echo"))
            self._set(_Trap(number, wants, random.spread(1, 16) - 1, faults, self._seconds(random, 0.2, 3)))
        if self._per_step and random.one_in(4):
            seconds, repeats = self._seconds(random, 0.1, 1), random.choice(1, 2, 3)
            self._set(
                _Trap(first + self._per_step, _is_of_a_client, random.below(6), ["pause"], seconds, repeats=repeats)
            )

    def end(self) -> None:
        """Removes all traps, and waits until the late messages have arrived."""
        cluster = self._cluster
        self._traps.clear()
        cluster.coordinator.send = cluster.network.send
        if self._last_arrival > cluster.now:
            cluster.sleep(self._last_arrival - cluster.now)

    def rounds(self, job: LateJob) -> Iterator[Callable[[], object] | None]:
        """Runs `job` with its first request late, then with its second, and so on. Yields the result of each round."""
        first, self._jobs = self._jobs * _MOST_REQUESTS, self._jobs + 1
        for skipped in range(_MOST_REQUESTS):
            number = first + skipped
            if self._happens("round/work", number, f"the test runs {job.__name__}"):
                random = Draws(self._streams.stream(f"round {number}"))
                seconds = self._seconds(random, 1.5, 2.9)
                trap = _Trap(number, self._is_of_an_operation, skipped, ("echo", "lag"), seconds, "round")
                yield job(random, self._while_set(trap))
                if trap.skipped >= 0:  # the operation has no more requests
                    return

    def _seconds(self, random: Draws, low: float, high: float) -> float:
        return min(random.seconds(low, high) * self._pace, _LONGEST)

    def _is_of_an_operation(self, message: Sent) -> bool:
        """Whether `message` is a request. Requests between the servers of one Raft group do not count."""
        is_to_a_peer = not is_clerk(message.source) and group_of(message.source) == group_of(message.target)
        return _is_request(message) and not (is_to_a_peer and self._cluster.rafts)

    def _happens(self, stream: str, number: int, sentence: str) -> bool:
        return self._cluster.coordinator.streams.event(f"event/storm/{stream}", number, sentence)

    def _set(self, trap: _Trap) -> None:
        self._traps.append(trap)
        self._cluster.coordinator.send = self._send

    @contextmanager
    def _while_set(self, trap: _Trap) -> Iterator[None]:
        self._set(trap)
        try:
            yield
        finally:
            self._traps.clear()

    def _send(self, source: str, target: str, size: int, *, is_reply: bool = False) -> Fate:
        fate, message = self._cluster.network.send(source, target, size, is_reply=is_reply), self._message
        if fate.reason:
            return fate
        for trap in [trap for trap in self._traps if trap.wants(message)]:
            tolerated = {*self._bears(source), *(["lag"] if self._late_at & {source, target} else [])}
            faults = [name for name in trap.faults if name in tolerated and not (is_reply and name == "echo")]
            if faults:
                trap.skipped -= 1
            if trap.skipped < 0:
                self._traps.remove(trap)
                if faults[0] != "pause":
                    return self._delay(trap, faults[0], message, fate)
                self._cluster.coordinator.spawn_after(0, partial(self._pause, trap, message))
        return fate

    def _delay(self, trap: _Trap, fault: str, message: Sent, fate: Fate) -> Fate:
        cluster, what = self._cluster, f"{'answer to' if message.reply_to else 'request'} {_method(message)}"
        if fault not in self._bears(message.source):
            trap.seconds = min(trap.seconds, _BRIEF)
        how = "arrives again after" if fault == "echo" else "is held for"
        link = f"from {host_title(message.source)} to {host_title(message.target)}"
        if self._happens(f"{trap.stream}/{fault}", trap.number, f"one {what} {link} {how} {span(trap.seconds)}"):
            detail = f"{message.source}->{message.target} {span(trap.seconds)} ({what})"
            fate = cluster.network.make_late(fate, trap.seconds, detail, is_copy=fault == "echo")
            self._last_arrival = max(self._last_arrival, cluster.now + max(fate.delays) / 1e9 + 1e-6)
        return fate

    def _pause(self, trap: _Trap, message: Sent) -> None:
        cluster, host = self._cluster, message.source
        if cluster.coordinator.send != self._send or not cluster.coordinator.is_up(host):
            return
        random = Draws(self._streams.stream(f"pause {trap.number}"))
        sentence, begin = FAULTS["pause"](Blow(cluster, self._lasting, random, [host], [], trap.seconds))
        when = f"right after {host_title(host)} has sent {_method(message)}"
        if self._happens("late/pause", trap.number, f"{when}, {sentence}"):
            begin()
        if trap.repeats:
            trap.number, trap.repeats, trap.skipped = trap.number + 1, trap.repeats - 1, random.choice(0, 0, 1, 2)
            trap.wants = lambda sent: sent.source == host
            self._set(trap)


def _method(message: Sent) -> str:
    return message.method.rpartition(".")[2]


def _is_request(message: Sent) -> bool:
    return not message.reply_to


def _is_reply(message: Sent) -> bool:
    return bool(message.reply_to)


def _is_of_a_client(message: Sent) -> bool:
    return is_clerk(message.source)
