"""One host's network stack: its ports and connections, and the addresses of all hosts.

Server n of a cluster has the address 10.0.0.(n + 1), and client n has 10.1.0.(n + 1); a host's name resolves to its
address. `localhost` leads to this host if this host has bound the port. Otherwise it leads to the host that bound the
port last. The same holds for every other loopback address, such as 127.0.0.2.
"""

from __future__ import annotations

import errno
import ipaddress
import itertools
import socket as real
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from labrpc.base import python_internals
from labrpc.base.host_names import is_clerk
from labrpc.machine.kernel import Kernel, current_host
from labrpc.machine.sockets.endpoints import Address, Channel, Endpoint, ListeningPort, Mailbox
from labrpc.machine.virtual_stdlib.wait_queues import deadline_after
from labrpc.storage.file_system.descriptors import Description, Descriptors, failure
from labrpc.wire.frames import Consumed, Packet

ANY, LOOPBACK = "0.0.0.0", "127.0.0.1"

_CALL_STEPS = 20
"""The CPU time of a system call, in preemption points."""
_POLLS_PER_PAUSE, _PAUSE = 50, 0.01
"""A thread that polls in vain `_POLLS_PER_PAUSE` times without blocking must wait for up to `_PAUSE` seconds."""
_SERVERS, _CLIENTS = int(ipaddress.IPv4Address("10.0.0.1")), int(ipaddress.IPv4Address("10.1.0.1"))
_FIRST_FREE_PORT, _PORTS_PER_HOST, _PORT_RANGES = 32768, 256, 128
_LOCAL_NAMES = {"": LOOPBACK, "localhost": LOOPBACK, "::1": LOOPBACK, "::": ANY}


def _alias(address: str) -> str:
    return address if address.startswith("127.") and address != LOOPBACK else ""


def stack_of(host: Any = None) -> Stack:
    """Returns the network stack of `host`, by default of the running host. Creates the stack on first use."""
    host = host or current_host()
    stack: Stack | None = host.stdlib.get("sockets")
    if stack is None:
        stack = host.stdlib["sockets"] = Stack(host, [end.target for end in host.ends])
    return stack


class Waitable(Description):
    """A socket or one end of a pipe. Each system call on it runs inside a `with` block, which holds a reference to it.

    So, as on Linux, a blocked call continues if another thread closes the descriptor.
    """

    def __init__(self, stack: Stack, endpoint: Endpoint) -> None:
        self.stack = stack
        self.endpoint = endpoint

    def events(self) -> int:
        return self.endpoint.events()

    def __enter__(self) -> None:
        self.references += 1
        self.stack.enter()

    def __exit__(self, *raised: object) -> None:
        self.references -= 1
        if not self.references:
            self.release()


class Stack:
    """The network stack of `host`. `servers` are the names of the cluster's servers, in order."""

    def __init__(self, host: Kernel, servers: list[str]) -> None:
        self.host, self._servers = host, servers
        self.default_timeout: float | None = None
        self.ports: dict[tuple[bool, int], dict[str, Waitable]] = {}
        """The bound sockets: `ports[is_udp, port][ip]` is the socket that has bound that address."""
        self.outgoing: set[int] = set()
        """The ports of connections that were made without `bind`."""
        self._channels: dict[str, Channel] = {}
        self._connections = self._ports_given = 0

    # -------------------------------------------------------------- addresses

    def resolve(self, name: str | bytes | bytearray | None) -> str:
        """Returns the IPv4 address of `name`.

        Raises:
            socket.gaierror: it is neither an address nor a host of the cluster.
        """
        name = name.decode("idna") if isinstance(name, bytes | bytearray) else name or ""
        if name not in self._servers:  # DNS ignores case
            name = next((known for known in (*self._servers, *_LOCAL_NAMES) if known.lower() == name.lower()), name)
        if name in self._servers:
            return str(ipaddress.IPv4Address(_SERVERS + self._servers.index(name)))
        if is_clerk(name):
            return str(ipaddress.IPv4Address(_CLIENTS + int(name[1:])))
        try:
            return _LOCAL_NAMES.get(name) or str(ipaddress.IPv4Address(name))
        except ValueError:
            known = ", ".join((*self._servers, "localhost"))
            raise real.gaierror(real.EAI_NONAME, f"the cluster has no host {name!r}; it has {known}") from None

    def host_at(self, address: str) -> str | None:
        """Returns the name of the host with this address, "" for `localhost`, or None if there is no such host."""
        if address.startswith("127.") or address == ANY:
            return ""
        number = int(ipaddress.IPv4Address(address))
        if 0 <= number - _SERVERS < len(self._servers):
            return self._servers[number - _SERVERS]
        return f"c{number - _CLIENTS}" if 0 <= number - _CLIENTS < 1 << 16 else None

    def address_towards(self, address: str, bound: str = ANY) -> str:
        """Returns the source IP of packets to `address`, if they come from a local socket that is bound to `bound`."""
        return _alias(bound) or LOOPBACK if self.host_at(address) == "" else self.resolve(self.host.name)

    def _endpoint_at(self, target: Address, *, is_udp: bool) -> Endpoint | None:
        """Finds the local endpoint that receives packets sent to `target`.

        The host's own address and `localhost` are interchangeable.
        """
        bound, ip = self.ports.get((is_udp, target[1]), {}), target[0]
        others = [] if _alias(ip) else [key for key in bound if ip != LOOPBACK or not _alias(key)]
        return next((bound[key].endpoint for key in (ip, ANY, *others) if key in bound), None)

    def free_port(self, is_udp: bool) -> int:
        """Returns an unused port. Each host has its own range, so that on `localhost` a port identifies its host."""
        name = self.host.name
        place = self._servers.index(name) if name in self._servers else len(self._servers) + int(name[1:])

        def own() -> Iterator[int]:
            for _ in range(_PORTS_PER_HOST):
                self._ports_given += 1
                yield _FIRST_FREE_PORT + place % _PORT_RANGES * _PORTS_PER_HOST + self._ports_given % _PORTS_PER_HOST

        # When its range is used up, a host takes every 16th port from the top, and then any.
        spare = range(65_535, _FIRST_FREE_PORT, -1)
        for port in itertools.chain(own(), spare[place % 16 :: 16], spare):
            if (is_udp or port not in self.outgoing) and not self.ports.get((is_udp, port)):
                return port
        raise failure(errno.EADDRINUSE)

    # -------------------------------------------------------------- system calls

    @property
    def table(self) -> Descriptors:
        return self.host.folder  # type: ignore[attr-defined, no-any-return]

    def enter(self) -> None:
        """Begins a system call: charges its CPU time, and acts as a preemption point."""
        host = self.host
        if host.current is None:  # a report asks for the repr of a socket
            return
        host.charge(_CALL_STEPS)
        if host.left < 0:
            host.slow_step()

    def wait[T](self, endpoints: Iterable[Endpoint], ready: Callable[[], T], timeout: float | None, what: str) -> T:
        """Waits until `ready()` is true or `timeout` seconds have passed, and returns the last value of `ready()`.

        Only a change to one of `endpoints` wakes the thread. `what` describes the wait in reports.
        """
        host, result = self.host, ready()
        if result or host.current is None:
            return result
        if timeout == 0:
            if not self._has_polled_long(host.current):
                return result
            timeout = _PAUSE
        deadline = None if timeout is None else deadline_after(host, timeout)
        thread, watched = host.current, list(endpoints)
        for endpoint in watched:
            endpoint.waiters.append(thread)
        while host.park(deadline, what) and not (result := ready()):
            pass
        for endpoint in watched:
            endpoint.waiters.remove(thread)
        return result or ready()

    def _has_polled_long(self, thread: Any) -> bool:
        """Counts a poll that found nothing. Returns whether `thread` has polled so often that it must wait.

        Simulating every poll of a busy wait would take minutes, and such a wait is not reported as a spin. An event
        loop never has to wait: it polls between its callbacks, when it has other work to do.
        """
        parks, polls = thread.locals.get(self, {}).get("polls", (0, 0))
        polls = polls + 1 if parks == thread.parks else 1
        thread.locals[self] = {"polls": (thread.parks, polls)}
        if polls < _POLLS_PER_PAUSE:
            return False
        host: Any = self.host
        events = host.loader.modules.get("asyncio.events")
        return events is None or python_internals.running_loop(events) is None

    # -------------------------------------------------------------- packets

    def emit(self, peer: str, kind: str, *fields: Any, address: str = "", **named: Any) -> None:
        packet = Packet(self.host.clock(), peer, kind, *fields, **named)
        packet.address = _alias(address)
        self.host.emit(packet)

    def pair(self, first: Address = ("", 0), second: Address = ("", 0)) -> tuple[Channel, Channel]:
        """Returns the two ends of a connection within this host, with the addresses `first` and `second`."""
        one: Channel = Channel(self.host, lambda *packet: other.receive(*packet), second)
        other = Channel(self.host, one.receive, first)
        one.is_connected = other.is_connected = True
        return one, other

    def connect(self, sender: Address, target: Address) -> Channel:
        """Starts to connect from `sender` to `target`, and returns this host's end of the connection.

        Raises:
            OSError: no host has that address.
        """
        peer, listener = self.host_at(target[0]), self._endpoint_at(target, is_udp=False)
        if peer is None:
            raise failure(errno.ENETUNREACH)
        if peer == self.host.name or (not peer and listener is not None):
            mine, theirs = self.pair(sender, target)
            if isinstance(listener, ListeningPort):
                listener.add(theirs, target)
            else:
                mine.is_connected = False
                theirs.close(abort=True)
            return mine
        self._connections += 1
        flow = f"{self.host.name}/{self.host.settings.incarnation}/{self._connections}"
        self.emit(peer, "connect", flow, target[1], sender=sender, address=target[0])
        return self._channel(peer, flow, target)

    def _channel(self, peer: str, flow: str, address: Address) -> Channel:
        def send(kind: str, number: int, data: bytes) -> None:
            if channel.is_closed:  # whatever still arrives is reset
                self._channels.pop(flow, None)
            self.emit(peer, kind, flow, number, data)

        channel = self._channels[flow] = Channel(self.host, send, address)
        channel.consumed = lambda count: self.host.emit(Consumed(self.host.clock(), flow, count))
        return channel

    def send_datagram(self, data: bytes, sender: Address, target: Address) -> None:
        peer, mailbox = self.host_at(target[0]), self._endpoint_at(target, is_udp=True)
        if isinstance(mailbox, Mailbox) and peer in ("", self.host.name):
            mailbox.receive(data, sender)
        elif peer is not None and peer != self.host.name:
            self.emit(peer, "datagram", "", target[1], data, sender, address=target[0])

    def receive(self, packet: Packet) -> None:
        """Handles a packet from the network. Like an interrupt handler, it runs outside the host's threads."""
        kind, bound = packet.kind, None
        if kind in ("connect", "datagram"):
            target = packet.address or self.address_towards(packet.sender[0]), packet.port
            bound = self._endpoint_at(target, is_udp=kind == "datagram")
        if kind == "datagram":
            if isinstance(bound, Mailbox):
                bound.receive(packet.data, packet.sender)
        elif isinstance(bound, ListeningPort):
            channel = self._channel(packet.peer, packet.flow, packet.sender)
            channel.is_connected = True
            channel.send("accept", 0, b"")
            bound.add(channel, target)
        elif packet.flow in self._channels:
            self._channels[packet.flow].receive(kind, packet.port, packet.data)
        elif kind in ("connect", "accept", "data"):
            self.emit(packet.peer, "reset", packet.flow)
