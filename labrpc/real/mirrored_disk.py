"""The disk of a server in a process of its own: a `DiskPersister` that reports every save to the supervisor.

    in the server       save --> supervisor: Save(n) --> DiskPersister --> supervisor: Saved(n) --> save returns
    in the supervisor   Save, Saved --> claims, a MemoryPersister;   a crash --> recovered(folder, claims' survivors)

The supervisor learns of a save before the disk does. It also learns that the save is durable before the server does. So
after a kill, the disk must hold a save that the supervisor knows of: the last durable one, or a later one.
"""

from __future__ import annotations

import threading
from collections.abc import Sequence
from pathlib import Path

from labrpc.base import context
from labrpc.base.public_names import known_as
from labrpc.errors import HarnessError, UsageError
from labrpc.real.host import RealHost
from labrpc.storage.disk_persister import DiskPersister
from labrpc.storage.disk_store import DiskStore
from labrpc.storage.files import RealFiles
from labrpc.storage.persister import Contents, LatestContents, check_save
from labrpc.storage.threaded_save import ThreadedSave
from labrpc.storage.wal import DiskCorruption
from labrpc.wire import frames

_MOST_KEPT = 64 << 20


class LostSave(HarnessError):
    """A server reported a save as durable, but its disk lacks it. `DiskPersister` or the file system is at fault.

    Attributes:
        files: the contents of each file on the disk, by name; empty if they total more than 64 MiB.
    """

    def __init__(self, text: str, files: dict[str, bytes]) -> None:
        super().__init__(text)
        self.files = files


def advice(error: Exception) -> str:
    return f"{error}; set TMPDIR to a folder on a file system that has room and may be written to"


@known_as("Persister")
class MirroredDisk(LatestContents):
    """A `labrpc.Persister` on a real disk that also reports each save to the supervisor.

    After a save fails, no save ever returns: the server hangs, and the run ends.

    Args:
        folder: the server's own folder.
        host: the server's host, whose `emit` sends the reports. After `emit` has returned, a report arrives even if the
            process is killed.
    """

    def __init__(self, folder: str, host: RealHost) -> None:
        self._host = host
        self._mu = threading.Lock()
        self._count = 0
        # Guards the next two fields. It is not `_mu`, which a thread holds while it waits for the supervisor's socket.
        self._order_mu = threading.Lock()
        # The number of the latest save that is finished. Invariant: all earlier saves are finished too.
        self._finished = 0
        # Durable saves that wait for the previous save to be finished, by number.
        self._early: dict[int, MirroredSave] = {}
        self._disk = DiskPersister(folder, on_failure=self._on_failure)
        self._latest = Contents(self._disk.read_raft_state(), self._disk.read_snapshot())

    def save(self, raft_state: bytes, snapshot: bytes | None = None) -> None:
        self.save_async(raft_state, snapshot).result()

    def save_async(self, raft_state: bytes, snapshot: bytes | None = None) -> MirroredSave:
        check_save(raft_state, snapshot)
        with self._mu:  # so that the supervisor and the disk get the saves in the same order
            self._count += 1
            number, save = self._count, MirroredSave(self)
            self._hand_over(raft_state, snapshot)
            self._host.emit(frames.Save(self._host.instant(), number, raft_state, snapshot))
            try:
                self._disk.save_async(raft_state, snapshot).add_done_callback(lambda _: self._on_saved(number, save))
            except OSError:
                pass  # an earlier save failed, and this one will not be durable either
        return save

    def _on_saved(self, number: int, save: MirroredSave) -> None:
        """Finishes a durable save, or leaves it to the thread that has yet to finish the previous one.

        The writer thread usually calls this. If the save was durable before its callback was added, the saving thread
        calls it, and may overtake the writer. That thread must neither wait for the earlier saves nor finish them,
        because it may hold a lock that their callbacks need.
        """
        with self._order_mu:
            if number > self._finished + 1:
                self._early[number] = save
                return
        if self.is_calling_back():
            context.enter(self._host)  # for the callbacks of the code under test
        try:
            self._host.emit(frames.Saved(self._host.instant(), number))
            save.finish()
        finally:  # a callback that raises must not hold up the later saves
            with self._order_mu:
                self._finished = number
                following = self._early.pop(number + 1, None)
            if following is not None:
                self._on_saved(number + 1, following)

    def is_calling_back(self) -> bool:
        """Whether the caller runs inside the callback of a save. Such a caller must not wait for another save."""
        return self._disk.is_calling_back()

    def _on_failure(self, error: OSError) -> None:
        self._host.report("disk", f"its disk failed: {advice(error)}")


@known_as("SaveFuture")
class MirroredSave(ThreadedSave):
    """The `SaveFuture` of a `MirroredDisk`. It is done once the supervisor knows that the save is durable."""

    def __init__(self, disk: MirroredDisk) -> None:
        super().__init__()
        self._disk = disk

    def _wait(self, timeout: float | None) -> bool:
        if not self.done() and self._disk.is_calling_back():
            raise UsageError("a callback that waits for a pending save would wait for itself; add a callback to it")
        return super()._wait(timeout)


def recovered(folder: Path, survivors: Sequence[Contents], title: str) -> Contents:
    """Returns the contents that a restart would find in `folder`, using the server's own recovery code.

    Args:
        survivors: what the disk may hold: the contents of the last save reported as durable, or of any later save.
        title: the server's name in error messages, such as `server 2`.

    Raises:
        LostSave: the disk holds none of `survivors`.
        HarnessError: the file system failed.
    """
    try:
        files = _read_all(folder)  # read them first: opening the store truncates a torn write
        store = DiskStore(RealFiles(folder))
        store.close()
    except (DiskCorruption, UsageError) as error:  # UsageError: the folder is no longer recognised as a disk
        raise LostSave(f"{title} lost a save that it had reported durable: {error}", files) from None
    except OSError as error:
        raise HarnessError(f"the disk of {title} cannot be opened: {advice(error)}") from None
    found = Contents(store.raft_state, store.snapshot)
    if found not in survivors:
        raise LostSave(
            f"{title} lost a save that it had reported durable: a restart finds {len(found.raft_state)} "
            f"bytes of raft state and {len(found.snapshot)} of snapshot in {folder}, which match neither the last "
            f"durable save nor any of the {len(survivors) - 1} later saves",
            files,
        )
    return found


def _read_all(folder: Path) -> dict[str, bytes]:
    files = [file for file in sorted(folder.iterdir()) if file.is_file()] if folder.is_dir() else []
    if sum(file.stat().st_size for file in files) > _MOST_KEPT:
        return {}
    return {file.name: file.read_bytes() for file in files}
