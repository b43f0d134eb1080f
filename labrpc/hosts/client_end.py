"""`ClientEnd`, the handle through which a host calls another server. Type checkers read client_end.pyi instead."""

from __future__ import annotations

from typing import Any, Protocol, runtime_checkable


@runtime_checkable
class ClientEnd(Protocol):
    """A handle for sending RPCs to one server."""

    def call(self, method: str, args: Any, timeout: float | None = None) -> Any | None:
        """Calls handler `method` ("Service.method") on the other server with `args`, and waits for the reply.

        Returns the reply, or None if the request or the reply was lost, the server refused or died, or `timeout`
        seconds went by. A lost message is noticed within 7 s. But a handler may take for ever, and then a call without
        a timeout never returns. A reply that comes too late is discarded. Never make a call while holding a lock.

        Raises:
            UsageError: the server has no such method, its handler takes another type, or `args` cannot be encoded.
        """


class AsyncClientEnd(ClientEnd, Protocol):
    """A `ClientEnd` that coroutines can use too. Hosts always get this kind, but a test's stub need not be one."""

    async def acall(self, method: str, args: Any, timeout: float | None = None) -> Any | None:
        """Like `call`, but for coroutines: other tasks keep running while it waits for the reply."""
