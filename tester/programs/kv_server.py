"""Runs the single key/value server of part 3A."""

from __future__ import annotations

from kvraft import KVServer
from labrpc.hosts.host_program import ProgramHost
from tester.programs.memory_usage import kept_bytes


class Controls:
    def __init__(self, server: KVServer) -> None:
        self._server = server

    def kept_bytes(self) -> int:
        return kept_bytes(self._server)

    def kill(self) -> None:
        """Does nothing: the server has no threads to stop."""


def boot(host: ProgramHost) -> Controls:
    server = KVServer()
    host.serve(server)
    return Controls(server)
