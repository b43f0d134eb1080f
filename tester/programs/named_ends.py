"""The function `connect`, by which code under test reaches a server that it knows by name."""

from __future__ import annotations

from collections.abc import Callable

from labrpc import AsyncClientEnd, UsageError
from labrpc.base.public_names import known_as
from labrpc.hosts.host_program import ProgramHost


def connector(host: ProgramHost) -> Callable[[str], AsyncClientEnd]:
    """Returns the function `connect` for `host`.

    `host.config["names"]` must list the servers' names, in the same order as `host.ends`.
    """
    ends: dict[str, AsyncClientEnd] = dict(zip(host.config["names"], host.ends, strict=True))

    @known_as("connect")
    def connect(name: str) -> AsyncClientEnd:
        if name not in ends:
            raise UsageError(f"there is no server {name!r} to connect to; there are {', '.join(map(repr, ends))}")
        return ends[name]

    return connect
