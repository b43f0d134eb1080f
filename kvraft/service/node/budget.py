"""One memory budget for all data that waits in a node: requests, replies, messages to peers and old values.

    pool       holds                                       at its limit
    requests   operations, until their answers are sent    streams are not read, and puts are answered BUSY
    replies    messages that are being sent                the next message is not built yet
    peers      appends in flight, pieces of snapshots      the next one is not sent, or not read
    backlog    old values for watches and backups          the reader that is furthest behind is dropped

Each of the first three pools has a fixed share (3/8, 3/8 and 1/4), so that none can block another. One message to each
peer may always be in flight. The backlog may use any room that is free in the pools for requests and replies. A dropped
watch or backup ends with RESOURCE_EXHAUSTED, and its client starts it again. If a client holds bytes and does not read
its replies, it is disconnected when another client needs the room.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple

KEY_BYTES = 128
"""The approximate overhead of one key in a backlog or a message, in addition to its text and its value."""

COPIES = 3
"""An outgoing message is counted this many times: it exists as an object, as bytes, and in gRPC's buffer."""

SHARED_LENGTH = 256
"""A value at least this long is counted once, however many backlogs hold it. Shorter values are not worth tracking."""

STALL_SECONDS, SLOWEST_RATE = 1.0, 1 << 20
"""A write counts as stalled after STALL_SECONDS, plus the time to send its message at SLOWEST_RATE bytes a second."""

PIECE_BYTES = 4 << 10, 1 << 20
"""The smallest and the largest size of the pieces in which a snapshot is sent."""

SPARED_SECONDS = 60.0
"""When several writes are stalled, the oldest gets this much extra time before its client is disconnected.

Otherwise slow readers could keep displacing each other, and none would finish.
"""


def bytes_of(text: str) -> int:
    """Returns an upper bound for the size of `text`, in memory and in UTF-8. Takes constant time."""
    return len(text) if text.isascii() else 4 * len(text)


class _Claim(NamedTuple):
    size: int
    granted: asyncio.Future[None]


class Pool:
    """One share of the budget.

    A quarter of the pool is reserved for small allocations, so that they never queue behind large ones.
    """

    def __init__(self, limit: int) -> None:
        self.limit, self.held = limit, 0
        # The largest amount that can be taken, and the largest that counts as small.
        self.largest, self.small = limit * 3 // 4, limit // 1024
        self.claims: dict[Account, _Claim] = {}
        # Whether a request for bytes was refused since the last check for stalled writes.
        self.was_short = False

    def fits(self, size: int, own: int = 0) -> bool:
        """Whether there is room for `size` more bytes, for a holder that already has `own` bytes."""
        return self.held + size <= (self.limit if own + size <= self.small else self.largest)


class Budget:
    """Counts the bytes that wait in one node, up to `limit`. Only the node's event loop may use it.

    Attributes:
        in_flight: returns the bytes of Raft's unanswered appends, which Raft keeps within `peers.largest`.
        dropped: how many readers have lost their backlog or their connection.
    """

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self.requests, self.replies, self.peers = Pool(limit * 3 // 8), Pool(limit * 3 // 8), Pool(limit // 4)
        self.in_flight: Callable[[], int] = int
        self.backlog = self.dropped = 0
        self.accounts: dict[Account, None] = {}
        # Maps the id() of each long value to how often the backlogs hold it. They keep it alive, so the id is stable.
        self.sharers: dict[int, int] = {}
        self._check: asyncio.TimerHandle | None = None

    def held(self) -> dict[str, int]:
        peers = self.peers.held + self.in_flight()
        return {"requests": self.requests.held, "replies": self.replies.held, "peers": peers, "backlog": self.backlog}

    def snapshot_piece(self, peers: int) -> int:
        """Returns the size of the pieces in which snapshots are sent, given the number of peers.

        Appends may fill only a part of the pool `peers`, and snapshots use the rest. That leaves room for one outgoing
        and two incoming pieces per peer, so no snapshot waits for another one.
        """
        share = (self.peers.limit - self.peers.largest) // (3 * max(peers, 1))
        return min(max(share, PIECE_BYTES[0]), PIECE_BYTES[1])

    def may_read_ahead(self, size: int) -> bool:
        """Whether the next piece of an incoming snapshot may be read while earlier pieces wait for the disk."""
        return self.peers.held + size <= (self.peers.limit - self.peers.largest) // 3

    def take(self, pool: Pool, size: int, own: int = 0) -> bool:
        """Takes `size` bytes if they fit, and returns whether they did. See `Pool.fits`."""
        if not pool.fits(size, own):
            pool.was_short = True
            self.check_for_stalls_soon()
            return False
        pool.held += size
        if self.backlog:
            self.trim_backlog()
        return True

    def give_back(self, pool: Pool, size: int) -> None:
        """Frees `size` bytes, and grants them to waiting accounts, the least recently served first."""
        pool.held -= size
        if not pool.claims:
            return
        is_blocked = False
        for account in sorted(pool.claims, key=lambda account: account.served_at):
            wanted, granted = pool.claims[account]
            if granted.done() or (is_blocked and wanted > pool.small):
                continue
            if account.try_take(pool, wanted, is_first=True):
                del pool.claims[account]
                granted.set_result(None)
            else:
                is_blocked = True

    def trim_backlog(self) -> None:
        """Drops the backlogs of the readers that are furthest behind, until the total fits into the budget."""
        room = self.limit - self.peers.limit - self.requests.held - self.replies.held
        if self.backlog > room:
            for account in sorted(self.accounts, key=lambda account: -account.behind):
                if self.backlog > room:
                    self.dropped += 1
                    account.drop_backlog()

    def check_for_stalls_soon(self) -> None:
        """Schedules a check that disconnects stalled clients if they hold bytes in a pool that lacks room."""
        if self._check is None:
            self._check = asyncio.get_running_loop().call_later(STALL_SECONDS / 10, self._disconnect_stalled)

    def _disconnect_stalled(self) -> None:
        self._check, now = None, time.monotonic()
        short = [pool for pool in (self.requests, self.replies) if pool.claims or pool.was_short]
        self.requests.was_short = self.replies.was_short = False
        writing = [writer for writer in self.accounts if writer.stalls_at and any(writer.held[pool] for pool in short)]
        writing.sort(key=lambda writer: writer.stalls_at)
        if len(writing) > 1 and now < writing[0].stalls_at + SPARED_SECONDS:
            del writing[0]
        for account in writing:
            if account.stalls_at <= now:
                self.dropped += 1
                account.stalls_at = 0.0
                account.disconnect()
        if self.requests.claims or self.replies.claims:
            self.check_for_stalls_soon()


class Account(contextlib.AbstractContextManager["Account"]):
    """Tracks the bytes of the budget that one client call holds. `close` frees them.

    Args:
        write: sends a message to the client, and returns once it has left the node.
        disconnect: ends the call soon, and frees the message that is being written.

    Attributes:
        on_drop: called when the backlog is dropped. It must release all values that were counted with `keep`.
        held: the account's bytes in the pools of requests and replies.
        behind: the size of the account's backlog, with shared values counted in full.
        served_at: when the account was last granted bytes, in time.monotonic() seconds.
        stalls_at: when the current write counts as stalled, or 0.0 if there is no write.
    """

    def __init__(
        self, budget: Budget, write: Callable[[Any], Awaitable[object]], disconnect: Callable[[], object]
    ) -> None:
        self.budget, self._write, self.disconnect = budget, write, disconnect
        self.on_drop: Callable[[], object] = int
        self.served_at = self.stalls_at = 0.0
        self.behind = self._unshared = 0
        self.held = {budget.requests: 0, budget.replies: 0}
        # Maps the id() of each long value in the backlog to its size and its number of occurrences.
        self._shared: dict[int, tuple[int, int]] = {}
        budget.accounts[self] = None

    def __exit__(self, *raised: object) -> None:
        self.close()

    def close(self) -> None:
        """Returns all of the account's bytes to the budget, and cancels its waits."""
        self.budget.accounts.pop(self, None)
        self.clear_backlog()
        self.on_drop = int
        for pool in self.held:
            if claim := pool.claims.pop(self, None):
                claim.granted.cancel()
            self.give_back(pool)

    def try_take(self, pool: Pool, size: int, *, is_first: bool = False) -> bool:
        """Takes `size` bytes if they fit, and returns whether it did.

        A large amount is also refused while other accounts wait for the pool. `is_first` skips that queue.
        """
        own = self.held[pool]
        if (pool.claims and not is_first and own + size > pool.small) or not self.budget.take(pool, size, own):
            return False
        self.held[pool], self.served_at = own + size, time.monotonic()
        return True

    async def take(self, pool: Pool, size: int) -> None:
        """Waits for room, and takes `size` bytes. `size` must not exceed `pool.largest`.

        If the wait is cancelled, the caller must close the account.
        """
        if not self.try_take(pool, size):
            claim = pool.claims[self] = _Claim(size, asyncio.get_running_loop().create_future())
            self.budget.check_for_stalls_soon()
            await claim.granted

    def give_back(self, pool: Pool, size: int | None = None) -> None:
        """Frees `size` bytes of `pool`, by default all that the account holds there."""
        size = self.held[pool] if size is None else size
        self.held[pool] -= size
        self.budget.give_back(pool, size)

    # -------------------------------------------------------------- replies

    async def room_for[T](self, peek: Callable[[int], tuple[T, int]]) -> T:
        """Waits for room for the next message, and returns the message's contents. The caller must then call `send`.

        `peek` takes the largest size allowed, and returns the contents and their size. It is called again after each
        wait, so that no values are held in memory while waiting.
        """
        pool = self.budget.replies
        while True:
            contents, size = peek(pool.largest // COPIES)
            size, own = min(COPIES * size, pool.largest), self.held[pool]
            if size <= own or self.try_take(pool, size - own, is_first=own > 0):
                return contents
            del contents
            self.give_back(pool)
            await self.take(pool, size)

    def begin_write(self) -> None:
        """Sets the deadline after which the write that begins now counts as stalled."""
        self.stalls_at = time.monotonic() + STALL_SECONDS + self.held[self.budget.replies] / COPIES / SLOWEST_RATE

    async def send(self, *messages: Any) -> None:
        """Writes the messages, and then frees the bytes that were reserved for them."""
        for message in messages:
            self.begin_write()
            await self._write(message)
        self.stalls_at = 0.0
        if self.held[self.budget.replies]:
            self.give_back(self.budget.replies)

    # -------------------------------------------------------------- the backlog

    def keep(self, key: str, value: str) -> None:
        """Charges the backlog for a key and value that are kept for this client.

        If that exceeds the budget, the readers that are furthest behind lose their backlogs.
        """
        self._count(key, value, 1)
        self.budget.trim_backlog()

    def release(self, key: str, value: str) -> None:
        """Undoes `keep`."""
        self._count(key, value, -1)

    def drop_backlog(self) -> None:
        """Frees the backlog, and notifies its owner."""
        self.clear_backlog()
        self.on_drop()

    def clear_backlog(self) -> None:
        """Undoes every `keep`."""
        for identity, (size, count) in list(self._shared.items()):
            self._share(identity, size, -count)
        self.budget.backlog -= self._unshared
        self.behind = self._unshared = 0

    def _count(self, key: str, value: str, change: int) -> None:
        own, size = KEY_BYTES + bytes_of(key), bytes_of(value)
        self.behind += change * (own + size)
        if len(value) >= SHARED_LENGTH:
            self._share(id(value), size, change)
        else:
            own += size
        self._unshared += change * own
        self.budget.backlog += change * own

    def _share(self, identity: int, size: int, change: int) -> None:
        budget = self.budget
        if count := self._shared.pop(identity, (0, 0))[1] + change:
            self._shared[identity] = size, count
        before = budget.sharers.pop(identity, 0)
        if after := before + change:
            budget.sharers[identity] = after
        # A shared value counts once, from its first sharer until its last one is gone.
        if after and not before:
            budget.backlog += size
        elif before and not after:
            budget.backlog -= size
