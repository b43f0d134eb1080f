"""The interface of an analysis that follows a virtual host's accesses, and the order among its threads.

An observer takes no virtual time and draws no random number, so a run is the same with and without it.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Protocol

from labrpc.virtual.green_thread import GreenThread
from labrpc.wire.races import Race

__all__ = ["Observer"]


class Observer(Protocol):
    """`CodeBundle.observer` makes one for a host. It serves all incarnations that use the host's modules."""

    def builtins(self) -> dict[str, Callable[..., Any]]:
        """The functions that `labrpc.hosts.code.observed_accesses` makes the code under test call."""

    def list_accesses(self, trail: list[Any] | None) -> None:
        """From now on, appends (the object's `id`, key, whether it writes) of each access to `trail`.

        The key is the name of an attribute or a variable, `(key,)` for an item, or None for a container as a whole.
        """

    def spawned(self, thread: GreenThread) -> None:
        """The running thread, or else the host itself, has started `thread`."""

    def release(self, channel: object) -> None:
        """What the running thread has done so far happens before each later `acquire` of `channel`."""

    def acquire(self, channel: object) -> None:
        """See `release`."""

    def locked(self, lock: object) -> None:
        """The running thread has taken `lock`."""

    def unlocked(self, lock: object, owner: GreenThread) -> None:
        """The running thread frees `lock`, which `owner` has taken."""

    def call_begins(self, answered: int) -> None:
        """The running thread begins a call that the test has made after `answered` earlier calls had returned."""

    def call_returns(self) -> None:
        """The running thread has finished a call from the test."""

    def sends(self, value: object) -> None:
        """The lab is about to encode `value`, a result of the code under test."""

    def drop_garbage(self) -> None:
        """Time is about to pass. An object that only the observer refers to would have been finalized by now."""

    def take_races(self) -> list[Race]:
        """Returns the races that were found since the last call."""

    def clear(self) -> None:
        """The incarnation has ended."""
