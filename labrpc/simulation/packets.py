"""Carries the traffic of simulated sockets: UDP datagrams as they are, and TCP segments reliably and in order.

    host --Packet--> Flow: one direction of a connection --Network: delay, lose, double--> reassembled --Packet--> host

A lost segment is sent again after 0.2 s, and the delay doubles with each further loss. Later segments wait for it.

Deviation: acknowledgements are not sent as messages. Instead, a segment counts as lost if the reverse link is closed.
The retransmission delay stops growing at 1.6 s, so that a connection recovers soon after a long partition.

When a process is killed, its machine closes the process's connections, or resets them if they have unread data. It
answers later segments with a reset. A machine that has lost power does none of this, so its peers' connections stay
half open.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping
from typing import Any

from labrpc.simulation.rpcs import Carrier
from labrpc.simulation.run_state import Node
from labrpc.wire.codec import encode
from labrpc.wire.frames import GRPC_SEGMENT, Consumed, Packet
from labrpc.wire.journal import Delivered, Dropped, Sent

_FIRST_PAUSE_NS = 200_000_000
_MOST_DOUBLINGS = 3
_CONNECT_LIMIT_NS, _SEND_LIMIT_NS = 127_000_000_000, 924_000_000_000
"""Linux's default time-outs; see tcp_syn_retries and tcp_retries2 in tcp(7)."""


class _Flow:
    """The state of one direction of a TCP connection, from one incarnation to its peer."""

    def __init__(self, source: Node[Any], target: str, name: str) -> None:
        self.source, self.target, self.name = source, target, name
        self.waiting: deque[Packet] = deque()
        """Segments that are held back until an earlier, lost segment has arrived."""
        self.sent = self.delivered = 0
        """How many segments have been sent, and how many of them have been delivered to the target in order."""
        self.lost: set[int] = set()
        self.early: dict[int, Packet] = {}
        """Segments that have arrived out of order, by sequence number."""
        self.is_closed = self.is_dead = False


class Packets:
    """Carries the socket traffic of one run.

    Args:
        nodes: the last incarnation of each host.
    """

    def __init__(self, coordinator: Carrier, nodes: Mapping[str, Node[Any]]) -> None:
        self._coordinator, self._nodes = coordinator, nodes
        self._flows: dict[tuple[Node[Any], str], _Flow] = {}
        self._numbers: dict[str, int] = {}
        """The number that stands for each connection in the journal, by connection name."""
        self._dialed: dict[str, str] = {}
        """The host that each connection was made to, by connection name."""
        self._owners: dict[tuple[bool, int, str], str] = {}
        """Maps (is UDP, port, `Packet.address`) to the host that bound it last. Packets for `localhost` go there."""
        self._unread: dict[tuple[Node[Any], str], tuple[str, int]] = {}
        """Maps (receiver, connection) to the sender and the number of bytes that have arrived but were not read."""
        self._unpowered: set[Node[Any]] = set()

    def send(self, node: Node[Any], packet: Packet) -> None:
        """Handles a packet that `node` sends: records a bound port, or routes the packet to its target."""
        if node.detached:
            return
        if packet.kind in ("listen", "bind"):
            self._owners[packet.kind == "bind", packet.port, packet.address] = node.name
            return
        flow = self._flows.get((node, packet.flow))
        target = flow.target if flow else packet.peer or self._owner(packet)
        if packet.kind == "reset":
            self._unread.pop((node, packet.flow), None)
        if packet.kind == "datagram":
            if target:
                self._transmit(node.name, node.incarnation, target, packet, self._deliver, lambda: None)
        elif not target:
            self._deliver_later(node, Packet(0, "", "reset", packet.flow))
        elif flow is not None and packet.kind == "reset" and not flow.delivered and flow.lost:
            self._end(flow)  # nothing has arrived, so the peer need not know
        else:
            self._queue(flow or self._open(node, target, packet.flow), packet)

    def _owner(self, packet: Packet) -> str:
        if packet.kind not in ("connect", "datagram"):
            return self._dialed.get(packet.flow, "")
        port = packet.kind == "datagram", packet.port
        return self._owners.get((*port, packet.address)) or self._owners.get((*port, ""), "")

    def consumed(self, node: Node[Any], effect: Consumed) -> None:
        sender, count = self._unread.pop((node, effect.flow), ("", 0))
        if count > effect.count:
            self._unread[node, effect.flow] = sender, count - effect.count

    def stopped(self, node: Node[Any], *, has_power: bool) -> None:
        """Closes or resets a stopped host's connections. If the host has lost power, its peers are not notified."""
        if not has_power:
            self._unpowered.add(node)
        unread = {key[1]: self._unread.pop(key)[0] for key in list(self._unread) if key[0] is node}
        for name, sender in unread.items():
            if (node, name) not in self._flows:
                self._open(node, sender, name)
        for flow in [candidate for candidate in self._flows.values() if candidate.source is node]:
            if not has_power:
                self._end(flow)
            elif flow.name in unread:
                self._queue(flow, Packet(0, flow.target, "reset", flow.name))
            elif not flow.is_closed:
                self._queue(flow, Packet(0, flow.target, "close", flow.name))

    # -------------------------------------------------------------- TCP

    def _open(self, source: Node[Any], target: str, name: str) -> _Flow:
        self._numbers.setdefault(name, len(self._numbers) + 1)
        self._dialed.setdefault(name, target)
        flow = self._flows[source, name] = _Flow(source, target, name)
        return flow

    def _end(self, flow: _Flow) -> None:
        flow.is_dead = True
        self._flows.pop((flow.source, flow.name), None)

    def _queue(self, flow: _Flow, packet: Packet) -> None:
        flow.is_closed |= packet.kind in ("close", "reset")
        flow.waiting.append(packet)
        self._flush(flow)

    def _flush(self, flow: _Flow) -> None:
        while flow.waiting and not flow.lost:
            packet = flow.waiting.popleft()
            may_split = packet.kind == "data" and packet.port != GRPC_SEGMENT
            if may_split and (cut := self._coordinator.network.split(flow.source.name, flow.target, len(packet.data))):
                flow.waiting.appendleft(Packet(0, packet.peer, "data", packet.flow, data=packet.data[cut:]))
                packet = Packet(0, packet.peer, "data", packet.flow, data=packet.data[:cut])
            flow.sent += 1
            self._attempt(flow, flow.sent - 1, packet, 0, self._coordinator.clock.now)

    def _attempt(self, flow: _Flow, number: int, packet: Packet, attempts: int, since: int) -> None:
        clock = self._coordinator.clock
        if flow.is_dead or number < flow.delivered or number in flow.early:
            return
        if clock.now - since > (_CONNECT_LIMIT_NS if packet.kind == "connect" else _SEND_LIMIT_NS):
            self._end(flow)
            self._deliver_later(flow.source, Packet(0, flow.target, "timeout", flow.name))
            return

        def arrived(source: str, target: Node[Any], packet: Packet) -> None:
            flow.lost.discard(number)
            if number >= flow.delivered and not flow.is_dead:
                flow.early[number] = packet
                self._reassemble(flow, target)

        def lost() -> None:
            flow.lost.add(number)
            due = clock.now + (_FIRST_PAUSE_NS << min(attempts, _MOST_DOUBLINGS))
            clock.at(due, self._attempt, flow, number, packet, attempts + 1, since)

        self._transmit(flow.source.name, flow.source.incarnation, flow.target, packet, arrived, lost)

    def _reassemble(self, flow: _Flow, target: Node[Any]) -> None:
        while (packet := flow.early.pop(flow.delivered, None)) is not None:
            flow.delivered += 1
            if target.alive and not target.detached:
                key = target, flow.name
                if packet.kind in ("connect", "data"):
                    self._unread[key] = flow.source.name, self._unread.get(key, ("", 0))[1] + (len(packet.data) or 1)
                elif packet.kind == "reset":
                    self._unread.pop(key, None)
                self._deliver(flow.source.name, target, packet)
            elif packet.kind in ("connect", "accept", "data"):
                back = self._flows.get((target, flow.name)) or self._open(target, flow.source.name, flow.name)
                self._queue(back, Packet(0, flow.source.name, "reset", flow.name))
        self._flush(flow)
        if flow.is_closed and flow.delivered == flow.sent and not flow.waiting:
            self._end(flow)

    # -------------------------------------------------------------- single packets

    def _transmit(
        self,
        source: str,
        incarnation: int,
        target: str,
        packet: Packet,
        arrived: Callable[[str, Node[Any], Packet], None],
        lost: Callable[[], None],
    ) -> None:
        """Sends one message. Calls `arrived` for each copy of it that arrives, or `lost` if none does."""
        coordinator, is_tcp = self._coordinator, packet.kind != "datagram"
        clock, journal, network = coordinator.clock, coordinator.journal, coordinator.network
        coordinator.messages = message = coordinator.messages + 1
        payload = encode((self._numbers[packet.flow] if is_tcp else 0, packet.port, packet.data))
        journal.append(Sent(clock.now, message, 0, source, incarnation, target, f"Socket.{packet.kind}", payload))
        fate = coordinator.send(source, target, len(payload))
        copies = len(fate.delays)

        def arrive() -> None:
            nonlocal copies
            node = self._nodes.get(target)
            if not network.is_open(source, target):
                drop("cut while in flight")
            elif is_tcp and not network.is_open(target, source):
                drop("the way back is cut")
            elif node is None or node in self._unpowered or not (is_tcp or node.alive):
                drop("server is down")
            else:
                copies = -1
                journal.append(Delivered(clock.now, message))
                arrived(source, node, packet)

        def drop(reason: str) -> None:
            nonlocal copies
            copies -= 1
            if copies == 0:
                journal.append(Dropped(clock.now, message, reason))
                lost()

        for delay in fate.delays:
            clock.at(clock.now + delay, arrive)
        if fate.reason:
            copies = 1
            drop(fate.reason)

    def _deliver(self, source: str, target: Node[Any], packet: Packet) -> None:
        given = Packet(0, source, packet.kind, packet.flow, packet.port, packet.data, packet.sender, packet.address)
        self._deliver_later(target, given)

    def _deliver_later(self, node: Node[Any], packet: Packet) -> None:
        clock = self._coordinator.clock
        clock.at(clock.now, clock.deliver, node, packet)
