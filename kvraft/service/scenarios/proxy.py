"""A TCP proxy for all links of a cluster, which delays, holds back and resets connections as a bad network does.

    node 0 --connects--> proxy's port for 0->1 --> node 1
                         bytes to node 1 follow the conditions of link 0->1, bytes back those of link 1->0

A link is everything that one node sends to another, on any connection, so a fault can affect a single direction. Within
a connection bytes keep their order, and none is lost, as TCP guarantees. When a black hole ends, the bytes that it held
back come through, unless the connection was closed meanwhile.

`Proxy` runs on an event loop. `python -m kvraft.service.scenarios.proxy` runs one as a process, which reads commands
as lines of JSON from its stdin (`Network` writes them), and exits when stdin closes. If stdin closes without a "bye"
command, the parent process has died, and the proxy removes the folder of the run.
"""

from __future__ import annotations

import asyncio
import json
import random
import shutil
import socket
import struct
import sys
from collections import deque
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from typing import Any

MOST_HELD = 1 << 20
"""The proxy stops reading from a socket while more than this many of the socket's bytes wait to be forwarded."""

BACKLOG = 64
"""The listen backlog. It is small, so that a stalled proxy does not wake up to thousands of abandoned connections."""

LATE_SECONDS = 0.1
"""A stall of the proxy's event loop is reported if it is longer than this."""

_RESET = struct.pack("ii", 1, 0)


@dataclass(frozen=True, slots=True)
class Conditions:
    """The faults of a link, in one direction.

    Attributes:
        delay, jitter: bytes are delayed by `delay` seconds, plus a random time of up to `jitter` seconds.
        rate: bytes a second; 0: no limit.
        hold: a black hole: bytes are held back, and neither side gets an error.
        refuse: new connections are reset.
        garbage: new connections begin with random bytes.
        half_open: the proxy resets each connection at the accepting node, but the side that opened it is not notified.
    """

    delay: float = 0.0
    jitter: float = 0.0
    rate: float = 0.0
    hold: bool = False
    refuse: bool = False
    garbage: bool = False
    half_open: bool = False

    def __post_init__(self) -> None:
        for name in ("delay", "jitter", "rate"):
            if not 0 <= getattr(self, name) < float("inf"):
                raise ValueError(f"{name} must be 0 or more, not {getattr(self, name)!r}")


PLAIN = Conditions()


class Link:
    """Everything that one end sends to another, on all connections.

    Attributes:
        passed: how many bytes came through.
        connections: how many connections its sender has opened.
    """

    def __init__(self, name: tuple[str, str], seed: int) -> None:
        self.conditions = PLAIN
        self.choice = random.Random(f"{seed}/{name[0]}->{name[1]}")
        self.passed = self.connections = 0
        self.ends: set[_End] = set()
        self.opening: set[asyncio.Event] = set()

    @property
    def is_plain(self) -> bool:
        return self.conditions is PLAIN

    def due(self, now: float, free_at: float, size: int) -> float:
        """Returns the time at which to forward `size` bytes that arrive `now`.

        `free_at` is when the connection's previous bytes are forwarded. The new bytes never overtake them.
        """
        conditions = self.conditions
        due = now + conditions.delay + conditions.jitter * self.choice.random()
        if conditions.rate:
            return max(due, free_at) + size / conditions.rate
        return max(due, free_at)


class _End(asyncio.Protocol):
    """One socket of a proxied connection. It forwards received bytes to `other`, under its link's conditions."""

    def __init__(self, link: Link) -> None:
        self.link = link
        self.other: _End | None = None
        self.transport: Any = None
        self._waiting: deque[tuple[float, bytes]] = deque()
        self._held = 0
        self._free_at = 0.0
        self._has_ended = self._is_paused = False
        self._timer: asyncio.TimerHandle | None = None
        self._loop = asyncio.get_running_loop()

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        transport.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.link.ends.add(self)

    def data_received(self, data: bytes) -> None:
        other = self.other
        if self.link.is_plain and not self._waiting and other is not None and not other.transport.is_closing():
            self.link.passed += len(data)
            other.transport.write(data)
            return
        if self.link.conditions.half_open:
            return
        self._free_at = self.link.due(self._loop.time(), self._free_at, len(data))
        self._waiting.append((self._free_at, data))
        self._held += len(data)
        if self._held > MOST_HELD and not self._is_paused:
            self._is_paused = True
            self.transport.pause_reading()
        self.flush()

    def flush(self) -> None:
        """Forwards the buffered bytes that are due, and sets a timer for the rest."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        other = self.other
        if self.link.conditions.hold or other is None or other.transport is None:
            return
        if other.transport.is_closing():
            self._waiting.clear()
            self.link.ends.discard(self)
            return
        now = self._loop.time()
        while self._waiting and (self._waiting[0][0] <= now or self.link.is_plain):
            data = self._waiting.popleft()[1]
            self._held -= len(data)
            self.link.passed += len(data)
            other.transport.write(data)
        if self._waiting:
            self._timer = self._loop.call_at(self._waiting[0][0], self.flush)
        elif self._has_ended:
            self.link.ends.discard(self)
            other.transport.close()
        if self._is_paused and self._held < MOST_HELD // 2 and not self.transport.is_closing():
            self._is_paused = False
            self.transport.resume_reading()

    def pause_writing(self) -> None:
        if self.other is not None and self.other.transport is not None and not self.other._is_paused:
            self.other._is_paused = True
            self.other.transport.pause_reading()

    def resume_writing(self) -> None:
        if self.other is not None:
            self.other.flush()

    def connection_lost(self, error: Exception | None) -> None:
        self._has_ended = True
        other = self.other
        if other is None or other.transport is None or other.transport.is_closing():
            self.link.ends.discard(self)
        elif error is not None and not self.link.conditions.hold:
            self.link.ends.discard(self)
            other.reset()
        else:
            self.flush()  # the other end is closed once it has got the rest

    def reset(self) -> None:
        if self.transport is not None and not self.transport.is_closing():
            self.transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET)
            self.transport.abort()


class Proxy:
    """Proxies for any number of links, on the running event loop.

    Args:
        seed: the seed of the random delays. Each link has its own sequence.
    """

    def __init__(self, seed: int = 0) -> None:
        self._seed = seed
        self._links: dict[tuple[str, str], Link] = {}
        self._servers: list[asyncio.Server] = []
        self._tasks: set[asyncio.Task[None]] = set()
        self.late: list[tuple[float, float]] = []
        """The proxy's stalls, as (start in time.monotonic() seconds, duration)."""

    async def watch_itself(self) -> None:
        """Records each stall of the proxy's own event loop in `late`. Runs as long as the proxy does."""
        loop = asyncio.get_running_loop()
        while True:
            due = loop.time() + LATE_SECONDS / 2
            await asyncio.sleep(LATE_SECONDS / 2)
            if (late := loop.time() - due) > LATE_SECONDS:
                self.late.append((due, late))

    def link(self, source: str, target: str) -> Link:
        name = source, target
        if name not in self._links:
            self._links[name] = Link(name, self._seed)
        return self._links[name]

    async def listen(self, source: str, target: str, address: str, port: int = 0) -> str:
        """Opens a port that forwards connections from `source` to `target`, and returns the port's address.

        `address` is where `target` really listens.
        """
        host, _, target_port = address.rpartition(":")
        forth, back = self.link(source, target), self.link(target, source)

        def make() -> _End:
            return _Accepted(self, forth, back, host, int(target_port))

        server = await asyncio.get_running_loop().create_server(make, "127.0.0.1", port, backlog=BACKLOG)
        self._servers.append(server)
        return f"127.0.0.1:{server.sockets[0].getsockname()[1]}"

    def set(self, source: str, target: str, conditions: Conditions) -> None:
        """Sets the conditions of the link from `source` to `target`. They also apply to bytes already buffered."""
        link = self.link(source, target)
        was_half_open = link.conditions.half_open
        link.conditions = PLAIN if conditions == PLAIN else conditions
        if conditions.half_open and not was_half_open:
            for end in tuple(link.ends):
                if isinstance(end, _Accepted) and end.other is not None:
                    far, end.other = end.other, None
                    far.other = None
                    far.reset()
        elif was_half_open and not conditions.half_open:
            for end in tuple(link.ends):
                if end.other is None:
                    end.reset()
        for end in tuple(link.ends):
            end.flush()
        for event in tuple(link.opening):
            event.set()

    def cut(self, source: str, target: str) -> None:
        """Resets the connections that `source` has opened to `target`."""
        for end in tuple(self.link(source, target).ends):
            if isinstance(end, _Accepted):
                end.reset()
                if end.other is not None:
                    end.other.reset()

    def counts(self) -> dict[str, dict[str, int]]:
        """Returns the number of bytes forwarded and of connections opened, for each link."""
        return {
            f"{source}->{target}": {"bytes": link.passed, "connections": link.connections}
            for (source, target), link in self._links.items()
        }

    def start(self, work: Any) -> None:
        """Runs a coroutine until it ends, or until the proxy is closed."""
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def close(self) -> None:
        for server in self._servers:
            server.close()
        for task in tuple(self._tasks):
            task.cancel()
        for link in self._links.values():
            for end in tuple(link.ends):
                end.reset()
        await asyncio.sleep(0)


class _Accepted(_End):
    """The socket that the proxy has accepted from the side that opened the connection."""

    def __init__(self, proxy: Proxy, forth: Link, back: Link, host: str, port: int) -> None:
        super().__init__(forth)
        self._proxy, self._back, self._host, self._port = proxy, back, host, port

    def connection_made(self, transport: Any) -> None:
        super().connection_made(transport)
        self.link.connections += 1
        if self.link.conditions.refuse:
            self.reset()
        else:
            self._proxy.start(self._connect())

    async def _connect(self) -> None:
        """Connects to the target, as soon as neither direction is blocked."""
        await asyncio.sleep(0.001)  # if the client has given up meanwhile, its close comes first
        opening = asyncio.Event()
        links = (self.link, self._back)
        for link in links:
            link.opening.add(opening)
        try:
            while any(link.conditions.hold or link.conditions.half_open for link in links):
                opening.clear()
                await opening.wait()
        finally:
            for link in links:
                link.opening.discard(opening)
        if self._has_ended:
            return
        other = _End(self._back)
        try:
            await asyncio.get_running_loop().create_connection(lambda: other, self._host, self._port)
        except OSError:
            self.reset()
            return
        if self._has_ended:
            other.reset()
            return
        if self.link.conditions.garbage:
            other.transport.write(self.link.choice.randbytes(self.link.choice.randrange(50, 500)))
        self.other, other.other = other, self
        self.flush()
        other.flush()


# -------------------------------------------------------------- as a process


async def _serve_commands(folder: str | None) -> None:
    """Executes the JSON commands on stdin, and prints one line in answer to each."""
    loop = asyncio.get_running_loop()
    reader = asyncio.StreamReader(limit=1 << 24)
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    proxy = Proxy()
    got_bye = False
    while line := await reader.readline():
        command = json.loads(line)
        answer: Any = None
        if "links" in command:
            proxy = Proxy(command["seed"])
            proxy.start(proxy.watch_itself())
            answer = [await proxy.listen(*link) for link in command["links"]]
        elif "counts" in command:
            answer = {"links": proxy.counts(), "late": proxy.late}
        elif "bye" in command:
            got_bye = True
            break
        else:
            for source, target, conditions in command.get("set", ()):
                proxy.set(source, target, Conditions(**conditions))
            for source, target in command.get("cut", ()):
                proxy.cut(source, target)
        print(json.dumps(answer), flush=True)
    await proxy.close()
    if not got_bye and folder:
        shutil.rmtree(folder, ignore_errors=True)


def as_json(changes: Iterable[tuple[str, str, Conditions]]) -> list[list[Any]]:
    """Converts (source, target, conditions) triples to the JSON form of the proxy's "set" command."""
    return [[source, target, asdict(conditions)] for source, target, conditions in changes]


if __name__ == "__main__":
    asyncio.run(_serve_commands(sys.argv[1] if len(sys.argv) > 1 else None))
