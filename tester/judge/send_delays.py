"""Estimates how long a request may have waited in its server before it was sent.

    the server decides --> it waits for its disk, or for its last call to the same server --> the journal has Sent

A correct Raft may wait for both, for longer than an election timeout. So a server may have decided on a request long
before the journal shows it as sent, and the rules must allow for that.
"""

from __future__ import annotations

from msgspec import Struct

from labrpc.wire.journal import Booted, Saved, Saving, Stopped
from tester.trace.raft_exchanges import Exchange
from tester.trace.run_elements import Message


class _Saves(Struct, gc=False):
    """A period in which a disk was busy without a break. Times are in ns."""

    began: int
    last_save: int
    ended: int | None = None
    """When the save with the number `last_save` became durable, or None if it is still pending."""


class SendDelays:
    """Tracks since when each server's disk and links have been busy.

    Args:
        shortest_break_ns: a server that was idle for less than this may still have been catching up.
    """

    def __init__(self, shortest_break_ns: int) -> None:
        self._shortest_break_ns = shortest_break_ns
        self._disks: dict[str, _Saves] = {}
        self._links: dict[tuple[str, str], tuple[int, Exchange]] = {}
        """(caller, target) -> (since when the link has been busy without a break, the latest call on it)."""

    def on_request(self, exchange: Exchange) -> None:
        """Records a request. The journal does not say when a caller gives up, so only a reply ends a call."""
        request = exchange.message
        link, began = (request.source, request.target), request.sent
        if link in self._links:
            since, last = self._links[link]
            ended = last.reply.arrivals[0] if last.reply is not None and last.reply.arrivals else None
            began = self._busy_since(since, ended, request.sent)
        self._links[link] = began, exchange

    def on_host(self, server: str, event: Booted | Stopped | Saving | Saved) -> None:
        if type(event) is Saving:
            self._disks[server] = _Saves(self._disk_busy_since(server, event.at), event.number)
        elif type(event) is Saved and server in self._disks and event.number >= self._disks[server].last_save:
            self._disks[server].ended = event.at
        elif type(event) is Booted:
            self._disks.pop(server, None)

    def waiting_since(self, request: Message) -> int:
        """Returns the earliest time, in ns, at which the server may have decided to send `request`.

        Call this right after `on_request`.
        """
        return min(self._links[request.source, request.target][0], self._disk_busy_since(request.source, request.sent))

    def _disk_busy_since(self, server: str, now: int) -> int:
        saves = self._disks.get(server)
        return now if saves is None else self._busy_since(saves.began, saves.ended, now)

    def _busy_since(self, began: int, ended: int | None, now: int) -> int:
        return now if ended is not None and now - ended >= self._shortest_break_ns else began
