"""The state of one thread of a virtual host. The scheduler, the standard library and `diagnosis` all use it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

FOR_THE_DISK, STALLED = "waits for the disk", "is stalled by the scheduler"
"""Two values of `GreenThread.waits_for`."""

SLEEPS = "sleeps"


class GreenThread:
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
    )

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
        """The number of the thread's active timer, or 0 if it has none."""
        self.waits_for: Any = None
        """What the thread is waiting for: a lock (any object with an `owner`), or a phrase such as "sleeps"."""
        self.wanted_lock: Any = None
        """The lock that the thread is waiting for, with or without a timeout."""
        self.cpu_steps = 0
        """The number of preemption points that the thread has passed since it last blocked."""
        self.free_steps = 0
        """How much output the thread has produced since it last blocked, measured in preemption points.

        Output takes no virtual time. It is counted so that a loop that only prints is still reported as a spin.
        """
        self.parks = 0
        """How many times the thread has blocked."""
        self.turns = 0
        """How many times the thread has become ready since it last blocked. Used only for priorities and pins."""
        self.meetings = 0
        """How many times the thread has reached `Scheduler.may_stall` (before a lock, say) since it last blocked."""
        self.variable_uses = 0
        """How many times the thread has reached `Scheduler.at_variable` since it last blocked."""
        self.priority = 0
        """Of the ready threads, the one with the highest priority runs first. Always 0 on a host without priorities."""
        self.anchor = ""
        """Identifies the thread in pinned stalls: `name#n`, where n counts the host's earlier threads of that name."""
        self.spinning = False
        self.atomic = 0
        """The number of module imports in progress in the thread. It can be preempted only while this is 0."""
        self.locks_held = 0
        self.locals: dict[Any, dict[str, Any]] = {}
        """The attributes of `threading.local` objects in this thread, by the object's key."""
        self.on_exit: list[Callable[[], None]] = []
        self.on_visible: Callable[[GreenThread, Any], None] | None = None
        """Called whenever other threads may get to see this thread's assignments.

        After the thread releases a lock, the call is `on_visible(thread, None)`. Just before it blocks, the call is
        `on_visible(thread, waits_for)`. `labrpc.virtual.watch` sets this only while it has assignments to check.
        """
        self.observed: Any = None
        """The data that the host's observer keeps about this thread."""
        self.runs_loop = False
        """Whether the thread has run an `asyncio` event loop."""
        self.python_thread: Any = None
        """The `threading.Thread` object of this thread, if server code has one."""

    def __repr__(self) -> str:
        return f"<green thread {self.ident} {self.name}>"
