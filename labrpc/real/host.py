"""One host on the real clock: an incarnation of a server, with real threads.

    post(item) --> a thread of the host --> code under test --> emit(effect)

Any thread may call `post` and `emit`, and both return at once, because nothing here waits for the code under test. The
host may be in the supervisor's process or in one of its own.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from sys import _getframe
from typing import Any

from labrpc.base.context import HostEnded
from labrpc.base.host_names import host_title
from labrpc.base.thread_names import CALL
from labrpc.compiler.bundle import CodeBundle
from labrpc.errors import UsageError
from labrpc.hosts.host_base import HostBase, HostEnd
from labrpc.machine.coroutines import BLOCKED_LOOP, blocked_loop
from labrpc.real import diagnosis
from labrpc.real.loader import RealLoader
from labrpc.real.threads import Roster, Workers
from labrpc.storage.persister import Contents, Persister
from labrpc.wire import frames
from labrpc.wire.codec import CodecError, Registry, decode, encode

_MOST_HANDLERS = 64
_MOST_CONTROLS = 256
"""The most threads for calls from the test.

No test makes this many calls at once, so a blocked call cannot keep other calls from being answered.
"""

_DEAD_CALL_S = 0.01
"""How long an RPC takes on a host that has ended. The delay keeps a retry loop there from using up the CPU."""


class RealHost(HostBase):
    """One incarnation of a server or clerk, on real threads.

    Args:
        settings: the host's name, and how it is disturbed.
        bundle: the code under test, compiled without preemption points.
        make_persister: creates the host's persister. It is called on the thread that boots the host.
        emit: sends an effect. It may be called on any thread, and must not block.
    """

    current = None
    """Always None: green threads are for virtual hosts; see `labrpc.virtual.scheduler.Scheduler`."""

    def __init__(
        self,
        settings: frames.HostSettings,
        bundle: CodeBundle,
        make_persister: Callable[[RealHost], Persister],
        emit: Callable[[frames.Effect], None],
    ) -> None:
        super().__init__(settings, bundle.files)
        self.bundle = bundle
        self.stdlib: dict[str, Any] = {}
        """State that modules of the standard library keep for this host, by name."""
        self.ended = False
        self.found = Contents(b"", b"")
        """What the coordinator believes to be on the disk when this host starts."""
        self.persister: Persister
        self.roster = Roster(self, host_title(settings.name))
        self.main_thread: threading.Thread = threading.main_thread()
        self.loader: RealLoader = RealLoader(self, bundle)
        self._make_persister = make_persister
        self._send_effect = emit
        self._handler_threads = Workers(self.roster, _MOST_HANDLERS)
        self._control_threads = Workers(self.roster, _MOST_CONTROLS)
        self._mu = threading.Lock()
        """Guards the attributes below. It is never held while code under test runs."""
        self._calls: dict[int, _PendingCall] = {}
        self._call_count = 0
        self._booted = False
        self._at_end: list[Callable[[], None]] = []
        self._output_mu = threading.Lock()
        self._over = threading.Event()
        self._last_annotation: frames.Annotation | None = None

    # -------------------------------------------------------------- the coordinator's side

    def post(self, item: frames.InboxItem) -> None:
        """Passes `item` to the host without blocking. Any thread may call it."""
        _ACCEPT[type(item)](self, item)

    def end(self) -> None:
        """Disconnects the host. Its threads may keep running, but their RPCs return None and their saves are lost."""
        self.ended = True
        with self._mu:
            calls = list(self._calls.values())
            self._calls.clear()
            callbacks = list(self._at_end)
        for pending in calls:
            pending.finish(None, "")
        self._over.set()
        for callback in callbacks:
            callback()
        self._handler_threads.end()
        self._control_threads.end()
        self.loader.release_pools()

    def at_end(self, callback: Callable[[], None]) -> None:
        with self._mu:
            self._at_end.append(callback)

    def kill(self) -> None:
        """Calls the program's `kill` on a thread of its own, after the host has ended."""
        kill = getattr(self._controls, "kill", None)
        if kill is not None:
            self.roster.start("lab kill", kill)

    def forget(self) -> None:
        """Drops the host's references to the code under test. Called once the host and all its threads have ended."""
        self._controls = None
        self._handlers, self.services = {}, ()
        self._at_end.clear()
        self.ends.clear()
        self.registry = Registry()
        self.stdlib.clear()
        self.loader.clear()

    def _boot(self, item: frames.Boot) -> None:
        self.ends = [HostEnd(self, target) for target in item.ends]
        self.config = decode(item.config)
        self.found = Contents(item.raft_state, item.snapshot)
        self.roster.start("main", lambda: self._run_program(item))

    def _run_program(self, item: frames.Boot) -> None:
        self.main_thread = threading.current_thread()
        self.persister = self._make_persister(self)
        if not self.start_program(item):
            return
        with self._mu:
            self._handlers = self._handlers or {}
            self._booted = True
            early: list[frames.InboxItem] = [*self._early, *self._early_controls]
            self._early.clear()
            self._early_controls.clear()
        for waiting in early:
            self.post(waiting)

    def _request(self, item: frames.Request) -> None:
        with self._mu:
            if self._handlers is None:
                self._early.append(item)
                return
        self._handler_threads.submit(item.method, self._handle, item)

    def _handle(self, item: frames.Request) -> None:
        payload, error = self.respond(item)
        self.emit(frames.Answer(self.instant(), item.call, payload, error))

    def _reply(self, item: frames.Reply) -> None:
        with self._mu:
            pending = self._calls.pop(item.call, None)
        if pending is not None:  # else the reply is late, and the caller has given up
            pending.finish(item.payload, item.error)

    def _control(self, item: frames.Control) -> None:
        with self._mu:
            if not self._booted:
                self._early_controls.append(item)
                return
        self._control_threads.submit(f"{CALL}{item.name}", self._run_control, item)

    def _set_clock(self, item: frames.SetClock) -> None:
        raise UsageError("the clock of a real server cannot be set; run with --clock virtual")

    def _dump(self, item: frames.Dump) -> None:
        self.report_threads(item, diagnosis.thread_states(self))

    # -------------------------------------------------------------- effects

    def emit(self, effect: frames.Effect) -> None:
        if self.has_mappings and type(effect) is not frames.DiskChange:
            self.folder.store_mappings()
        if type(effect) is frames.Annotation:
            self._last_annotation = effect
        if not self.ended:
            self._send_effect(effect)

    def instant(self) -> int:
        return time.monotonic_ns()

    def annotate(self, tag: str, text: str) -> int:
        with self._output_mu:
            return super().annotate(tag, text)

    def prolong_annotation(self, number: int) -> None:
        """Turns annotation `number` into an interval that lasts until it is ended or its server stops.

        This works only for the latest annotation, and only if it has not yet been sent to the supervisor. Any other
        annotation gets a duration only if it is ended explicitly.
        """
        last = self._last_annotation
        if last is not None and last.number == number:
            last.lasts = True

    def output(self, text: str) -> None:
        with self._output_mu:
            super().output(text)

    def running_name(self) -> str:
        return self.roster.name_of(threading.current_thread())

    def running_site(self) -> str:
        return diagnosis.innermost_site(self, _getframe())

    def on_death(self, thread: None, error: BaseException) -> None:
        self.report_death(self.running_name(), error)

    # -------------------------------------------------------------- what server code reaches through `labrpc`

    def call(self, target: str, method: str, args: Any, timeout: float | None) -> Any | None:
        """See `ClientEnd.call`. Returns None on a host that has ended."""
        try:
            payload = encode(args)
        except CodecError as error:
            self.misuse(f"call of {method}: {error}")
            raise
        self._warn_if_on_loop(f"waits for the reply of {host_title(target)} to {method}")
        pending = _PendingCall()
        with self._mu:
            self._call_count += 1
            number = self._call_count
            self._calls[number] = pending
        if self.ended:
            time.sleep(_DEAD_CALL_S)
            return None
        self.emit(frames.Call(self.instant(), number, target, method, payload))
        if not pending.wait(timeout):
            with self._mu:
                given_up = self._calls.pop(number, None) is not None
            if given_up:
                return None
            pending.wait(None)  # the reply is arriving at this moment
        if pending.error:
            self.misuse(pending.error)
            raise UsageError(pending.error)
        return None if pending.payload is None else decode(pending.payload)

    def sleep(self, seconds: float, /) -> None:
        """Replaces `time.sleep` for server code. Raises `HostEnded` as soon as the host ends."""
        if not isinstance(seconds, (int, float)) or not 0 < seconds <= threading.TIMEOUT_MAX:
            time.sleep(seconds)
            return
        self._warn_if_on_loop("sleeps")
        if self._over.wait(seconds):
            raise HostEnded

    def _warn_if_on_loop(self, wait: str) -> None:
        if "loops" in self.stdlib and (found := blocked_loop(self, _getframe())):
            self.warn(BLOCKED_LOOP, lambda: found.text(wait), found.site)


class _PendingCall:
    __slots__ = ("_lock", "error", "payload")

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._lock.acquire()
        self.payload: bytes | None = None
        self.error = ""

    def finish(self, payload: bytes | None, error: str) -> None:
        """Sets the outcome and wakes the waiting thread. Call it only once."""
        self.payload, self.error = payload, error
        self._lock.release()

    def wait(self, timeout: float | None) -> bool:
        """Waits up to `timeout` seconds for `finish` to be called. Returns False on a timeout."""
        if timeout is None:
            return self._lock.acquire()
        return self._lock.acquire(timeout=min(max(timeout, 0), threading.TIMEOUT_MAX))


_ACCEPT: dict[type, Callable[[RealHost, Any], None]] = {
    frames.Boot: RealHost._boot,
    frames.Request: RealHost._request,
    frames.Reply: RealHost._reply,
    frames.Control: RealHost._control,
    frames.SetClock: RealHost._set_clock,
    frames.Dump: RealHost._dump,
}
