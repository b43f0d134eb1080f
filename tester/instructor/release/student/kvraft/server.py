"""Part 3A: a single key/value server, whose state is not replicated.

Every key has a version, and a key that does not exist has version 0. If a `put` request contains the key's current
version, the server stores the value and increases the version by one. Otherwise the server changes nothing and replies
with Err.VERSION, or with Err.NO_KEY if the key does not exist.
"""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

import threading

from kvraft.rpc import Err, GetArgs, GetReply, PutArgs, PutReply
from labrpc import rpc

__all__ = ["KVServer"]


class KVServer:
    """A key/value server. It must not store anything per client, so that more clients do not need more memory."""

    service_name = "KV"

    def __init__(self) -> None:
        self.mu = threading.Lock()
        # 3A: Create a table for the value and version of each key. The handlers run concurrently, so use self.mu to
        # protect the table.

    @rpc
    def get(self, args: GetArgs) -> GetReply:
        """Replies with the key's value and version, or with Err.NO_KEY if the key does not exist."""
        raise NotImplementedError("3A: reply with the key's value and version, or with Err.NO_KEY")

    @rpc
    def put(self, args: PutArgs) -> PutReply:
        """Stores the value if the key has the expected version. Otherwise replies with Err.VERSION or Err.NO_KEY."""
        raise NotImplementedError(
            "3A: store the value if the version matches; otherwise reply with Err.VERSION or Err.NO_KEY"
        )
