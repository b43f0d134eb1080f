"""A node of both protocols, for raftlab. Node 0 answers, and the others ask."""

from __future__ import annotations

from typing import Any

from labrpc import rpc


class Node:
    def __init__(self, peers: list[Any]) -> None:
        self.first = peers[0]
        self.counter = 0

    @rpc
    def add_one(self, number: int) -> int:
        return number + 1

    @rpc
    def read(self, args: None) -> int:
        return self.counter

    @rpc
    def write(self, value: int) -> int:
        self.counter = value
        return value

    def count_to(self, trips: int) -> int:
        number = 0
        for _ in range(trips):
            number = self.first.call("Node.add_one", number)
        return number

    def increment(self) -> None:
        self.first.call("Node.write", self.first.call("Node.read", None) + 1)
