"""The events that a node reports to its observers, such as metrics, status pages and tests that inject faults.

    node.listeners.append(MyListener())

Every method is called on the node's event loop, in the order of events, and must return at once. An exception that it
raises is logged, and does the node no harm.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

log = logging.getLogger("kvraft")


class SaveTimes(NamedTuple):
    """The timing of one fsync and of the saves that it made durable, in time.monotonic() seconds.

    Attributes:
        handed: when each save was handed to the writer thread.
        taken: when that thread began to write them.
        acknowledged: when the callbacks of these saves had been called.
        begins_log: whether a new log file was begun, without the entries that a snapshot holds.
    """

    handed: Sequence[float]
    taken: float
    acknowledged: float
    fsync_seconds: float
    begins_log: bool


class Listener:
    """The base class for observers of a node. Its methods do nothing: override those of the events that you need."""

    def role_changed(self, role: str, term: int, leader: int | None) -> None:
        """The node's role ("follower", "candidate", "leader"), its term or the leader that it knows has changed."""

    def members_changed(self) -> None:
        """A new membership has taken effect, or the current one has been committed. See `Node.members`."""

    def committed(self, index: int) -> None:
        """The node knows that all entries up to `index` are committed."""

    def applied(self, index: int, operations: int) -> None:
        """The store has applied entry `index`. `operations` is the number of operations in it."""

    def election_started(self, term: int) -> None:
        """The node starts an election in `term`."""

    def election_won(self, term: int, seconds: float, leaderless: float) -> None:
        """The node leads in `term`.

        seconds: the time since it began to ask for votes or pre-votes.
        leaderless: the seconds since it last heard from a leader, or was the leader.
        """

    def batch_proposed(self, index: int, operations: int) -> None:
        """This leader has appended entry `index` to its log. `operations` is the number of operations in it."""

    def saved(self, saves: int, size: int, seconds: float) -> None:
        """One fsync has made a group of saves durable. `saves` is their number, and `size` their total bytes."""

    def save_timed(self, times: SaveTimes) -> None:
        """Follows each `saved` event, with the detailed timing of the same saves."""

    def request_sent(self, peer: int, request: Any, size: int) -> None:
        """A request of Raft (a message of raft/messages.py) is sent to `peer`. It has `size` bytes."""

    def reply_received(self, peer: int, size: int) -> None:
        """A reply has come from `peer`. It has `size` bytes."""

    def request_ended(self, peer: int, request: Any, is_answered: bool, seconds: float) -> None:
        """A request to `peer` has been answered, or was lost with its stream. It was sent `seconds` ago.

        A request for votes that is answered after the election is not reported.
        """

    def request_received(self, peer: int, request: Any, size: int) -> None:
        """A request of Raft has come from `peer`. It has `size` bytes.

        For a snapshot, `size` is 0; `snapshot_ended` reports the real size.
        """

    def request_handled(self, peer: int, request: Any, size: int, seconds: float) -> None:
        """The reply to a request from `peer` is ready to send. It has `size` bytes, and took `seconds` to produce."""

    def peer_connected(self, peer: int, is_connected: bool) -> None:
        """The stream to `peer` has been opened, or is lost."""

    def operations_done(self, kind: str, err: str, count: int, seconds: float) -> None:
        """`count` operations of `kind` "get" or "put" were answered with `err`. Each spent `seconds` in this node."""

    def reads_confirmed(self, mode: str, gets: int, seconds: float) -> None:
        """Leadership was confirmed for a group of gets. `gets` is their number.

        `mode` is "index" if a majority confirmed it, and "lease" if the lease did.
        """

    def snapshot_began(self, kind: str, peer: int | None) -> None:
        """The node begins work on a snapshot.

        `kind` is "take" (of its own store), "send" (to `peer`) or "install" (from `peer`).
        """

    def snapshot_ended(self, kind: str, peer: int | None, size: int, seconds: float) -> None:
        """The work that `snapshot_began` announced has ended, successfully or not. `size` is 0 if it is not known."""

    def snapshot_taken(self, index: int, size: int, seconds: float) -> None:
        """The snapshot of the store at `index` is on the disk, in `size` bytes, and the log has been compacted."""

    def snapshot_installed(self, index: int, size: int) -> None:
        """The leader's snapshot, up to `index`, has replaced the state of this node."""

    def client_connected(self, streams: int) -> None:
        """A client's stream was opened or closed. `streams` is the number that are open now."""

    def client_bytes(self, received: int, sent: int) -> None:
        """`received` bytes have come from a client, or `sent` bytes are about to be sent to one."""

    def call_refused(self, caller: str, code: str) -> None:
        """A call was refused. `caller` is "client" or "peer", and `code` is the name of the gRPC status."""

    def failed(self, error: BaseException) -> None:
        """The node cannot go on, and stops."""


class Listeners:
    """The listeners of one node. An event costs nothing for a listener that does not override that event's method."""

    def __init__(self, listeners: Iterable[Listener] = ()) -> None:
        self._listeners = list(listeners)
        # A cache of the methods to call for each event.
        self._methods: dict[str, list[Callable[..., None]]] = {}

    def append(self, listener: Listener) -> None:
        self._listeners.append(listener)
        self._methods = {}

    def remove(self, listener: Listener) -> None:
        self._listeners.remove(listener)
        self._methods = {}

    def __iter__(self) -> Iterator[Listener]:
        return iter(self._listeners)

    def __len__(self) -> int:
        return len(self._listeners)

    def hear(self, event: str) -> list[Callable[..., None]]:
        """Returns the listeners' methods for `event`.

        If the list is empty, the caller can skip computing the event's arguments.
        """
        methods = self._methods.get(event)
        if methods is None:
            methods = self._methods[event] = self._find_methods(event)
        return methods

    def tell(self, event: str, *arguments: Any) -> None:
        """Calls the method named `event` on each listener, and logs any exception."""
        for method in self.hear(event):
            try:
                method(*arguments)
            except Exception:
                log.exception("a listener failed at %s", event)

    def _find_methods(self, event: str) -> list[Callable[..., None]]:
        no_op = getattr(Listener, event)
        methods = [getattr(listener, event) for listener in self._listeners if hasattr(listener, event)]
        return [method for method in methods if getattr(method, "__func__", None) is not no_op]
