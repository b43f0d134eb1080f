"""Tells how long a request may have waited in its server before it was sent.

    the server decides --> it waits for its disk, or for its last call to the same server --> the journal has Sent

A correct Raft may do both, for longer than an election timeout. So a rule must not take the time at which a request was
sent for the time at which the server decided to send it.
"""

from __future__ import annotations

from typing import Any

from msgspec import Struct

from labrpc.journal import Booted, Delivered, Saved, Saving, Sent

__all__ = ["SendDelays"]


class _Stretch(Struct, gc=False):
    """A time in which a disk, or a link, was busy without a break. Times are in ns."""

    began: int
    awaited: int = 0
    """The number of the last save, or of the last request and then of its reply."""
    ended: int | None = None
    """None until that save is durable, or that reply has arrived. The journal does not say when a caller gives up."""


class SendDelays:
    """Tracks when each server's disk and links were busy, from the events that `observe` is given.

    Args:
        shortest_break_ns: a server that was idle for less than this may still have been catching up.
    """

    def __init__(self, shortest_break_ns: int) -> None:
        self._shortest_break_ns = shortest_break_ns
        self._disks: dict[str, _Stretch] = {}
        self._links: dict[tuple[str, str], _Stretch] = {}
        """(caller, target) -> its latest calls."""
        self._replies: dict[int, _Stretch] = {}
        """Message number of a reply in flight that a link awaits -> that link."""

    def observe(self, event: Any) -> None:
        """Takes note of one event. Messages that are left out count as never sent."""
        kind = type(event)
        if kind is Sent and not event.reply_to:
            before = self._links.get((event.source, event.target))
            if before is not None:
                self._replies.pop(before.awaited, None)
            self._links[event.source, event.target] = _Stretch(self._busy_since(before, event.at), event.message)
        elif kind is Sent:
            link = self._links.get((event.target, event.source))
            if link is not None and link.awaited == event.reply_to:
                link.awaited = event.message
                self._replies[event.message] = link
        elif kind is Delivered:
            link = self._replies.pop(event.message, None)
            if link is not None:
                link.ended = event.at
        elif kind is Saving:
            self._disks[event.host] = _Stretch(self._busy_since(self._disks.get(event.host), event.at), event.number)
        elif kind is Saved:
            disk = self._disks.get(event.host)
            if disk is not None and event.number >= disk.awaited:
                disk.ended = event.at
        elif kind is Booted:
            self._disks.pop(event.host, None)

    def waiting_since(self, request: Sent) -> int:
        """The earliest time, in ns, since which `request` may have waited. Call it right after `observe(request)`."""
        link = self._links[request.source, request.target]
        return min(link.began, self._busy_since(self._disks.get(request.source), request.at))

    def _busy_since(self, stretch: _Stretch | None, now: int) -> int:
        if stretch is None or (stretch.ended is not None and now - stretch.ended >= self._shortest_break_ns):
            return now
        return stretch.began
