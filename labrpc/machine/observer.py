"""The interface for analyses, such as the race detector, that follow a host's memory accesses and synchronization.

An observer takes no virtual time and draws no random number, so a run is the same with and without it.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Protocol

from labrpc.machine.green_thread import GreenThread
from labrpc.wire.races import Race


class Observer(Protocol):
    """The observer of one host, created by `CodeBundle.observer`. Incarnations that share modules also share it."""

    def builtins(self) -> dict[str, Callable[..., Any]]:
        """Returns the hooks that code instrumented by `labrpc.compiler.observed_accesses` calls."""

    def list_accesses(self, trail: list[Any] | None) -> None:
        """From now on, appends a tuple (the object's `id`, key, is it a write) to `trail` for each access.

        The key is the name of an attribute or a variable, `(key,)` for an item, or None for a container as a whole.
        """

    def spawned(self, thread: GreenThread) -> None:
        """Called when the running thread, or the host itself, has started `thread`."""

    def release(self, channel: object) -> None:
        """Records that the running thread's actions so far happen before each later `acquire` of `channel`."""

    def acquire(self, channel: object) -> None:
        """Records that each earlier `release` of `channel` happens before the running thread's next actions."""

    def locked(self, lock: object) -> None:
        """Called when the running thread has taken `lock`."""

    def unlocked(self, lock: object, owner: GreenThread) -> None:
        """Called when the running thread releases `lock`, which `owner` had taken."""

    def call_begins(self, answered: int) -> None:
        """Called when a thread begins a call from the test.

        When the test made this call, it had received the results of `answered` earlier calls.
        """

    def call_returns(self) -> None:
        """Called when the running thread has finished a call from the test."""

    def sends(self, value: object) -> None:
        """Called before the lab encodes `value`, a result of the code under test."""

    def drop_garbage(self) -> None:
        """Releases the objects that only the observer keeps alive, so that their `__del__` runs before time passes."""

    def take_races(self) -> list[Race]:
        """Returns the races that were found since the last call."""

    def clear(self) -> None:
        """Resets the observer when the incarnation has ended."""
