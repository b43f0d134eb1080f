"""Part 5A: the state that a group replicates. A shard's contents are immutable, so nothing needs to be copied."""

from __future__ import annotations

import enum
from dataclasses import dataclass

from kvraft import Err, GetReply, PutReply
from labrpc import SHARDS, decode, encode, message, shard_of
from shardkv.rpc import ClerkGet, ClerkPut, DeleteArgs, FreezeArgs, FreezeReply, InstallArgs, ShardReply

__all__ = ["Shards"]


@message
@dataclass(frozen=True)
class ShardRow:
    """One key."""

    key: str
    value: str
    version: int


@message
@dataclass(frozen=True)
class PutReceipt:
    """A clerk's last put to a shard, and its answer."""

    clerk: int
    sequence: int
    err: Err


@message
@dataclass(frozen=True)
class ShardContents:
    """All that moves with a shard."""

    rows: tuple[ShardRow, ...] = ()
    receipts: tuple[PutReceipt, ...] = ()

    def get(self, key: str) -> GetReply:
        """Looks a key up."""
        for row in self.rows:
            if row.key == key:
                return GetReply(row.value, row.version, Err.OK)
        return GetReply("", 0, Err.NO_KEY)

    def after(self, put: ClerkPut) -> tuple[ShardContents, Err]:
        """The contents after a put, and its answer. Only the first copy of a put can change anything."""
        for receipt in self.receipts:
            if receipt.clerk == put.clerk and receipt.sequence >= put.sequence:
                # An earlier put's answer is forgotten, and nobody waits for it. WRONG_LEADER claims nothing.
                return self, receipt.err if receipt.sequence == put.sequence else Err.WRONG_LEADER
        rows, version = self.rows, self.get(put.key).version
        if put.version == version:
            rows = (*(row for row in rows if row.key != put.key), ShardRow(put.key, put.value, version + 1))
            err = Err.OK
        else:
            err = Err.VERSION if version else Err.NO_KEY
        others = (receipt for receipt in self.receipts if receipt.clerk != put.clerk)
        return ShardContents(rows, (*others, PutReceipt(put.clerk, put.sequence, err))), err


@message
class ShardPhase(enum.Enum):
    """Whether a group serves a shard, has it frozen or lacks it."""

    SERVED = "SERVED"
    FROZEN = "FROZEN"
    ABSENT = "ABSENT"


@message
@dataclass
class ShardSlot:
    """What a group knows of one shard. `number` is the highest that it has answered with OK."""

    phase: ShardPhase
    number: int
    contents: ShardContents

    def get(self, key: str) -> GetReply:
        """Reads a key, if the shard is served."""
        if self.phase is not ShardPhase.SERVED:
            return GetReply("", 0, Err.WRONG_GROUP)
        return self.contents.get(key)

    def put(self, put: ClerkPut) -> PutReply:
        """Does a put, if the shard is served."""
        if self.phase is not ShardPhase.SERVED:
            return PutReply(Err.WRONG_GROUP)
        self.contents, err = self.contents.after(put)
        return PutReply(err)

    def freeze(self, number: int) -> FreezeReply:
        """Stops serving, and returns the contents."""
        if number < self.number:
            return FreezeReply(None, Err.OLD)
        if self.phase is ShardPhase.ABSENT:
            return FreezeReply(None, Err.WRONG_GROUP)
        self.phase, self.number = ShardPhase.FROZEN, number
        return FreezeReply(self.contents, Err.OK)

    def install(self, number: int, contents: ShardContents) -> ShardReply:
        """Serves `contents`, unless this install has come before."""
        if number < self.number:
            return ShardReply(Err.OLD)
        if number > self.number:
            self.phase, self.number, self.contents = ShardPhase.SERVED, number, contents
        return ShardReply(Err.OK)

    def delete(self, number: int) -> ShardReply:
        """Forgets frozen contents, and keeps the number."""
        if number < self.number:
            return ShardReply(Err.OLD)
        if self.phase is ShardPhase.FROZEN:
            self.phase, self.contents = ShardPhase.ABSENT, ShardContents()
        return ShardReply(Err.OK)


class Shards:
    """A group's state machine: a slot for each shard."""

    def __init__(self, group: int) -> None:
        phase, number = (ShardPhase.SERVED, 1) if group == 1 else (ShardPhase.ABSENT, 0)
        self._slots = [ShardSlot(phase, number, ShardContents()) for _ in range(SHARDS)]

    def do_op(self, req: object) -> GetReply | PutReply | FreezeReply | ShardReply:
        """Hands a request to its shard's slot."""
        match req:
            case ClerkGet(key):
                return self._slots[shard_of(key)].get(key)
            case ClerkPut(key):
                return self._slots[shard_of(key)].put(req)
            case FreezeArgs(shard, number):
                return self._slots[shard].freeze(number)
            case InstallArgs(shard, number, contents):
                return self._slots[shard].install(number, contents)
            case DeleteArgs(shard, number):
                return self._slots[shard].delete(number)
        raise TypeError(f"not a request to a group: {req!r}")

    def snapshot(self) -> bytes:
        """The whole state."""
        return encode(self._slots)

    def restore(self, data: bytes) -> None:
        """Takes the state of a snapshot."""
        self._slots = decode(data)
