"""Checks that what servers put into `apply_ch` comes from the test's calls of `start`.

    start("a") returns index 3 --> "a" may be applied at index 3, and nowhere else

The rule `same-command` compares servers with each other, so it misses a leader that gives all of them the same wrong
entry. This check compares the first server that applies an index with the calls. It does not read the commands in
`AppendEntries` requests, because a solution may compress or wrap them there.

Below a service, the test neither calls `start` nor reads `apply_ch`, so the check is not used.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass

from labrpc.base.verdict import Rule
from labrpc.wire.codec import CodecError, encode
from labrpc.wire.journal import Controlled, Returned
from tester.base.text import short_repr
from tester.judge.raft_check import Check, RaftGroup
from tester.trace.payload_decoding import ApplyMsg, value_of

STARTED_COMMAND = Rule(
    "started-command",
    "A server applies a command only at an index that `start` has returned for that command. The only exception is a "
    "no-op.",
    "Fig. 2, Leaders",
    kind="safety",
    part="2B",
    observes="The test's calls of `start`, their results, and the messages that servers put into `apply_ch`.",
)
NO_EMPTY_MSG = Rule(
    "no-empty-msg",
    "Every `ApplyMsg` that a server puts into `apply_ch` contains a command or a snapshot.",
    "handout 2B",
    kind="advice",
    part="2B",
    is_local=True,
)


@dataclass(slots=True)
class _Call:
    """One call of `start`."""

    server: str
    index: int | None = None
    """The index that it has returned, if the server has accepted the command."""
    refused_in_term: int | None = None
    """The highest term that the server had sent when it refused the command, if it has."""
    returned_event: int = 0


class StartedCommands(Check):
    """Compares the commands that servers apply with the test's calls of `start`."""

    def __init__(self, group: RaftGroup) -> None:
        super().__init__(group)
        self._calls_by_arguments: dict[bytes, list[_Call]] = defaultdict(list)
        self._running_calls: dict[int, _Call] = {}
        self._checked_indices: set[int] = set()
        group.coordinator.journal.subscribe(self._on_call, [Controlled])
        group.coordinator.journal.subscribe(self._on_return, [Returned])

    def _on_call(self, event: Controlled) -> None:
        if event.name == "start":
            call = self._running_calls[event.control] = _Call(event.host)
            self._calls_by_arguments[event.payload].append(call)

    def _on_return(self, event: Returned) -> None:
        call = self._running_calls.pop(event.control, None)
        if call is None:
            return
        call.returned_event = self.event
        # A result of another shape breaks the rule `result-types`, and says nothing about the command.
        match value_of(event.payload):
            case (int(index), _, True):
                call.index = index
            case (_, _, False):
                call.refused_in_term = self.servers[call.server].sent_term

    def on_apply(self, server: str, message: ApplyMsg) -> None:
        if message.is_void:
            self._check_void(server)
        elif message.index is not None and not message.is_snapshot and message.index not in self._checked_indices:
            self._checked_indices.add(message.index)
            self._check_command(server, message.index, message.content)

    def _check_void(self, server: str) -> None:
        if self._group.coordinator.is_up(server):  # `kill()` may use such a message to wake the reader
            text = (
                f"server {server} put an ApplyMsg into apply_ch with neither command_valid nor snapshot_valid set "
                "(handout 2B, Applying)"
            )
            self.fail(NO_EMPTY_MSG, text, server)

    def _check_command(self, server: str, index: int, command: object) -> None:
        """Checks the first `command` that is applied at `index`.

        No-ops are exempt. So is a cluster on which the test has never called `start`, because a course's own program
        may give Raft its commands in another way.
        """
        if command is None or not self._calls_by_arguments:
            return
        try:
            calls = self._calls_by_arguments.get(encode((command,)), [])
        except CodecError:  # the rule `apply-msg` reports this
            return
        if any(self._may_have_appended(call, index) for call in calls):
            return
        applied = f"server {server} applied the command {short_repr(command)} at index {index}"
        accepted_calls = [call for call in calls if call.index is not None]
        earlier_event = 0
        if accepted_calls:
            nearest_call = min(accepted_calls, key=lambda call: abs((call.index or 0) - index))
            earlier_event = nearest_call.returned_event
            text = f"{applied}, but start() returned index {nearest_call.index} for that command"
        elif calls:
            earlier_event = calls[-1].returned_event
            text = f"{applied}, but start() rejected that command"
        else:
            text = f"{applied}, but the test never passed that command to start()"
        text += " (Fig. 2, Leaders: a leader appends each command once, and adds nothing else except a no-op)"
        self.fail(STARTED_COMMAND, text, server, index=index, earlier=earlier_event)

    def _may_have_appended(self, call: _Call, index: int) -> bool:
        """Whether `call` may have put its command at `index`."""
        if call.index is not None:
            return call.index == index
        if call.refused_in_term is None:  # it is still running, or its server has crashed
            return True
        # A leader may append a command, be deposed while it saves the entry, and then say that it is not the leader.
        entry_terms = [term for term in self.logs.terms if (index, term) in self.logs.entries]
        if not entry_terms:  # the messages do not show who created the entry
            return True
        return any(term <= call.refused_in_term and self.trace.leader_of(term) == call.server for term in entry_terms)
