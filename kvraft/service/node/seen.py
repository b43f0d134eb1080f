"""Detects lost data. In seen.json, a node records the length of its log and the ids of its peers' directories.

    seen.json    the directory's id, how many records the log had, the ids of the store and of its initial directories
    raft/owner   the directory's id again

The log alone does not show whether it is an older copy, cut short, or another node's. seen.json does, because it is
outside the log's folder. A node whose directory was emptied cannot notice that, since it looks like a first start. But
peers that have met the node notice, because the directory's id is new.
"""

from __future__ import annotations

import secrets
from pathlib import Path

import msgspec

from kvraft.service.node.greeting import Greeting
from kvraft.service.node.settings import Settings
from labrpc.errors import UsageError
from labrpc.storage.files import replace_durably

SEEN = "seen.json"


class Record(msgspec.Struct):
    """The contents of seen.json."""

    directory: str
    # How many records had been written to the log at the node's last start or orderly stop.
    records: int = 0
    # The id of the directory that each other founding member had when this node first met it, or heard of it.
    founders: dict[int, str] = {}
    # The node's address, and the inode of its directory, at its last start. The start of a copy does not update them.
    address: str = ""
    inode: int = 0
    # The initial members that this node must meet before it votes (see founding.py). Older files lack this field.
    awaited: list[int] | None = None
    # The id of the node's store, once the node knows it.
    store: str = ""


def read_seen(data: Path) -> Record | None:
    """Returns the record in the directory `data`, or None if there is none. Raises: UsageError: it is damaged."""
    try:
        return msgspec.json.decode((data / SEEN).read_bytes().decode("utf-8-sig"), type=Record)
    except FileNotFoundError:
        return None
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise UsageError(
            f"{data / SEEN} is damaged ({error}). If the rest of the directory is as the node left it, delete that file"
        ) from None


def lost_its_directory(peer: int) -> str:
    """Returns the message that explains why `peer` is refused when `Seen.knows_otherwise` is true."""
    return (
        f"node {peer} has another directory than before: it has lost its log, or is of another cluster with the same "
        f"name. Give it its directory back, or see kvraft member replace --help"
    )


def was_empty(data: Path, teller: int) -> str:
    """Returns the message with which a node stops when `teller` shows it that it has lost its directory."""
    return (
        f"{data} was empty, but node {teller} knows this node with a log: it could vote twice, or lack what it "
        f"acknowledged. Name or mount its directory; if that is lost, see kvraft member replace --help. If the cluster "
        f"is to be new, stop all nodes, including node {teller}, and start them with empty directories"
    )


class Seen:
    """Reads, checks and updates the seen.json of one node. Nothing is written before `log_has` is called.

    Attributes:
        run: a random id, which distinguishes this process from one that was started from a copy of the directory.
        is_copy: whether this node seems to run from a copy of its directory: both its address and the directory's inode
            have changed since its last start. It is always false for an initial member.

    Raises:
        UsageError: the record is damaged, or the log is another directory's.
        OSError: of the file system; from all methods.
    """

    def __init__(self, settings: Settings) -> None:
        self._settings, self._owner = settings, settings.log_folder / "owner"
        owner = self._owner.read_text("ascii", "replace").strip() if self._owner.exists() else ""
        record = self.record = read_seen(settings.data) or Record(owner or secrets.token_hex(8))
        if owner not in ("", record.directory):
            raise UsageError(
                f"{settings.log_folder} is the log of another directory ({owner!r}, not {record.directory!r}): a node "
                f"that starts from it may vote twice, or lack what it acknowledged. Put its own log back; if that is "
                f"lost, so is the node: see kvraft member replace --help"
            )
        self.run = secrets.token_hex(8)
        inode = settings.data.stat().st_ino
        is_elsewhere = record.address not in ("", settings.address) and record.inode != inode
        self.is_copy = settings.has_joined and is_elsewhere
        if not self.is_copy:
            record.address, record.inode = settings.address, inode

    def await_founders(self) -> None:
        """Makes an initial member that has never entered a term wait for the others, unless it has begun to do so."""
        settings = self._settings
        if self.record.awaited is None and not settings.has_joined:
            self.record.awaited = [peer for peer in range(settings.founding_size) if peer != settings.id]

    def log_has(self, records: int) -> None:
        """Records on the disk that the log has `records` durable records."""
        if not self._owner.exists():
            replace_durably(self._owner, f"{self.record.directory}\n".encode())
        self.record.records = records
        self.save(self.record)

    def knows_otherwise(self, peer: int, directory: str | None) -> bool:
        """Whether `peer` is known to have had a data directory with an id other than `directory`."""
        return self.record.founders.get(peer, directory) != directory

    def meet(self, peer: int, greeting: Greeting) -> None:
        """Records the directories of initial members that `greeting` is the first to tell of. Call `save` next.

        For nodes that were added, `kvraft serve --join` does the check.
        """
        settings = self._settings
        if greeting.is_waiting and settings.has_joined:  # the initial members may yet refuse its directory
            return
        told = {} if greeting.is_waiting else dict(greeting.founders or {})
        if greeting.directory is not None:
            told[peer] = greeting.directory
        founders = {node: told[node] for node in range(settings.founding_size) if node in told and node != settings.id}
        self.record.founders = founders | self.record.founders  # a new dict: another thread may be saving the old one

    def save(self, record: Record) -> None:
        replace_durably(self._settings.data / SEEN, msgspec.json.encode(record) + b"\n")
