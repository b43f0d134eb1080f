"""Serves one client's stream of operations, within the node's memory budget.

    OperationBatch --room for requests--> Node --> short answers -------------+--room for replies--> ResultBatch
                                               +-> keys with long values -----+

A long value is read from the store only when its message is built, so a waiting get holds nothing but its key. Reading
that late is still linearizable: the store is at least as new as when the get was confirmed, and the client is still
waiting for the answer.
"""

from __future__ import annotations

import asyncio
import functools
from collections import deque
from collections.abc import Callable, Sequence
from itertools import islice, repeat
from typing import Any

from kvraft.service import kvraft_pb2 as pb
from kvraft.service.node.budget import KEY_BYTES, Account, bytes_of
from kvraft.service.node.node import Node
from kvraft.service.node.operations import Operation
from kvraft.service.node.reads import READ_MODES, Gets
from kvraft.service.node.settings import CLIENT_MESSAGE_BYTES
from kvraft.service.node.table import KEYS_A_SLICE, is_full
from labrpc.errors import UsageError

MOST_UNANSWERED = 10_000
"""The node stops reading from a stream while more than this many of the stream's operations are unanswered."""

OPERATION_BYTES = 512
"""The approximate memory that an operation or its short answer takes, not counting the key and a put's value."""

GETS_A_GROUP = 1024
"""Gets are submitted in groups of this size, so that the short values of a group fit into one message."""


class Pipeline:
    """Submits one client's operations to `node`, and sends their answers in batches through `account`.

    Args:
        translate: converts the leader's address into the address at which this client should call the leader.
    """

    def __init__(self, node: Node, account: Account, translate: Callable[[str], str] | None = None) -> None:
        self._translate = translate
        self._node, self._account, self._pool = node, account, account.budget.requests
        # Answers to be sent: (a `Result` or a `Got`, how many operations it answers, the bytes taken for each).
        self._short: deque[tuple[Any, int, int]] = deque()
        # Gets of long values: (id, key, whether the answer belongs into a `Got`, the bytes taken).
        self._long: deque[tuple[int, str, bool, int]] = deque()
        self._members: Any = None
        # Operations whose answers have not gone out, and the characters of the puts that the node has not answered.
        self._unanswered = self._put_length = 0
        self._wake, self._sent = asyncio.Event(), asyncio.Event()
        self._writer = asyncio.get_running_loop().create_task(self._write())

    async def submit(self, batch: Any) -> None:
        """Waits for room, and begins the operations of an `OperationBatch`. Raises: UsageError: it is malformed."""
        operations = batch.operations[:]
        count, length, columns = len(operations), 0, []
        for operation in operations:
            if operation.HasField("get"):
                length += len(operation.get.key)
        for gets in batch.gets[:]:
            ids, keys = gets.ids[:], gets.keys[:]  # a view would keep the whole message in memory
            if len(ids) != len(keys):
                raise UsageError(f"gets with {len(ids)} ids and {len(keys)} keys")
            columns.append((ids, keys, gets.reads))
            count, length = count + len(keys), length + sum(map(len, keys))
        if not count:
            return
        cost = min(OPERATION_BYTES * count + length, self._pool.largest // 2) // count
        if not self._account.try_take(self._pool, cost * count):
            await self._account.take(self._pool, cost * count)
        self._unanswered += count
        for operation in operations:
            self._submit(operation.id, kind := operation.WhichOneof("kind"), kind and getattr(operation, kind), cost)
        for ids, keys, reads in columns:
            for first in range(0, len(ids), GETS_A_GROUP):
                self._submit_gets(ids[first : first + GETS_A_GROUP], keys[first : first + GETS_A_GROUP], reads, cost)

    async def drained(self, most: int = MOST_UNANSWERED) -> None:
        """Waits until at most `most` answers are unsent, and this client's puts leave room for other clients."""
        while (self._unanswered > most or self._put_length > self._pool.limit // 16) and not self._writer.done():
            self._sent.clear()
            await self._sent.wait()

    def send_members(self, members: Any) -> None:
        """Sends the cluster's `Members` before the next answers."""
        self._members = members
        self._wake.set()

    def close(self) -> None:
        """Stops sending answers, and drops the operations that are not in a log entry yet."""
        self._writer.cancel()
        self._short.clear()
        self._long.clear()
        self._node.hung_up(self)

    def _submit(self, number: int, kind: str | None, request: Any, cost: int) -> None:
        length = 0

        def finish(result: Any) -> None:
            result.id = number
            self._put_length -= length
            if not self._short:
                self._wake.set()
            self._short.append((result, 1, cost))

        if kind == "put":
            operation = Operation(finish, request.key, value := request.value, request.version, client=self)
            length = len(value)
            self._put_length += length
            self._node.submit(operation)
        elif kind == "get":
            key = request.key
            defer = functools.partial(self._defer, False, cost, [number], [key])
            self._node.submit(Operation(finish, key, None, 0, READ_MODES.get(request.reads), self, defer=defer))
        else:
            finish(pb.Result(err=pb.INVALID, detail="the operation is neither a get nor a put"))

    def _submit_gets(self, ids: list[int], keys: list[str], mode: int, cost: int) -> None:
        reads = READ_MODES.get(mode) or self._node.settings.reads
        if reads == "log":
            for number, key in zip(ids, keys, strict=True):
                self._submit(number, "get", pb.GetRequest(key=key, reads=mode), cost)
            return

        def finish(answer: Any) -> None:
            if isinstance(answer, list):
                self._short.extend((result, 1, cost) for result in answer)
            else:
                self._short.append((answer, len(answer.ids), cost))
            self._wake.set()

        self._node.gets.submit(Gets(finish, ids, keys, reads, functools.partial(self._defer, True, cost)))

    def _defer(self, in_columns: bool, cost: int, ids: Sequence[int], keys: Sequence[str]) -> None:
        self._long.extend(zip(ids, keys, repeat(in_columns), repeat(cost)))
        self._wake.set()

    async def _write(self) -> None:
        account = self._account
        try:
            while True:
                await self._wake.wait()
                self._wake.clear()
                if self._members is not None:
                    members, self._members = self._members, None
                    await account.send(pb.ResultBatch(members=members))
                if self._short:  # their bytes are already charged to the pool of requests
                    await self._send(*self._take_short())
                if self._long:
                    await self._send(*self._take_long(await account.room_for(self._peek_long)))
                if self._short or self._long:
                    self._wake.set()
        finally:
            self._sent.set()

    async def _send(self, batch: Any, count: int, cost: int) -> None:
        if self._translate is not None:
            for result in batch.results[:]:
                if result.leader:
                    result.leader = self._translate(result.leader)
        if self._node.listeners.hear("client_bytes"):
            self._node.listeners.tell("client_bytes", 0, batch.ByteSize())
        await self._account.send(batch)
        self._account.give_back(self._pool, cost)
        self._unanswered -= count
        self._sent.set()

    def _take_short(self) -> tuple[Any, int, int]:
        """Builds the next message of short answers.

        Returns (message, number of operations answered, bytes of the budget that these operations hold).
        """
        batch, count, cost = pb.ResultBatch(), 0, 0
        while self._short and (count + self._short[0][1]) * 2 * OPERATION_BYTES <= CLIENT_MESSAGE_BYTES:
            answer, answered, unit_cost = self._short.popleft()
            (batch.got if type(answer) is pb.Got else batch.results).append(answer)
            count, cost = count + answered, cost + answered * unit_cost
        return batch, count, cost

    def _peek_long(self, most: int) -> tuple[tuple[list[str], list[int]], int]:
        values, versions = self._node.store.look([get[1] for get in islice(self._long, KEYS_A_SLICE)])
        count = size = 0
        for value in values:
            if is_full(count, more := size + KEY_BYTES + bytes_of(value), most):
                break
            count, size = count + 1, more
        return (values[:count], versions[:count]), size

    def _take_long(self, found: tuple[list[str], list[int]]) -> tuple[Any, int, int]:
        """Builds a message from the values and versions that `_peek_long` found. Returns the same as `_take_short`."""
        batch, cost, rows = pb.ResultBatch(), 0, []
        for value, version in zip(*found, strict=True):
            number, _, in_columns, unit_cost = self._long.popleft()
            cost += unit_cost
            if in_columns:
                rows.append((number, value, version))
            else:
                batch.results.add(id=number, err=pb.OK, value=value, version=version)
        if rows:
            ids, values, versions = zip(*rows, strict=True)
            batch.got.add(ids=ids, values=values, versions=versions)
        return batch, len(found[0]), cost
