"""One end of a gRPC call: its messages in both directions, its deadline, its cancellation and its flow control.

grpcio --operate(batch of operations)--> Call --frames--> the other end
grpcio <--an event, when each operation of the batch is complete-- Call <--frames-- the other end
"""

from __future__ import annotations

import contextlib
from collections import deque
from collections.abc import Sequence
from typing import Literal, NamedTuple

from labrpc.machine.grpc import operations as ops
from labrpc.machine.grpc.connections import Connection
from labrpc.machine.grpc.core import Core, Timer
from labrpc.machine.grpc.settings import Options
from labrpc.wire.codec import CodecError, Record, decode_record, encode
from labrpc.wire.grpc_frames import Code, Frame, Pairs, Status
from labrpc.wire.protobuf_values import is_protobuf_message, record_of

_WINDOW = 4 << 20
"""A sender waits while the other end has more than this many unread bytes of the call. gRPC begins with this window."""
_LEAST_SIZE = 1 << 10
"""Deviation: a shorter message counts as this many bytes. Otherwise it would take minutes to fill the window."""
_LONGEST_DEADLINE_S = 1e9
_MOST_SHOWN = 80


class _Batch(NamedTuple):
    operations: Sequence[ops.Operation]
    incomplete: list[ops.Operation]
    tag: object


class Call:
    """What the two ends of a call have in common. `deadline` is a value of the host's `time.time()`."""

    _sends: Literal["request", "reply"]

    def __init__(
        self, core: Core, options: Options, events: ops.Events, name: str, method: str, deadline: float | None
    ) -> None:
        self._core, self._options, self.events = core, options, events
        self.name, self.method, self.deadline = name, method, deadline
        self.connection: Connection | None = None
        self.metadata: Pairs | None = None
        """The initial metadata of the other end, once it has arrived."""
        self.status: Status | None = None
        """How the call has ended, or None while it is open."""
        self.is_cancelled = False
        self._peer_has_sent_all = False
        self._inbox: deque[ops.Incoming] = deque()
        self._unsent: list[Frame] = []
        self._batches: list[_Batch] = []
        self._frame_count = 0
        self._unacknowledged = 0
        """The bytes that this end has sent, minus those that the other end has reported as read."""
        self._unreported = 0
        """The bytes that this end has read since its last `window` frame."""
        self._timer = Timer()
        if deadline is not None and deadline - core.time() < _LONGEST_DEADLINE_S:
            self._timer = core.after(deadline - core.time(), self.expire)

    # -------------------------------------------------------------- what grpcio calls

    def operate(self, operations: Sequence[ops.Operation], tag: object) -> bool:
        """Starts a batch of operations. When all of them are complete, an event with `tag` is put into `events`."""
        self._core.charge(sum(len(each.data) for each in operations if isinstance(each, ops.SendMessageOperation)))
        self._batches.append(_Batch(operations, list(operations), tag))
        if self.status is None and any(each.kind <= ops.OperationType.send_status_from_server for each in operations):
            self._send(operations)
        self._progress()
        return True

    def cancel(self, code: int = Code.CANCELLED, details: str | bytes = "CANCELLED") -> None:
        """Ends the call at both ends."""
        status = Status(Code(code), ops.text_of(details))
        if self.connection is not None and self.status is None:
            self.connection.send(Frame("cancel", self.name, self.method, status=status))
        self.abort(status.code, status.details)

    # -------------------------------------------------------------- sending

    def _send(self, operations: Sequence[ops.Operation]) -> None:
        frame, value = Frame(self._sends, self.name, self.method, self._frame_count), None
        for operation in operations:
            match operation:
                case ops.SendInitialMetadataOperation():
                    frame.metadata = operation.pairs
                case ops.SendMessageOperation():
                    frame.message, value = bytes(operation.data), getattr(operation.data, "value", None)
                    frame.shown = _shown(value)
                    self._unacknowledged += max(len(frame.message), _LEAST_SIZE)
                case ops.SendCloseFromClientOperation():
                    frame.is_last = True
                case ops.SendStatusFromServerOperation():
                    frame.status = operation.status
        size, limit = len(frame.message or b""), self._options.number("max_send_message_length")
        key = ops.illegal_key([*(frame.metadata or ()), *(frame.status.metadata if frame.status else ())])
        if 0 <= limit < size:
            self.cancel(Code.RESOURCE_EXHAUSTED, f"Sent message larger than max ({size} vs. {limit})")
        elif key is not None:
            self.cancel(Code.INTERNAL, f"the metadata {key!r} has an illegal key or value")
        else:
            self._frame_count += 1
            self._core.host.sends_by_grpc(frame.key, value)
            self._queue(frame)

    def _queue(self, frame: Frame) -> None:
        if self.connection is None:
            self._unsent.append(frame)
            return
        self.connection.send(frame)
        if frame.status is not None:
            self._finish(frame.status)

    # -------------------------------------------------------------- receiving

    def receive(self, frame: Frame) -> None:
        limit = self._options.number("max_receive_message_length")
        if frame.message is not None and 0 <= limit < len(frame.message):
            self.cancel(Code.RESOURCE_EXHAUSTED, f"Received message larger than max ({len(frame.message)} vs. {limit})")
            return
        if frame.kind == "cancel" and frame.status is not None:
            self.abort(frame.status.code, frame.status.details)
            return
        if frame.metadata is not None:
            self.metadata = frame.metadata
        if frame.message is not None:
            self._inbox.append(message := ops.Incoming(frame.message))
            message.key = frame.key
        self._peer_has_sent_all |= frame.is_last
        self._unacknowledged -= frame.count
        if frame.status is not None:
            self._finish(frame.status)
        self._progress()

    def _take_message(self) -> ops.Incoming:
        message = self._inbox.popleft()
        self._unreported += max(len(message), _LEAST_SIZE)
        if self._unreported >= _WINDOW // 4 and self.connection is not None and self.status is None:
            self.connection.send(Frame("window", self.name, self.method, count=self._unreported))
            self._unreported = 0
        return message

    # -------------------------------------------------------------- ending

    def expire(self) -> None:
        self.cancel(Code.DEADLINE_EXCEEDED, "Deadline Exceeded")

    def abort(self, code: Code, details: str) -> None:
        """Ends the call at this end only, and drops the messages that the program has not read."""
        if self.status is None:
            self.is_cancelled = True
            self._finish(Status(code, details))
        self._inbox.clear()
        self._progress()

    def _finish(self, status: Status) -> None:
        self.status = status
        self._timer.cancel()
        if self.connection is not None:
            self.connection.forget(self.name)

    # -------------------------------------------------------------- completing operations

    def _progress(self) -> None:
        """Completes the operations that can be completed, and reports each batch that has no others."""
        for _ in range(2):  # when one operation takes the last message, an earlier one can get the status
            for batch in self._batches[:]:
                batch.incomplete[:] = [operation for operation in batch.incomplete if not self._complete(operation)]
                if not batch.incomplete:
                    self._batches.remove(batch)
                    self.events.put(ops.Event(batch.tag, batch_operations=batch.operations))

    def _complete(self, operation: ops.Operation) -> bool:
        """Gives `operation` its result if that is known by now, and returns whether it is."""
        has_ended = self.status is not None
        match operation:
            case ops.ReceiveInitialMetadataOperation():
                operation.pairs = self.metadata
                return has_ended or self.metadata is not None
            case ops.ReceiveMessageOperation():
                operation.data = self._take_message() if self._inbox else None
                return has_ended or self._peer_has_sent_all or operation.data is not None
            case ops.ReceiveStatusOnClientOperation():
                if self.status is None or self._inbox:
                    return False
                operation.status = self.status
                return True
            case ops.ReceiveCloseOnServerOperation():
                operation.is_cancelled = self.is_cancelled
                return has_ended
        return has_ended or (self.connection is not None and self._unacknowledged <= _WINDOW)


class ClientCall(Call):
    """The client's end of a call to `target`. Its frames wait until the channel gives it a connection."""

    _sends = "request"

    def __init__(
        self, core: Core, options: Options, events: ops.Events, target: str, method: str, deadline: float | None
    ) -> None:
        super().__init__(core, options, events, core.new_call_name(), method, deadline)
        self._target = target
        self._first: Frame | None = None
        self.why_unsent = ""
        """Explains for the timeline why the call gets no connection."""

    def next_event(self) -> ops.Event:
        assert isinstance(self.events, ops.CompletionQueue)
        return self.events.poll()

    def begin(self, connection: Connection) -> None:
        self.connection, connection.calls[self.name], self.why_unsent = connection, self, ""
        if self.deadline is not None:
            self._unsent[0].timeout = self.deadline - self._core.time()
        while self._unsent:
            connection.send(self._unsent.pop(0))
        self._progress()

    def _queue(self, frame: Frame) -> None:
        if self._first is None:
            self._first = frame
            frame.metadata = [*(frame.metadata or ()), ("user-agent", self._options.user_agent)]
        super()._queue(frame)

    def abort(self, code: Code, details: str) -> None:
        """Also puts the failure on the timeline, because no reply shows it."""
        if self.status is None:
            request = decode_record(self._first.shown) if self._first and self._first.shown else None
            text = repr(Record(self.method.rpartition("/")[2], request.fields if request else {}))
            text = text if len(text) <= _MOST_SHOWN else f"{text[: _MOST_SHOWN - 2]}…)"
            self._core.note(f"{text} to {self._target} fails with {code.name}: {self.why_unsent or details}")
        super().abort(code, details)


class ServerCall(Call):
    """The server's end of the call that begins with the frame `first`."""

    _sends = "reply"
    connection: Connection

    def __init__(self, core: Core, options: Options, events: ops.Events, connection: Connection, first: Frame) -> None:
        deadline = None if first.timeout is None else core.time() + first.timeout
        super().__init__(core, options, events, first.call, first.method, deadline)
        self.connection, connection.calls[self.name] = connection, self
        self.receive(first)

    start_server_batch = Call.operate

    def peer(self) -> bytes:
        return self.connection.peer.encode()


def _shown(value: object) -> bytes:
    """Returns the value of `Frame.shown` for a message that was serialized from `value`."""
    with contextlib.suppress(CodecError, RecursionError):  # protobuf allows deeper nesting than the journal does
        if is_protobuf_message(type(value)):
            return encode(record_of(value))
    return b""
