"""Warns about a server that floods another server with requests, as soon as the flood begins.

A flood makes every test slow in real time, but only a few tests fail for it. The warning costs no points, and is no
part of the journal.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass

from labrpc.base.host_names import host_title
from labrpc.base.verdict import Rule
from labrpc.simulation.coordinator import Coordinator
from labrpc.virtual.busy_threads import busy_listeners
from labrpc.wire.journal import Controlled, Sent

MOST_PER_SECOND = 200

COMES_TO_REST = Rule(
    "comes-to-rest",
    f"When nothing fails and no client is active, no server keeps sending more than {MOST_PER_SECOND} requests of one "
    "kind per second to another server.",
    kind="advice",
)

_REQUESTS_PER_COMMAND = 3
"""What one command may cost on top of the limit. `test_rpc_count` allows as many for each command and follower."""

_COMMANDS = frozenset({"start", "submit"})
"""The calls with which a test gives a server work. Its other calls, such as `get_state`, need no requests."""

_SECOND_NS = 1_000_000_000


@dataclass(slots=True)
class _Traffic:
    """The requests of one kind from one server to another."""

    began_ns: int = -_SECOND_NS
    """When the current second began. Each second begins with a request."""
    count: int = 0
    """The requests in the current second."""
    excess: int = 0
    """The requests above the limit, in all seconds so far."""


class Floods:
    """Counts the requests among `servers`, and warns about the first flood.

    A busy server may rightly exceed the limit, and may do so long after it got its commands: a leader that repairs a
    log can need one request for each entry. Traffic is therefore a flood only if its excess over the limit is more than
    all the commands and clients' requests so far can explain.
    """

    def __init__(self, coordinator: Coordinator, servers: Collection[str]) -> None:
        self._coordinator, self._servers = coordinator, frozenset(servers)
        self._traffic: defaultdict[tuple[str, str, str], _Traffic] = defaultdict(_Traffic)
        self._commands = 0
        self._has_warned = False
        coordinator.journal.subscribe(self._on_call, [Controlled])
        coordinator.journal.subscribe(self._on_message, [Sent])

    def _on_call(self, call: Controlled) -> None:
        if call.name in _COMMANDS and call.host in self._servers:
            self._commands += 1

    def _on_message(self, sent: Sent) -> None:
        if sent.reply_to or sent.target not in self._servers:
            return
        if sent.source not in self._servers:  # a client's request, which may become a command
            self._commands += 1
            return
        traffic = self._traffic[sent.source, sent.target, sent.method]
        if sent.at - traffic.began_ns >= _SECOND_NS:
            traffic.began_ns = sent.at
            traffic.count = 0
        traffic.count += 1
        if traffic.count > MOST_PER_SECOND:
            traffic.excess += 1
            if traffic.excess > _REQUESTS_PER_COMMAND * self._commands and not self._has_warned:
                self._warn(sent, traffic)

    def _warn(self, sent: Sent, traffic: _Traffic) -> None:
        self._has_warned = True
        flood = (
            f"{host_title(sent.source)} sent {traffic.count} {sent.method} requests to {host_title(sent.target)} "
            f"between {traffic.began_ns / 1e9:.3f} s and {sent.at / 1e9:.3f} s, but the limit is {MOST_PER_SECOND} per "
            "second (handout 2A, Traffic)"
        )
        # Not `rule_broken`, whose listeners steer a storm: a warning must not change the run.
        self._coordinator.warnings.append(
            f"{flood}; this makes the tests slow, so check that your heartbeat interval and timeouts are in seconds, "
            "and that every retry loop pauses"
        )
        # Warnings are printed only after the last test, which a flood can delay by many minutes.
        for listener in busy_listeners:
            listener(flood)
