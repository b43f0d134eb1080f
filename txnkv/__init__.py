"""Transactions on the sharded store: a versioned put of several keys, by two-phase commit.

    TxnClerk.commit --prepare each key--> its shard: check the version, lock the key
                    --decide-----------> the first key's shard: the first decision wins
                    --finish each key---> its shard: write or discard, unlock

    whoever meets a lock waits a little, then proposes abort for its owner, and finishes that key as decided

    transaction.py  the outcomes, and the transaction that `transact` hands to a function
    rpc.py          the messages
    ledger.py       the locks and decisions of each shard: pure
    server.py       one server of a group
    clerk.py        the client, which coordinates

Read them in this order.

The transactions may import `shardkv`, `kvraft`, `raft` and `labrpc`, but not the tester.
"""

from txnkv.clerk import TxnClerk
from txnkv.server import TxnServer
from txnkv.transaction import Outcome, Transaction

__all__ = ["Outcome", "Transaction", "TxnClerk", "TxnServer"]
