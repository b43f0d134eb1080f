"""Lets a forked child use clients if its parent had closed its own, and explains the cases that cannot work.

gRPC's asyncio layer has one polling thread, which runs as long as any channel or call exists, even as garbage. A fork
does not copy that thread and gRPC does not start another, so no call in such a child can ever end. These are refused.

Closing the last client does not end gRPC at once: failed calls are in reference cycles, and gRPC's native threads stop
a little later. A child that is forked in between may inherit a lock that one of them holds. So a fork first waits for
gRPC to end.
"""

from __future__ import annotations

import contextlib
import gc
import os
import threading
import time
import weakref
from collections.abc import Callable
from pathlib import Path

from labrpc.errors import UsageError

LONGEST_WAIT_SECONDS = 2.0
"""How long a fork waits for gRPC to end. It waits that long only if something else still uses gRPC, and only once."""

_POLLING_THREAD = "(_poll_wrapper)"
_NATIVE_THREADS = ("event_engine", "lifeguard", "grpc_")

_REMEDY = (
    "Close all clients and end their event loops before the fork, or create the first client after it (gunicorn: in "
    'post_fork, or without --preload), or start processes with the method "spawn"'
)


class _Process:
    """What this process, and those from which it was forked, have done with gRPC."""

    def __init__(self) -> None:
        # The clients that have connected and are not closed.
        self.users: weakref.WeakSet[object] = weakref.WeakSet()
        self.has_connected = self.has_connected_since_fork = False
        self.waits: list[Callable[[float], None]] = []
        self.was_polling_at_fork = False
        self.is_child_of_user = self.has_lost_polling_thread = False

    def before_fork(self) -> None:
        if self.has_connected_since_fork and not self.users:
            self.has_connected_since_fork = False
            self._wait_for_grpc()
        self.was_polling_at_fork = _is_polling()

    def after_fork_in_child(self) -> None:
        self.is_child_of_user = self.has_connected
        self.has_lost_polling_thread |= self.was_polling_at_fork
        self.waits = []

    def _wait_for_grpc(self) -> None:
        deadline, pause = time.monotonic() + LONGEST_WAIT_SECONDS, 0.001
        while (_is_polling() or _has_native_threads()) and time.monotonic() < deadline:
            if _is_polling():
                gc.collect()
            time.sleep(pause)
            pause = min(2 * pause, 0.2)
        for wait in self.waits:
            wait(LONGEST_WAIT_SECONDS)


_process = _Process()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_process.before_fork, after_in_child=_process.after_fork_in_child)


def record_use(client: object) -> None:
    """Records that `client` opens a connection. Raises UsageError as `check_not_forked` does."""
    check_not_forked()
    _process.users.add(client)
    _process.has_connected = _process.has_connected_since_fork = True


def record_close(client: object) -> None:
    _process.users.discard(client)


def wait_before_fork(wait: Callable[[float], None]) -> None:
    """Registers `wait(seconds)`, which returns once a thread that may be shutting gRPC down has finished that."""
    _process.waits.append(wait)


def check_not_forked() -> None:
    """Raises UsageError if this process was forked while gRPC's polling thread ran."""
    if _process.has_lost_polling_thread:
        raise forked_error("its parent was still using gRPC")


def forked_error(circumstance: str) -> UsageError:
    return UsageError(f"this process was forked, and {circumstance}; gRPC does not survive a fork. {_REMEDY}")


def with_fork_advice(message: str) -> str:
    """Returns the message of a timeout. In a child of a process that had connected, it also names the fork."""
    if not _process.is_child_of_user:
        return message
    return f"{message}. This process was forked after its parent had used gRPC, which may be the cause. {_REMEDY}"


def _is_polling() -> bool:
    return any(thread.name.endswith(_POLLING_THREAD) for thread in threading.enumerate())


def _has_native_threads() -> bool:
    """Whether gRPC's own threads run. Always False without Linux's /proc; gRPC's fork handlers then see to them."""
    for name in Path("/proc/self/task").glob("*/comm"):
        with contextlib.suppress(OSError):  # the thread has ended
            if name.read_text(errors="replace").startswith(_NATIVE_THREADS):
                return True
    return False
