"""Part 3A: a single key/value server, whose state is not replicated."""

from __future__ import annotations

import threading

from kvraft.rpc import GetArgs, GetReply, PutArgs, PutReply
from kvraft.store import Store
from labrpc import rpc

__all__ = ["KVServer"]


class KVServer:
    """A key/value server. It must not store anything per client, so that more clients do not need more memory.

    A `put` request that arrives twice is harmless, because the key has another version the second time.
    """

    service_name = "KV"

    def __init__(self) -> None:
        # Guards `store`: handlers run at the same time.
        self.mu = threading.Lock()
        self.store = Store()

    @rpc
    def get(self, args: GetArgs) -> GetReply:
        """Replies with the key's value and version, or with Err.NO_KEY if the key does not exist."""
        with self.mu:
            return self.store.get(args)

    @rpc
    def put(self, args: PutArgs) -> PutReply:
        """Stores the value if the key has the expected version. Otherwise replies with Err.VERSION or Err.NO_KEY."""
        with self.mu:
            return self.store.put(args)
