"""Gives a gRPC call an account in the node's budget, and disconnects a caller that does not read."""

from __future__ import annotations

import asyncio
import contextlib
import socket
from typing import Any

import psutil

from kvraft.service.net.authentication import host_of
from kvraft.service.net.streams import GONE
from kvraft.service.net.warnings import Warnings
from kvraft.service.node.budget import Account, Budget


class Callers:
    """Opens budget accounts for the client calls of one server, and disconnects clients that have stalled.

    gRPC's asyncio server cannot cancel such a call. The final status would queue behind the unread message, and that
    message would stay in memory. Only closing the TCP connection frees it.
    """

    def __init__(self, budget: Budget) -> None:
        self._budget, self._warnings = budget, Warnings()
        self._stalled: set[tuple[str, int]] = set()

    def account(self, context: Any) -> Account:
        """Opens an account for the current gRPC handler. The account is closed when the call ends."""

        async def write(message: Any) -> None:
            try:
                await context.write(message)
            except GONE:
                raise asyncio.CancelledError from None  # the caller is gone; gRPC would log any other exception

        handler = asyncio.current_task()
        assert handler is not None
        account = Account(self._budget, write, lambda: self._disconnect(context, handler))
        handler.add_done_callback(lambda _: account.close())
        return account

    def _disconnect(self, context: Any, handler: asyncio.Task[Any]) -> None:
        host, port = host_of(context), context.peer().rpartition(":")[2]
        self._warnings.warn(f"disconnected a client at {host}: it does not read, and others need room (--max-waiting)")
        handler.cancel()
        if port.isdigit():
            if not self._stalled:
                asyncio.get_running_loop().call_soon(self._close_connections)
            self._stalled.add((_bare_host(host), int(port)))

    def _close_connections(self) -> None:
        stalled, self._stalled = self._stalled, set()
        asyncio.get_running_loop().run_in_executor(None, _shut_down, stalled)


def _shut_down(addresses: set[tuple[str, int]]) -> None:
    """Ends the TCP connections of this process whose other end is one of `addresses`."""
    for found in psutil.Process().net_connections("tcp"):
        if found.raddr and (address := (_bare_host(found.raddr[0]), found.raddr[1])) in addresses:
            with contextlib.suppress(OSError), socket.fromfd(found.fd, found.family, found.type) as connection:
                host, port = connection.getpeername()[:2]
                if (_bare_host(host), port) == address:  # the descriptor may have been reused
                    connection.shutdown(socket.SHUT_RDWR)


def _bare_host(host: str) -> str:
    return host.strip("[]").partition("%")[0].removeprefix("::ffff:")
