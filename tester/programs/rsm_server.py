"""Runs one replica of a counter on `RSM`. Each request changes the counter and returns its new value.

For each command taken from `apply_ch`, the counter also records how many changes it had made by then. The record is
part of its snapshots. A failing test compares the records of the replicas; see `tester.clusters.service_cluster`.
"""

from __future__ import annotations

import time
from dataclasses import dataclass
from typing import Any

from kvraft import RSM
from labrpc import UsageError, decode, encode, message
from labrpc.base.public_names import known_as
from labrpc.hosts.host_program import ProgramHost
from tester.programs.plain_results import plain_tuple
from tester.programs.raft_controls import RaftControls
from tester.programs.raft_tap import RaftTap


@message
@dataclass(frozen=True)
class Inc:
    """Adds one to the counter."""


@message
@dataclass(frozen=True)
class Dec:
    """Subtracts one from the counter."""


@message
@dataclass(frozen=True)
class Null:
    """Leaves the counter as it is."""


@message
@dataclass(frozen=True)
class State:
    """The contents of a snapshot. It does not grow during a long series of "null" requests."""

    incs: int
    decs: int
    runs: list[tuple[int, int, int]]
    restores: list[tuple[int, int]]


REQUESTS = {"inc": Inc(), "dec": Dec(), "null": Null()}
AMOUNTS = {Inc: 1, Dec: -1, Null: 0}


SNAPSHOT_TIME = 0.002
"""Seconds that a snapshot takes, as if the state were large. If the code under test goes on applying in the meantime,
the snapshot contains a later state."""


MOST_RUNS, MOST_RESTORES = 100, 20
"""Limits on the lengths of a counter's `runs` and `restores`.

A counter needs many runs only if the number of changes per command keeps varying.
"""


@known_as("StateMachine")
class Counter:
    """The state machine."""

    def __init__(self, me: int) -> None:
        self.me = me
        self.incs = self.decs = 0
        self.runs: list[tuple[int, int, int]] = []
        """The record, as runs of similar commands: (first index, changes made before it, changes per command)."""
        self.restores: list[tuple[int, int]] = []
        """For each `restore` that led to this state: (the index of the next command, the replica that restored)."""
        self.last = 0
        """The index of the last command that the service took; 0 if it has taken none since the start."""
        self._is_restored = False
        """True from a `restore` until the next command."""

    @property
    def value(self) -> int:
        return self.incs - self.decs

    def do_op(self, req: Any) -> int:
        if type(req) not in AMOUNTS:
            raise UsageError(f"do_op() got {req!r:.60}, expected the request that was passed to submit()")
        amount = AMOUNTS[type(req)]
        if amount > 0:
            self.incs += 1
        elif amount < 0:
            self.decs += 1
        return self.value

    def snapshot(self) -> bytes:
        time.sleep(SNAPSHOT_TIME)
        return encode(State(self.incs, self.decs, self.runs, self.restores))

    def restore(self, data: bytes) -> None:
        state = decode(data)
        self.incs, self.decs = state.incs, state.decs
        self.runs, self.restores = list(state.runs), list(state.restores)
        self._is_restored = True

    def on_taken(self, message: Any) -> None:
        """Records a command that the service takes out of `apply_ch`."""
        if not getattr(message, "command_valid", False):
            return
        self.last = index = message.command_index
        if self._is_restored:
            self.restores = [*self.restores[1 - MOST_RESTORES :], (index, self.me)]
            self._is_restored = False
        runs, done = self.runs, self.incs + self.decs
        while runs and runs[-1][0] >= index:  # the snapshot was taken later than at its index
            runs = runs[:-1]
        if not runs:
            self.runs = [(index, done, 0)]
            return
        start, before, each = runs[-1]
        latest = before + each * (index - 1 - start)
        if latest + each != done:
            kept = runs[:-1] if start == index - 1 else runs
            runs = [*kept[1 - MOST_RUNS :], (index - 1, latest, done - latest)]
        self.runs = runs


class Controls(RaftControls):
    def __init__(self, rsm: RSM, counter: Counter, tap: RaftTap) -> None:
        super().__init__(tap.raft, rsm.kill, tap.apply_ch)
        self._rsm, self._counter = rsm, counter

    def submit(self, request: str) -> Any:
        return plain_tuple(self._rsm.submit(REQUESTS[request]), code_at=0)

    def counter(self) -> int:
        return self._counter.value

    def decs(self) -> int:
        return self._counter.decs

    def record(self) -> tuple[int, int, list[tuple[int, int, int]], list[tuple[int, int]]]:
        """Returns (index of the last command that the service took, changes made, `runs`, `restores`)."""
        counter = self._counter
        return counter.last, counter.incs + counter.decs, counter.runs, counter.restores


def boot(host: ProgramHost) -> Controls:
    counter = Counter(host.config["me"])
    tap = RaftTap(host, counter.on_taken)
    rsm = RSM(host.ends, host.config["me"], host.persister, host.config.get("max_raft_state", -1), counter)
    host.serve(tap.raft)
    return Controls(rsm, counter, tap)
