"""The store as a value, and the commands that lead from one store to the next.

A store is never changed. `command.apply(store)` returns the store after the command, and the reply; the old store stays
as it was. So whoever holds a store can read it without a lock, and only one assignment has to be guarded.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Protocol

from kvraft.rpc import Err, GetReply, PutReply
from labrpc import decode, encode, message

__all__ = ["EMPTY", "Command", "Get", "Put", "Store", "StoreMachine"]

type Store = Mapping[str, tuple[str, int]]
"""The value and version of each key that was ever put. `Mapping`, as it offers no way to change it."""

EMPTY: Store = {}


class Command(Protocol):
    """One step of the store."""

    def apply(self, store: Store) -> tuple[Store, GetReply | PutReply]:
        """Returns the store after this command, and the reply to whoever gave it."""


@message
@dataclass(frozen=True)
class Get:
    """Reads a key."""

    key: str

    def apply(self, store: Store) -> tuple[Store, GetReply]:
        """Leaves the store as it is."""
        if self.key not in store:
            return store, GetReply("", 0, Err.NO_KEY)
        value, version = store[self.key]
        return store, GetReply(value, version, Err.OK)


@message
@dataclass(frozen=True)
class Put:
    """Sets a key if it has `version`."""

    key: str
    value: str
    version: int

    def apply(self, store: Store) -> tuple[Store, PutReply]:
        """Copies the store if the put takes effect: one pass over the keys, whose values are shared, not copied."""
        _, version = store.get(self.key, ("", 0))
        if self.version == version:
            return {**store, self.key: (self.value, version + 1)}, PutReply(Err.OK)
        return store, PutReply(Err.VERSION if self.key in store else Err.NO_KEY)


class StoreMachine:
    """The current store, as the state machine that an `RSM` replicates. It has one user, the thread of the RSM."""

    def __init__(self) -> None:
        self.store = EMPTY

    def do_op(self, req: Command) -> GetReply | PutReply:
        """Steps to the next store."""
        self.store, reply = req.apply(self.store)
        return reply

    def snapshot(self) -> bytes:
        """The whole store: each key with its value and version."""
        return encode(self.store)

    def restore(self, data: bytes) -> None:
        """Takes the store of a snapshot in place of the current one."""
        self.store = decode(data)
