"""The disks of all hosts, for runs in which files survive crashes."""

from __future__ import annotations

import posixpath
from collections.abc import Mapping

from labrpc.base.random_streams import Streams
from labrpc.errors import UsageError
from labrpc.storage.file_system.server_disk import POWER_LOSS, SYNC_TOPIC, WRITE_TOPIC, ServerDisk, in_words
from labrpc.storage.file_system.tree import Tree
from labrpc.wire.frames import DiskChange
from labrpc.wire.journal import Annotated, Faulted

DISK_SIZE = 64 << 20


class Disks:
    """Keeps a `ServerDisk` for each host, and creates the journal events for their changes and losses.

    Args:
        power_loss: whether a crash may lose changes that are not synced.
        disk_size: how many bytes the files of one host may have together.
        files: the files that each host finds at its first start, as contents by path.

    Raises:
        UsageError: `files` has an invalid path or content, or does not fit into `disk_size`.
    """

    def __init__(
        self, *, power_loss: bool = False, disk_size: int = DISK_SIZE, files: Mapping[str, bytes | str] | None = None
    ) -> None:
        self._power_loss = power_loss
        self._disks: dict[str, ServerDisk] = {}
        self._first = _first_tree(disk_size, files or {}).encode()

    def of(self, host: str) -> ServerDisk:
        if host not in self._disks:
            self._disks[host] = ServerDisk(Tree.decode(self._first), may_lose_power=self._power_loss)
        return self._disks[host]

    def apply(self, now: int, host: str, change: DiskChange) -> Annotated:
        """Applies `change` to the disk of `host`, and returns a journal event that describes the change.

        The event is an annotation, so the journal's hash leaves it out: a file's path or the text of a log file may
        differ between machines.
        """
        self._disks[host].apply(change)
        return Annotated(
            now, host, SYNC_TOPIC if change.action in ("sync", "synced") else WRITE_TOPIC, in_words(change)
        )

    def crash(self, now: int, host: str, incarnation: int, streams: Streams) -> list[Faulted] | None:
        """Crashes the disk of `host`. Returns a journal event for each loss, or None if the power stayed on."""
        losses = self._disks[host].crash(streams.sub(host), incarnation)
        return None if losses is None else [Faulted(now, POWER_LOSS, f"{host} {loss}") for loss in losses]


def _first_tree(disk_size: int, files: Mapping[str, bytes | str]) -> Tree:
    if not isinstance(disk_size, int) or disk_size < 0:
        raise UsageError(f"disk_size {disk_size!r} must be a whole number of bytes, 0 or more")
    tree, size = Tree(disk_size), 0
    by_path = {posixpath.normpath("/" + str(path).lstrip("/")): contents for path, contents in files.items()}
    for path, contents in by_path.items():
        if not isinstance(contents, bytes | str):
            raise UsageError(f"files[{path!r}] must be bytes or text, not {type(contents).__name__}")
        if path in ("/", "/tmp") or any(other.startswith(f"{path}/") for other in by_path):
            raise UsageError(f"files has contents for {path}, which is a directory")
        data = contents.encode() if isinstance(contents, str) else contents
        tree.put(path, data)
        size += len(data)
    if size > disk_size:
        raise UsageError(f"files have {size} bytes, which exceeds disk_size {disk_size}")
    return tree
