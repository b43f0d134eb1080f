"""Formats the packets that sockets have sent, for timelines and pages. Printable data is shown as text.

In a journal such a message has the method `Socket.KIND`, and the payload (the connection's number, port, data).
"""

from __future__ import annotations

import re
from typing import Any

from labrpc.wire.frames import GRPC_SEGMENT
from labrpc.wire.grpc_frames import Frame, frame_in
from tester.base.text import shortened

SOCKET = "Socket"

_MOST_READ = 4096
_WORD = re.compile(rb"[ -~]{4,}")

_SENTENCES = {
    "connect": "connects to port {port} of {targets} (connection {number})",
    "accept": "accepts connection {number} from {targets}",
    "data": "sends to {targets} on connection {number}: {data}",
    "window": "has read {port} bytes from {targets} on connection {number}",
    "close": "closes connection {number} to {targets}",
    "reset": "resets connection {number} to {targets}",
    "datagram": "sends a datagram to port {port} of {targets}: {data}",
}


def packet_of(method: str, body: Any) -> tuple[str, int, int, bytes] | None:
    """Returns the (kind, connection, port, data) of a socket's message, or None for any other message."""
    service, _, kind = method.partition(".")
    match body:
        case (int(number), int(port), bytes(data)) if service == SOCKET and kind in _SENTENCES:
            return kind, number, port, data
    return None


def is_control_packet(method: str, body: Any) -> bool:
    """Whether a message is a socket's packet without data, such as one that opens a connection."""
    packet = packet_of(method, body)
    return packet is not None and packet[0] not in ("data", "datagram")


def grpc_frame_of(kind: str, port: int, data: bytes) -> Frame | None:
    """Returns the frame of simulated gRPC that a packet holds, or None for any other packet."""
    return frame_in(data) if kind == "data" and port == GRPC_SEGMENT else None


def packet_text(kind: str, port: int, data: bytes, most: int = 100) -> str:
    """Returns a short label for a packet, such as `connect to port 80` or `'GET / HTTP/1.1'`."""
    if frame := grpc_frame_of(kind, port, data):
        return shortened(_grpc_text(frame), most)
    if kind in ("data", "datagram"):
        return _shown(data, most)
    return (
        f"{kind} to port {port}"
        if kind == "connect"
        else f"{kind} on port {port}"
        if kind in ("listen", "bind")
        else kind
    )


def packet_sentence(kind: str, number: int, port: int, data: bytes) -> str:
    """Returns a phrase such as "closes connection 3 to {targets}". The caller fills in the placeholder `{targets}`."""
    return _SENTENCES[kind].format(targets="{targets}", number=number, port=port, data=packet_text(kind, port, data))


def _grpc_text(frame: Frame) -> str:
    name = frame.method_name
    match frame:
        case Frame("hello" | "goaway"):
            return f"the gRPC server is {'ready' if frame.kind == 'hello' else 'shutting down'}"
        case Frame("window"):
            return f"more of the stream {name} may be sent"
        case Frame("cancel", status=status) if status is not None:
            return f"{name} is cancelled with {status.code.name}"
        case Frame(message=None, status=None, is_last=True):
            return f"the stream of requests to {name} ends"
        case Frame(message=None, status=None):
            return f"the metadata of {name}"
    return f"a gRPC {frame.kind} of {name}"


def _shown(data: bytes, most: int) -> str:
    """Formats `data` as quoted text if it is printable.

    Otherwise gives its size, and adds the readable words if they make up most of the data.
    """
    head = data[:_MOST_READ]
    text = head.decode("utf-8", "replace")[: -1 if len(head) < len(data) else None]
    if "\ufffd" not in text and all(char.isprintable() or char in "\t\r\n" for char in text):
        return shortened(repr(text), most)
    readable = b" ".join(_WORD.findall(head)).decode()
    return shortened(f"{len(data)} bytes{f' with {readable!r}' if 2 * len(readable) > len(head) else ''}", most)
