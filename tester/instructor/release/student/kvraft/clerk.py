"""The clerk, which is the client library of the key/value service.

In part 3A the service has a single server. In part 4A it has several, and the clerk must find their leader. The
following call returns a `GetReply`, or None if the request or its reply was lost:

    self.servers[i].call("KV.get", GetArgs(key), timeout=...)

Repeat each request until a server replies. It is safe to repeat a `put` request, because the request contains the
expected version. But if the server rejects the repeated request, what do you know about the first one?
"""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

import time
from collections.abc import Sequence

from kvraft.rpc import Err, GetArgs, PutArgs
from labrpc import ClientEnd

__all__ = ["Clerk"]


class Clerk:
    """A client that performs one operation at a time.

    Args:
        servers: a `ClientEnd` for sending RPCs to each server of the service.
    """

    def __init__(self, servers: Sequence[ClientEnd]) -> None:
        self.servers = servers
        # 4A: Remember which server was the leader most recently.

    def get(self, key: str) -> tuple[str, int, Err]:
        """Returns (value, version, OK), or ("", 0, NO_KEY) for a missing key. Retries until a server replies."""
        raise NotImplementedError("3A: send a get request, and repeat it until a server replies")

    def put(self, key: str, value: str, version: int) -> Err:
        """Sets `key` to `value` if the key has `version` (use 0 to create a key). Retries until a server replies.

        Returns:
            OK: the value was stored.
            VERSION: the value was not stored, because the key has a different version.
            NO_KEY: the value was not stored, because the key does not exist.
            MAYBE: the server rejected the request, but an earlier attempt may have taken effect, or may still do so.
        """
        raise NotImplementedError(
            "3A: repeat the put request until a server replies, and return Err.MAYBE if the outcome is unknown"
        )
