"""A data race, as a host reports it."""

from __future__ import annotations

from msgspec import Struct


class Caller(Struct, frozen=True, array_like=True):
    """One frame of the call stack at the time of an access."""

    file: str
    line: int
    function: str


class Access(Struct, frozen=True, array_like=True):
    """One read or write of a variable.

    Attributes:
        file: the short path of the source file. It is "" if the lab read the variable, and the thread's stack had no
            code under test.
        locks: the names of the locks that the thread held.
        callers: the call stack, innermost first. It may be unknown for the earlier access of a race.
        by_lab: whether the lab itself read the variable, in order to send the value that `function` had returned.
        epoch: a number that changes whenever the thread releases something, such as a lock. Accesses of one thread
            have the same epoch if there was no release between them.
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
    """Two accesses by different threads with no synchronization between them. At least one is a write.

    Attributes:
        variable: its name, such as `Raft.current_term`.
        first, second: the accesses. If only one of them holds a lock, that is `second`.
        guard: the lock that protects the variable elsewhere, or "" if there is none.
        others: further variables that race for the same reason.
        seen: (host, time in ns) for each detection of this race, or of one that it stands for.
    """

    variable: str
    first: Access
    second: Access
    guard: str = ""
    host: str = ""
    incarnation: int = 0
    others: tuple[str, ...] = ()
    seen: tuple[tuple[str, int], ...] = ()
