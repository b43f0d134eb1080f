"""Streams watch events and backups to clients.

Both read the store a slice at a time, within the node's memory budget.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import deque
from collections.abc import Callable, Iterable
from typing import Any

from kvraft.service import kvraft_pb2 as pb
from kvraft.service.node.budget import KEY_BYTES, Account, bytes_of
from kvraft.service.node.service_store import Change, ServiceStore
from kvraft.service.node.table import Entry, View, is_full


async def _send_view(
    store: ServiceStore, view: View, account: Account, messages_of: Callable[[dict[str, Entry]], list[Any]]
) -> None:
    """Sends the slices of `view` until it is complete or has been closed."""

    async def next_messages() -> list[Any]:
        async with store.turn:
            await asyncio.sleep(0)
        found = await account.room_for(view.peek)
        return messages_of(view.take(found)) if view.is_open else []

    while view.is_open:
        await account.send(*await next_messages())


async def send_backup(store: ServiceStore, account: Account) -> bool:
    """Sends all keys as they are now, in `AdminResponse`s. Returns False if the reader fell too far behind."""

    def messages_of(entries: dict[str, Entry]) -> list[Any]:
        values, versions = [value for value, _ in entries.values()], [version for _, version in entries.values()]
        part = {"keys": list(entries), "values": values, "versions": versions, "is_last": view.is_complete}
        return [pb.AdminResponse(err=pb.OK, part=part)]

    with contextlib.closing(store.view(account)) as view:
        account.on_drop = view.close
        await _send_view(store, view, account, messages_of)
    return view.is_complete


class Watch:
    """Sends the events that `request` asks for: first the current values, then each change.

    Args:
        most_changes: the most unsent changes before the watch is ended. The limit applies once the client has caught
            up for the first time. Until then only the budget limits the changes.
    """

    def __init__(self, store: ServiceStore, request: Any, account: Account, most_changes: int) -> None:
        self._store, self._request, self._account, self._most_changes = store, request, account, most_changes
        # What has yet to be sent, in this order: the state at an index, the members, the changes since that state.
        self._view: View | None = None
        self._index = 0
        self._members: Any = None
        self._changes: deque[Change] = deque()
        self._is_ready = self._has_caught_up = self._is_over = self.is_stale = False
        self._wake = asyncio.Event()
        account.on_drop = self._end

    async def run(self) -> None:
        """Sends events until the client falls too far behind, or `give_up` is called."""
        request, account = self._request, self._account
        self._store.watch(request.key, request.prefix, self)
        self.replaced()
        try:
            while not self._is_over:
                if self._view is not None and self._view.is_open:
                    await _send_view(self._store, self._view, account, self._slice_messages)
                elif not self._is_ready:
                    self._is_ready = True
                    await account.send(pb.WatchEvent(index=self._index, is_ready=True))
                elif self._members is not None:
                    members, self._members = self._members, None
                    await account.send(pb.WatchEvent(members=members))
                elif self._changes:
                    await account.send(*self._take(await account.room_for(self._peek)))
                else:
                    self._has_caught_up = True
                    self._wake.clear()
                    await self._wake.wait()
        finally:
            self._end()
            self._store.unwatch(request.key, request.prefix, self)

    def give_up(self) -> None:
        """Makes `run` return, because this node lags too far behind the cluster."""
        self.is_stale = True
        self._end()

    def send_members(self, members: Any) -> None:
        """Sends the cluster's `Members`, if the client accepts events without a key."""
        if self._request.takes_more:
            self._members = members
            self._wake.set()

    def changed(self, change: Change) -> None:
        if self._has_caught_up and len(self._changes) >= self._most_changes:
            self._end()
        elif not self._is_over:
            self._changes.append(change)
            self._account.keep(change[0], change[1])
            self._wake.set()

    def replaced(self) -> None:
        """Discards the waiting changes, and starts again by sending the whole current state."""
        self._discard_unsent()
        if not self._is_over:
            self._view = self._store.view(self._account, self._request.key, is_prefix=self._request.prefix)
            self._index, self._has_caught_up = self._store.index, False

    def _end(self) -> None:
        self._is_over = True
        self._discard_unsent()

    def _discard_unsent(self) -> None:
        if self._view is not None:
            self._view.close()
        self._changes.clear()
        self._account.clear_backlog()
        self._wake.set()

    def _peek(self, most: int) -> tuple[int, int]:
        """Returns how many changes to send next, and their size. Both are 0 if the state was replaced meanwhile."""
        count = size = 0
        for key, value, _, _ in () if self._view is not None and self._view.is_open else self._changes:
            more = KEY_BYTES + bytes_of(key) + bytes_of(value)
            if is_full(count, size + more, most):
                break
            count, size = count + 1, size + more
        return count, size

    def _take(self, count: int) -> list[Any]:
        changes = [] if self._is_over else [self._changes.popleft() for _ in range(count)]
        for key, value, _, _ in changes:
            self._account.release(key, value)
        return self._messages(changes)

    def _slice_messages(self, entries: dict[str, Entry]) -> list[Any]:
        return self._messages((key, *entry, self._index) for key, entry in entries.items())

    def _messages(self, changes: Iterable[Change]) -> list[Any]:
        messages: list[Any] = []
        add = pb.WatchEvent
        for key, value, version, index in changes:
            event = add(key=key, value=value, version=version, index=index, is_change=self._is_ready)
            if add is pb.WatchEvent:
                messages.append(event)
                add = event.more.add if self._request.takes_more else add
        return messages
