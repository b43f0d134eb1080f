"""The network of a run: starts the process of the proxy, and sends it commands.

A link is a pair (source, target) and carries one direction of traffic. Its ends have names: the nodes are "0", "1", and
so on, and all clients together are "clients".
"""

from __future__ import annotations

import contextlib
import json
import subprocess
import sys
import threading
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from kvraft.service.process.signals import wait_or_kill
from kvraft.service.scenarios.proxy import PLAIN, Conditions, as_json
from labrpc.errors import HarnessError

CLIENTS = "clients"


class Counts(NamedTuple):
    """The proxy's statistics.

    Attributes:
        links: for each link, such as "0->1", the "bytes" that came through and the "connections" that were opened.
        late: the proxy's stalls, as (start in time.monotonic() seconds, duration).
    """

    links: dict[str, dict[str, int]]
    late: list[tuple[float, float]]


class Network:
    """Controls the proxy that carries all links between nodes and from clients to nodes. Any thread may call it.

    Args:
        addresses: the addresses on which the nodes listen.
        seed: the seed of the random delays.
        folder: the folder of the run, if the proxy is to remove it should this process die.

    Attributes:
        dial: for each node, the proxy addresses through which it reaches its peers.
        fronts: the address at which clients reach each node.
        faults: the conditions of every link that has a fault, by (source, target).

    Raises:
        HarnessError: the proxy has ended.
    """

    def __init__(self, addresses: Sequence[str], *, seed: int, folder: Path | None = None) -> None:
        self.ends = [str(number) for number in range(len(addresses))]
        self._mu = threading.Lock()
        self._proxy = subprocess.Popen(
            [sys.executable, "-m", "kvraft.service.scenarios.proxy", *([] if folder is None else [str(folder)])],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,  # so that Ctrl-C reaches only the driver, which ends it in order
        )
        routes = [(a, b, addresses[int(b)]) for a in [*self.ends, CLIENTS] for b in self.ends if a != b]
        ports = self._ask(links=routes, seed=seed)
        found = {(source, target): port for (source, target, _), port in zip(routes, ports, strict=True)}
        self.dial = [{int(b): found[a, b] for b in self.ends if a != b} for a in self.ends]
        self.fronts = [found[CLIENTS, b] for b in self.ends]
        self.faults: dict[tuple[str, str], Conditions] = {}

    def change(self, links: Iterable[tuple[str, str]], **conditions: Any) -> None:
        """Sets the given fields of `Conditions` on each link, which is a pair (source, target)."""
        changes = []
        with self._mu:
            for link in links:
                changed = replace(self.faults.get(link, PLAIN), **conditions)
                changes.append((*link, changed))
                if changed == PLAIN:
                    self.faults.pop(link, None)
                else:
                    self.faults[link] = changed
        self._ask(set=as_json(changes))

    def cut(self, links: Iterable[tuple[str, str]]) -> None:
        """Resets the connections that each link's source has opened to its target."""
        self._ask(cut=list(links))

    def heal(self) -> None:
        with self._mu:
            links, self.faults = tuple(self.faults), {}
        self._ask(set=as_json((*link, PLAIN) for link in links))

    def between(self, side: Iterable[str]) -> list[tuple[str, str]]:
        """Returns the links, in both directions, between the nodes in `side` and the other nodes."""
        inside = set(side)
        outside = [end for end in self.ends if end not in inside]
        return [link for a in sorted(inside) for b in outside for link in ((a, b), (b, a))]

    def all(self) -> list[tuple[str, str]]:
        """Returns all links between nodes, in both directions."""
        return [(a, b) for a in self.ends for b in self.ends if a != b]

    def counts(self) -> Counts:
        found = self._ask(counts=True)
        return Counts(found["links"], [(float(at), float(seconds)) for at, seconds in found["late"]])

    def close(self) -> None:
        """Ends the proxy. It may be called twice."""
        if self._proxy.stdin is None or self._proxy.stdin.closed:
            return
        with contextlib.suppress(OSError):
            self._proxy.stdin.write(b'{"bye": true}\n')
            self._proxy.stdin.close()
        wait_or_kill([self._proxy], 5)
        assert self._proxy.stdout is not None
        self._proxy.stdout.close()

    def _ask(self, **command: Any) -> Any:
        with self._mu:
            assert self._proxy.stdin is not None
            assert self._proxy.stdout is not None
            try:
                self._proxy.stdin.write((json.dumps(command) + "\n").encode())
                self._proxy.stdin.flush()
                answer = self._proxy.stdout.readline()
            except (OSError, ValueError) as error:
                raise HarnessError(f"the proxy has ended: {error}") from error
        if not answer:
            raise HarnessError(f"the proxy has ended with exit code {self._proxy.poll()}")
        return json.loads(answer)
