"""Records where the threads and tasks of a host wait, and since when."""

from __future__ import annotations

from collections.abc import Callable
from types import FrameType
from typing import NamedTuple

from labrpc.analysis.recording.recording import Origin
from labrpc.machine import diagnosis
from labrpc.machine.coroutines import waiting_tasks
from labrpc.machine.green_thread import SLEEPS, STALLED, GreenThread
from labrpc.machine.thread_states import site_of
from labrpc.virtual.host import Host


class Wait(NamedTuple):
    """The state of a thread or a task at the end of the recording.

    Attributes:
        origin: the stack, and the time when the thread last ran. For a task, it is the time when its loop last ran.
        state: a description, such as "waits for an Event".
        holder: the thread that holds the lock for which this one waits.
        has_ended: whether the thread has ended. If so, `origin` has the stack of its first wait.
        peer: the host that it called last.
        log_index: the index that `Raft.start` last gave to the thread, or 0.
        waker: the thread that last ended a wait at the same line, if it now waits in the code under test itself.
    """

    origin: Origin
    state: str
    holder: Origin | None = None
    has_ended: bool = False
    peer: str = ""
    log_index: int = 0
    waker: Wait | None = None

    @property
    def goes_on_by_itself(self) -> bool:
        """Whether the thread only sleeps, or is stalled by the test, and so needs no other thread to go on."""
        return self.state in (SLEEPS, STALLED)


class ThreadWaits:
    """Tracks where one host's threads wait. `moment` returns (the run's time, trail number, trail length)."""

    def __init__(self, host: Host, moment: Callable[[], tuple[int, int, int]]) -> None:
        self._host, self._moment = host, moment
        self._last_ran: dict[int, tuple[int, int, int]] = {}
        self._ended: list[Wait] = []
        self._waker_by_site: dict[str, int] = {}
        self.peers: dict[int, str] = {}
        self.indices: dict[int, int] = {}
        self.overdue: set[int] = set()
        """The threads that have woken up only to report a long wait for a lock, and will go on waiting."""
        self.founders: set[int] = set()
        """The threads that the server's constructor has started, each until its first wait.

        The end of a thread is recorded only if the constructor started it.
        """

    def on_pause(self, thread: GreenThread) -> None:
        if thread.ident in self.overdue:
            self.overdue.remove(thread.ident)
        else:
            self._last_ran[thread.ident] = self._moment()
        if thread.ident in self.founders and (first := self._thread_origin(thread)).stack:
            self.founders.remove(thread.ident)
            thread.on_exit.append(lambda: self._on_exit(first))

    def on_wake(self, thread: GreenThread, waker: GreenThread) -> None:
        self._waker_by_site[diagnosis.where(self._host, thread)] = waker.ident

    def _on_exit(self, first: Origin) -> None:
        at, trail, step = self._moment()
        self._ended.append(Wait(Origin(at, first.host, first.thread, first.stack, trail, step), "", has_ended=True))

    def now(self) -> list[Wait]:
        """Returns the threads and tasks that are in the code under test, the oldest first, then the ended threads."""
        host, waits, loop = self._host, [], 0
        for thread in host.threads.values():
            waits.append(self._wait_of(thread)._replace(waker=self._waker_of(thread)))
            loop = thread.ident if thread.runs_loop else loop
        waits += (Wait(self._origin(loop, name, frames), "waits") for name, frames in waiting_tasks(host))
        return [wait for wait in waits if wait.origin.stack] + self._ended

    def _wait_of(self, thread: GreenThread) -> Wait:
        owner = getattr(thread.wanted_lock, "owner", None)
        return Wait(
            self._thread_origin(thread),
            diagnosis.state(self._host, thread),
            self._thread_origin(owner) if isinstance(owner, GreenThread) else None,
            peer=self.peers.get(thread.ident, ""),
            log_index=self.indices.get(thread.ident, 0),
        )

    def _waker_of(self, thread: GreenThread) -> Wait | None:
        waker = self._host.threads.get(self._waker_by_site.get(diagnosis.where(self._host, thread), -1))
        if waker is None or waker is thread or not waker.parked:
            return None
        wait = self._wait_of(waker)
        return wait if wait.origin.stack and not wait.goes_on_by_itself else None

    def _thread_origin(self, thread: GreenThread) -> Origin:
        return self._origin(thread.ident, diagnosis.thread_name(thread), diagnosis.server_frames(self._host, thread))

    def _origin(self, ident: int, name: str, frames: list[FrameType]) -> Origin:
        at, trail, step = self._last_ran.get(ident) or self._moment()
        stack = tuple(site_of(self._host, frame) for frame in reversed(frames))
        return Origin(at, self._host.name, name, stack, trail, step)
