"""Parts 6A and 6B: a clerk (the client library of the store) that supports transactions."""

# Some of these imports are for the code that you will write.
# ruff: noqa: F401
from __future__ import annotations

import random
import time
from collections.abc import Callable, Mapping
from typing import TypeVar

from kvraft import Err, GetArgs, PutArgs
from shardkv import ShardClerk
from txnkv.transaction import Outcome, Transaction

__all__ = ["TxnClerk"]

Result = TypeVar("Result")


class TxnClerk(ShardClerk):
    """A `ShardClerk` that can also commit transactions. It takes the same arguments."""

    def get(self, key: str) -> tuple[str, int, Err]:
        """Reads a key as in part 5. The result reflects all committed transactions, and no uncommitted ones."""
        raise NotImplementedError("6A: read the key, and handle the case that a transaction has locked it")

    def put(self, key: str, value: str, version: int) -> Err:
        """Writes a key as in part 5, but never between a transaction's version check and that transaction's writes."""
        raise NotImplementedError("6A: write the key, and handle the case that a transaction has locked it")

    def commit(self, expected: Mapping[str, int], writes: Mapping[str, str]) -> Outcome:
        """Atomically checks that each key in `expected` has the given version, and then applies all `writes` or none.

        Every key in `writes` is also in `expected`. Version 0 means that the key must not exist.
        """
        raise NotImplementedError("6A: check the versions, and apply either all of the writes or none of them")

    def transact(self, function: Callable[[Transaction], Result]) -> Result:
        """Runs `function` in a transaction, retries until the transaction commits, and returns the last result."""
        longest_pause = 0.02
        while True:
            transaction = Transaction(self.get)
            result = function(transaction)
            if self.commit(transaction.expected, transaction.writes) == Outcome.COMMITTED:
                return result
            time.sleep(random.uniform(0, longest_pause))  # so that competing clerks do not keep colliding
            longest_pause = min(2 * longest_pause, 2.0)
