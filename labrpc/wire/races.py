"""A data race, as a host reports it."""

from __future__ import annotations

from msgspec import Struct

__all__ = ["Access", "Caller", "Race"]


class Caller(Struct, frozen=True, array_like=True):
    """A call that was under way."""

    file: str
    line: int
    function: str


class Access(Struct, frozen=True, array_like=True):
    """One read or write.

    Attributes:
        file: its short path; "" if the lab has read the variable on a thread that runs no code under test.
        locks: the names of the locks that its thread held.
        callers: the innermost first. They may be unknown for the earlier access of a race.
        by_lab: whether the lab has read the variable, to send what `function` had returned.
        epoch: equal for the accesses that a thread makes between two releases.
    """

    file: str
    line: int
    function: str
    writes: bool
    locks: tuple[str, ...] = ()
    callers: tuple[Caller, ...] = ()
    by_lab: bool = False
    epoch: int = 0

    @property
    def site(self) -> str:
        return f"{self.file}:{self.line}"


class Race(Struct, frozen=True, array_like=True):
    """Two accesses of different threads that nothing orders. At least one writes.

    Attributes:
        variable: such as `Raft.current_term`.
        first, second: if only one of them holds a lock, that is the second.
        guard: the lock under which the variable is used elsewhere; "" if there is none.
        others: further variables that race for the same reason.
    """

    variable: str
    first: Access
    second: Access
    guard: str = ""
    host: str = ""
    incarnation: int = 0
    others: tuple[str, ...] = ()
