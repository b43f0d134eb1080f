"""Finds deadlocks, and describes each thread of a host: where it is, what it waits for, and who holds that lock.

Nothing here changes a thread. Reports go out through `Kernel.report`.
"""

from __future__ import annotations

import enum
import sys
from collections.abc import Iterator
from types import FrameType
from typing import Any

from greenlet import getcurrent

from labrpc.base.thread_names import shown_name, thread_title
from labrpc.machine.coroutines import waiting_tasks
from labrpc.machine.deterministic_builtins import OrderedFrozenSet, OrderedSet
from labrpc.machine.green_thread import GreenThread
from labrpc.machine.kernel import Kernel
from labrpc.machine.thread_states import StackLine, ThreadState, described, site_of

LOCK_WAIT_LIMIT_NS = 2_000_000_000
"""An acquire without a timeout that waits longer than this is reported as a deadlock."""

_MOST_SHOWN = 60
"""The longest value to show, in characters. For a longer value, only its size is shown."""

_PLAIN = {int, float, bool, str, bytes, type(None)}
_CONTAINERS = {list, tuple, dict, set, frozenset, OrderedSet, OrderedFrozenSet}


def examine_acquire(host: Kernel, lock: Any) -> bool:
    """Checks whether the running thread would deadlock by waiting for `lock`. If so, reports that and returns True.

    A deadlock is a cycle of threads that wait for each other's locks. A lock cannot be part of a cycle if it has ever
    been released by a thread that did not hold it: such a lock serves as a signal, and has no owner.
    """
    me = host.current
    chain: list[tuple[GreenThread, Any]] = []
    thread, wanted = me, lock
    while thread is not None and wanted is not None and not wanted.is_signal:
        owner = wanted.owner
        if owner is None:
            return False
        chain.append((thread, wanted))
        if owner is me:
            break
        if any(owner is seen for seen, _ in chain):
            return False  # a cycle without this thread, which was reported when it closed
        thread, wanted = owner, owner.waits_for if hasattr(owner.waits_for, "owner") else None
    else:
        return False
    if len(chain) == 1:
        if host.is_project and lock.taken_at is not None:
            return False  # libraries call acquire() twice to wait for another thread's release()
        text = f"{thread_title(thread_name(me))} already holds {lock_name(host, lock)}, and acquires it again"
    else:
        links = [
            f"{_shown(waiter)} waits for {lock_name(host, wanted)}, held by {_shown(wanted.owner)}"
            for waiter, wanted in chain
        ]
        text = "; ".join(links)
    host.report("deadlock", text, where(host, me), describe_threads(host))
    return True


def overdue_acquire(host: Kernel, lock: Any) -> None:
    """Reports that the running thread has waited `LOCK_WAIT_LIMIT_NS` for `lock`."""
    if lock.is_signal or host.settings.is_stormy:
        return
    me, owner = host.current, lock.owner
    held = ""
    if owner is not None:
        forgotten = _describe_missing_release(host, lock)
        why = f"which took it {forgotten}" if forgotten else f"in {where(host, owner)}, where it {state(host, owner)}"
        held = f", held by {_shown(owner)} ({why})"
    waiter = thread_title(thread_name(me))
    text = f"{waiter} has waited {LOCK_WAIT_LIMIT_NS / 1e9:g} s for {lock_name(host, lock)}{held}"
    kind = "wait-under-lock" if host.is_project else "deadlock"
    # Only a line's first report can fail the run or become a warning. If the test allows long waits, hundreds of
    # threads may queue at that line, and each of them would describe all the others.
    site = where(host, me)
    detail = "" if site in host.long_wait_sites else describe_threads(host)
    host.long_wait_sites.add(site)
    host.report(kind, text, site, detail, is_long_wait=True)


def _describe_missing_release(host: Kernel, lock: Any) -> str:
    """Describes the function that took `lock` and returned without releasing it. Returns "" if there is none."""
    code, offset = lock.taken_at or (None, 0)
    if code is None or any(frame.f_code is code for frame in server_frames(host, lock.owner)):
        return ""
    line = next((line for start, end, line in code.co_lines() if start <= offset < end), None)
    return f"in {code.co_name} ({host.short_path(code.co_filename)}:{line}) and did not release it"


def warn_of_foreign_release(host: Kernel, lock: Any) -> None:
    host.warn("foreign-release", lambda: f"{lock_name(host, lock)} is released by a thread that does not hold it")


def warn_of_put_under_lock(host: Kernel) -> None:
    """Warns if the running thread is about to block in `Queue.put` while it holds a lock besides the queue's own."""
    thread = host.current
    if thread is not None and thread.locks_held > 1:
        host.warn(
            "wait-under-lock",
            lambda: f"a put waits for room in a Queue while holding {held_locks(host, thread, own=1)}",
        )


def describe_threads(host: Kernel) -> str:
    """Describes every thread: what it waits for, who holds that lock, and its stack frames in the code under test."""
    return described(thread_states(host))


def thread_states(host: Kernel) -> list[ThreadState]:
    """Returns the states of the live threads in the order of their start, followed by those of the `asyncio` tasks."""
    states = []
    for thread in host.threads.values():
        stack = [StackLine.of(host, frame) for frame in server_frames(host, thread)]
        held = held_locks(host, thread)
        states.append(ThreadState(thread_name(thread), state(host, thread) + (held and f"; it holds {held}"), stack))
    for name, frames in waiting_tasks(host):
        states.append(ThreadState(name, "waits", [StackLine.of(host, frame) for frame in frames]))
    return states


def describe_objects(host: Kernel) -> str:
    """Describes each object that is the `self` of a thread's or a task's method, one line for each.

    Shows only the attributes whose values can be formatted without running any code under test.
    """
    owners: dict[int, Any] = {}
    stacks = [server_frames(host, thread) for thread in host.threads.values()]
    for stack in stacks + [frames for _, frames in waiting_tasks(host)]:
        for frame in stack:
            owner = frame.f_locals.get("self")
            if owner is not None:
                owners.setdefault(id(owner), owner)
    lines = []
    for owner in owners.values():
        formatted = [(name, _format_value(value)) for name, value in _attributes(owner).items()]
        fields = ", ".join(f"{name} {text}" for name, text in formatted if text)
        if fields:
            lines.append(f"  {type(owner).__name__}: {fields}")
    return "\n".join(lines)


def _format_value(value: Any) -> str:
    """Formats a short, plain `value`. Of any other built-in container or string, returns only the size, as in "of 12".

    Returns "" for all other values, since formatting them could run code under test.
    """
    kind = type(value)
    if isinstance(value, enum.Enum):
        return value._name_
    if kind in _PLAIN or (kind in _CONTAINERS and all(type(part) in _PLAIN for part in _parts(value))):
        text = repr(value)
        if len(text) <= _MOST_SHOWN:
            return text
    return f"of {len(value)}" if kind in _CONTAINERS or kind in (str, bytes) else ""


def _parts(value: Any) -> Iterator[Any]:
    yield from value
    if type(value) is dict:
        yield from value.values()


def where(host: Kernel, thread: GreenThread | None) -> str:
    """Returns the innermost line of the code under test on `thread`'s stack as file:line, or "" if there is none."""
    if thread is None:
        return ""
    stack = server_frames(host, thread)
    return site_of(host, stack[-1]) if stack else ""


def functions(host: Kernel, thread: GreenThread) -> list[str]:
    """Returns the names of the functions under test on `thread`'s stack, outermost first."""
    return [frame.f_code.co_name for frame in server_frames(host, thread)]


def lock_name(host: Kernel, lock: Any) -> str:
    """Returns the name by which the code under test knows `lock`, such as `mu` or `Raft.mu`.

    It searches the locals, the globals and the attributes of `self` on all threads' stacks. If none of them is `lock`,
    it returns the lock's class and number.
    """
    named = (name for name, value in _named_values(host) if _lock_of(value) is lock)
    return next(named, f"{type(lock).__name__} {lock.number}")


def held_locks(host: Kernel, thread: GreenThread, *, own: int = 0) -> str:
    """Describes the locks that `thread` holds: lists their names, and counts the locks whose name cannot be found.

    Args:
        own: how many of the locks belong to the lab itself. These are left out.
    """
    if not thread.locks_held:
        return ""
    found: dict[int, str] = {}
    for name, value in _named_values(host):
        lock = _lock_of(value)
        if lock is not None and lock.owner is thread:
            found.setdefault(lock.number, name)
    more = thread.locks_held - len(found) - own
    nameless = [f"{more} {'lock' if more == 1 else 'locks'} without a name"] if more > 0 else []
    return " and ".join([*found.values(), *nameless])


def _named_values(host: Kernel) -> Iterator[tuple[str, Any]]:
    """Yields (name, value) for the attributes of `self`, the locals and the globals of each frame under test."""
    for thread in host.threads.values():
        for frame in server_frames(host, thread):
            variables = frame.f_locals
            owner = variables.get("self")
            for name, value in _attributes(owner).items():
                yield f"{type(owner).__name__}.{name}", value
            yield from (*variables.items(), *frame.f_globals.items())


def _lock_of(value: Any) -> Any:
    """Returns `value` if it is a lock, its underlying lock if it is a Condition, and None otherwise."""
    if type(value).__name__ == "Condition":
        value = _attributes(value).get("_lock")
    return value if hasattr(type(value), "is_signal") and hasattr(type(value), "owner") else None


def _attributes(owner: object) -> dict[str, Any]:
    """Returns the instance attributes of `owner`, without running any code of its class."""
    try:
        attributes = object.__getattribute__(owner, "__dict__")
    except AttributeError:
        return {}
    return attributes if type(attributes) is dict else {}


def state(host: Kernel, thread: GreenThread) -> str:
    """Describes what `thread` is doing or waiting for, with a phrase such as "sleeps"."""
    waits_for = thread.waits_for
    if waits_for is None:
        return "is running" if thread is host.current else "is ready to run"
    if isinstance(waits_for, str):
        return waits_for
    owner = waits_for.owner
    return f"waits for {lock_name(host, waits_for)}" + (f", held by {_shown(owner)}" if owner is not None else "")


def top_frame(thread: GreenThread) -> FrameType | None:
    """Returns the innermost frame of `thread`, or None if the thread has ended."""
    green = thread.greenlet
    if green is None or green.dead:
        return None
    if green is getcurrent():
        return sys._getframe()  # a greenlet that runs has no gr_frame
    frame: FrameType | None = green.gr_frame
    return frame


def server_frames(host: Kernel, thread: GreenThread) -> list[FrameType]:
    """Returns the frames of the code under test on `thread`'s stack, outermost first."""
    found = []
    frame = top_frame(thread)
    while frame is not None:
        if host.is_server_file(frame.f_code.co_filename):
            found.append(frame)
        frame = frame.f_back
    return found[::-1]


def thread_name(thread: GreenThread | None) -> str:
    if thread is None:
        return "nobody"
    return thread.python_thread.name if thread.python_thread is not None else thread.name


def _shown(thread: GreenThread | None) -> str:
    return shown_name(thread_name(thread))
