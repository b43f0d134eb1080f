"""The coordinator's copy of one host's files. It survives crashes, and tracks the changes that are not synced.

A power loss keeps only what POSIX guarantees:

- A file's data and size are durable once the file is synced. Of the later changes, all, none or the first few survive.
  The first lost write may be torn: an append at any byte, an overwrite at a sector boundary. Alternatively, the file
  keeps its size but some sectors miss their later writes.
- A creation, rename or removal is durable once its directory is synced. Until then it may be lost as a whole, and with
  it every change that depends on it: later changes of the same names, the removal of a directory that is no longer
  empty, and a rename into a directory that no longer exists.

Each loss is one decision in a random stream of faults. A decision with the value 0 loses nothing.
"""

from __future__ import annotations

import stat
import zlib
from collections import Counter
from collections.abc import Collection
from typing import NamedTuple

from labrpc.base.random_streams import Stream, Streams
from labrpc.storage.file_system.tree import Inode, Tree
from labrpc.wire.frames import DiskChange

WRITE_TOPIC, SYNC_TOPIC = "file write", "file sync"
"""The tags of the journal annotations that record writes and syncs."""
POWER_LOSS = "power loss"
"""The `kind` of the `Faulted` event that records each loss."""

SECTOR = 512
"""The number of bytes that a disk overwrites atomically."""

_BOUND = 1 << 30
_SEVERITIES = ("none", "all", "some", "some")
"""How much unsynced data a crash loses. With "none" only the process dies, and the data stays unsynced."""
_MOST_SHOWN = 4


class _Write(NamedTuple):
    """An unsynced write or resize. It keeps the file's previous size and the overwritten bytes, so it can be undone."""

    sequence: int
    change: DiskChange
    old_size: int
    old_data: bytes


class _Naming(NamedTuple):
    """An unsynced create, link, rename or remove. Each item of `entries` is (directory, name, old inode, new inode)."""

    sequence: int
    change: DiskChange
    entries: list[tuple[Inode, str, Inode | None, Inode | None]]
    route: list[tuple[Inode, str]]
    """For a rename into another directory: the (parent, name) entries from that directory up to the root."""
    is_synced: bool = False
    """Whether this rename was synced. It is then lost only if the target directory itself loses its name."""

    @property
    def removed(self) -> Inode | None:
        """The inode that this change has removed or replaced, if any."""
        return self.entries[0][2]


class _Decision(NamedTuple):
    number: int
    value: int


class ServerDisk:
    """One host's files, and the unsynced changes that a power loss may undo.

    Args:
        tree: the files at the first start.
        may_lose_power: whether a crash may lose changes that are not synced.
    """

    def __init__(self, tree: Tree, *, may_lose_power: bool) -> None:
        self._tree = tree
        self._may_lose_power = may_lose_power
        self._sequence = 0
        self._writes: dict[Inode, list[_Write]] = {}
        self._namings: list[_Naming] = []
        self._syncs: dict[int, tuple[Inode, int]] = {}
        """The syncs in progress, by number.

        Each has its inode, and the sequence number of the last change it covers.
        """

    def files(self) -> dict[str, bytes]:
        return {path: bytes(inode.data) for path, inode in self._tree.walk() if not inode.is_directory}

    def mount(self) -> bytes:
        """Returns the encoded tree for the host's next start."""
        return self._tree.encode()

    def apply(self, change: DiskChange) -> None:
        tree = self._tree
        if not self._may_lose_power:
            if change.action not in ("sync", "synced"):
                tree.apply(change)
            return
        self._sequence += 1
        if change.action == "sync":
            self._syncs[change.number] = tree.inodes[change.inode], self._sequence
        elif change.action == "synced":
            self._make_durable(*self._syncs.pop(change.number))
        elif change.entries:
            places = [(tree.inodes[directory], name) for directory, name, _ in change.entries]
            before = [directory.entries.get(name) for directory, name in places]
            tree.apply(change)
            entries = [(d, name, old, d.entries.get(name)) for (d, name), old in zip(places, before, strict=True)]
            route, above = [], places[0][0]
            while places[0][0] is not places[-1][0] and above is not tree.root:
                route.append((above.parent, above.name))
                above = above.parent
            self._namings.append(_Naming(self._sequence, change, entries, route))
        else:
            inode = tree.inodes[change.inode]
            if change.action != "stamp":
                end = change.number + len(change.data) if change.action == "write" else None
                write = _Write(self._sequence, change, len(inode.data), bytes(inode.data[change.number : end]))
                self._writes.setdefault(inode, []).append(write)
            tree.apply(change)

    def _make_durable(self, inode: Inode, sequence: int) -> None:
        if not inode.is_directory:
            if later := [write for write in self._writes.pop(inode, ()) if write.sequence > sequence]:
                self._writes[inode] = later
            return
        # Creating a file in /tmp and moving it to /data are both safe once /data is synced.
        needed: set[tuple[Inode, str]] = set()
        directories: set[Inode | None] = {inode}
        new_files = {naming.entries[0][3] for naming in self._namings if _creates_file(naming.change)}
        pending = {naming.entries[0][:2] for naming in self._namings}
        unsafe = []
        for naming in reversed(self._namings):
            places = {(directory, name) for directory, name, _, _ in naming.entries}
            if naming.sequence < sequence and (places & needed or any(place[0] in directories for place in places)):
                # A file that had a durable name must keep one, so its rename also needs the path to the target.
                route = [] if naming.entries[0][3] in new_files else naming.route
                if route and route[0] in pending and not places & needed and naming.entries[1][0] not in directories:
                    unsafe.append(naming._replace(is_synced=True))
                    route = route[1:]
                needed.update(places, route)
                directories.add(naming.removed)  # it had to be emptied first
            else:
                unsafe.append(naming)
        self._namings = unsafe[::-1]

    def crash(self, streams: Streams, incarnation: int) -> list[str] | None:
        """Simulates a crash, which may lose unsynced changes.

        Returns one sentence for each loss, or None if the power stayed on. `streams` must be this host's own streams.
        """
        if not self._may_lose_power:
            return None
        severity = _SEVERITIES[streams.stream("severity").at(incarnation, len(_SEVERITIES))]
        if severity == "none":
            return None
        losses = _Losses(streams, incarnation, is_total=severity == "all")
        self._lose_names(losses)
        for path, inode in self._tree.walk():
            writes = self._writes.pop(inode, None)
            if writes and (decision := losses.draw(path, odds=2)):
                draws = None if losses.is_total else Stream("", decision.value, None)
                losses.record(decision, _lose_data(path, inode, writes, draws))
        self._tree = Tree.decode(self._tree.encode())  # recomputes the link counts
        self._writes, self._namings = {}, []
        return losses.sentences

    def _lose_names(self, losses: _Losses) -> None:
        for naming in reversed(self._namings):
            for directory, name, old, _ in naming.entries:
                _set_entry(directory, name, old)
        causes: dict[tuple[Inode, str], tuple[_Decision, str]] = {}
        counts: Counter[tuple[_Decision, str]] = Counter()
        odds = 1 + sum(not naming.is_synced for naming in self._namings)
        for naming in self._namings:
            what = _NAMINGS[naming.change.action].format(naming.change.path, naming.change.target)
            if stale := self._lost_dependencies(naming, causes):
                cause = causes[stale[0]]  # it builds on a change that is lost
            elif not naming.is_synced and (decision := losses.draw(what, odds=odds)):
                cause = decision, what
            else:
                for directory, name, _, new in naming.entries:
                    _set_entry(directory, name, new)
                continue
            counts[cause] += 1
            causes |= {(directory, name): cause for directory, name, _, _ in naming.entries}
        for (decision, what), count in counts.items():
            losses.record(decision, f"{what} is undone{_and_later(count - 1)}: its directory was not synced")

    @staticmethod
    def _lost_dependencies(naming: _Naming, lost: Collection[tuple[Inode, str]]) -> list[tuple[Inode, str]]:
        """Returns the lost directory entries that `naming` depends on. If there are any, `naming` is lost too."""
        if stale := [(d, name) for d, name, old, _ in naming.entries if d.entries.get(name) is not old]:
            return stale
        if naming.removed is not None and naming.removed.entries:
            return [(naming.removed, name) for name in naming.removed.entries]
        return [place for place in naming.route if place in lost]


def _creates_file(change: DiskChange) -> bool:
    return change.action == "create" and stat.S_ISREG(change.number)


class _Losses:
    """Draws and records the random decisions of one power loss.

    A decision is numbered by a hash of its subject, such as a file's path, and not by its position. So it still applies
    to the same subject after shrinking has removed other changes.
    """

    def __init__(self, streams: Streams, incarnation: int, *, is_total: bool) -> None:
        self.is_total = is_total
        self.sentences: list[str] = []
        self._ledger = streams.ledger
        self._stream = streams.weather(f"power/{incarnation}")
        self._seen: Counter[str] = Counter()

    def draw(self, subject: str, *, odds: int) -> _Decision | None:
        """Decides whether `subject` is lost. Returns the decision if so, and otherwise None.

        If the crash loses only some data, the chance of losing `subject` is 1 in `odds`.
        """
        self._seen[subject] += 1
        number = zlib.crc32(f"{subject} {self._seen[subject]}".encode())
        value = self._stream.at(number, _BOUND, harmless=_BOUND)  # `record` records it, with its sentence
        return _Decision(number, value) if value >= (1 if self.is_total else _BOUND - _BOUND // odds) else None

    def record(self, decision: _Decision, sentence: str) -> None:
        self.sentences.append(sentence)
        if self._ledger is not None:
            self._ledger.record(self._stream.name, *decision, detail=sentence)


def _set_entry(directory: Inode, name: str, inode: Inode | None) -> None:
    if inode is None:
        del directory.entries[name]
    else:
        directory.entries[name] = inode


def _lose_data(path: str, inode: Inode, writes: list[_Write], draws: Stream | None) -> str:
    """Undoes some of `writes` at random, or all of them if `draws` is None. Returns a description of the loss."""
    whole = bytes(inode.data)
    for write in reversed(writes):
        inode.resize(write.old_size)
        if write.old_data:
            inode.write(write.change.number, write.old_data)
    pattern = ("all", "tail", "tail", "sectors")[draws.draw(4)] if draws else "all"
    if draws and pattern == "sectors":
        return _lose_sectors(path, inode, [write.change for write in writes], draws, whole)
    kept = draws.draw(len(writes)) if draws and pattern == "tail" else 0
    for write in writes[:kept]:
        _redo(inode, write.change)
    first, part = writes[kept].change, 0
    if draws and pattern == "tail" and first.data:
        end = first.number + draws.draw(len(first.data))
        part = max(0, (end if end >= len(inode.data) else end - end % SECTOR) - first.number)
    if part:
        inode.write(first.number, first.data[:part])
    what = f"the resizing to {_bytes(first.number)}"
    if first.action == "write":
        what = f"the write of {_bytes(len(first.data))} at {first.number}"
    fate = f"is torn after {_bytes(part)}" if part else "is lost"
    return f"{path} was not synced: {what} {fate}{_and_later(len(writes) - kept - 1)}"


def _lose_sectors(path: str, inode: Inode, changes: list[DiskChange], draws: Stream, whole: bytes) -> str:
    """Replays `changes` on `inode`, as if about half of the affected sectors had stopped taking writes.

    Each such sector misses one randomly chosen write, and all writes after it. The file still gets its latest size.
    Returns a sentence on how the result differs from `whole`, the file's contents before the crash.
    """
    touched: dict[int, list[int]] = {}
    for place, change in enumerate(changes):
        for sector in _sectors(change):
            touched.setdefault(sector, []).append(place)
    stale = [sector for sector in touched if draws.draw(2)] or list(touched)[:1]
    missed = {sector: touched[sector][draws.draw(len(touched[sector]))] for sector in stale}
    for place, change in enumerate(changes):
        offset, end = change.number, change.number + len(change.data)
        if change.action == "resize" or end > len(inode.data):
            inode.resize(end)
        for sector in _sectors(change):
            if place < missed.get(sector, len(changes)):
                begin = max(offset, sector * SECTOR)
                inode.write(begin, change.data[begin - offset : (sector + 1) * SECTOR - offset])
    starts = (sector * SECTOR for sector in sorted(missed))
    shown = [str(at) for at in starts if inode.data[at : at + SECTOR] != whole[at : at + SECTOR]]
    if not shown:
        return f"{path} was not synced, but keeps its contents"
    places = ", ".join(shown[:_MOST_SHOWN])
    if len(shown) > _MOST_SHOWN:
        places += ", …"
    return f"{path} was not synced: it keeps its size, but has old bytes or zeros in the {SECTOR} bytes at {places}"


def _sectors(change: DiskChange) -> range:
    return range(change.number // SECTOR, -(-(change.number + len(change.data)) // SECTOR) if change.data else 0)


def _redo(inode: Inode, change: DiskChange) -> None:
    if change.action == "write":
        inode.write(change.number, change.data)
    else:
        inode.resize(change.number)


def _and_later(count: int) -> str:
    return f", and {count} later {'change is' if count == 1 else 'changes are'} lost" if count else ""


def _bytes(count: int) -> str:
    return "1 byte" if count == 1 else f"{count} bytes"


_NAMINGS = {
    "create": "the creation of {0}",
    "link": "the link {1} to {0}",
    "remove": "the removal of {0}",
    "rename": "the rename of {0} to {1}",
}
_ACTIONS = {
    "create": "creates {path}",
    "link": "links {target} to {path}",
    "remove": "removes {path}",
    "rename": "renames {path} to {target}",
    "resize": "resizes {path} to {size}",
    "stamp": "sets the mode or the time of {path}",
    "sync": "begins to sync {path}",
    "synced": "has synced {path}",
    "write": "writes {length} to {path} at {number}",
}


def in_words(change: DiskChange) -> str:
    """Describes `change`, as in `renames /a to /b`."""
    sizes = {"size": _bytes(change.number), "length": _bytes(len(change.data))}
    return _ACTIONS[change.action].format(path=change.path, target=change.target, number=change.number, **sizes)
