"""identity.json: which node a data directory belongs to, and which format it has.

A directory keeps format 1, which the first release reads, until its log gets an entry of `entry_kinds.py`.
"""

from __future__ import annotations

import json
import os
from pathlib import Path

from kvraft.service.node.settings import Settings
from labrpc.errors import UsageError
from labrpc.files import RealFiles

__all__ = ["FORMAT", "check_identity", "joined_with", "mark_format_2"]

FORMAT = 2
_IDENTITY = "identity.json"


def check_identity(settings: Settings) -> int:
    """Checks that the data directory belongs to this node, and returns its format. An empty one is marked as its own.

    Raises:
        UsageError: it belongs to another node or cluster, to a cluster of another size, or to another version of this
            program; or a part of it is missing.
        OSError: of the file system.
    """
    path, log = settings.data / _IDENTITY, settings.log_folder
    first_format = FORMAT if settings.has_joined else 1
    own = _identity(settings, first_format)
    RealFiles(settings.data).close()  # creates it, durably
    try:
        found = json.loads(path.read_bytes())
    except FileNotFoundError:
        if log.exists() and any(log.iterdir()):
            raise UsageError(
                f"{settings.data} holds a log and no {_IDENTITY}, which says whose it is; put that file back, or "
                f"choose another directory"
            ) from None
        RealFiles(log).close()  # before the identity: from then on the log must be there
        _write(path, own)
        return first_format
    except (ValueError, UnicodeDecodeError):
        raise UsageError(
            f"{path} is damaged: it is not JSON; put back what this node wrote: {json.dumps(own)}"
        ) from None
    if not isinstance(found, dict) or found.get("format") not in (1, FORMAT):
        raise UsageError(
            f"{path} says {json.dumps(found)[:200]}: the directory is of another version; this program reads formats "
            f"1 and {FORMAT}. Start it with the program that wrote it, or choose another directory"
        )
    if "joined" in found and not settings.has_joined:
        raise UsageError(f"{settings.data} belongs to node {found.get('id')}, which was added: start it with --join")
    if any(found.get(name) != own[name] for name in ("cluster", "id", "nodes")):
        raise UsageError(
            f"{settings.data} belongs to node {found.get('id')} of {found.get('nodes')} in cluster "
            f"{found.get('cluster')!r}, not to node {settings.id} of {settings.founding_size} in cluster "
            f"{settings.cluster!r}: a node that starts from another's state may vote twice or lose what it "
            f"acknowledged. Name the right directory, or an empty one if the node is new; if this directory is right, "
            f"correct --id, --peers or --cluster"
        )
    if not log.is_dir():
        raise UsageError(
            f"{settings.data} has lost its log, {log}: a node that starts without it may vote twice, or lack what it "
            f"acknowledged. Put it back; if it is lost, so is the node: see kvraft member replace --help"
        )
    return int(found["format"])


def mark_format_2(settings: Settings) -> None:
    """Marks the directory, durably, so that a program that cannot read format 2 refuses it. Raises: OSError."""
    _write(settings.data / _IDENTITY, _identity(settings, FORMAT))


def joined_with(data: Path) -> tuple[list[str], int] | None:
    """The `peers` and `founders` with which the node in `data` has joined its cluster; None: `data` is no node's.

    Raises:
        UsageError: it is the directory of a founder, or damaged.
    """
    try:
        found = json.loads((data / _IDENTITY).read_bytes())
        return list(found["joined"]), int(found["nodes"])
    except FileNotFoundError:
        return None
    except (ValueError, KeyError, TypeError):
        raise UsageError(
            f"{data / _IDENTITY} is not that of a node that was added. A new node needs an empty directory; a node "
            f"that the cluster began with is started with --peers"
        ) from None


def _identity(settings: Settings, version: int) -> dict[str, object]:
    own = {"format": version, "cluster": settings.cluster, "id": settings.id, "nodes": settings.founding_size}
    return {**own, "joined": list(settings.peers)} if settings.has_joined else own


def _write(path: Path, content: dict[str, object]) -> None:
    temporary = path.with_suffix(".tmp")
    with open(temporary, "w") as file:
        json.dump(content, file)
        file.flush()
        os.fsync(file.fileno())
    os.rename(temporary, path)
    handle = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)
