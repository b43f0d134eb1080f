"""Groups the packets of a client's operation into exchanges, without knowing the protocol.

An exchange is what the client sends on one connection, and what it receives there before it sends again.
"""

from __future__ import annotations

from typing import NamedTuple

from tester.trace.packet_text import grpc_frame_of, packet_of
from tester.trace.run_elements import Call, Message, RunTrace

_MOST_PACKETS = 3
"""Of a long request or answer, such as a file, an outline has only this many packets."""


class _Exchange(NamedTuple):
    """The packets of a request and of its answer. A server's greeting has no request."""

    server: str
    request: list[Message]
    answer: list[Message]


class _Packet(NamedTuple):
    """`order` is the event at which the client sent or received `message`."""

    order: int
    server: str
    connection: int
    message: Message


def _exchanges_of(trace: RunTrace, call: Call) -> list[_Exchange]:
    """Returns the exchanges of the finished `call`, in the order of their first packets."""
    exchanges = []
    exchange_by_connection: dict[tuple[str, int], _Exchange] = {}
    for _, server, connection, message in _packets_of(trace, call):
        exchange = exchange_by_connection.get((server, connection))
        is_request = message.source == call.host
        if exchange is None or (is_request and exchange.answer):
            exchange = exchange_by_connection[server, connection] = _Exchange(server, [], [])
            exchanges.append(exchange)
        if is_request:
            exchange.request.append(message)
        else:
            exchange.answer.append(message)
    return exchanges


def answers_of_a_session(trace: RunTrace, call: Call) -> list[Message]:
    """Returns the last sent packet of each answer to a request of `call`, or [] if `call` is no session.

    In a session, one server has answered different requests, so any answer may have decided the result. A client that
    only repeats its request, or moves on to another server, has its result from the last answer.
    """
    answered = [exchange for exchange in _exchanges_of(trace, call) if exchange.request and exchange.answer]
    requests = {(exchange.server, b"".join(map(_data_of, exchange.request))) for exchange in answered}
    is_a_session = len(requests) > len({exchange.server for exchange in answered})
    if not is_a_session:
        return []
    return [max(exchange.answer, key=lambda packet: packet.order) for exchange in answered]  # packets may overtake


def outline_of_a_session(trace: RunTrace, call: Call) -> list[Message]:
    """Returns the first packets of each request and answer of `call`, or [] if it is no session."""
    if not answers_of_a_session(trace, call):
        return []
    packets = []
    for exchange in _exchanges_of(trace, call):
        packets += exchange.request[:_MOST_PACKETS] + exchange.answer[:_MOST_PACKETS]
    return packets


def _packets_of(trace: RunTrace, call: Call) -> list[_Packet]:
    packets = []
    refused_data = _refused_data(trace, call.host)
    for message in trace.messages.values():
        packet = packet_of(message.method, message.body)
        if packet is None:
            continue
        kind, number, port, data = packet
        if kind not in ("data", "datagram") or grpc_frame_of(kind, port, data):
            continue
        connection = number if kind == "data" else 0
        if message.source == call.host:
            packets.append(_Packet(message.order, message.target, connection, message))
        elif message.target == call.host and message.arrivals and message.number not in refused_data:
            packets.append(_Packet(message.arrival_orders[0], message.source, connection, message))
    return sorted(packet for packet in packets if call.order < packet.order < call.end_order)


def _refused_data(trace: RunTrace, client: str) -> set[int]:
    """Returns the numbers of the messages that came after `client` had given up on their connection.

    A `close` packet alone may only end the request. But if data arrives at a socket that is gone, its host resets it.
    """
    closed_at: dict[tuple[str, int], int] = {}
    reset_connections = set()
    incoming = []
    for message in trace.messages.values():
        match packet_of(message.method, message.body):
            case ("close", connection, _, _) if message.source == client:
                closed_at[message.target, connection] = message.order
            case ("reset", connection, _, _) if message.source == client:
                reset_connections.add((message.target, connection))
            case ("data", connection, _, _) if message.target == client and message.arrivals:
                incoming.append(((message.source, connection), message))
    given_up_at = {key: order for key, order in closed_at.items() if key in reset_connections}
    return {data.number for key, data in incoming if key in given_up_at and given_up_at[key] < data.arrival_orders[0]}


def _data_of(message: Message) -> bytes:
    _, _, data = message.body
    return bytes(data)
