"""The steps with which a user drives a cluster by hand. A sequence of steps is a story, which runs on any solution.

    story.fire_timer(0); story.wait(0.05); story.submit(0, "a"); story.drop("append_entries", 0, to=2)

Steps name servers and kinds of messages, never a message's number. A step that does not apply is skipped with a
warning, for example if no such message is in flight. Only the judge's safety rules can fail a story.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import Any

from labrpc.base.host_names import host_title
from labrpc.errors import UsageError
from labrpc.simulation.held_messages import Flight
from labrpc.virtual.clock import VirtualClock
from labrpc.virtual.in_flight import InFlight
from labrpc.wire.journal import Sent
from tester.base.text import listed
from tester.clusters.chosen_leader import SLOWDOWN, fire_timers, is_of_a_rival, set_slow
from tester.clusters.clerks import Clerk
from tester.clusters.cluster import Cluster
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.service_cluster import RSMCluster, WithClerks
from tester.trace.payload_decoding import message_body
from tester.trace.raft_exchanges import APPEND, VOTE, pre_vote_flag

__tracebackhide__ = True

Host = int | str

STEPS = (
    "wait",
    "say",
    "fire_timer",
    "slow_timers",
    "elect",
    "submit",
    "put",
    "get",
    "crash",
    "restart",
    "pause",
    "resume",
    "partition",
    "heal",
    "hold",
    "deliver",
    "drop",
    "double",
)
"""The methods of `Story` that are steps."""

TICK_NS = 100_000
"""Every step ends at a multiple of this time, so that the waits in a saved story are round numbers.

A step that gives a server work to do takes one tick.
"""

CHECK_NS = 2_000_000
"""`Story.check` is called at each multiple of this time, however the steps divide the time."""

_LEASE_STEP_S, _MOST_LEASE_STEPS = 0.01, 100
_MOST_CLERKS = 8


def kind_of(flight: Flight) -> str:
    """Returns the name by which steps refer to a message, such as `append_entries` or `append_entries reply`."""
    method = flight.rpc.method.rpartition(".")[2]
    return f"{method} reply" if flight.is_reply else method


class Story:
    """Drives `cluster` step by step. Times are in seconds.

    If a test is running on the cluster, the test continues until the first step that interferes with the cluster.

    Raises:
        AssertionError: the judge has found a violation. Any step may raise this.
        UsageError: there is no such server, or an argument is out of range.
    """

    def __init__(self, cluster: Cluster) -> None:
        assert isinstance(cluster.coordinator.clock, VirtualClock)
        self.cluster, self.in_flight = cluster, InFlight(cluster.coordinator)
        self._coordinator, self._clock = cluster.coordinator, cluster.coordinator.clock
        self.caption = ""
        self.is_by_hand = self.has_slow_timers = False
        self.setbacks: list[str] = []
        """A sentence for each step that was left out, that a server refused, or that had no effect."""
        self.check: Callable[[], None] | None = None
        """Is called regularly while time passes. Its exception ends the current step."""
        self._idle: list[Clerk] = []
        self._clerks = 0
        self._side_numbers: list[int] = []
        """The places of the non-empty sides among the arguments of the current `partition`."""
        self._requests: dict[str, list[str]] = {}
        """The RPC methods that each host has called. Only hosts whose timer has been fired are tracked."""
        cluster.journal.subscribe(self._on_sent, [Sent])

    def _on_sent(self, event: Sent) -> None:
        if not event.reply_to and event.source in self._requests:
            self._requests[event.source].append(event.method)

    # -------------------------------------------------------------- time

    def wait(self, seconds: float) -> None:
        if not 0 <= seconds < math.inf:
            raise UsageError(f"cannot wait {seconds} s; give 0 or more seconds")
        self._run_until(self._clock.now + round(seconds * 1e9 / TICK_NS) * TICK_NS)

    def _run_until(self, due: int) -> None:
        while self.check is not None and (next_check := (self._clock.now // CHECK_NS + 1) * CHECK_NS) <= due:
            self._run_events(next_check)
            self.check()
        self._run_events(due)

    def _run_events(self, due: int) -> None:
        """Runs all events up to and including the time `due`, in ns. So two short waits equal one long wait."""
        self._coordinator.sleep_ns(max(0, due - self._clock.now))
        while self._clock.queue and self._clock.queue[0][0] <= self._clock.now:
            self._coordinator.sleep_ns(0)

    def say(self, caption: str) -> None:
        """Sets the caption that the page shows."""
        self.caption = caption

    def slow_timers(self, on: bool = True) -> None:
        """Makes the clocks of all servers ten times slower, so that little happens by itself."""
        self._take_over(upsets_timers=True)
        self.has_slow_timers = on
        for name in self.cluster.names:
            set_slow(self.cluster, name, on)

    def fire_timer(self, server: Host, *, within: float = 0.01) -> None:
        """Fires the server's timers one after another, by moving its clock forward, until the server sends a request.

        Gives up after `within` seconds.
        """
        if (name := self._running(server, "fire a timer of")) is None:
            return
        end = self._clock.now + round(within * 1e9)
        has_sent = self._fire_timers(name, end)
        if not has_sent and self._clock.now < end:  # at `end`, some of its timers may not have fired
            self._note_setback(f"{host_title(name)} sent no request when its clock was moved ahead")

    def _fire_timers(self, name: str, end: int) -> bool:
        """Fires timers until the time `end`, in ns, or until the server sends a request. Returns whether it did."""
        self._take_over(upsets_timers=True)
        sent = self._requests.setdefault(name, [])
        before = len(sent)
        fire_timers(
            self.cluster,
            name,
            lambda: len(sent) > before or self._clock.now >= end,
            lambda ns: self._run_until(min(self._clock.now + ns, end)),
        )
        self._run_until(-(-self._clock.now // TICK_NS) * TICK_NS)
        return len(sent) > before

    def elect(self, server: Host, *, within: float = 10.0) -> None:
        """Makes `server` the leader.

        Until it wins, fires its timer and drops the Raft requests of all other servers.
        """
        if (name := self._running(server, "elect")) is None:
            return None
        end, fire_at = self._clock.now + round(within * 1e9), 0
        sent = self._requests[name] = []
        asked: dict[int, Flight] = {}
        while not (VOTE in sent and APPEND in sent[sent.index(VOTE) :]):
            if self._clock.now >= end:
                return self._leave_out(f"{host_title(name)} was not elected within {within:g} s")
            if self._clock.now >= fire_at:
                self._fire_timers(name, min(self._clock.now + 100 * TICK_NS, end))
                fire_at = self._clock.now + 8 * self.cluster.network.latency_ns + 50 * TICK_NS
                continue
            for flight in self.in_flight.all():
                if is_of_a_rival(flight, name):
                    self.in_flight.drop(flight)
                elif flight.rpc.method == VOTE and not flight.is_reply:
                    asked[flight.message] = flight
            for reply in self.in_flight.all():
                if reply.is_reply and reply.rpc.message in asked:
                    self._outlast_a_lease(asked.pop(reply.rpc.message), reply)
            self._run_until(min(self._clock.now + 10 * TICK_NS, end))
        return None

    def _outlast_a_lease(self, request: Flight, reply: Flight) -> None:
        """Repeats a vote request while the voter ignores it, and moves the voter's clock forward each time.

        A server that has just heard from a leader may ignore candidates (§6). If the candidate started more elections
        instead, the terms would differ from those in the story's captions.
        """
        ignored, voter = list[Flight](), request.rpc.target
        while len(ignored) < _MOST_LEASE_STEPS and reply in self.in_flight.all() and self._is_ignored(request, reply):
            self.in_flight.hold(reply)
            ignored.append(reply)
            self._coordinator.disturb(voter, "hurry", _LEASE_STEP_S * (SLOWDOWN if self.has_slow_timers else 1))
            self.in_flight.deliver(self.in_flight.double(request))
            self._run_until(self._clock.now + TICK_NS)
            reply = [flight for flight in self.in_flight.all() if flight.rpc is request.rpc][-1]
        for flight in dict.fromkeys([reply, *ignored]) if ignored else ():  # the candidate gets only the first
            self.in_flight.deliver(flight)

    def _is_ignored(self, request: Flight, reply: Flight) -> bool:
        asked, answer = (getattr(message_body(flight.payload), "fields", {}) for flight in (request, reply))
        term, told = asked.get("term"), answer.get("term")
        if pre_vote_flag(asked) or answer.get("vote_granted") or type(term) is not int or type(told) is not int:
            return False
        voter = request.rpc.target
        if told >= term or self._coordinator.is_paused(voter):
            return False
        state = self.cluster.server(voter).ask("get_state")  # some replies do not carry the voter's term
        return state is not None and state[0] < term

    # -------------------------------------------------------------- work

    def submit(self, server: Host, command: str) -> None:
        """Submits a command to a Raft server (by `start`) or a replicated counter. Does not wait for the answer."""
        if not isinstance(self.cluster, RaftCluster) or isinstance(self.cluster, WithClerks):
            raise UsageError("these servers do not accept `submit`; for a key/value store, use `put` and `get`")
        if (name := self._running(server, "give a command to")) is not None:
            self._spawn(self._submit_to_counter if isinstance(self.cluster, RSMCluster) else self._start, name, command)

    def _start(self, name: str, command: str) -> None:
        result = self.cluster.server(name).start_surely(command)
        if result is None:  # it has crashed
            return
        _, _, is_leader = result
        if not is_leader:
            self._note_setback(f"{host_title(name)} refused {command!r}: its start() says that it is not the leader")

    def _submit_to_counter(self, name: str, command: str) -> None:
        request = command if command in ("inc", "null") else "inc"
        result = self.cluster.server(name).submit_surely(request)
        if result is not None and result[0] != "OK":
            self._note_setback(f"{host_title(name)} refused {request!r}: its submit() returned {result[0]}")

    def put(self, key: str, value: str) -> None:
        """Makes a clerk read the version of `key`, and put `value` at that version. Does not wait for the result."""
        self._operate(lambda clerk: clerk.put(key, value, clerk.get(key)[1]))

    def get(self, key: str) -> None:
        """Makes a clerk get `key`. Does not wait for the result."""
        self._operate(lambda clerk: clerk.get(key))

    def _operate(self, operation: Callable[[Clerk], object]) -> None:
        store = self.cluster
        if not isinstance(store, WithClerks):
            raise UsageError("these servers are not a key/value store; use `submit` to give Raft a command")
        if not self._idle and self._clerks == _MOST_CLERKS:
            return self._leave_out(f"all {_MOST_CLERKS} clerks still wait for their answers")
        self._take_over()
        if self._idle:
            clerk = self._idle.pop(0)
        else:
            self._clerks += 1
            clerk = store.clerk()

        def operate() -> None:
            operation(clerk)
            store.assert_linearizable()
            self._idle.append(clerk)

        return self._spawn(operate)

    def _spawn(self, function: Callable[..., object], *args: Any) -> None:
        self._take_over()
        self.cluster.spawn(function, *args)
        self._run_until(self._clock.now + TICK_NS)

    # -------------------------------------------------------------- servers and links

    def crash(self, server: Host) -> None:
        """Crashes the server. It keeps only its durable state."""
        if self._coordinator.is_up(name := self._name(server)):
            self._take_over()
            self._coordinator.crash(name)
        else:
            self._leave_out(f"cannot crash {host_title(name)}, which is down")

    def restart(self, server: Host) -> None:
        """Starts a server that is down, from its disk."""
        if self._coordinator.is_up(name := self._name(server)):
            self._leave_out(f"cannot restart {host_title(name)}, which is already running")
        else:
            self._take_over()
            self.cluster.start(name)
            self._run_until(self._clock.now + TICK_NS)

    def pause(self, server: Host) -> None:
        """Freezes the server until `resume`. Messages to it are queued meanwhile."""
        if (name := self._running(server, "pause")) is not None:
            self._take_over(upsets_timers=True)
            self.cluster.network.pause(name)

    def resume(self, server: Host) -> None:
        if self._coordinator.is_paused(name := self._name(server)):
            self._take_over()
            self.cluster.network.resume(name)
        else:
            self._leave_out(f"cannot resume {host_title(name)}, which is not paused")

    def partition(self, *sides: Sequence[Host]) -> None:
        """Splits the network so that servers reach only their own side. Servers not in `sides` form one more side."""
        named = [[self._name(server) for server in side] for side in sides]
        rest = [name for name in self.cluster.names if not any(name in side for side in named)]
        self._take_over()
        self.cluster.network.partition(*filter(None, (*named, rest)))
        self._side_numbers = [number for number, side in enumerate((*named, rest)) if side]

    def heal(self) -> None:
        self._take_over()
        self.cluster.network.heal()
        self._side_numbers = []

    def side_of(self, server: Host) -> int:
        """Returns the number of the server's side. Empty sides count, so after `partition([], [0])` server 0 has 1."""
        side = self.cluster.network.side_of(server)
        return self._side_numbers[side] if self._side_numbers else side

    # -------------------------------------------------------------- messages

    def hold(self, kind: str, source: Host, *, to: Host, nth: int = 0) -> None:
        """Holds back the oldest message of `kind` (see `kind_of`) that is in flight from `source` to `to`.

        `nth` selects a later message: 1 is the second oldest, and so on.
        """
        self._with_flight(self.in_flight.hold, kind, source, to, nth)

    def deliver(self, kind: str, source: Host, *, to: Host, nth: int = 0) -> None:
        """Delivers a message now, whether it is held or not. The arguments are those of `hold`."""
        self._with_flight(self.in_flight.deliver, kind, source, to, nth)

    def drop(self, kind: str, source: Host, *, to: Host, nth: int = 0) -> None:
        """Drops a message. The arguments are those of `hold`."""
        self._with_flight(self.in_flight.drop, kind, source, to, nth)

    def double(self, kind: str, source: Host, *, to: Host, nth: int = 0) -> None:
        """Duplicates a message, and holds the copy until `deliver`. The arguments are those of `hold`."""
        if str(source).startswith("c") and not kind.endswith(" reply"):
            raise UsageError("a clerk's request cannot be duplicated, because the store would execute it twice")
        self._with_flight(self.in_flight.double, kind, source, to, nth)

    def _with_flight(self, act: Callable[[Flight], object], kind: str, source: Host, to: Host, nth: int) -> None:
        ends = str(source), str(to)
        alike = [flight for flight in self.in_flight.all() if flight.ends == ends and kind_of(flight) == kind]
        if not 0 <= nth < len(alike):
            return self._leave_out(f"no {kind} is in flight from {host_title(ends[0])} to {host_title(ends[1])}")
        self._take_over()
        act(alike[nth])
        return self._run_until(self._clock.now + TICK_NS)

    # -------------------------------------------------------------- what all steps share

    def _take_over(self, *, upsets_timers: bool = False) -> None:
        if not self.is_by_hand:
            self.is_by_hand = True
            self._coordinator.stop_other_tasks()
            self._coordinator.calls_wait_until_ns = 1 << 62
            self.cluster.events.are_certain = self.cluster.network.events.are_certain = True
        for judge in self.cluster.rafts if upsets_timers else ():
            judge.timers.judges = False

    def _name(self, server: Host) -> str:
        if str(server) not in self.cluster.names:
            raise UsageError(f"there is no server {server!r}; there are {listed(self.cluster.names)}")
        return str(server)

    def _running(self, server: Host, verb: str) -> str | None:
        name = self._name(server)
        if self._coordinator.is_up(name) and not self._coordinator.is_paused(name):
            return name
        self._leave_out(f"cannot {verb} {host_title(name)}, which is down or paused")
        return None

    def _leave_out(self, why: str) -> None:
        text = f"a step at {self.cluster.now:.4f} s is left out: {why}"
        self._coordinator.warnings.append(text)
        self.setbacks.append(text)

    def _note_setback(self, what: str) -> None:
        """Notes the outcome of a step that was taken. That is no warning, since a story may be about a refusal."""
        self.setbacks.append(f"at {self.cluster.now:.4f} s, {what}")
