"""Administrative log entries, which hold a membership or a part of a backup.

A command with client operations is a MessagePack array. An administrative
command begins with a byte that MessagePack never uses.
"""

from __future__ import annotations

import msgspec

from kvraft.service.consensus.membership import Membership

_MARK = b"\xc1"
MEMBERSHIP, RESTORE = _MARK + b"M", _MARK + b"R"


def is_administrative(command: bytes | None) -> bool:
    """Whether `command` holds a membership or a part of a backup."""
    return command is not None and command.startswith(_MARK)


def membership_command(membership: Membership) -> bytes:
    return MEMBERSHIP + msgspec.msgpack.encode(membership)


def membership_in(command: bytes | None) -> Membership | None:
    """Returns the membership that `command` holds, or None if it holds something else."""
    if command is None or not command.startswith(MEMBERSHIP):
        return None
    return msgspec.msgpack.decode(command.removeprefix(MEMBERSHIP), type=Membership)
