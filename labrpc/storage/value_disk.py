"""A server's disk as one value: for servers that have neither a Raft state nor a snapshot."""

from __future__ import annotations

from typing import Any

from labrpc.storage.persister import Persister, SaveFuture
from labrpc.wire.codec import decode, encode


class Disk:
    """Stores one value, of any type that can be sent in a message, across crashes. Each save is atomic."""

    def __init__(self, persister: Persister) -> None:
        self._persister = persister

    def load(self, default: Any = None) -> Any:
        """Returns a copy of the last saved value, or `default` if nothing has been saved."""
        data = self._persister.read_raft_state()
        return decode(data) if data else default

    def save(self, value: Any) -> None:
        """Replaces the stored value, and returns once the new value is durable."""
        self._persister.save(encode(value))

    def save_async(self, value: Any) -> SaveFuture:
        """Replaces the value, and returns at once. Until the future is done, a crash may lose this save."""
        return self._persister.save_async(encode(value))
