"""Traces bytes that a host reads from a TCP connection back to the line that wrote them."""

from __future__ import annotations

from collections import defaultdict, deque

from labrpc.analysis.recording.recording import Origin
from labrpc.wire.frames import Consumed, Packet


class SocketOrigins:
    """Matches the socket reads of one run to their writes.

    It must see every read and every write, even those before the recording begins.
    """

    def __init__(self) -> None:
        self._clients: dict[str, str] = {}
        self._unread: dict[tuple[str, bool], deque[tuple[int, Origin | None]]] = defaultdict(deque)
        """The size and origin of each unread write, by (connection, whether the client wrote it)."""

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
