"""The record of one thread of a virtual host, which the scheduler, the standard library and the diagnosis share."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

__all__ = ["FOR_THE_DISK", "STALLED", "GreenThread"]

FOR_THE_DISK, STALLED = "waits for the disk", "is stalled by the scheduler"
"""Two values of `GreenThread.waits_for`."""


class GreenThread:
    """One thread of a host."""

    __slots__ = (
        "__weakref__",
        "anchor",
        "atomic",
        "cpu_steps",
        "free_steps",
        "greenlet",
        "ident",
        "locals",
        "locks_held",
        "meetings",
        "name",
        "observed",
        "on_exit",
        "on_visible",
        "parked",
        "parks",
        "priority",
        "python_thread",
        "runs_loop",
        "spinning",
        "timer",
        "turns",
        "variable_uses",
        "waits_for",
        "wanted_lock",
        "woken",
        "work",
    )  # fmt: skip

    def __init__(self, ident: int, name: str) -> None:
        self.ident = ident
        self.name = name
        self.work: tuple[Callable[..., object], tuple[Any, ...]] | None = None
        """The function that the thread will run, and its arguments. None once it has begun."""
        self.greenlet: Any = None
        self.parked = False
        self.woken = True
        """Whether the thread's last wait was ended by another thread, not by its deadline."""
        self.timer = 0
        """The number of its live timer; 0: it has none."""
        self.waits_for: Any = None
        """What it is parked on: a lock (anything with an `owner`), or a phrase such as "sleeps"."""
        self.wanted_lock: Any = None
        """The lock that it waits for, with or without a timeout."""
        self.cpu_steps = 0
        """Preemption points that it has passed since it last blocked."""
        self.free_steps = 0
        """What its output has cost since then, in preemption points. It takes no virtual time, but may be a spin."""
        self.parks = 0
        """How many times it has blocked."""
        self.turns = 0
        """How many times it has become ready since it last blocked. Counted only where turns are drawn or pinned."""
        self.meetings = 0
        """How many times it has come to a place where threads meet since it last blocked; see `Scheduler.may_stall`."""
        self.variable_uses = 0
        """The same for shared closure and global variables; see `Scheduler.at_variable`."""
        self.priority = 0
        """Of the ready threads, the one with the highest priority runs first. Always 0 on a host without priorities."""
        self.anchor = ""
        """`name#n`, where n counts the host's earlier threads of that name. Set only where stalls are pinned."""
        self.spinning = False
        self.atomic = 0
        """How many module imports the thread is inside. It is preempted only when this is 0."""
        self.locks_held = 0
        self.locals: dict[Any, dict[str, Any]] = {}
        """The attributes of `threading.local` objects in this thread, by the object's key."""
        self.on_exit: list[Callable[[], None]] = []
        """Functions to call when the thread ends."""
        self.on_visible: Callable[[GreenThread, Any], None] | None = None
        """Is called where others may see what the thread has assigned: with None after it has released a lock, and with
        what it waits for before it blocks. Set only while `labrpc.virtual.watch` has assignments to judge."""
        self.observed: Any = None
        """What the host's observer keeps for this thread."""
        self.runs_loop = False
        """Whether it has run an `asyncio` event loop."""
        self.python_thread: Any = None
        """The `threading.Thread` object of this thread, if server code has one."""

    def __repr__(self) -> str:
        return f"<green thread {self.ident} {self.name}>"
