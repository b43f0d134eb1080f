"""Keeps the garbage collector of a node's process from walking the whole store, which would stop the event loop."""

from __future__ import annotations

import asyncio
import gc

from kvraft.service.node.service_store import ServiceStore

KEYS_A_FREEZE = 10_000


async def exempt_from_collection(store: ServiceStore) -> None:
    """Calls `gc.freeze` now, and again whenever the store has grown by `KEYS_A_FREEZE` keys. Runs until cancelled.

    A frozen object is still freed with its last reference. Only reference cycles that were alive at a freeze leak, and
    they are few compared with the new keys.
    """
    gc.set_threshold(10_000, 2, 1000)
    while True:
        gc.collect(1)  # a full collection would untrack the store's dictionaries, which then come back as young ones
        gc.freeze()
        keys = len(store) + store.loaded
        while abs(len(store) + store.loaded - keys) < KEYS_A_FREEZE:
            await asyncio.sleep(0.05)
