"""Stores the earlier accesses to a variable or a container, which a later access may race with."""

from __future__ import annotations

from typing import Any

from labrpc.analysis.races.clocks import Clock, Epoch, ThreadClock

__all__ = [
    "CONFLICTS", "MOST_RECORDS", "READ_ALL", "READ_ITEM", "READ_SIZE", "RESIZE", "WRITE_ALL", "WRITE_ITEM", "Contents",
    "Place", "Record", "pruned",
]  # fmt: skip

Record = tuple[Epoch, Any, tuple[object, ...], Any]
"""An access: its epoch, its `Site` as a plain tuple, the locks that were held, and its callers if they are known."""

MOST_RECORDS = 32

READ_ITEM, READ_SIZE, READ_ALL, WRITE_ITEM, RESIZE, WRITE_ALL = range(6)
"""The modes of access to a container. `RESIZE` adds or removes one key, and moves no other item."""

CONFLICTS = (
    {WRITE_ALL},
    {WRITE_ALL, RESIZE},
    {WRITE_ALL, RESIZE, WRITE_ITEM},
    {WRITE_ALL, READ_ALL},
    {WRITE_ALL, READ_ALL, READ_SIZE},
    {WRITE_ALL, READ_ALL, READ_SIZE, READ_ITEM, RESIZE, WRITE_ITEM},
)
"""For each mode, the modes that conflict with it. Two accesses to one item are compared in that item's `Place`."""


class Place:
    """The access history of one attribute, variable or item."""

    write: Record | None = None
    guard: tuple[object, ...] = ()
    """The locks of the latest access that held any."""
    token: object = None
    """The `ThreadClock.token` of the last checked access. A further read with this token needs no check."""
    latest: Record | None = None
    """The latest read with `token`. It replaces earlier reads with that token, since it is ordered after them."""
    is_marked = False
    """Whether the statement that initializes it is marked `# race: ok`, which allows all its races."""
    flag = 0
    """`SETS` or `CLEARS`, whichever the first racing write did. Only writes of that kind may race on a flag."""
    turns = 0
    """How often the flag has flipped. A stop flag such as `running` flips once; a role flips more often."""
    published: Clock | None = None
    """The merged clocks of the threads that wrote it as a flag, or in a deliberate race."""
    inherited: Place | None = None
    """The class attribute of the same name, which reads fall back to until the object has its own."""

    def __init__(self, owner: str, name: str) -> None:
        self.owner, self.name = owner, name
        self.reads: dict[Epoch, Record] = {}
        """The reads since the last write, apart from `latest`."""


class Contents(Place):
    """The access history of a container. Its `token` is ordered after all earlier accesses, so it skips all checks."""

    def __init__(self) -> None:
        self.owner = self.name = ""
        self.modes: dict[int, dict[Epoch, Record]] = {}
        self.items: dict[object, Place] = {}


def pruned(records: dict[Epoch, Record], thread: ThreadClock) -> dict[Epoch, Record]:
    """Returns the records that are not ordered before the next access of `thread`.

    If too many remain, it keeps only the oldest and the newest record of each site, up to a limit.
    """
    kept = [record for record in records.values() if not thread.knows(record[0])]
    if len(kept) > MOST_RECORDS // 2:
        oldest, newest = ({id(record[1]): record for record in order} for order in (kept[::-1], kept))
        kept = [*oldest.values(), *newest.values()][-MOST_RECORDS // 2 :]
    return {record[0]: record for record in kept}
