"""Slow and stalled readers on a simulated node, and the check that what waits for them stays within the budget.

The check does not trust the node's counts. It walks the readers' objects, and adds up the values that it finds there.
"""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Any

from kvraft.service import kvraft_pb2 as pb
from kvraft.service.consensus.events import Listener
from kvraft.service.node import Node
from kvraft.service.node.budget import Account
from kvraft.service.node.pipeline import Pipeline
from kvraft.service.node.table import View
from kvraft.service.node.watches import Watch, send_backup
from labrpc import annotate

Found = list[tuple[str, str, int]]


class Readers(Listener):
    """The readers of `node`. A failed check is logged as an error, or raised to the test."""

    def __init__(self, node: Node) -> None:
        self._node, self._budget = node, node.intake.budget
        self._watches: dict[Watch, None] = {}
        self._writing: dict[Account, Any] = {}
        # The store after each entry. Snapshots skip some.
        self._states: dict[int, dict[str, tuple[str, int]]] = {}
        node.listeners.append(self)

    def applied(self, index: int, operations: int) -> None:
        self.check()

    def check(self) -> None:
        node, held = self._node, self._budget.held()
        self._states[node.store.index] = state = node.store.frozen()
        puts = [*node._batch, *(each for entry in node._waiting.values() for each in entry.operations)]
        found = {
            "backlog": self._backlog_bytes(state),
            "replies": 0,
            "requests": sum(len(each.value or "") for each in puts),
        }
        for account, message in self._writing.items():
            found[self._pool_of(message, account)] += sum(len(each[1]) for each in _contents(message))
        for pool, size in found.items():
            assert size <= held[pool], f"{size} bytes wait as {pool}, but the budget counts {held}"
        single = self._single_append_bytes()  # a peer may always have one
        assert sum(held.values()) - single <= self._budget.limit, f"{held} exceeds the budget of {self._budget.limit}"
        if not (self._budget.accounts or puts):
            assert sum(held.values()) == held["peers"], f"nobody waits, but the budget counts {held}"

    def _backlog_bytes(self, state: dict[str, tuple[str, int]]) -> int:
        """Adds up the values that watches and views hold, and that the store's `state` does not."""
        views = [view for view in self._node.store._entries.views if view._account is not None]
        kept = _values_in([*self._watches, *views], {})
        for value, _ in state.values():
            kept.pop(id(value), None)
        return sum(kept.values())

    def _pool_of(self, message: Any, account: Account) -> str:
        is_short_answer = isinstance(message, pb.ResultBatch) and not account.held[self._budget.replies]
        return "requests" if is_short_answer else "replies"

    def _single_append_bytes(self) -> int:
        """Adds up the appends that are the only one in flight to their peer."""
        appends = [[each.size for each in flights.values() if each.size] for flights in self._node.raft.flights]
        return sum(sizes[0] for sizes in appends if len(sizes) == 1)

    async def read(self, kind: str, pause: float, seconds: float) -> Found:
        """Reads with a `pause` at each message, for at most `seconds`. Returns what must be linearizable."""

        async def write(message: Any) -> None:
            self._writing[account] = message
            self.check()
            messages.append(message)
            await asyncio.sleep(pause)
            del self._writing[account]

        messages: list[Any] = []
        dropped = self._budget.dropped
        with Account(self._budget, write, lambda: task.cancel()) as account:
            task = asyncio.create_task(getattr(self, f"_{kind}")(account, messages))
            timer = asyncio.get_running_loop().call_later(seconds, task.cancel)
            await asyncio.wait([task])
            timer.cancel()
            self._writing.pop(account, None)
        if not task.cancelled():
            task.result()
        if self._budget.dropped > dropped:
            annotate("dropped", "the budget has dropped a reader")
        self.check()
        return [] if kind == "watch" else sorted({each for message in messages for each in _contents(message)})

    async def _gets(self, account: Account, messages: list[Any]) -> None:
        pipeline = Pipeline(self._node, account)
        try:
            for reads in (pb.INDEX, pb.LOG):
                await pipeline.submit(pb.OperationBatch(gets=[pb.Gets(ids=b"abca", keys=list("abca"), reads=reads)]))
            await pipeline.drained(0)
        finally:
            pipeline.close()

    async def _backup(self, account: Account, messages: list[Any]) -> None:
        if await self._node.is_up_to_date():
            state = [(key, *entry) for key, entry in self._node.store.frozen().items()]
            if await send_backup(self._node.store, account):
                found = [each for message in messages for each in _contents(message)]
                assert found == state, f"the backup holds {found}, but the store held {state}"

    async def _watch(self, account: Account, messages: list[Any]) -> None:
        watch = Watch(self._node.store, pb.WatchRequest(prefix=True, takes_more=True), account, 10_000)
        self._watches[watch] = None
        self.check()
        try:
            await watch.run()
        finally:
            del self._watches[watch]
            versions: dict[str, int] = {}
            for event in (each for message in messages for each in (message, *message.more) if each.key):
                assert event.version >= versions.get(event.key, 0), f"a watch has gone back to {event}"
                versions[event.key] = event.version
                if not event.is_change and event.index in self._states:
                    state = self._states[event.index]
                    assert state.get(event.key) == (event.value, event.version), f"{event} is not of {state}"


def _contents(message: Any) -> Found:
    """The (key, value, version)s in a message, without missing keys. The id of a get is its key's code."""
    if isinstance(message, pb.WatchEvent):
        found = [(each.key, each.value, each.version) for each in (message, *message.more)]
    elif isinstance(message, pb.AdminResponse):
        found = list(zip(message.part.keys, message.part.values, message.part.versions, strict=True))
    else:
        found = [(chr(each.id), each.value, each.version) for each in message.results]
        found += [each for got in message.got for each in zip(map(chr, got.ids), got.values, got.versions, strict=True)]
    return [each for each in found if each[2]]


def _values_in(thing: Any, found: dict[int, int]) -> dict[int, int]:
    """Adds the length of each value that `thing` holds to `found`, by its id."""
    if isinstance(thing, str) and thing.startswith("value"):
        found[id(thing)] = len(thing)
    elif isinstance(thing, Watch | View):
        _values_in(vars(thing), found)
    elif isinstance(thing, dict | list | tuple | deque):
        for each in thing.values() if isinstance(thing, dict) else thing:
            _values_in(each, found)
    return found
