"""Runs a `TxnClerk` or a controller.

A controller also needs the package `txnkv`, because the shard states that it moves contain classes of that package.
"""

from __future__ import annotations

from kvraft import Clerk
from labrpc.base.public_names import known_as
from labrpc.hosts.host_program import ProgramHost
from tester.programs import shard_client
from tester.programs.named_ends import connector
from tester.programs.plain_results import plain_code
from tester.programs.shard_client import ClerkControls, ControllerControls
from txnkv import Transaction, TxnClerk


class TxnControls(ClerkControls):
    _clerk: TxnClerk

    def commit(self, expected: dict[str, int], writes: dict[str, str]) -> str | None:
        return plain_code(self._clerk.commit(expected, writes))

    def increment(self, keys: list[str]) -> None:
        """Adds 1 to the number in each key, in one transaction."""

        @known_as("function")  # the parameter of `transact`
        def add(transaction: Transaction) -> None:
            for key in keys:
                transaction.write(key, str(int(transaction.read(key) or 0) + 1))

        self._clerk.transact(add)


def boot(host: ProgramHost) -> ClerkControls | ControllerControls:
    if host.name.startswith("k"):
        return shard_client.boot(host)
    return TxnControls(TxnClerk(Clerk(host.ends[:1]), connector(host)))
