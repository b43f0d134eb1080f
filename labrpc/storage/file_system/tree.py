"""An in-memory tree of files and directories. The host and the coordinator each apply changes to their own copy."""

from __future__ import annotations

import stat
from collections.abc import Iterator

import msgspec

from labrpc.wire.frames import DiskChange

DIRECTORY = stat.S_IFDIR | 0o755
REGULAR = stat.S_IFREG | 0o644

_Row = tuple[int, int, int, bytearray, dict[str, int]]
"""The encoded form of an inode: its number, mode, modification time, data and directory entries."""

_decode = msgspec.msgpack.Decoder(tuple[int, int, list[_Row]]).decode


class Inode:
    __slots__ = ("data", "entries", "is_directory", "links", "mode", "mtime_ns", "name", "number", "parent")

    def __init__(self, number: int, mode: int, mtime_ns: int = 0) -> None:
        self.number, self.mode, self.mtime_ns = number, mode, mtime_ns
        self.is_directory = stat.S_ISDIR(mode)
        self.data = bytearray()
        self.entries: dict[str, Inode] = {}
        self.links = 0
        """How many directory entries refer to this inode."""
        self.parent, self.name = self, ""
        """The directory and the name of the inode's most recent link. The root is its own parent."""

    @property
    def path(self) -> str:
        path, inode = "", self
        while inode.parent is not inode:
            path, inode = f"/{inode.name}{path}", inode.parent
        return path or "/"

    def write(self, offset: int, data: bytes) -> None:
        if offset > len(self.data):
            self.resize(offset)
        self.data[offset : offset + len(data)] = data

    def resize(self, size: int) -> None:
        self.data[size:] = bytes(max(0, size - len(self.data)))


class Tree:
    """A file system. A new one has the directories / and /tmp.

    Args:
        capacity: how many bytes its files may have together. `Folder` checks that.
    """

    def __init__(self, capacity: int) -> None:
        self.capacity = capacity
        self.root = Inode(1, DIRECTORY)
        self.root.links = 1
        self.inodes = {1: self.root}
        """The inodes that have a name, by number."""
        self.last_number = 1
        """The highest inode number so far. Numbers are not reused, because a power loss may restore a removed file."""
        self._enter(self.root, "tmp", self._new(DIRECTORY))

    def apply(self, change: DiskChange, inode: Inode | None = None) -> None:
        """Applies `change` to the tree.

        A host also passes the `inode` to change, because a file that is open but unlinked is no longer in `inodes`.
        """
        if change.action == "create":
            inode = self._new(change.number, change.time_ns)
        inode = inode or self.inodes[change.inode]
        if change.action == "write":
            inode.write(change.number, change.data)
        elif change.action == "resize":
            inode.resize(change.number)
        elif change.action == "stamp":
            inode.mode = change.number
        if change.action in ("write", "resize", "stamp"):
            inode.mtime_ns = change.time_ns
        for directory, name, is_entered in change.entries:
            self.inodes[directory].mtime_ns = change.time_ns
            self._enter(self.inodes[directory], name, inode if is_entered else None)

    def put(self, path: str, data: bytes) -> None:
        """Adds a file, and the directories above it."""
        *above, name = filter(None, path.split("/"))
        directory = self.root
        for part in above:
            if part not in directory.entries:
                self._enter(directory, part, self._new(DIRECTORY))
            directory = directory.entries[part]
        self._enter(directory, name, self._new(REGULAR))
        directory.entries[name].write(0, data)

    def walk(self) -> Iterator[tuple[str, Inode]]:
        """Yields (path, inode) for everything reachable from the root, depth first and sorted by name."""
        unvisited = [("", self.root)]
        while unvisited:
            path, inode = unvisited.pop()
            yield path or "/", inode
            unvisited += ((f"{path}/{name}", inode.entries[name]) for name in sorted(inode.entries, reverse=True))

    def encode(self) -> bytes:
        """Encodes all inodes that can be reached from the root."""
        inodes = {inode.number: inode for _, inode in self.walk()}
        rows = [
            (number, node.mode, node.mtime_ns, node.data, {name: child.number for name, child in node.entries.items()})
            for number, node in inodes.items()
        ]
        return msgspec.msgpack.encode((self.capacity, self.last_number, rows))

    @classmethod
    def decode(cls, encoded: bytes) -> Tree:
        capacity, last_number, rows = _decode(encoded)
        tree = cls(capacity)
        tree.inodes = {number: Inode(number, mode, mtime_ns) for number, mode, mtime_ns, _, _ in rows}
        tree.root, tree.last_number = tree.inodes[1], last_number
        tree.root.links = 1
        for number, _, _, data, entries in rows:
            tree.inodes[number].data = data
            for name, child in entries.items():
                tree._enter(tree.inodes[number], name, tree.inodes[child])
        return tree

    def _new(self, mode: int, mtime_ns: int = 0) -> Inode:
        self.last_number += 1
        self.inodes[self.last_number] = inode = Inode(self.last_number, mode, mtime_ns)
        return inode

    def _enter(self, directory: Inode, name: str, inode: Inode | None) -> None:
        """Links `name` in `directory` to `inode`, or removes the name if `inode` is None."""
        old = directory.entries.pop(name, None)
        if inode is not None:
            directory.entries[name] = inode
            inode.links += 1
            inode.parent, inode.name = directory, name
        if old is not None:
            old.links -= 1
            if not old.links:
                del self.inodes[old.number]
