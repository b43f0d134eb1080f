"""Extends the lab's `Store` with watchers, backups and snapshots. Snapshots are encoded in pieces, to avoid pauses."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator
from typing import Any, Protocol

import msgspec

from kvraft.rpc import Err, PutArgs, PutReply
from kvraft.service import kvraft_pb2 as pb
from kvraft.service.consensus.watched_files import DiskCalls
from kvraft.service.node.budget import Account, bytes_of
from kvraft.service.node.operations import LoggedOperation
from kvraft.service.node.table import KEYS_A_SLICE, NOTHING, Entry, RangeView, Table, View, is_full
from kvraft.store import Store
from labrpc import decode, encode
from labrpc.errors import HarnessError
from labrpc.wire.socket_messages import Splitter, frame

RESTORING = "a backup is being restored; if that was interrupted, run kvraft restore again"

_PROGRESS = ""
"""The key under which a snapshot stores the progress of an unfinished restore. No client can use this key."""

Change = tuple[str, str, int, int]
"""A key, its new value and version, and the index of the log entry."""

_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(dict[str, tuple[str, int]]).decode


def piece_of(entries: dict[str, Entry]) -> bytes:
    """Encodes `entries` as one piece of a snapshot. A snapshot is a sequence of any number of pieces."""
    return frame(_encode(entries))


def parts_of(keys: Iterable[tuple[str, str, int]]) -> Iterator[Any]:
    """Groups (key, value, version) tuples into the `Part`s of a backup. Yields at least one, and marks the last."""
    part, length = pb.Part(), 0
    for key, value, version in keys:
        size = bytes_of(key) + bytes_of(value)
        if is_full(len(part.keys), length + size):
            yield part
            part, length = pb.Part(), 0
        part.keys.append(key)
        part.values.append(value)
        part.versions.append(version)
        length += size
    part.is_last = True
    yield part


def _entries_of(part: Any) -> Iterable[tuple[str, Entry]]:
    return zip(part.keys, zip(part.values, part.versions, strict=True), strict=True)


async def _add(table: Table, entries: Iterable[tuple[str, Entry]]) -> None:
    """Adds `entries` to `table`, and lets other tasks run after every quarter of a slice.

    A whole slice would take too long, since adding a key is several times slower than reading one.
    """
    for count, (key, entry) in enumerate(entries):
        if not count % max(KEYS_A_SLICE // 4, 1):
            await asyncio.sleep(0)
        table[key] = entry


class Watcher(Protocol):
    """An observer of changes in the store. Its methods must not call `watch` or `unwatch`."""

    def changed(self, change: Change) -> None:
        """Called when a put has changed a key."""

    def replaced(self) -> None:
        """Called when a snapshot or a backup has replaced the whole state. Earlier views may have been closed."""


class ServiceStore(Store):
    """The lab's store, which also notifies watchers of changes.

    Attributes:
        index: the index of the log entry that is being applied, or was applied last.
        loaded: how many keys have been read from snapshots, including the snapshot that is being loaded.
        turn: a lock that all readers of views share, so that only one slice is read per turn of the event loop.
    """

    _entries: Table  # type: ignore[assignment]

    def __init__(self) -> None:
        self._entries = Table()
        self.index = self.loaded = 0
        self.turn = asyncio.Lock()
        # While a backup is restored: the attempt, and the number of its next part.
        self._progress: Entry | None = None
        # The value of `_progress` for which `stage_part` has already added the keys.
        self._staged: Entry | None = None
        # The restore attempt that finished last. It only decides the reply to a part that is sent again.
        self._restored = ""
        # Watchers, by the key or by the prefix that they watch.
        self._watchers: dict[str, dict[Watcher, None]] = {}
        self._prefixes: dict[str, dict[Watcher, None]] = {}

    def __len__(self) -> int:
        return len(self._entries)

    def put(self, args: PutArgs | LoggedOperation) -> PutReply:
        reply = super().put(args)  # type: ignore[arg-type]  # the same fields; a copy would cost as much as the put
        if (self._watchers or self._prefixes) and reply.err is Err.OK:
            self._notify(args.key)
        return reply

    def entry(self, key: str) -> Entry:
        """Returns the value and version of `key`, or ("", 0) if there is no such key."""
        return self._entries.get(key, NOTHING)  # type: ignore[no-any-return]

    def look(self, keys: Iterable[str]) -> tuple[list[str], list[int]]:
        """Returns the values and the versions of `keys`, with "" and 0 for a missing key."""
        found = self._entries.get_all(keys)
        return [value for value, _ in found], [version for _, version in found]

    # -------------------------------------------------------------- watchers

    def view(self, account: Account, key: str | None = None, *, is_prefix: bool = False) -> View:
        """Returns a view of all keys, or a `RangeView` if `key` is given. During a restore, the view is empty."""
        table = Table() if self.is_restoring else self._entries
        return View(table, account) if key is None else RangeView(table, account, key, is_prefix=is_prefix)

    def watch(self, key: str, is_prefix: bool, watcher: Watcher) -> None:
        """Notifies `watcher` of each change of `key`. With `is_prefix`, it watches all keys that begin with `key`."""
        (self._prefixes if is_prefix else self._watchers).setdefault(key, {})[watcher] = None

    def unwatch(self, key: str, is_prefix: bool, watcher: Watcher) -> None:
        registry = self._prefixes if is_prefix else self._watchers
        del registry[key][watcher]
        if not registry[key]:
            del registry[key]

    def _notify(self, key: str) -> None:
        change = key, *self._entries[key], self.index
        for watcher in self._watchers.get(key, ()):
            watcher.changed(change)
        for prefix, watchers in self._prefixes.items():
            if key.startswith(prefix):
                for watcher in watchers:
                    watcher.changed(change)

    def _replace(self, entries: Table, progress: Entry | None) -> None:
        if entries is not self._entries:
            self._entries.discard()
        self._entries, self._progress = entries, progress
        for watchers in (*self._watchers.values(), *self._prefixes.values()):
            for watcher in watchers:
                watcher.replaced()

    # -------------------------------------------------------------- a backup, in parts

    @property
    def is_restoring(self) -> bool:
        """Whether a backup is partly restored. Until the restore is complete, clients may neither read nor write."""
        return self._progress is not None

    def why_not_restore(self, request: Any) -> str:
        """Returns why a `RestoreRequest` is refused.

        Returns "" if the request carries the next part of the backup, or repeats a part that was accepted.
        """
        return "" if request.attempt == self._restored else self._restore_refusal(request)

    async def stage_part(self, request: Any) -> None:
        """Adds the keys of a committed `RestoreRequest` in slices, so that `restore_part` has little left to do.

        Clients do not see these keys yet. A snapshot taken meanwhile may hold some of them. That is harmless: this
        request's log entry comes after the snapshot, and adds all of its keys again.
        """
        if self._progress == (request.attempt, request.number):
            await _add(self._entries, _entries_of(request.part))
            self._staged = self._progress

    def restore_part(self, request: Any) -> str:
        """Applies a `RestoreRequest`. Returns why it was refused, or "" if it was accepted."""
        if self._restore_refusal(request):
            return self.why_not_restore(request)
        if (self._progress or NOTHING)[0] != request.attempt:
            self._replace(Table(), (request.attempt, 0))  # discards the keys of an interrupted attempt
        if self._progress == (request.attempt, request.number):
            part = request.part
            for key, entry in () if self._staged is self._progress else _entries_of(part):
                self._entries[key] = entry
            self._progress = request.attempt, request.number + 1
            if part.is_last:
                self._restored = request.attempt
                self._replace(self._entries, None)
        return ""

    def _restore_refusal(self, request: Any) -> str:
        if self._entries and not self.is_restoring:
            if request.number:
                return "this restore or another has already finished; to see which, compare a new backup with the file"
            return f"the store is not empty (keys: {len(self)}), and versions never go back; restore into a new cluster"
        attempt, number = self._progress or NOTHING
        return "another restore has begun" if request.number > (number if attempt == request.attempt else 0) else ""

    # -------------------------------------------------------------- snapshots, in pieces

    def frozen(self) -> dict[str, Entry]:
        """Returns a copy of all entries, made in one step. A running node uses `view` instead."""
        return dict(self._entries)

    def snapshot(self) -> bytes:
        return encode(self.frozen())

    def restore(self, data: bytes) -> None:
        entries = Table()
        for key, entry in decode(data).items():
            entries[key] = entry
        self._replace(entries, None)

    def begin_snapshot(self) -> tuple[bytes, View]:
        """Begins a snapshot of the current state.

        Returns the snapshot's first bytes, and a view from which to encode the rest.
        """
        return b"" if self._progress is None else piece_of({_PROGRESS: self._progress}), View(self._entries)

    async def load(self, pieces: Iterable[bytes], index: int, calls: DiskCalls | None = None) -> None:
        """Replaces the state with a snapshot that was taken at `index`, and lets other tasks run meanwhile.

        `pieces` may be split at any byte. They are read on a thread, and each read is tracked in `calls`.

        Raises:
            HarnessError: the snapshot is cut short.
        """
        entries, progress = Table(), None
        splitter = Splitter(most=1 << 32)  # a damaged length is left to the file's checksum
        rest = (calls or DiskCalls()).reading(pieces)
        async for piece in rest:
            for part in splitter.feed(piece):
                try:
                    found = _decode(part)
                except msgspec.DecodeError, UnicodeDecodeError:
                    async for _ in rest:  # at the end of a damaged file, its checksum raises the better error
                        pass
                    raise
                progress = found.pop(_PROGRESS, progress)
                await _add(entries, found.items())
                self.loaded += len(found)
        if splitter.left:
            raise HarnessError(f"a snapshot of the store ends inside a piece, with {splitter.left} bytes of it")
        self.index = index
        self._replace(entries, progress)
