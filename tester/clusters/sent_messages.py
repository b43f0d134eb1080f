"""The decoded messages that `Cluster.on_message` passes to a test."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from labrpc.simulation.coordinator import Coordinator
from labrpc.wire.codec import Record
from labrpc.wire.journal import Sent
from tester.trace.payload_decoding import value_of

__all__ = ["SentMessage", "pass_message"]


@dataclass(frozen=True)
class SentMessage:
    """A request or a reply, at the moment when it is sent.

    Attributes:
        source: the sender's name, such as "0" or "c1".
        target: the receiver's name.
        method: the RPC, such as "Raft.append_entries". A reply has the method of its request.
        body: a copy of the argument or the result. An object of a class is a `Record`, with its fields as attributes.
            Reading a field that it lacks fails the test. None if the bytes cannot be decoded.
        number: the message's number in the run, from 1.
        reply_to: the `number` of the request that it answers; 0 for a request.
        at: seconds since the run began.
        event: its number in the journal, for the `events` of `Rule.failed`.
    """

    source: str
    target: str
    method: str
    body: Any
    number: int
    reply_to: int
    at: float
    event: int

    @property
    def is_request(self) -> bool:
        """Whether it is a request, and not a reply."""
        return not self.reply_to


def pass_message(coordinator: Coordinator, check: Callable[[SentMessage], object], sent: Sent) -> None:
    """Calls `check` with `sent`, which is the journal's latest event. An exception in `check` ends the run."""
    body, event = value_of(sent.payload), len(coordinator.journal)
    try:
        check(
            SentMessage(sent.source, sent.target, sent.method, body, sent.message, sent.reply_to, sent.at / 1e9, event)
        )
    except AttributeError as error:
        # A missing field is the solution's mistake. As an error of the test it would leave the run unresolved.
        is_field = isinstance(error.obj, Record)
        failure = AssertionError(f"{sent.source} sent {sent.method}, but {error}") if is_field else error
        coordinator.fail(failure.with_traceback(error.__traceback__))
    except KeyboardInterrupt, SystemExit:
        raise
    except BaseException as error:  # pytest.fail raises no `Exception`
        coordinator.fail(error)
