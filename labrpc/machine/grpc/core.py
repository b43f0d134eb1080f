"""The thread that serves all gRPC connections and timers of one host, as the threads of gRPC's native library do."""

from __future__ import annotations

import heapq
import itertools
from collections.abc import Callable
from typing import Any, NoReturn

from labrpc.errors import UsageError
from labrpc.machine.kernel import current_host
from labrpc.machine.sockets.endpoints import Endpoint
from labrpc.machine.sockets.stack import stack_of
from labrpc.machine.virtual_stdlib.time import HostTime
from labrpc.wire.grpc_frames import NOTE_TAG

_FIXED_STEPS, _BYTES_PER_STEP = 20, 100
"""The CPU time of a batch of operations or of a read, in preemption points."""
_QUIET_NS = 1_000_000_000
"""A note is left out if it repeats one that is younger than this. A leader may call a dead peer very often."""
_SHARE_OF_OUTPUT = 4
"""Notes may use one part in this many of the host's limit on output, so that they do not displace what it prints."""


def refuse(what: str, remedy: str, site: str = "") -> NoReturn:
    """Fails the run because the code at `site`, by default the running line, uses a feature that is not simulated."""
    host: Any = current_host()
    text = f"{what} is not simulated: {remedy}"
    host.report("misuse", text, site or host.running_site())
    raise UsageError(text)


class Timer:
    """An action that the core will run later, unless the timer is cancelled."""

    def __init__(self, action: Callable[[], object] | None = None) -> None:
        self.action = action

    def cancel(self) -> None:
        self.action = None


def current_core() -> Core:
    """Returns the core of the running host, and starts it on first use."""
    host = current_host()
    if "grpc" not in host.stdlib:
        host.stdlib["grpc"] = Core(host)
    core: Core = host.stdlib["grpc"]
    return core


class Core:
    """The gRPC state that all channels and servers of `host` share."""

    def __init__(self, host: Any) -> None:
        self.host, self.stack = host, stack_of(host)
        self.time = HostTime(host).time
        """Returns the host's `time.time()`, in which grpcio expresses deadlines."""
        self.subchannels: dict[object, Any] = {}
        self.jitter = host.streams.stream("grpc back-off")
        self._timers: list[tuple[int, int, Timer]] = []
        self._timer_numbers, self._call_numbers = itertools.count(), itertools.count(1)
        self._watched: dict[Endpoint, tuple[Callable[[], object], Callable[[], object]]] = {}
        self._noted: dict[str, int] = {}
        self._room_for_notes = host.settings.output_limit // _SHARE_OF_OUTPUT
        self._thread = host.spawn("lab gRPC", self._run)

    def new_call_name(self) -> str:
        return f"{self.host.name}/{self.host.settings.incarnation}/{next(self._call_numbers)}"

    def charge(self, size: int) -> None:
        """Charges the running thread for handling `size` bytes.

        The race detector may run finalizers here, and they may close channels. So call this before changing any state.
        """
        self.host.charge(_FIXED_STEPS + size // _BYTES_PER_STEP)

    def after(self, seconds: float, action: Callable[[], object]) -> Timer:
        """Runs `action` on the core's thread when the host's clock has advanced by `seconds`."""
        due, timer = self.host.monotonic_ns() + max(round(seconds * 1e9), 0), Timer(action)
        heapq.heappush(self._timers, (due, next(self._timer_numbers), timer))
        if self._timers[0][2] is timer:
            self.host.unpark(self._thread)
        return timer

    def watch(self, endpoint: Endpoint, is_ready: Callable[[], object], action: Callable[[], object]) -> None:
        """Runs `action` on the core's thread whenever `is_ready()` is true. Only `endpoint` can make it true."""
        if endpoint not in self._watched:
            endpoint.waiters.append(self._thread)
        self._watched[endpoint] = is_ready, action
        if is_ready():
            self.host.unpark(self._thread)

    def unwatch(self, endpoint: Endpoint) -> None:
        if self._watched.pop(endpoint, None):
            endpoint.waiters.remove(self._thread)

    def note(self, text: str) -> None:
        """Puts `text` on the run's timeline."""
        now = self.host.clock()
        if self._room_for_notes > 0 and now - self._noted.get(text, -_QUIET_NS) >= _QUIET_NS:
            self._noted[text] = now
            self._room_for_notes -= len(text)
            self.host.annotate(
                NOTE_TAG, text if self._room_for_notes > 0 else "too many calls have failed to list more"
            )

    def _run(self) -> None:
        host, timers = self.host, self._timers
        while True:
            host.charge(1)  # a drifting clock may round a very short wait down to no time at all
            if timers and (timers[0][2].action is None or timers[0][0] <= host.monotonic_ns()):
                self._run_timer()
            elif not self._serve_sockets():
                deadline = host.deadline((timers[0][0] - host.monotonic_ns()) / 1e9) if timers else None
                host.park(deadline, "waits for connections and timers")

    def _run_timer(self) -> None:
        if (action := heapq.heappop(self._timers)[2].action) is not None:
            action()

    def _serve_sockets(self) -> bool:
        """Runs the action of each endpoint that is ready, and returns whether there was one."""
        ready = [endpoint for endpoint, (is_ready, _) in self._watched.items() if is_ready()]
        for endpoint in ready:
            if endpoint in self._watched:
                self._watched[endpoint][1]()
        return bool(ready)
