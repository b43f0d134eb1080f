"""Prevents the use of clients in a process that was forked after its parent had used gRPC.

gRPC's threads do not survive a fork, and a call in such a child hangs or crashes the process. Closing all clients
before the fork is not enough: gRPC shuts down in the background, and a child still hangs now and then.
"""

from __future__ import annotations

import os

from labrpc.errors import UsageError

__all__ = ["check_not_forked", "forked_error", "record_use"]

_user: int | None = None
"""The id of the process that has opened a connection. A forked child inherits its parent's id here."""


def record_use() -> None:
    """Records that this process opens a connection. Raises UsageError as `check_not_forked` does."""
    global _user
    check_not_forked()
    _user = os.getpid()


def check_not_forked() -> None:
    """Raises UsageError if a process from which this one was forked had opened a connection."""
    if _user not in (None, os.getpid()):
        raise forked_error(f"process {_user} had used a client before the fork")


def forked_error(circumstance: str) -> UsageError:
    return UsageError(
        f"this process was forked, and {circumstance}; gRPC does not survive a fork. Create the first client after the "
        f'fork (gunicorn: in post_fork, or without --preload), or start processes with the method "spawn"'
    )
