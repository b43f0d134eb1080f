"""A node with three races between messages, for `benchmarks.message_races`. It stores one number."""

from __future__ import annotations

import threading
from collections.abc import Sequence

from labrpc import ClientEnd, rpc


class Node:
    """Node 0 is the primary, and node 1 its backup. The other nodes are clients."""

    def __init__(self, peers: Sequence[ClientEnd]) -> None:
        self.primary, self.backup = peers[:2]
        self.number = 0

    @rpc
    def read(self, args: None) -> int:
        return self.number

    @rpc
    def write(self, number: int) -> int:
        self.number = number
        return number

    @rpc
    def write_and_copy(self, number: int) -> int:
        """Replies without waiting for the backup."""
        self.number = number
        threading.Thread(target=self.backup.call, args=("Node.write", number), daemon=True).start()
        return number

    def increment(self) -> None:
        number = self.primary.call("Node.read", None)
        assert number is not None
        self.primary.call("Node.write", number + 1)

    def send(self, number: int) -> None:
        self.primary.call("Node.write", number)

    def write_and_read_the_backup(self, number: int) -> int | None:
        self.primary.call("Node.write_and_copy", number)
        return self.backup.call("Node.read", None)
