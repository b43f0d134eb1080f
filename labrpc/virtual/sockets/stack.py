"""One host's network stack: its descriptors, ports and connections, and the addresses of all hosts.

Server n of a cluster has the address 10.0.0.(n + 1), and client n has 10.1.0.(n + 1); a host's name resolves to its
address. `localhost` leads to this host if it has bound the port, and otherwise to the host that has bound it last.
"""

from __future__ import annotations

import errno
import ipaddress
import itertools
import os
import socket as real
from collections.abc import Callable, Iterable
from typing import Any, TypeVar

from labrpc.base import python_internals
from labrpc.base.host_names import is_clerk
from labrpc.virtual.kernel import Kernel, current_host
from labrpc.virtual.sockets.endpoints import Address, Channel, Endpoint, ListeningPort, Mailbox
from labrpc.virtual.stdlib.wait_queues import deadline_after
from labrpc.wire.frames import Packet

__all__ = ["FIRST_DESCRIPTOR", "LOOPBACK", "Stack", "error", "stack_of"]

T = TypeVar("T")

FIRST_DESCRIPTOR = 512
"""Lower ones are those of files."""
LOOPBACK = "127.0.0.1"

_CALL_STEPS = 20
"""The CPU time of a system call, in preemption points."""
_POLLS_A_PAUSE, _PAUSE = 50, 0.01
"""A thread that polls in vain this many times without blocking waits for up to this many seconds."""
_SERVERS, _CLIENTS = int(ipaddress.IPv4Address("10.0.0.1")), int(ipaddress.IPv4Address("10.1.0.1"))
_FIRST_FREE_PORT, _PORTS_A_HOST, _PORT_RANGES = 32768, 256, 128
_LOCAL_NAMES = {"": LOOPBACK, "localhost": LOOPBACK, "::1": LOOPBACK, "::": "0.0.0.0"}


def error(code: int) -> OSError:
    return OSError(code, os.strerror(code))


def stack_of(host: Any = None) -> Stack:
    """The stack of `host`, by default of the running one."""
    host = host or current_host()
    stack: Stack | None = host.stdlib.get("sockets")
    if stack is None:
        stack = host.stdlib["sockets"] = Stack(host, [end.target for end in host.ends])
    return stack


class Stack:
    """The stack of `host`, in a cluster with these `servers`."""

    def __init__(self, host: Kernel, servers: list[str]) -> None:
        self.host, self._servers = host, servers
        self.descriptors: dict[int, Endpoint] = {}
        self.ports: dict[tuple[bool, int], Endpoint] = {}
        """(whether of UDP, port) -> the socket that has bound it."""
        self._channels: dict[str, Channel] = {}
        self._connections = self._ports_given = 0

    # -------------------------------------------------------------- addresses

    def resolve(self, name: str | bytes | None) -> str:
        """The IPv4 address of `name`.

        Raises:
            socket.gaierror: it is neither an address nor a host of the cluster.
        """
        name = name.decode("idna") if isinstance(name, bytes) else name or ""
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
        """The name of the host with this address; "" for `localhost`; None if there is none."""
        if address.startswith("127.") or address == "0.0.0.0":
            return ""
        number = int(ipaddress.IPv4Address(address))
        if 0 <= number - _SERVERS < len(self._servers):
            return self._servers[number - _SERVERS]
        return f"c{number - _CLIENTS}" if 0 <= number - _CLIENTS < 1 << 16 else None

    def address_towards(self, address: str) -> str:
        """This host's address as the host at `address` sees it."""
        return LOOPBACK if self.host_at(address) == "" else self.resolve(self.host.name)

    def free_port(self, is_udp: bool) -> int:
        """Each host has a range of its own, so that on `localhost` the port tells whose it is."""
        name = self.host.name
        place = self._servers.index(name) if name in self._servers else len(self._servers) + int(name[1:])
        for _ in range(_PORTS_A_HOST):
            self._ports_given += 1
            port = _FIRST_FREE_PORT + place % _PORT_RANGES * _PORTS_A_HOST + self._ports_given % _PORTS_A_HOST
            if (is_udp, port) not in self.ports:
                return port
        raise error(errno.EADDRINUSE)

    # -------------------------------------------------------------- descriptors

    def add(self, endpoint: Endpoint) -> int:
        """Gives `endpoint` the lowest free descriptor."""
        descriptor = next(each for each in itertools.count(FIRST_DESCRIPTOR) if each not in self.descriptors)
        self.descriptors[descriptor] = endpoint
        return descriptor

    def enter(self) -> None:
        """Begins a system call: a preemption point."""
        host = self.host
        host.charge(_CALL_STEPS)
        if host.left < 0:
            host.slow_step()

    def wait(self, endpoints: Iterable[Endpoint], ready: Callable[[], T], timeout: float | None, what: str) -> T:
        """Waits until `ready()`, which only `endpoints` can change, or for `timeout` seconds; returns its value."""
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
        """Counts a poll in vain. A busy wait for a socket is no spin, and simulating each turn would take minutes.

        An event loop polls between its callbacks, and is not waiting then.
        """
        parks, polls = thread.locals.get(self, {}).get("polls", (0, 0))
        polls = polls + 1 if parks == thread.parks else 1
        thread.locals[self] = {"polls": (thread.parks, polls)}
        if polls < _POLLS_A_PAUSE:
            return False
        host: Any = self.host
        events = host.loader.modules.get("asyncio.events")
        return events is None or python_internals.running_loop(events) is None

    # -------------------------------------------------------------- packets

    def emit(
        self, peer: str, kind: str, flow: str = "", port: int = 0, data: bytes = b"", sender: Address = ("", 0)
    ) -> None:
        self.host.emit(Packet(self.host.clock(), peer, kind, flow, port, data, sender))

    def pair(self, first: Address = ("", 0), second: Address = ("", 0)) -> tuple[Channel, Channel]:
        """Two ends that are connected within this host, and have these addresses."""
        one: Channel = Channel(self.host, lambda *packet: other.receive(*packet), second)
        other = Channel(self.host, one.receive, first)
        one.is_connected = other.is_connected = True
        return one, other

    def connect(self, sender: Address, target: Address) -> Channel:
        """Begins to connect.

        Raises:
            OSError: no host has that address.
        """
        peer, listener = self.host_at(target[0]), self.ports.get((False, target[1]))
        if peer is None:
            raise error(errno.ENETUNREACH)
        if peer == self.host.name or (not peer and listener is not None):
            mine, theirs = self.pair(sender, target)
            if isinstance(listener, ListeningPort) and not listener.is_closed:
                listener.backlog.append(theirs)
                listener.wake()
            else:
                mine.is_connected = False
                theirs.close(abort=True)
            return mine
        self._connections += 1
        flow = f"{self.host.name}/{self.host.settings.incarnation}/{self._connections}"
        self.emit(peer, "connect", flow, target[1], sender=sender)
        return self._channel(peer, flow, target)

    def _channel(self, peer: str, flow: str, address: Address) -> Channel:
        def send(kind: str, number: int, data: bytes) -> None:
            if channel.is_closed:  # whatever still arrives is reset
                self._channels.pop(flow, None)
            self.emit(peer, kind, flow, number, data)

        channel = self._channels[flow] = Channel(self.host, send, address)
        return channel

    def send_datagram(self, data: bytes, sender: Address, target: Address) -> None:
        peer, mailbox = self.host_at(target[0]), self.ports.get((True, target[1]))
        if isinstance(mailbox, Mailbox) and peer in ("", self.host.name):
            mailbox.receive(data, sender)
        elif peer is not None and peer != self.host.name:
            self.emit(peer, "datagram", "", target[1], data, sender)

    def receive(self, packet: Packet) -> None:
        """Takes a packet from the network. Like an interrupt, it runs on no thread."""
        kind, bound = packet.kind, self.ports.get((packet.kind == "datagram", packet.port))
        if kind == "datagram":
            if isinstance(bound, Mailbox):
                bound.receive(packet.data, packet.sender)
        elif kind == "connect" and isinstance(bound, ListeningPort) and not bound.is_closed:
            channel = self._channel(packet.peer, packet.flow, packet.sender)
            channel.is_connected = True
            channel.send("accept", 0, b"")
            bound.backlog.append(channel)
            bound.wake()
        elif packet.flow in self._channels:
            self._channels[packet.flow].receive(kind, packet.port, packet.data)
        elif kind in ("connect", "accept", "data"):
            self.emit(packet.peer, "reset", packet.flow)
