"""Runs a client of the sharded store's groups: a `ShardClerk`, a `Controller`, or the test's own requests."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

from kvraft import Clerk, Err
from labrpc import ClientEnd, Configuration, UsageError
from labrpc.hosts.host_program import ProgramHost
from shardkv import Controller, DeleteArgs, FreezeArgs, InstallArgs, ShardClerk
from tester.programs.named_ends import connector

__all__ = ["boot"]


class ClerkControls:
    def __init__(self, clerk: ShardClerk) -> None:
        self._clerk = clerk

    def get(self, key: str) -> tuple[str, int, str]:
        value, version, err = self._clerk.get(key)
        return value, version, str(err)

    def put(self, key: str, value: str, version: int) -> str:
        return str(self._clerk.put(key, value, version))


class ControllerControls:
    """What the test may call on a controller. Configurations are passed and returned as text."""

    def __init__(self, controller: Controller, connect: Callable[[str], ClientEnd]) -> None:
        self._controller = controller
        self._connect = connect

    def start(self, first: str) -> None:
        self._controller.start(Configuration.parse(first))

    def current(self) -> str:
        found = self._controller.current()
        if not isinstance(found, Configuration):
            raise UsageError(f"Controller.current returned {found!r:.60}, not a Configuration")
        return str(found)

    def change_to(self, new: str) -> bool:
        result = self._controller.change_to(Configuration.parse(new))
        if not isinstance(result, bool):
            raise UsageError(f"Controller.change_to returned {result!r:.60}, not True or False")
        return result

    def recover(self) -> None:
        self._controller.recover()

    def send(self, servers: list[str], kind: str, *fields: Any) -> tuple[str, Any]:
        """Sends a request of the test's own until a leader answers. Returns its `err` and `state`."""
        request = {"freeze": FreezeArgs, "install": InstallArgs, "delete": DeleteArgs}[kind](*fields)
        while True:
            for name in servers:
                answer = self._connect(name).call(f"KV.{kind}", request, timeout=2)
                if answer is not None and answer.err != Err.WRONG_LEADER:
                    return str(answer.err), getattr(answer, "state", None)
            time.sleep(0.1)


def boot(host: ProgramHost) -> ClerkControls | ControllerControls:
    if not (hasattr(Err, "WRONG_GROUP") and hasattr(Err, "OLD")):
        raise UsageError(
            'part 5 needs two more members of Err in kvraft/rpc.py: WRONG_GROUP = "WRONG_GROUP", OLD = "OLD"'
        )
    connect = connector(host)
    store = Clerk(host.ends[:1])
    if host.name.startswith("k"):
        return ControllerControls(Controller(store, connect), connect)
    return ClerkControls(ShardClerk(store, connect))
