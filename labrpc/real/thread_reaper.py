"""Ends the threads of dead servers. Python cannot kill a thread; it can only raise an exception in it.

    crash --Reaper.take--> kill() on a thread of its own --0.1 s--> HostEnded in each thread left, again and again

A server that reacts to `kill()` is gone at once. Otherwise `HostEnded` is raised in each of its threads until the
thread ends. This cannot end a call into C that never returns, such as a wait for a lock that nobody will release.
"""

from __future__ import annotations

import threading
import time

from labrpc.real.host import RealHost

_GRACE_S = 0.1
"""Seconds that a server has to end by itself."""

_INTERVAL_S = 0.02


class Reaper:
    """Ends the threads of a run's dead hosts, from a background thread."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._dying: dict[RealHost, float] = {}
        """Maps each dead host to a `time.monotonic` deadline. After it, `HostEnded` is raised in the host's threads."""
        self._thread: threading.Thread | None = None

    def take(self, host: RealHost) -> None:
        """Starts to end the threads of the dead `host`, and returns at once."""
        host.kill()
        with self._changed:
            self._dying[host] = time.monotonic() + _GRACE_S
            if self._thread is None:
                self._thread = threading.Thread(target=self._reap, name="lab reaper", daemon=True)
                self._thread.start()
            self._changed.notify_all()

    def survivors(self, patience: float) -> list[RealHost]:
        """Waits up to `patience` seconds. Returns the hosts that still have threads, and stops trying to end them."""
        with self._changed:
            self._changed.wait_for(lambda: not self._dying, patience)
            left = list(self._dying)
            self._dying.clear()
            return left

    def _reap(self) -> None:
        while True:
            with self._changed:
                if not self._dying:
                    self._thread = None
                    return
                self._changed.wait(_INTERVAL_S)
                dying = list(self._dying.items())
            gone = [host for host, due in dying if not _interrupt(host, due)]
            with self._changed:
                for host in gone:
                    self._dying.pop(host, None)
                self._changed.notify_all()


def _interrupt(host: RealHost, due: float) -> bool:
    """Raises `HostEnded` in the threads of `host` once `due` has passed. Returns whether any threads are left."""
    if not host.roster.alive():
        host.forget()
        return False
    if time.monotonic() >= due:
        host.roster.interrupt_all()
    return True
