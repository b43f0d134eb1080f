"""Part 3B: a replicated state machine (RSM), which is the layer between Raft and a service.

    submit(req) --> Raft.start --> ... --> apply_ch --> your thread --> state_machine.do_op(req) --> submit returns

Commands in Raft's log are sent to other servers, so they must be encodable. Wrap each request in a dataclass of your
own, and mark that class with the decorator @message from labrpc.
"""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

import queue
import random
import threading
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from kvraft.rpc import Err
from labrpc import ClientEnd, Persister, message
from raft import ApplyMsg, Raft

__all__ = ["RSM", "StateMachine"]


class StateMachine(Protocol):
    """A service that can be replicated, because each result depends only on the service's state and on the request.

    The RSM calls all these methods from a single thread.
    """

    def do_op(self, req: Any) -> Any:
        """Executes one operation and returns its result."""

    def snapshot(self) -> bytes:
        """Returns the whole state of the service, encoded as bytes."""
        ...

    def restore(self, data: bytes) -> None:
        """Replaces the state of the service with `data`, which is a result of `snapshot`."""


class RSM:
    """One replica of a state machine, which executes requests in the order of Raft's log.

    Args:
        peers: a `ClientEnd` for sending RPCs to each replica, including this one. All replicas get the same order.
        me: this replica's index in `peers`.
        persister: this replica's stable storage, from which it restores its state after a restart.
        max_raft_state: the replica takes a snapshot when the Raft state reaches this many bytes, or never if it is -1.
        state_machine: the service, in its initial state.
    """

    def __init__(
        self,
        peers: Sequence[ClientEnd],
        me: int,
        persister: Persister,
        max_raft_state: int,
        state_machine: StateMachine,
    ) -> None:
        self.max_raft_state = max_raft_state
        self.state_machine = state_machine
        self.apply_ch: queue.Queue[ApplyMsg] = queue.Queue(1)
        self.raft = Raft(peers, me, persister, self.apply_ch)
        # 3B: Start a thread that reads the messages from apply_ch and applies them to the state machine.
        # Do not change a command that you read there, because Raft keeps the same object in its log.
        # If persister.read_snapshot() returns a snapshot, restore the state machine from it before you create Raft.

    def submit(self, req: Any) -> tuple[Err, Any]:
        """Replicates `req`, waits until this replica has executed it, and returns (OK, the result of `do_op`).

        Returns (WRONG_LEADER, None) if this replica is not the leader, loses its leadership while it waits, or has been
        killed. If the replica was the leader when the call began, `req` may still be executed later.
        """
        raise NotImplementedError(
            "3B: pass the request to Raft, wait until this replica has executed it, and return its result"
        )

    def kill(self) -> None:
        """Stops this replica and its threads. Any `submit` calls that are still waiting return."""
        raise NotImplementedError("3B: stop this replica and its Raft, so that all submit calls and threads return")
