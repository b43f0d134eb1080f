"""Runs one client of the key/value service: a `Clerk`, and the locks that use it."""

from __future__ import annotations

from typing import Any

from kvraft import Clerk, Lock
from labrpc.hosts.host_program import ProgramHost
from tester.programs.plain_results import plain_code, plain_tuple


class Controls:
    def __init__(self, clerk: Clerk) -> None:
        self._clerk = clerk
        self._locks: dict[str, Lock] = {}

    def get(self, key: str) -> Any:
        return plain_tuple(self._clerk.get(key), code_at=2)

    def put(self, key: str, value: str, version: int) -> str | None:
        return plain_code(self._clerk.put(key, value, version))

    def acquire(self, name: str) -> None:
        self._lock(name).acquire()

    def release(self, name: str) -> None:
        self._lock(name).release()

    def acquire_with_another(self, name: str) -> None:
        Lock(self._clerk, name).acquire()

    def _lock(self, name: str) -> Lock:
        if name not in self._locks:
            self._locks[name] = Lock(self._clerk, name)
        return self._locks[name]

    def kill(self) -> None:
        """Does nothing: a client has nothing to stop."""


def boot(host: ProgramHost) -> Controls:
    return Controls(Clerk(host.ends))
