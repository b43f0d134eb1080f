"""The lab's parts, and the mark that puts a test into one.

    @part("2A", points=10)
    def test_initial_election(raft_cluster): ...          # pytest -m 2A

A test earns its points if all its runs pass.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from labrpc.errors import UsageError

__all__ = ["ELECTIVE", "PARTS", "part"]

PARTS = {
    "1A": "MapReduce",
    "2A": "leader election",
    "2B": "log",
    "2C": "persistence",
    "2D": "log compaction",
    "3A": "one key/value server",
    "3B": "replicated state machine",
    "4A": "fault-tolerant key/value service",
    "4B": "key/value service with snapshots",
    "5A": "moving shards",
    "5B": "a controller fails",
    "5C": "controllers at once",
}

ELECTIVE = {"1A": "mapreduce", "5A": "shardkv", "5B": "shardkv", "5C": "shardkv"}
"""The parts that are graded only in courses that name them, each with its package. A solution may lack these."""


def part(name: str, *, points: int) -> Callable[[Any], Any]:
    """Marks a graded test with the part that it belongs to and the points that it is worth.

    Raises:
        UsageError: there is no part `name`.
    """
    if name not in PARTS:
        raise UsageError(f"part {name} is not one of {', '.join(PARTS)}")

    def mark(function: Any) -> Any:
        return pytest.mark.points(points)(getattr(pytest.mark, name)(function))

    return mark
