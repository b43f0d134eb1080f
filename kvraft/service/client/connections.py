"""A client's gRPC connections to the nodes. Healthy connections are kept for reuse.

While no node leads, a client tries the nodes in turn. Without reuse, it would open a new connection for each attempt.
"""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import grpc
import grpc.aio

from kvraft.service.client.calls import Refused
from kvraft.service.client.forks import record_close, record_use
from kvraft.service.net.channels import channel_options, is_loopback, proxy_advice, tls_advice
from kvraft.service.node.settings import check_pem_files
from labrpc.errors import UsageError

LATE_DEADLINE_SECONDS = 1.0
"""How long past its deadline a call may last before the client ends it. In a forked child gRPC's timers may not run."""


class Connections:
    """Connections to nodes, by the nodes' addresses.

    Args:
        dial: maps a node's address to another address to connect to instead, such as a proxy's.
        credentials: for TLS; None: no TLS.
        has_certificate: whether the credentials hold a certificate of the client.
    """

    def __init__(self, dial: dict[str, str], credentials: Any, *, has_certificate: bool = False) -> None:
        self._dial = dial
        self.credentials, self.has_certificate = credentials, has_certificate
        self._idle: dict[str, grpc.aio.Channel] = {}

    def open(self, node: str) -> grpc.aio.Channel:
        record_use(self)
        address = self.address_of(node)
        options = channel_options(may_use_proxy=not is_loopback(address))
        if self.credentials is None:
            return grpc.aio.insecure_channel(address, options)
        return grpc.aio.secure_channel(address, self.credentials, options)

    def address_of(self, node: str) -> str:
        return self._dial.get(node, node)

    def explain(self, node: str, error: BaseException) -> str:
        """Returns a message that explains why a call to `node` failed with `error`, and what may help."""
        detail = str(error.details()) if isinstance(error, grpc.aio.AioRpcError) else "it does not answer"
        if is_over_limit(error):
            return detail
        advice = tls_advice(detail, has_tls=self.credentials is not None, has_certificate=self.has_certificate)
        return "; ".join(filter(None, (detail, advice, proxy_advice(self.address_of(node)))))

    def take(self, node: str) -> grpc.aio.Channel:
        return self._idle.pop(node, None) or self.open(node)

    async def give_back(self, node: str, channel: grpc.aio.Channel, *, is_sound: bool) -> None:
        """Keeps `channel` for reuse if it is healthy and `node` has no idle connection yet. Otherwise closes it."""
        if is_sound and node not in self._idle:
            self._idle[node] = channel
        else:
            await channel.close()

    async def close(self) -> None:
        while self._idle:
            await self._idle.popitem()[1].close()
        record_close(self)


def credentials(authority: Path | None, certificate: Path | None, key: Path | None) -> Any:
    """Loads TLS credentials from PEM files. Returns None if there is no `authority`.

    Raises:
        UsageError: a file is missing or unreadable.
    """
    if authority is None:
        if certificate or key:
            raise UsageError("a certificate also needs the authority that signed the nodes' certificates (--tls-ca)")
        return None
    if (certificate is None) != (key is None):
        raise UsageError("a certificate and its key go together (--tls-cert, --tls-key)")
    check_pem_files(certificate, key, authority)
    own = (key.read_bytes(), certificate.read_bytes()) if key and certificate else (None, None)
    return grpc.ssl_channel_credentials(authority.read_bytes(), *own)


async def unary(stub: Any, method: str, request: Any, seconds: float, metadata: Any) -> Any:
    """Makes one call, and returns its response. Raises AioRpcError, or TimeoutError if gRPC misses the deadline."""
    async with asyncio.timeout(None if seconds is None else seconds + LATE_DEADLINE_SECONDS):
        return await getattr(stub, method)(request, timeout=seconds, metadata=metadata)


def is_over_limit(error: BaseException) -> bool:
    """Whether `error` means that the node has reached its limit of clients."""
    return isinstance(error, grpc.aio.AioRpcError) and error.code() is grpc.StatusCode.RESOURCE_EXHAUSTED


def is_final(error: grpc.aio.AioRpcError) -> bool:
    """Whether a retry is pointless, because every node would fail the call with the same `error`."""
    return error.code() in (
        grpc.StatusCode.UNAUTHENTICATED,
        grpc.StatusCode.PERMISSION_DENIED,
        grpc.StatusCode.INVALID_ARGUMENT,
        grpc.StatusCode.UNIMPLEMENTED,
    )


def raise_if_final(error: grpc.aio.AioRpcError) -> None:
    if error.code() is grpc.StatusCode.UNIMPLEMENTED:
        raise Refused("this is not a kvraft node, or its version is too old for this call; upgrade all nodes") from None
    if is_final(error):
        raise Refused(error.details()) from None
