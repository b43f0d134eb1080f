"""A cluster with only one real server. The test sends and receives the messages of all the others."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any, NamedTuple

from labrpc.wire import frames
from labrpc.wire.codec import encode
from labrpc.wire.journal import Applied, Sent
from tester.clusters.cluster import Cluster
from tester.clusters.run import Run
from tester.commands.dialogues.script import Script
from tester.trace.payload_decoding import message_body, value_of

PROGRAM = "tester.programs.raft_server"

PATIENCE = 10.0
"""Seconds that the test waits for anything that must happen: twice what the graded tests allow for an election."""

_LATENCY = 0.0001


class Output(NamedTuple):
    """A request or reply from the server. If `method` is empty, it is a message that the server has applied.

    Attributes:
        event, message: the event number and the message number in the journal.
        at: when the message left the server, in seconds.
    """

    event: int
    at: float
    payload: bytes
    method: str = ""
    peer: int = 0
    message: int = 0

    @property
    def body(self) -> Any:
        return message_body(self.payload) or value_of(self.payload)


class LoneServer(Cluster):
    """A cluster that runs only server `script.me`, without thread stalls or network faults."""

    def __init__(self, run: Run, script: Script) -> None:
        config = {"snapshot_intervals": {script.me: script.snapshot_interval or sys.maxsize}}
        super().__init__(
            run, script.size, program=PROGRAM, config=config, time_limit=3600, latency=_LATENCY, stalls="never"
        )
        disturbance = self.coordinator.disturbance
        disturbance.longest_async_save_ns = disturbance.longest_sync_save_ns = script.longest_save_ms * 1_000_000
        self.me = script.me
        self.outputs: list[Output] = []
        """The server's requests and applied messages that the test has not handled yet."""
        self._reply: Output | None = None
        self._peers = {peer: self.coordinator.play(str(peer)) for peer in range(self.n) if peer != self.me}
        self.journal.subscribe(self._on_event, [Sent, Applied])
        self.start(self.me)

    def _on_event(self, event: Sent | Applied) -> None:
        head = len(self.journal), event.at / 1e9, event.payload
        if isinstance(event, Applied):
            self.outputs.append(Output(*head))
        elif event.source == str(self.me) != event.target:
            output = Output(*head, event.method, int(event.target), event.message)
            if event.reply_to:
                self._reply = output
            else:
                self.outputs.append(output)

    def poll(self, condition: Callable[[], object], within: float) -> bool:
        """Like `wait_until`, but the first checks of `condition` come in quick succession. Returns False on timeout."""
        deadline, pause = self.now + within, 3 * _LATENCY
        while not condition():
            if self.now >= deadline:
                return False
            self.sleep(pause)
            pause = min(1.5 * pause, 0.01)
        return True

    def call(self, peer: int, method: str, body: Any) -> Output | None:
        """Sends the server a request from `peer`, and returns the reply. Returns None if no handler accepts it.

        Raises:
            CodeFault: the handler does not return.
        """
        coordinator, node = self.coordinator, self._peers[peer]
        node.inbox.clear()
        self._reply = None
        coordinator.rpcs.call(node, frames.Call(coordinator.now, 0, str(self.me), method, encode(body)))
        if not self.poll(lambda: frames.Reply in map(type, node.inbox), PATIENCE):
            coordinator.blame_handler(coordinator.messages, PATIENCE)
        return self._reply

    def answer(self, request: Output, body: Any) -> None:
        """Sends `body` as the reply to the server's `request`. If `body` is None, the server's call fails."""
        if self.now < request.at + 2 * _LATENCY:
            self.sleep(2 * _LATENCY)  # the request has not reached the peer yet
        node, payload = self._peers[request.peer], None if body is None else encode(body)
        delivery = next(number for number, rpc in node.answering.items() if rpc.message == request.message)
        self.coordinator.rpcs.answer(node, frames.Answer(self.coordinator.now, delivery, payload))
