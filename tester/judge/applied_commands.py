"""Records what servers apply, and checks it: in log order, without gaps, and the same command on every server.

    ApplyMsgs --> per server: index -> command      (tests ask: how many servers have applied index 7?)

After a restart a server applies its log anew, so its record starts anew too. If snapshots are opaque (the service's own
state, not the list of commands), only their index is checked.
"""

from __future__ import annotations

from typing import Any

from labrpc.base.verdict import Rule
from labrpc.wire.codec import CodecError, decode_record, encode
from labrpc.wire.journal import Applied, Booted, Saved, Saving, Stopped
from tester.base.text import contrasted, short_repr
from tester.judge.raft_check import Check, RaftGroup
from tester.trace.payload_decoding import ApplyMsg, apply_msg

APPLY_MSG = Rule(
    "apply-msg",
    "A server puts only `ApplyMsg` objects into `apply_ch`, and the commands in these objects can be serialised.",
    kind="safety",
    part="2B",
    observes="The messages that servers put into `apply_ch`.",
)
IN_ORDER = Rule(
    "in-order",
    "A server applies the entries in the order of the log, and applies each entry once.",
    "Fig. 2, All Servers",
    kind="safety",
    part="2B",
    observes="The messages that servers put into `apply_ch`.",
)
"""Facts: `expected` is the index that should have been applied next."""
SAME_COMMAND = Rule(
    "same-command",
    "All servers apply the same command at each index.",
    "§5.4.3",
    kind="safety",
    part="2B",
    observes="The messages that servers put into `apply_ch`.",
)
"""Facts: `command` is the applied command, formatted by `short_repr`."""
UNCHANGED_COMMAND = Rule(
    "unchanged-command",
    "A service does not change a command that Raft has delivered, because Raft may send or apply that command again.",
    "handout 3B",
    kind="safety",
    part="3B",
    is_local=True,
    observes="A violation of `same-command` or `one-entry`, and the line of the service that produces the second "
    "command when the run is repeated.",
)
"""The verdict's place is the line that changed the command; see `tester.engine.changed_commands`."""
SNAPSHOT_AHEAD = Rule(
    "snapshot-ahead",
    "A server never delivers a snapshot that would take its service back to an earlier state.",
    "§7",
    kind="safety",
    part="2B",
    is_local=True,
    observes="The messages that servers put into `apply_ch`.",
)
SNAPSHOT_STATE = Rule(
    "snapshot-state",
    "A snapshot contains the service's state as it was at the snapshot's last included index.",
    "§7",
    kind="safety",
    part="2B",
    observes="The messages that servers put into `apply_ch`.",
)

_SMALL = 256
"""Commands of up to this many bytes are also cached in decoded form."""


class AppliedLogs(Check):
    """Records and checks the commands and snapshots that the servers of one Raft apply.

    Args:
        opaque_snapshots: whether snapshots hold anything other than an encoded (index, commands).
    """

    def __init__(self, group: RaftGroup, *, opaque_snapshots: bool = False) -> None:
        super().__init__(group)
        self.is_opaque = opaque_snapshots
        self._logs: dict[str, set[int]] = {}
        """server -> the indices that it has applied since its last start."""
        self._last: dict[str, int] = {}
        """server -> the highest index that it has applied. Absent after a start from an opaque snapshot."""
        self._last_commands: dict[str, int] = {}
        self._highest = 0
        """The highest index that any server has applied as a command."""
        self._agreed: dict[int, tuple[bytes, str]] = {}
        """index -> (encoded command, the server that applied it first)."""
        self._checked: dict[int, Any] = {}
        """index -> the agreed command in decoded form, if it is small.

        Equal messages decode to the same object, so that object needs to be checked only once.
        """
        self.moments: dict[int, int] = {}
        """index -> when a server first applied it as a command, in ns."""
        self.no_ops: set[int] = set()
        """The indices at which a server has applied the command None, which is a leader's no-op (§8)."""
        self.void: list[str] = []
        """Servers that have put an ApplyMsg into apply_ch that is neither a valid command nor a valid snapshot."""

    def has(self, server: str, index: int) -> bool:
        """Whether the server has applied `index` since its last start."""
        return index in self._logs.get(server, ())

    def servers_that_applied(self, index: int) -> int:
        """How many servers have applied `index` since their last start."""
        return sum(index in log for log in self._logs.values())

    def command(self, index: int) -> Any:
        """Returns the command that was applied at `index`.

        Raises:
            KeyError: no server has applied `index`.
        """
        return decode_record(self._agreed[index][0])

    def last_index(self, server: str) -> int:
        """Returns the highest index that the server has applied since its last start."""
        return self._last.get(server, 0)

    def last_command(self, server: str) -> int:
        """Returns the index of the last command that the server has applied since its last start. Ignores snapshots."""
        return self._last_commands.get(server, 0)

    def lacks(self, server: str, index: int) -> bool:
        """Whether the server has surely not reached `index` since its last start."""
        return self._last.get(server, index) < index

    def on_apply(self, server: str, message: ApplyMsg) -> None:
        if message.index is not None:
            (self._on_snapshot if message.is_snapshot else self._on_command)(server, message.index, message.content)
        elif not message.is_void:
            text = f"server {server} put {short_repr(message.content)} into apply_ch, expected an ApplyMsg"
            self.fail(APPLY_MSG, text, server)
        elif server not in self.void:
            self.void.append(server)

    def on_host(self, server: str, event: Booted | Stopped | Saving | Saved) -> None:
        if type(event) is Booted:
            self._logs[server], self._last_commands[server] = set(), 0
            if self.is_opaque and event.snapshot_size:
                self._last.pop(server, None)
            else:
                self._last[server] = 0
        elif type(event) is Stopped:
            self._logs.pop(server, None)

    def _on_command(self, server: str, index: int, command: Any) -> None:
        last = self._last.get(server)
        if last is None:
            # It restarted from a snapshot whose index only the service knows: any committed index may be next.
            expected = min(index, self._highest + 1)
        else:
            expected = last + 1
        if index != expected:
            when = f"no server had applied index {expected}" if last is None else f"index {expected} was next"
            text = (
                f"server {server} applied index {index} when {when} (Fig. 2: entries are applied in log order, each "
                "once)"
            )
            self.fail(IN_ORDER, text, server, index=index, earlier=self._event_of(server, last), expected=expected)
        self._agree(server, index, command)
        if index not in self.moments:
            self.moments[index] = self.now
            self._highest = max(self._highest, index)
            if command is None:
                self.no_ops.add(index)
        self._last[server] = self._last_commands[server] = index
        self._logs.setdefault(server, set()).add(index)

    def _on_snapshot(self, server: str, index: int, snapshot: Any) -> None:
        last = self._last.get(server, 0)
        if index < last:
            text = (
                f"server {server} applied a snapshot of index {index} after it had applied index {last} (§7: a "
                "snapshot must not undo applied entries)"
            )
            self.fail(SNAPSHOT_AHEAD, text, server, index=index, earlier=self._event_of(server, last))
        if not self.is_opaque:
            log = self._logs.setdefault(server, set())
            for position, command in enumerate(self._commands(server, index, snapshot), start=1):
                self._agree(server, position, command)
                log.add(position)
        self._last[server] = index

    def _event_of(self, server: str, index: int | None) -> int:
        """Returns the last event before the current one in which `server` applied `index`, or 0."""
        host = self._group.prefix + server
        applies = (
            number
            for number, event in enumerate(self.journal, 1)
            if type(event) is Applied and event.host == host and apply_msg(event.payload).index == index
        )
        return max((number for number in applies if number < self.event), default=0) if index else 0

    def _commands(self, server: str, index: int, snapshot: Any) -> list[Any]:
        try:
            last, commands = decode_record(snapshot)
        except CodecError, TypeError, ValueError:
            last, commands = -1, []
        if not isinstance(commands, list | tuple) or last != index or len(commands) != index:
            text = (
                f"server {server} applied a snapshot at index {index}, but its content is not the state at that index "
                "(§7: a snapshot is the state at its last included index)"
            )
            self.fail(SNAPSHOT_STATE, text, server, index=index)
        return list(commands)

    def _agree(self, server: str, index: int, command: Any) -> None:
        if self._checked.get(index, self) is command:
            return
        try:
            data = encode(command)
        except CodecError as error:
            text = f"server {server} applied a command at index {index} that cannot be encoded: {error}"
            self.fail(APPLY_MSG, text, server, index=index)
            return
        known, first = self._agreed.setdefault(index, (data, server))
        if known != data:
            own, agreed = contrasted(command, decode_record(known))
            text = (
                f"server {server} applied the command {own} at index {index}, where server {first} had applied "
                f"{agreed} (§5.4.3, State Machine Safety)"
            )
            facts = self.facts_of_disputed(command)
            self.fail(SAME_COMMAND, text, server, first, index=index, command=short_repr(command), **facts)
        elif len(data) <= _SMALL:
            self._checked[index] = command
