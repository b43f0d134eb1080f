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
from tester.programs.plain_results import plain_code, plain_tuple


class ClerkControls:
    def __init__(self, clerk: ShardClerk) -> None:
        self._clerk = clerk

    def get(self, key: str) -> Any:
        return plain_tuple(self._clerk.get(key), code_at=2)

    def put(self, key: str, value: str, version: int) -> str | None:
        return plain_code(self._clerk.put(key, value, version))


class ControllerControls:
    """What the test may call on a controller. Configurations are passed and returned as text."""

    def __init__(self, controller: Controller, connect: Callable[[str], ClientEnd]) -> None:
        self._controller = controller
        self._connect = connect

    def start(self, first: str) -> None:
        self._controller.start(Configuration.parse(first))

    def current(self) -> str:
        found = self._controller.current()
        if not isinstance(found, Configuration):  # the test gets only the text, so it cannot check the type
            raise UsageError(f"current() returned {found!r:.60}, expected a Configuration")
        return str(found)

    def change_to(self, new: str) -> bool:
        return self._controller.change_to(Configuration.parse(new))

    def recover(self) -> None:
        self._controller.recover()

    def send(self, servers: list[str], kind: str, *fields: Any) -> tuple[str, Any]:
        """Sends a request of the test's own until a leader answers. Returns its `err` and `state`."""
        request = {"freeze": FreezeArgs, "install": InstallArgs, "delete": DeleteArgs}[kind](*fields)
        while True:
            for name in servers:
                answer = self._connect(name).call(f"KV.{kind}", request, timeout=2)
                if answer is None:
                    continue
                if not hasattr(answer, "err"):
                    raise UsageError(f"KV.{kind} on server {name} returned {answer!r:.60}, expected a reply with `err`")
                if answer.err != Err.WRONG_LEADER:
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
