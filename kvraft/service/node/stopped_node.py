"""Reads the store from the directory of a stopped node. Nothing is written, so the disk may be read-only.

A node does not save how much of its log is committed, so all of the log is applied.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from kvraft.service import kvraft_pb2 as pb
from kvraft.service.consensus.entry_kinds import RESTORE, is_administrative
from kvraft.service.consensus.log_store import FORMAT_TEXT, Contents
from kvraft.service.node.identity import read_identity
from kvraft.service.node.operations import decode_entry
from kvraft.service.node.seen import read_seen
from kvraft.service.node.service_store import ServiceStore
from kvraft.service.node.settings import Settings
from labrpc.errors import UsageError
from labrpc.storage import wal


class StoppedNode(NamedTuple):
    """The contents of a stopped node's directory.

    Attributes:
        term: the term of the last entry, whose index is `store.index`.
        written: when the log's file was last written.
        is_cut_short: the log is known to have been longer.
    """

    store: ServiceStore
    term: int
    written: datetime
    is_cut_short: bool


async def read_stopped_node(data: Path) -> StoppedNode:
    """Rebuilds the store from the snapshot and the log in the directory `data`.

    Raises:
        UsageError: the directory is in use, is of another version, has no log, or holds only a part of a store.
        DiskCorruption, OSError: it cannot be read.
    """
    folder, store = data / "raft", ServiceStore()
    path = folder / "log"
    if not path.is_file():
        raise UsageError(f"there is no {path}; name the directory that was the node's --data")
    read_identity(data)  # refuses an unknown format
    if (folder / "format").exists() and (folder / "format").read_bytes() != FORMAT_TEXT:
        raise UsageError(f"{folder} holds a log in an unknown format; use the program that wrote it")
    with _shared_lock(folder):
        records = wal.recover_all(path.read_bytes(), str(path))
        found = Contents()
        found.replay(records, lambda name: str(folder / name))
        if found.snapshot is not None:
            await store.load(found.snapshot.pieces(), found.last_included_index)
    for _, command in found.entries:
        store.index += 1
        if command is not None and command.startswith(RESTORE):
            store.restore_part(pb.RestoreRequest.FromString(command.removeprefix(RESTORE)))
        elif not (is_administrative(command) or store.is_restoring):
            for operation in decode_entry(command):
                if operation.value is not None:
                    store.put(operation)
    if not store.index:
        raise UsageError(f"the log in {data} has never had an entry; name another node's directory")
    if store.is_restoring:
        raise UsageError(f"{data} holds only a part of a backup that was being restored; use that backup")
    seen = read_seen(data)
    return StoppedNode(
        store,
        found.entries[-1][0] if found.entries else found.last_included_term,
        datetime.fromtimestamp(int(path.stat().st_mtime), UTC),
        seen is not None and seen.records > records[-1].sequence + 1,
    )


def runs_already(settings: Settings) -> bool:
    """Whether this node is already running in another process, which has locked its data directory."""
    try:
        identity = read_identity(settings.data) or {}
    except OSError, UsageError:
        return False
    if (identity.get("cluster"), identity.get("id")) != (settings.cluster, settings.id):
        return False
    try:
        with _shared_lock(settings.log_folder):
            return False
    except OSError:
        return False
    except UsageError:
        return (settings.log_folder / "lock").read_text().strip() != str(os.getpid())


@contextlib.contextmanager
def _shared_lock(folder: Path) -> Iterator[None]:
    """Locks `folder` so that no node can start in it. Raises UsageError if a node is running there."""
    with contextlib.ExitStack() as stack:
        try:
            fcntl.flock(stack.enter_context(open(folder / "lock", "rb")), fcntl.LOCK_SH | fcntl.LOCK_NB)
        except FileNotFoundError:
            pass
        except BlockingIOError:
            raise UsageError(f"a node runs in {folder.parent}; stop it first, or leave out --data") from None
        yield
