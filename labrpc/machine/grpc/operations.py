"""The operations that grpcio asks a call to perform, and the queue that tells grpcio when a batch of them is complete.

The names and arguments of the classes and methods are those of `grpc._cython.cygrpc`.
"""

from __future__ import annotations

import enum
import re
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple, Protocol

from labrpc.machine.green_thread import GreenThread
from labrpc.machine.kernel import current_host
from labrpc.machine.virtual_stdlib.time import HostTime
from labrpc.wire.grpc_frames import Code, FrameKey, Pairs, Status

__all__ = [
    "WAIT_FOR_READY",
    "CompletionQueue",
    "CompletionType",
    "Event",
    "Events",
    "Incoming",
    "Metadata",
    "Operation",
    "OperationType",
    "Outgoing",
    "ReceiveCloseOnServerOperation",
    "ReceiveInitialMetadataOperation",
    "ReceiveMessageOperation",
    "ReceiveStatusOnClientOperation",
    "SendCloseFromClientOperation",
    "SendInitialMetadataOperation",
    "SendMessageOperation",
    "SendStatusFromServerOperation",
    "Waiters",
    "illegal_key",
    "text_of",
    "unpacked",
]

Metadata = Iterable[tuple[str | bytes, str | bytes]] | None

WAIT_FOR_READY = 0x20
"""The flag of `SendInitialMetadataOperation` that makes a call wait for a connection instead of failing."""

_KEY, _VALUE = re.compile(r"[a-z0-9_.-]+"), re.compile(rb"[ -~]*")


class OperationType(enum.IntEnum):
    send_initial_metadata = 0
    send_message = 1
    send_close_from_client = 2
    send_status_from_server = 3
    receive_initial_metadata = 4
    receive_message = 5
    receive_status_on_client = 6
    receive_close_on_server = 7


class CompletionType(enum.IntEnum):
    queue_shutdown = 0
    queue_timeout = 1
    operation_complete = 2


class Outgoing(bytes):
    """A serialized message. `value` is the object from which it was serialized."""

    value: object


class Incoming(bytes):
    """A serialized message that has arrived. `key` identifies the frame that carried it."""

    key: FrameKey


class _Metadatum(NamedTuple):
    key: str
    value: str | bytes


def text_of(value: str | bytes) -> str:
    return value.decode("utf-8", "replace") if isinstance(value, bytes) else value


def _packed(metadata: Metadata) -> Pairs:
    pairs = []
    for key, value in metadata or ():
        if text_of(key).endswith("-bin") and not isinstance(value, bytes):
            raise TypeError(f"the value of the binary metadata {key!r} must be bytes, not {type(value).__name__}")
        if not isinstance(value, str | bytes):
            raise TypeError(f"the value of the metadata {key!r} must be a str, not {type(value).__name__}")
        pairs.append((text_of(key), value.encode() if isinstance(value, str) else value))
    return pairs


def unpacked(pairs: Pairs | None) -> tuple[_Metadatum, ...]:
    """Returns metadata in the form in which grpcio gives it to programs."""
    return tuple(_Metadatum(key, value if key.endswith("-bin") else text_of(value)) for key, value in pairs or ())


def illegal_key(pairs: Pairs) -> str | None:
    """Returns the key of the first pair that gRPC does not allow in a header, or None if it allows all pairs."""
    for key, value in pairs:
        if not _KEY.fullmatch(key) or not (key.endswith("-bin") or _VALUE.fullmatch(value)):
            return key
    return None


class Operation:
    kind: ClassVar[OperationType]

    def __init__(self, flags: int = 0) -> None:
        self.flags = flags

    def type(self) -> OperationType:
        return self.kind


class SendInitialMetadataOperation(Operation):
    kind = OperationType.send_initial_metadata

    def __init__(self, metadata: Metadata, flags: int = 0) -> None:
        super().__init__(flags)
        self.pairs = _packed(metadata)


class SendMessageOperation(Operation):
    kind = OperationType.send_message

    def __init__(self, message: bytes | None, flags: int = 0) -> None:
        super().__init__(flags)
        if not isinstance(message, bytes | None):
            raise TypeError(f"a serialized message must be bytes, not {type(message).__name__}")
        self.data = b"" if message is None else message


class SendCloseFromClientOperation(Operation):
    kind = OperationType.send_close_from_client


class SendStatusFromServerOperation(Operation):
    kind = OperationType.send_status_from_server

    def __init__(self, metadata: Metadata, code: int, details: str | bytes, flags: int = 0) -> None:
        super().__init__(flags)
        self.status = Status(Code(code), text_of(details), _packed(metadata))


class ReceiveInitialMetadataOperation(Operation):
    kind = OperationType.receive_initial_metadata
    pairs: Pairs | None = None

    def initial_metadata(self) -> tuple[_Metadatum, ...]:
        return unpacked(self.pairs)


class ReceiveMessageOperation(Operation):
    kind = OperationType.receive_message
    data: bytes | None = None

    def message(self) -> bytes | None:
        return self.data


class ReceiveStatusOnClientOperation(Operation):
    kind = OperationType.receive_status_on_client
    status: Status

    def code(self) -> int:
        return int(self.status.code)

    def details(self) -> str:
        return self.status.details

    def trailing_metadata(self) -> tuple[_Metadatum, ...]:
        return unpacked(self.status.metadata)

    def error_string(self) -> str:
        return f"{self.status.code.name}:{self.status.details}" if self.status.code else ""


class ReceiveCloseOnServerOperation(Operation):
    kind = OperationType.receive_close_on_server
    is_cancelled = False

    def cancelled(self) -> bool:
        return self.is_cancelled


@dataclass
class Event:
    """Tells grpcio that the work which it has labelled with `tag` is complete.

    The last three fields are set when a server is given a new call.
    """

    tag: Any
    success: bool = True
    completion_type: CompletionType = CompletionType.operation_complete
    batch_operations: Sequence[Operation] = ()
    call: Any = None
    call_details: Any = None
    invocation_metadata: tuple[_Metadatum, ...] = ()


class Events(Protocol):
    """The receiver of a call's events. `put` must not block."""

    def put(self, event: Event) -> None: ...


class Waiters:
    """The threads that wait for a change. `phrase` describes such a thread in reports."""

    def __init__(self, phrase: str) -> None:
        self._host, self._phrase = current_host(), phrase
        self._threads: list[GreenThread | None] = []

    def wake(self) -> None:
        self._host.synchronize(self)
        for thread in filter(None, self._threads):
            self._host.unpark(thread)

    def wait(self, is_ready: Callable[[], object], deadline: float | None) -> bool:
        """Waits until `is_ready()` is true or `time.time()` reaches `deadline`, and returns whether it is true."""
        host = self._host
        due = None if deadline is None else host.deadline(deadline - HostTime(host).time())
        self._threads.append(thread := host.current)
        while not is_ready() and host.park(due, self._phrase):
            pass
        self._threads.remove(thread)
        host.synchronize(self)
        return bool(is_ready())


class CompletionQueue:
    def __init__(self, phrase: str = "waits for gRPC") -> None:
        self._events: deque[Event] = deque()
        self._waiters = Waiters(phrase)

    def put(self, event: Event) -> None:
        self._events.append(event)
        self._waiters.wake()

    def poll(self, deadline: float | None = None) -> Event:
        if self._waiters.wait(self._events.__len__, deadline):
            return self._events.popleft()
        return Event(None, False, CompletionType.queue_timeout)
