"""Prevents the use of clients in a process that was forked while gRPC was running.

gRPC's threads do not survive a fork, and a call in such a child hangs or crashes the process. gRPC runs from the first
connection until all clients are closed and their event loops have ended. The loop of `Client` never ends.
"""

from __future__ import annotations

import asyncio
import os
from dataclasses import dataclass, field

from labrpc.errors import UsageError

__all__ = ["check_not_forked", "forked_error", "record_close", "record_use"]


@dataclass
class _Use:
    """The use of gRPC on one event loop: the id of the process, and the ids of the clients that are still open."""

    process: int
    clients: set[int] = field(default_factory=set)


_uses: dict[asyncio.AbstractEventLoop, _Use] = {}


def record_use(client: object) -> None:
    """Records that `client` opens a connection on the running event loop."""
    _uses.setdefault(asyncio.get_running_loop(), _Use(os.getpid())).clients.add(id(client))


def record_close(client: object) -> None:
    if use := _uses.get(asyncio.get_running_loop()):
        use.clients.discard(id(client))


def check_not_forked() -> None:
    """Raises UsageError if this process was forked while gRPC was running in its parent."""
    for loop, use in _uses.copy().items():
        if loop.is_closed() and not use.clients:
            _uses.pop(loop, None)
        elif use.process != os.getpid():
            raise forked_error(f"process {use.process} had used a client before the fork")


def forked_error(circumstance: str) -> UsageError:
    return UsageError(
        f"this process was forked, and {circumstance}; gRPC does not survive a fork. Create the first client after the "
        f'fork (gunicorn: in post_fork, or without --preload), or start processes with the method "spawn"'
    )
