"""Turns the TCP segments of simulated gRPC into requests and replies, so that reports show them as they show RPCs.

    Socket.data (a `Frame`)  -->  gRPC.Offer, with the body Offer(stamp=10, word='plum')
                                  its reply, with the body OK(stored=True), or NOT_FOUND(details='no such cell')

A message in the middle of a stream of replies has the name of its type instead of a status. A frame that has neither a
message nor a status remains a packet, which packet_text.py describes.
"""

from __future__ import annotations

from typing import Any

from labrpc.wire.codec import Record
from labrpc.wire.grpc_frames import Frame, FrameKey
from tester.trace.packet_text import grpc_frame_of, packet_of
from tester.trace.payload_decoding import value_of
from tester.trace.run_elements import GRPC, Message


class GrpcMessages:
    """Reads the gRPC traffic of one run."""

    def __init__(self) -> None:
        self._requests: dict[str, int] = {}
        """The number of the latest request message of each call. A reply refers to that message."""
        self._sent: set[FrameKey] = set()

    def take(self, message: Message) -> None:
        """Rewrites `message` if it is a segment with a request or a reply of gRPC."""
        packet = packet_of(message.method, message.body)
        frame = packet and grpc_frame_of(packet[0], *packet[2:])
        if not frame or frame.kind not in ("request", "reply"):
            return
        if frame.kind == "request" and (frame.message is not None or not frame.number):
            message.body = Record(frame.method_name, _content(frame).fields)
            self._requests[frame.call] = message.number
        elif frame.call in self._requests and (frame.message is not None or frame.status is not None):
            message.body, message.reply_to = _reply(frame), self._requests[frame.call]
        else:
            return
        message.method, message.is_retransmitted = f"{GRPC}.{frame.method_name}", frame.key in self._sent
        self._sent.add(frame.key)


def _content(frame: Frame) -> Record:
    """Returns the message in `frame`. If it is not a protobuf message, its only field is the serialized data."""
    if isinstance(shown := value_of(frame.shown) if frame.shown else None, Record):
        return shown
    if frame.message is None:
        return Record("Message", {})
    text = frame.message.decode("utf-8", "replace")
    return Record("Message", {"data": text if text.isprintable() and "\ufffd" not in text else frame.message})


def _reply(frame: Frame) -> Record:
    if frame.status is None:
        return _content(frame)
    details: dict[str, Any] = {"details": frame.status.details} if frame.status.details else {}
    fields = {} if frame.status.code else _content(frame).fields  # a client never sees the message of a failed call
    return Record(frame.status.code.name, details | fields)
