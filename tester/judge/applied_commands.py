"""Records what servers apply, and checks it: in log order, without gaps, and the same command on every server.

    Applied events --observe--> per server: index -> command      (tests ask: how many servers have applied index 7?)

After a restart a server applies its log anew, so its record starts anew too. If snapshots are opaque (the service's own
state, not the list of commands), only their index is checked.
"""

from __future__ import annotations

from typing import Any

from labrpc.codec import CodecError, Record, decode_record, encode
from labrpc.coordinator import Coordinator
from labrpc.errors import InvariantViolation
from labrpc.journal import Applied, Booted, Stopped
from tester.trace.payload_decoding import message_body, value_of

__all__ = ["AppliedLogs"]

_SMALL = 256
"""Bytes of a command up to which it is kept decoded too."""


class AppliedLogs:
    """Listens to a journal.

    Args:
        coordinator: of the run, which a violation ends.
        opaque_snapshots: whether snapshots hold anything other than an encoded (index, commands).
    """

    def __init__(self, coordinator: Coordinator, *, opaque_snapshots: bool = False) -> None:
        self._coordinator = coordinator
        self._opaque = opaque_snapshots
        self._logs: dict[str, set[int]] = {}
        """server -> the indices that it has applied since its last start."""
        self._last: dict[str, int] = {}
        """server -> the highest index it has applied. Unknown, and absent, after a start from an opaque snapshot."""
        self._highest = 0
        """The highest index that any server has applied as a command."""
        self._agreed: dict[int, tuple[bytes, str]] = {}
        """index -> (encoded command, the server that applied it first)."""
        self._checked: dict[int, Any] = {}
        """index -> the agreed command, if it is small. Equal messages decode to one object, which is checked once."""
        self.moments: dict[int, int] = {}
        """index -> when a server first applied it as a command, in ns."""
        self.void: list[str] = []
        """Servers that have put an ApplyMsg into apply_ch that is neither a valid command nor a valid snapshot."""

    def has(self, server: str, index: int) -> bool:
        """Whether the server has applied `index` since its last start."""
        return index in self._logs.get(server, ())

    def servers_that_applied(self, index: int) -> int:
        """How many servers have applied `index` since their last start."""
        return sum(index in log for log in self._logs.values())

    def command(self, index: int) -> Any:
        """The command that was applied at `index`.

        Raises:
            KeyError: no server has applied `index`.
        """
        return decode_record(self._agreed[index][0])

    def last_index(self, server: str) -> int:
        """The highest index that the server has applied since its last start."""
        return self._last.get(server, 0)

    observes = Applied, Booted, Stopped

    def observe(self, event: Any) -> None:
        """Checks one event of the journal. A violation is raised in the test, by the coordinator."""
        kind = type(event)
        if kind is Applied:
            message = message_body(event.payload) or value_of(event.payload)
            fields = message.fields if isinstance(message, Record) else {}
            if fields.get("snapshot_valid") and type(fields.get("snapshot_index")) is int:
                self._on_snapshot(event.host, fields["snapshot_index"], fields.get("snapshot"))
            elif fields.get("command_valid") and type(fields.get("command_index")) is int:
                self._on_command(event.host, fields["command_index"], fields.get("command"))
            elif not fields or fields.get("snapshot_valid") or fields.get("command_valid"):
                self._violation(f"server {event.host} put {_short(message)} into apply_ch, not an ApplyMsg")
            elif event.host not in self.void:
                self.void.append(event.host)
        elif kind is Booted:
            self._logs[event.host] = set()
            if self._opaque and event.snapshot_size:
                self._last.pop(event.host, None)
            else:
                self._last[event.host] = 0
        elif kind is Stopped:
            self._logs.pop(event.host, None)

    def _on_command(self, server: str, index: int, command: Any) -> None:
        last = self._last.get(server)
        if last is None:
            # It restarted from a snapshot whose index only the service knows: any committed index may be next.
            expected = min(index, self._highest + 1)
        else:
            expected = last + 1
        if index != expected:
            self._violation(
                f"server {server} applied index {index} when index {expected} was next "
                "(Fig. 2: entries are applied in log order, each once)"
            )
        self._agree(server, index, command)
        self.moments.setdefault(index, self._coordinator.now)
        self._last[server] = index
        self._highest = max(self._highest, index)
        self._logs.setdefault(server, set()).add(index)

    def _on_snapshot(self, server: str, index: int, snapshot: Any) -> None:
        last = self._last.get(server, 0)
        if index < last:
            self._violation(
                f"server {server} applied a snapshot of index {index} after it had applied index {last} "
                "(§7: a snapshot must not take the state back)"
            )
        if not self._opaque:
            log = self._logs.setdefault(server, set())
            for position, command in enumerate(self._commands(server, index, snapshot), start=1):
                self._agree(server, position, command)
                log.add(position)
        self._last[server] = index

    def _commands(self, server: str, index: int, snapshot: Any) -> list[Any]:
        try:
            last, commands = decode_record(snapshot)
        except (CodecError, TypeError, ValueError):
            last, commands = -1, []
        if not isinstance(commands, list | tuple) or last != index or len(commands) != index:
            self._violation(
                f"server {server} applied a snapshot at index {index} whose content is not the state at that index "
                "(§7: a snapshot is the state at its last included index)"
            )
        return list(commands)

    def _agree(self, server: str, index: int, command: Any) -> None:
        if self._checked.get(index, self) is command:
            return
        try:
            data = encode(command)
        except CodecError as error:
            self._violation(f"server {server} applied a command at index {index} that cannot be encoded: {error}")
            return
        known, first = self._agreed.setdefault(index, (data, server))
        if known != data:
            self._violation(
                f"server {server} applied {_short(command)} at index {index}, where server {first} had applied "
                f"{_short(decode_record(known))} (§5.4.3, State Machine Safety)"
            )
        elif len(data) <= _SMALL:
            self._checked[index] = command

    def _violation(self, text: str) -> None:
        self._coordinator.fail(InvariantViolation(f"{text} at {self._coordinator.now / 1e9:.3f} s"))


def _short(command: Any) -> str:
    try:
        text = repr(command)
    except RecursionError:
        text = f"a {type(command).__name__} of many levels"
    return text if len(text) <= 40 else f"{text[:37]}…"
