"""Watches the real objects of a run's servers. It shares no code with the recording, from which reports are made.

The witness looks at a Raft at each effect of its host, and at the end of each step. A state can therefore only have
changed between two looks within one step, and no check needs a grace period.
"""

from __future__ import annotations

import contextlib
import inspect
import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import Any
from unittest.mock import patch

from labrpc.base.host_names import is_clerk
from labrpc.simulation.rpcs import Rpcs
from labrpc.virtual.clock import VirtualClock
from labrpc.virtual.host import Host
from labrpc.wire import frames
from labrpc.wire.journal import Stopped
from tester.judge.throwaway_server import ThrowawayServer
from tests.harness.audit import designs
from tests.harness.audit.designs import State


@dataclass
class Span:
    """`state` began at `since` at the earliest, and lasted at most `until`. All times are those of the run, in ns.

    `settled` is the last look at this state within the step in which it began.
    """

    state: State
    incarnation: int
    since: int
    settled: int
    last_seen: int
    until: float = math.inf


class Witness:
    """What was seen of one cluster.

    Attributes:
        spans: the states of each server, in order.
        copies: for each server, the first state of the last copy that the judge has started from its disk.
        errors: the reasons why a Raft could not be read.
        call_by_reply: maps the message number of a reply to the caller's host and its number of the call.
        failed_calls: the calls that have returned to the code under test without a reply.
        unserved: the Raft of each host that has sent a request before its constructor had returned.
    """

    def __init__(self) -> None:
        self.spans: dict[str, list[Span]] = defaultdict(list)
        self.copies: dict[str, State] = {}
        self.errors: set[str] = set()
        self.call_by_reply: dict[int, tuple[Host, int]] = {}
        self.failed_calls: set[tuple[Host, int]] = set()
        self.unserved: dict[Host, object] = {}

    def states(self, host: str, at: int) -> list[State]:
        """Returns the states that `host` may have had at `at` ns. There are none if it was down or unreadable."""
        spans = self.spans[host]
        first = bisect_left(spans, at, key=lambda span: span.until)
        end = bisect_right(spans, at, key=lambda span: span.since)
        return [span.state for span in spans[first:end]]

    def changes(self, host: str, at: int) -> Iterator[tuple[State | None, State]]:
        """Yields each change that may have happened at `at` ns, as (before, after). A start has no state before it."""
        for old, new in pairwise([None, *self.spans[host]]):
            if new.since <= at <= new.settled:
                yield old.state if old and old.incarnation == new.incarnation else None, new.state

    def history(self, host: str, until: int) -> list[State]:
        return [span.state for span in self.spans[host] if span.since <= until]

    def is_unread(self, reply: int) -> bool:
        return self.call_by_reply.get(reply) in self.failed_calls

    def read(self, host: Host) -> State | None:
        for service in (*host.services, self.unserved.get(host)):
            if _is_a_raft(service):
                try:
                    return designs.read(service)
                except Exception as error:  # the code under test must not see it
                    self.errors.add(repr(error))
        return None

    def look(self, host: Host, step_began: int, now: int) -> None:
        if (state := self.read(host)) is None:
            return
        spans, since = self.spans[host.name], step_began
        if spans and spans[-1].incarnation == host.settings.incarnation:
            previous = spans[-1]
            if previous.state == state:
                previous.last_seen = now
                if previous.since >= step_began:
                    previous.settled = now
                return
            previous.until = max(previous.last_seen, now - 1)
            since = max(step_began, previous.last_seen + 1)
        spans.append(Span(state, host.settings.incarnation, min(since, now), now, now))

    def end_incarnation(self, stop: Stopped) -> None:
        """Forgets what came after `stop`. A host computes a whole step at once, so it may have run past its crash."""
        spans = self.spans[stop.host]
        for span in spans:
            if span.incarnation == stop.incarnation:
                span.until = min(span.until, stop.at)
        spans[:] = (span for span in spans if span.since <= span.until)


def _is_a_raft(value: object) -> bool:
    return any(cls.__name__ == "Raft" for cls in type(value).__mro__)


def _running_raft() -> object:
    """Returns the Raft in whose method this thread runs, or None."""
    owners = (caller.frame.f_locals.get("self") for caller in inspect.stack(0))
    return next(filter(_is_a_raft, owners), None)


class _Hooks:
    """Each public method wraps a method of the simulator, which it gets as `original`."""

    def __init__(self) -> None:
        self.witnesses: dict[object, Witness] = defaultdict(Witness)
        self._witness = Witness()
        self._node: Any = None
        self._step_began = 0
        self._copied_server = ""
        """The server from whose disk the judge's copy starts, or "" if the copy gets other contents."""
        self._call_by_thread: dict[object, int] = {}
        """The number of the call whose reply each thread has yet to read."""

    def _look(self, host: Host, host_time: int) -> None:
        if self._node is not None and self._node.machine is host and not (self._node.detached or host.ended):
            self._witness.look(host, self._step_began, host_time - self._node.ahead_ns)

    def clock_step(self, original: Any, clock: VirtualClock, node: Any) -> None:
        self._witness = self.witnesses[clock]
        self._node = node
        self._step_began = clock.now
        original(clock, node)

    def step(self, original: Any, host: Host, *args: Any) -> Any:
        step = original(host, *args)
        self._look(host, step.clock)
        return step

    def emit(self, original: Any, host: Host, effect: Any) -> None:
        if type(effect) is frames.Call:
            self._call_by_thread[host.current] = effect.call
            if not host.services and not is_clerk(host.name) and (raft := _running_raft()) is not None:
                self._witness.unserved[host] = raft
        self._look(host, effect.at)
        original(host, effect)

    def serve(self, original: Any, host: Host, *services: object) -> None:
        original(host, *services)
        if host.settings.incarnation:
            self._look(host, host.clock())
        elif self._copied_server and (state := self._witness.read(host)):
            self._witness.copies[self._copied_server] = state

    def boot_copy(self, original: Any, probe: ThrowawayServer, host: Host, server: int, disk: Any, *args: Any) -> Any:
        group, dot, _ = host.name.rpartition(".")  # the judge has one throwaway host for all servers of a group
        self._copied_server = f"{group}{dot}{server}" if disk == probe.disk(server).durable else ""
        return original(probe, host, server, disk, *args)

    def call(self, original: Any, host: Host, *args: Any) -> Any:
        reply = original(host, *args)
        if number := self._call_by_thread.pop(host.current, 0):
            self._witness.failed_calls.add((host, number))
        return reply

    def decode_reply(self, original: Any, host: Host, payload: bytes) -> Any:
        del self._call_by_thread[host.current]
        return original(host, payload)

    def reply_arrives(self, original: Any, rpcs: Rpcs, rpc: Any, node: Any, message: int, payload: bytes) -> None:
        self._witness.call_by_reply[message] = rpc.source.machine, rpc.call
        original(rpcs, rpc, node, message, payload)


def _wrapped(owner: type, name: str, hook: Callable[..., Any]) -> Any:
    original = getattr(owner, name)
    return patch.object(owner, name, lambda *args: hook(original, *args))


@contextlib.contextmanager
def watching() -> Iterator[Callable[[Any], Witness]]:
    """Watches all runs in this context. Yields a function that returns the witness of a finished cluster."""
    hooks = _Hooks()

    def witness_of(cluster: Any) -> Witness:
        witness = hooks.witnesses[cluster.coordinator.clock]
        for event in cluster.journal:
            if type(event) is Stopped:
                witness.end_incarnation(event)
        return witness

    with (
        _wrapped(VirtualClock, "_step", hooks.clock_step),
        _wrapped(Host, "step", hooks.step),
        _wrapped(Host, "emit", hooks.emit),
        _wrapped(Host, "serve", hooks.serve),
        _wrapped(Host, "call", hooks.call),
        _wrapped(Host, "decode_reply", hooks.decode_reply),
        _wrapped(ThrowawayServer, "_boot_and_send", hooks.boot_copy),
        _wrapped(Rpcs, "_reply_arrives", hooks.reply_arrives),
    ):
        yield witness_of
