"""The store itself: a dictionary with versions. Pure: it uses no lock, no clock and no network.

    put(key, value, version)      version == the key's: value is set, the version goes up by one
                                  another version:      Err.VERSION, or Err.NO_KEY if there is no such key

Replicas that start from the same state and do the same operations in the same order give the same replies, and end in
states that are equal to the byte.
"""

from __future__ import annotations

from kvraft.rpc import Err, GetArgs, GetReply, PutArgs, PutReply
from labrpc import UsageError, decode, encode

__all__ = ["Store"]


class Store:
    """Keys with their values and versions; a `StateMachine`."""

    def __init__(self) -> None:
        # key -> (value, version). Invariant: version >= 1. A key that was never put is not in it.
        self._entries: dict[str, tuple[str, int]] = {}

    def get(self, args: GetArgs) -> GetReply:
        """Returns the key's value and version, or Err.NO_KEY."""
        if args.key not in self._entries:
            return GetReply("", 0, Err.NO_KEY)
        value, version = self._entries[args.key]
        return GetReply(value, version, Err.OK)

    def put(self, args: PutArgs) -> PutReply:
        """Sets the key, if it has the version that the put expects."""
        _, version = self._entries.get(args.key, ("", 0))
        if args.version != version:
            return PutReply(Err.VERSION if version else Err.NO_KEY)
        self._entries[args.key] = (args.value, version + 1)
        return PutReply(Err.OK)

    # -------------------------------------------------------------- as a state machine of RSM

    def do_op(self, req: object) -> GetReply | PutReply:
        """Applies one get or put, and returns its reply.

        Raises:
            UsageError: `req` is neither a get nor a put.
        """
        if isinstance(req, GetArgs):
            return self.get(req)
        if isinstance(req, PutArgs):
            return self.put(req)
        raise UsageError(f"the store cannot do {req!r}; give it a GetArgs or a PutArgs")

    def snapshot(self) -> bytes:
        """Returns the whole state, encoded for `restore`."""
        return encode(self._entries)

    def restore(self, data: bytes) -> None:
        """Takes the state of a `snapshot` in place of its own."""
        self._entries = decode(data)
