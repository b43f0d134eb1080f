"""Whatever calls come before a loss of power, what was synced is never lost."""

from __future__ import annotations

import contextlib
import os
import random
from types import SimpleNamespace

import pytest

from labrpc.base.random_streams import Streams
from labrpc.storage.file_system.constants import O_APPEND, O_CREAT, O_RDONLY, O_WRONLY
from labrpc.storage.file_system.folder import Folder
from labrpc.storage.file_system.server_disk import ServerDisk
from labrpc.storage.file_system.tree import Tree

SEEDS = 10 * int(os.environ.get("RAFTLAB_FILE_SEEDS", "40"))


class Machine:
    """A host that makes random calls, and a plain record of what the disk has promised it."""

    ended = False
    loader = SimpleNamespace(import_module=lambda name: SimpleNamespace(time_ns=int))

    def __init__(self, disk: ServerDisk, draws: random.Random) -> None:
        self.emit, self.draws = disk.apply, draws
        self.folder = Folder(self, disk.mount())
        self.synced = {inode.number: bytes(inode.data) for _, inode in self.folder.tree.walk()}
        """The contents of each inode that has had a safe name, at its last sync."""
        self.paths = {inode.number: path for path, inode in self.folder.tree.walk()}
        """The path of each of them that has not moved since."""

    def __getattr__(self, name: str):
        return lambda *args: 0

    def sync(self, path: str) -> None:
        self.folder.fsync(fd := self.folder.open(path or "/", O_RDONLY))
        self.folder.close(fd)

    def act(self) -> None:
        folder, draws = self.folder, self.draws
        found = dict(folder.tree.walk())
        old = draws.choice(list(found))
        new = f"{draws.choice([path for path in found if found[path].is_directory])}/{draws.choice('abc')}"
        with folder.mu, contextlib.suppress(OSError):
            match draws.choice(["append", "mkdir", "rename", "remove"] * 2 + ["rename", "sync", "secure"]):
                case "append":
                    folder.write(folder.open(new, O_WRONLY | O_CREAT | O_APPEND), draws.randbytes(300))
                case "mkdir":
                    folder.mkdir(new)
                case "rename":
                    folder.rename(old, new)
                case "remove":
                    (folder.rmdir if found[old].is_directory else folder.unlink)(old)
                case "sync":
                    self.sync(old)
                case "secure":
                    for depth in range(old.count("/") + 1):
                        self.sync(old.rsplit("/", depth)[0])
                    self.synced[found[old].number], self.paths[found[old].number] = bytes(found[old].data), old
        now = {inode.number: path for path, inode in folder.tree.walk()}
        self.synced = {number: data for number, data in self.synced.items() if number in now}
        self.paths = dict(self.paths.items() & now.items())


@pytest.mark.slow
def test_what_was_synced_is_never_lost():
    checked = losses = 0
    for seed in range(SEEDS):
        draws, disk = random.Random(seed), ServerDisk(Tree(1 << 20), may_lose_power=True)
        for incarnation in range(3):
            machine = Machine(disk, draws)
            for _ in range(draws.randrange(40)):
                machine.act()

            if (lost := disk.crash(Streams(seed.to_bytes(16)), incarnation)) is None:
                break

            left = [(inode.number, (path, inode.data)) for path, inode in Tree.decode(disk.mount()).walk()]
            assert len(dict(left)) == len(left), f"seed {seed}: a rename is half done"
            for number, synced in machine.synced.items():
                assert number in dict(left), f"seed {seed}: inode {number} has no name after {lost}"
                path, data = dict(left)[number]
                assert (path, data[: len(synced)]) == (machine.paths.get(number, path), synced), f"seed {seed}"
            checked, losses = checked + sum(map(bool, machine.synced.values())), losses + len(lost)
    assert min(checked, losses) > SEEDS / 2
