"""Finds where the bytes that a host reads from a TCP connection were written."""

from __future__ import annotations

from collections import defaultdict, deque

from labrpc.analysis.recording.recording import Origin
from labrpc.wire.frames import Consumed, Packet

__all__ = ["SocketOrigins"]


class SocketOrigins:
    """Those of one run. It must see all writes and reads, also before the recording begins."""

    def __init__(self) -> None:
        self._clients: dict[str, str] = {}
        self._unread: dict[tuple[str, bool], deque[tuple[int, Origin | None]]] = defaultdict(deque)
        """(connection, whether from its client) -> the size and origin of each write."""

    def sent(self, host: str, packet: Packet, origin: Origin | None) -> None:
        if packet.kind in ("connect", "data"):
            is_client = self._clients.setdefault(packet.flow, host) == host
            self._unread[packet.flow, is_client].append((len(packet.data) or 1, origin))  # see `Consumed`

    def read(self, host: str, consumed: Consumed) -> list[Origin]:
        writes = self._unread[consumed.flow, self._clients.get(consumed.flow) != host]
        count, found = consumed.count, []
        while count > 0 and writes:
            size, origin = writes.popleft()
            if size > count:
                writes.appendleft((size - count, origin))
            count -= size
            found += [origin] if origin else []
        return found
