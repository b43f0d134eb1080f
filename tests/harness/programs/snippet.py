"""Runs the snippet of server code that a test wrote: the class `Server` in raft/__init__.py.

Other servers can call its `@rpc` methods, and the test can call all its public methods.
"""

from __future__ import annotations

from typing import Any

import raft
from labrpc.hosts.host_program import ProgramHost


def boot(host: ProgramHost) -> Any:
    server = raft.Server(host.ends, host.config["me"], host.persister)  # type: ignore[attr-defined]
    if any(getattr(getattr(type(server), name), "__rpc__", False) for name in dir(type(server))):
        host.serve(server)
    if not hasattr(server, "kill"):
        type(server).kill = lambda self: None
    return server
