"""The access history of each variable and container. Each new access is checked against it for races."""

from __future__ import annotations

from typing import Any

from labrpc.analysis.races.clocks import Clock, Epoch, ThreadClock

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
"""For each mode, the modes that conflict with it.

Conflicts between two accesses to the same item are not listed here. The item has its own `Place`, which finds them.
"""


class Place:
    """The access history of one attribute, variable or item."""

    write: Record | None = None
    guard: tuple[object, ...] = ()
    """The locks that are presumed to guard this place: those held at the latest access under a lock."""
    token: object = None
    """The `ThreadClock.token` of the last checked access. A further read with this token needs no check."""
    latest: Record | None = None
    """The latest read with `token`. It replaces earlier reads with that token, since it is ordered after them."""
    is_marked = False
    """Whether the variable is initialized on a line marked `# race: ok`. If so, none of its races is reported."""
    flag = 0
    """Whether the first racing write set (`SETS`) or cleared (`CLEARS`) this flag. Other racing writes must agree."""
    turns = 0
    """How often the flag has flipped. A stop flag such as `running` flips once; a role flips more often."""
    published: Clock | None = None
    """The merged clocks of all threads that have set or cleared this flag, or written it under `# race: ok`."""
    inherited: Place | None = None
    """The place of the class attribute of the same name. Reads go there until the instance attribute is assigned."""

    def __init__(self, owner: str, name: str) -> None:
        self.owner, self.name = owner, name
        self.reads: dict[Epoch, Record] = {}
        """The reads since the last write, apart from `latest`."""


class Contents(Place):
    """The access history of a container.

    Here `token` is set only if it is ordered after all earlier accesses. So even a write with that token needs no
    check.
    """

    def __init__(self) -> None:
        self.owner = self.name = ""
        self.modes: dict[int, dict[Epoch, Record]] = {}
        self.items: dict[object, Place] = {}


def pruned(records: dict[Epoch, Record], thread: ThreadClock) -> dict[Epoch, Record]:
    """Returns the records that can still race with `thread`: those that are not ordered before its next access.

    If too many remain, only the oldest and the newest record of each site are kept, up to a limit.
    """
    kept = [record for record in records.values() if not thread.knows(record[0])]
    if len(kept) > MOST_RECORDS // 2:
        oldest, newest = ({id(record[1]): record for record in order} for order in (kept[::-1], kept))
        kept = [*oldest.values(), *newest.values()][-MOST_RECORDS // 2 :]
    return {record[0]: record for record in kept}
