"""The accesses to a variable or a container that a later one may race with."""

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
"""Mode -> the modes that it conflicts with. Two accesses to single items meet in the item's own `Place`."""


class Place:
    """One attribute, variable or item."""

    write: Record | None = None
    guard: tuple[object, ...] = ()
    """The locks of the latest access that held any."""
    token: object = None
    """The `ThreadClock.token` under which it was last checked. The next read under it needs no check."""
    latest: Record | None = None
    """The latest read under `token`, which stands for the earlier ones."""
    is_marked = False
    """Whether its initialization says that all its races are deliberate."""
    flag = 0
    """`SETS` or `CLEARS`, whichever has raced first. A flag may race in this one direction."""
    turns = 0
    """How often it has been set after it was cleared, or the reverse. `running` turns once; a role turns more often."""
    published: Clock | None = None
    """What the threads knew that have written it as a flag, or in a deliberate race."""
    inherited: Place | None = None
    """The attribute of its class, which is read until the object has its own."""

    def __init__(self, owner: str, name: str) -> None:
        self.owner, self.name = owner, name
        self.reads: dict[Epoch, Record] = {}
        """The other reads since the last write."""


class Contents(Place):
    """The contents of a container. Its `token` follows all earlier accesses, so no access under it needs a check."""

    def __init__(self) -> None:
        self.owner = self.name = ""
        self.modes: dict[int, dict[Epoch, Record]] = {}
        self.items: dict[object, Place] = {}


def pruned(records: dict[Epoch, Record], thread: ThreadClock) -> dict[Epoch, Record]:
    """Drops the records that the next access of `thread` stands for. Of too many others it keeps two for each site."""
    kept = [each for each in records.values() if not thread.knows(each[0])]
    if len(kept) > MOST_RECORDS // 2:
        oldest, newest = ({id(each[1]): each for each in order} for order in (kept[::-1], kept))
        kept = [*oldest.values(), *newest.values()][-MOST_RECORDS // 2 :]
    return {each[0]: each for each in kept}
