"""The lab's `Store` with watchers, backups, and snapshots that are encoded in pieces so that the node goes on."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import msgspec

from kvraft.rpc import Err, PutArgs, PutReply
from kvraft.service import kvraft_pb2 as pb
from kvraft.store import Store
from labrpc.errors import HarnessError
from labrpc.wire.socket_messages import Splitter, frame

__all__ = ["KEYS_A_PIECE", "PIECE_CHARACTERS", "RESTORING", "ServiceStore", "parts_of"]

KEYS_A_PIECE = 2000
PIECE_CHARACTERS = 1 << 20
"""A piece ends at so many keys, or with the value that makes it so long. Encoding it takes about a millisecond, during
which nothing else runs."""

RESTORING = "a backup is being restored; if that was interrupted, run kvraft restore again"

_PROGRESS = ""
"""While a backup is restored, this key, which no client can use, holds (the attempt, the number of its next part). So
snapshots hold that too."""

_NOTHING = ("", 0)

Watcher = Callable[[str, str, int, int], None]
"""Called with (key, value, version, index)."""

_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(dict[str, tuple[str, int]]).decode


def parts_of(keys: Iterable[tuple[str, str, int]]) -> Iterator[Any]:
    """Yields (key, value, version)s as `Part`s of a backup. There is always a last one."""
    part, length = pb.Part(), 0
    for key, value, version in keys:
        size = len(key) + len(value)
        if len(part.keys) == KEYS_A_PIECE or (length and length + size > PIECE_CHARACTERS // 4):
            yield part
            part, length = pb.Part(), 0
        part.keys.append(key)
        part.values.append(value)
        part.versions.append(version)
        length += size
    part.is_last = True
    yield part


class ServiceStore(Store):
    """The lab's store, which also tells watchers of changes.

    Attributes:
        index: of the log entry that is being applied, or was last.
    """

    def __init__(self) -> None:
        super().__init__()
        self.index = 0
        # The attempt at a restore that has ended last. It only decides what a repeated part is told.
        self._restored = ""
        # Watchers, by the key or by the prefix that they watch.
        self._watchers: dict[str, set[Watcher]] = {}
        self._prefixes: dict[str, set[Watcher]] = {}

    def __len__(self) -> int:
        return len(self._entries)

    def put(self, args: PutArgs) -> PutReply:
        reply = super().put(args)
        if reply.err is Err.OK and (self._watchers or self._prefixes):
            self._tell(args.key)
        return reply

    def look(self, keys: Iterable[str]) -> tuple[list[str], list[int]]:
        """The values and the versions of `keys`; "" and 0 where there is no such key."""
        entries = self._entries
        found = [entries.get(key, _NOTHING) for key in keys]
        return [value for value, _ in found], [version for _, version in found]

    # -------------------------------------------------------------- watchers

    def watch(self, key: str, is_prefix: bool, watcher: Watcher) -> list[tuple[str, str, int]]:
        """Calls `watcher` at each change from now on, and returns the present (key, value, version) of all it watches.

        It watches `key`, or (`is_prefix`) all keys that begin with it.
        """
        (self._prefixes if is_prefix else self._watchers).setdefault(key, set()).add(watcher)
        return self._matching(key, is_prefix)

    def unwatch(self, key: str, is_prefix: bool, watcher: Watcher) -> None:
        """Ends what `watch` began with the same arguments."""
        registry = self._prefixes if is_prefix else self._watchers
        registry[key].discard(watcher)
        if not registry[key]:
            del registry[key]

    def _matching(self, key: str, is_prefix: bool) -> list[tuple[str, str, int]]:
        if self.is_restoring:
            return []
        if is_prefix:
            return [(name, *entry) for name, entry in self._entries.items() if name.startswith(key)]
        return [(key, *self._entries[key])] if key in self._entries else []

    def _tell(self, key: str) -> None:
        value, version = self._entries[key]
        for watcher in tuple(self._watchers.get(key, ())):
            watcher(key, value, version, self.index)
        for prefix, watchers in tuple(self._prefixes.items()):
            if key.startswith(prefix):
                for watcher in tuple(watchers):
                    watcher(key, value, version, self.index)

    # -------------------------------------------------------------- a backup, in parts

    @property
    def is_restoring(self) -> bool:
        """Whether the store holds the beginning of a backup, which nobody may see or change."""
        return _PROGRESS in self._entries

    def why_not_restore(self, request: Any) -> str:
        """Why this `RestoreRequest` is refused; "" if it is the next part, or one that has been taken before."""
        return "" if request.attempt == self._restored else self._obstacle(request)

    def restore_part(self, request: Any) -> str:
        """Applies a `RestoreRequest`. Returns what `why_not_restore` says of it."""
        if self._obstacle(request):
            return self.why_not_restore(request)
        if self._entries.get(_PROGRESS, _NOTHING)[0] != request.attempt:
            self._entries = {_PROGRESS: (request.attempt, 0)}  # without what an interrupted attempt has left
        if self._entries[_PROGRESS][1] == request.number:
            part = request.part
            self._entries.update(zip(part.keys, zip(part.values, part.versions, strict=True), strict=True))
            self._entries[_PROGRESS] = request.attempt, request.number + 1
            if part.is_last:
                self._restored = self._entries.pop(_PROGRESS)[0]
                self._tell_all()
        return ""

    def _obstacle(self, request: Any) -> str:
        if self._entries and not self.is_restoring:
            if request.number:
                return "a restore has ended, this one or another; compare a new backup with the file to see which"
            return f"the store is not empty (keys: {len(self)}), and versions never go back; restore into a new cluster"
        attempt, number = self._entries.get(_PROGRESS, _NOTHING)
        return "another restore has begun" if request.number > (number if attempt == request.attempt else 0) else ""

    # -------------------------------------------------------------- snapshots, in pieces

    def frozen(self) -> dict[str, tuple[str, int]]:
        """A copy of the present state."""
        return dict(self._entries)

    @staticmethod
    def pieces(frozen: dict[str, tuple[str, int]]) -> Iterator[bytes]:
        """Yields the snapshot of a state that `frozen` has returned. Any thread may call it."""
        part: dict[str, tuple[str, int]] = {}
        length = 0
        for key, entry in frozen.items():
            part[key] = entry
            length += len(key) + len(entry[0])
            if len(part) == KEYS_A_PIECE or length >= PIECE_CHARACTERS:
                yield frame(_encode(part))
                part, length = {}, 0
        if part:
            yield frame(_encode(part))

    async def load(self, pieces: Iterable[bytes], index: int) -> None:
        """Replaces the state by that of a snapshot, taken at `index`. Other tasks run in between.

        `pieces` may be cut anywhere, not only where `pieces()` cuts.

        Raises:
            HarnessError: the snapshot is cut short.
        """
        entries: dict[str, tuple[str, int]] = {}
        splitter = Splitter(most=1 << 32)  # a damaged length is left to the file's checksum
        rest = iter(pieces)
        for piece in rest:
            for part in splitter.feed(piece):
                try:
                    entries.update(_decode(part))
                except (msgspec.DecodeError, UnicodeDecodeError):
                    for _ in rest:  # at the end of a damaged file, its checksum raises the better error
                        pass
                    raise
                await asyncio.sleep(0)
        if splitter.left:
            raise HarnessError(f"a snapshot of the store ends inside a piece, with {splitter.left} bytes of it")
        self._entries, self.index = entries, index
        self._tell_all()

    def _tell_all(self) -> None:
        for registry, is_prefix in ((self._watchers, False), (self._prefixes, True)):
            for key, watchers in tuple(registry.items()):
                for watcher in tuple(watchers):
                    for found in self._matching(key, is_prefix):
                        watcher(*found, self.index)
