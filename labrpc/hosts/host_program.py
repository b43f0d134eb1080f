"""The interface for programs. A program is harness code that runs on a host and starts the code under test.

A program is a module with `boot(host) -> controls`. `boot` builds the server, opens its handlers with `host.serve`, and
returns an object whose public methods the test may call by name. One of them is `kill`, for a shutdown. In every mode
the program runs on the host, with the host's clock and threads. The names of its own threads begin with `lab `.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Protocol

from labrpc.hosts.client_end import AsyncClientEnd
from labrpc.storage.persister import Persister
from labrpc.wire.codec import Registry


class ProgramHost(Protocol):
    """The host as its program sees it."""

    name: str
    config: Any
    """The configuration that the test passed to this program."""
    threads_may_die: bool
    """Whether an exception that ends a thread is only a warning."""
    registry: Registry
    """The classes of the messages that this host can decode."""

    @property
    def ends(self) -> Sequence[AsyncClientEnd]:
        """One `ClientEnd` for each host that this one may call, in order."""

    @property
    def persister(self) -> Persister: ...

    def serve(self, *services: object) -> None:
        """Opens the `@rpc` handlers of `services` to the network. Requests that arrived earlier are handled now."""

    def apply(self, message: Any) -> None:
        """Reports to the judge that the server has handed `message` to its service."""

    def running_stack(self) -> list[str]:
        """Returns the running thread's calls in the code under test, as file:line, the outermost first."""

    def misuse(self, text: str, site: str = "") -> None:
        """Fails the test because the code under test misuses the lab at `site`."""
