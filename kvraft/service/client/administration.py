"""An operator's requests to the leader: membership changes, backup and restore. Each is safe to retry."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import hashlib
import secrets
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import grpc.aio

from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.client.backup_file import Add, Key, read_backup, writing_backup
from kvraft.service.client.calls import Refused, Unavailable, WrongStore
from kvraft.service.client.connections import Connections, raise_if_final, unary
from kvraft.service.client.forks import with_fork_advice
from kvraft.service.client.route import Route
from kvraft.service.client.store_identity import StoreIdentity, Stranger
from kvraft.service.node.service_store import parts_of


class Member(NamedTuple):
    """A node of the cluster. A newly added node is not a voter until it has caught up."""

    id: int
    address: str
    is_voter: bool


def members_in(message: Any) -> list[Member]:
    return [Member(member.id, member.address, member.is_voter) for member in message.members]


class Administration:
    """Implements `change_members`, `backup` and `restore` of `AsyncClient`, where they are documented.

    Each `timeout` limits a single wait, so a whole backup or restore may take longer.
    """

    def __init__(self, route: Route, connections: Connections, metadata: Any, store: StoreIdentity) -> None:
        self._route, self._connections, self._metadata = route, connections, metadata
        self._store = store

    async def change_members(self, remove: int | None, add: str, timeout: float) -> Any:
        """Asks the leader to remove or add a node, and returns the resulting `Members` message."""
        call = functools.partial(self._unary, "ChangeMembers", pb.ChangeRequest(remove=remove, add=add))
        try:
            members = (await self._ask_leader(call, timeout)).members
        except Unavailable as error:
            if remove is None and not add:
                raise
            raise Unavailable(f"{error}; the change may still take effect, and may be repeated") from None
        self._route.learn(members)
        return members

    async def backup(self, file: Path, timeout: float) -> int:
        return await self._fetch(functools.partial(writing_backup, file), timeout)

    async def _fetch(self, sink: Callable[[], contextlib.AbstractContextManager[Add]], timeout: float) -> int:
        """Streams all keys from the leader, and returns how many there are.

        Each attempt calls `sink` for a fresh context manager, which yields the function that receives the keys.
        """
        count = 0

        async def fetch(stub: Any, seconds: float) -> Any:
            nonlocal count
            call, count = stub.Backup(pb.BackupRequest(), metadata=self._metadata), 0
            answer = await _next(call, seconds)
            if answer.err != pb.OK:
                return answer
            with contextlib.ExitStack() as stack:
                add = stack.enter_context(sink())
                while True:
                    part = answer.part
                    add(zip(part.keys, part.values, part.versions, strict=True))
                    count += len(part.keys)
                    if part.is_last:
                        await asyncio.to_thread(stack.pop_all().close)  # closing a backup reads whole files
                        return answer
                    answer = await _next(call, timeout)

        await self._ask_leader(fetch, timeout)
        return count

    async def restore(self, file: Path, timeout: float) -> int:
        """Sends the backup in `file` to the leader, part by part, and returns the number of keys."""
        count, key_bytes, value_bytes = await asyncio.to_thread(_measure, file)  # before anything is changed
        attempt = secrets.token_hex(8)
        try:
            for number, part in enumerate(parts_of(read_backup(file))):
                request = pb.RestoreRequest(
                    attempt=attempt, number=number, part=part, key_bytes=key_bytes, value_bytes=value_bytes
                )
                await self._ask_leader(functools.partial(self._unary, "Restore", request), timeout)
        except WrongStore:
            raise
        except Refused:
            if not await self._holds(file, timeout):  # the restore may have succeeded, with its last answer lost
                raise
        except Unavailable as error:
            raise Unavailable(f"{error}; the cluster may hold none, part or all of {file}: restore it again") from None
        return count

    async def _holds(self, file: Path, timeout: float) -> bool:
        """Whether the cluster holds exactly the keys of the backup `file`. False if the cluster cannot be read."""
        sums: list[int] = []

        @contextlib.contextmanager
        def summing() -> Iterator[Add]:
            sums.clear()
            yield lambda keys: sums.append(_checksum(keys))

        try:
            await self._fetch(summing, timeout)
        except Refused, Unavailable:
            return False
        return sum(sums) == await asyncio.to_thread(_checksum, read_backup(file))

    async def _unary(self, method: str, request: Any, stub: Any, seconds: float) -> Any:
        return await unary(stub, method, request, seconds, self._metadata)

    async def _ask_leader(self, call: Callable[[Any, float], Awaitable[Any]], timeout: float) -> Any:
        """Retries `call(stub, seconds_left)` on the presumed leader until it answers OK, and returns that answer."""
        route, deadline, detail = self._route, time.monotonic() + timeout, "no node has answered"
        # Other calls reset the timeouts of the shared route, so this call remembers which ones were too short for it.
        expired: dict[str, float] = {}
        while (seconds := deadline - time.monotonic()) > 0:
            node = route.target
            patience = min(route.patience_with(node, expired=expired.get(node, 0.0)), seconds)
            try:
                async with self._connections.open(node) as channel:
                    stub = rpc.KVStub(channel)
                    # The call itself may take long, so detect a hung node first with a quick status request.
                    with route.observing(node):
                        status = await self._unary("Status", pb.StatusRequest(), stub, patience)
                    await self._store.admit(node, status.store)
                    route.learn(status.members)  # a leader that removes itself cannot name its successor
                    answer = await call(stub, max(deadline - time.monotonic(), 0.0))
            except Stranger as error:
                detail = str(error)
            except (grpc.aio.AioRpcError, TimeoutError) as error:
                if isinstance(error, grpc.aio.AioRpcError):
                    raise_if_final(error)
                if isinstance(error, TimeoutError) or error.code() is grpc.StatusCode.DEADLINE_EXCEEDED:
                    expired[node] = patience
                    route.be_more_patient(node)
                detail = f"{node}: {self._connections.explain(node, error)}"
            else:
                if answer.err == pb.OK:
                    route.answered()
                    return answer
                if answer.err != pb.WRONG_LEADER:
                    raise Refused(answer.detail)
                detail = f"{node} is not the leader"
                if status.problem:
                    detail += f": {status.problem}"
                route.target = answer.leader or node
            route.turn_away(node)  # tries the next node, unless the answer has named another as the leader
            await route.pause()
        raise Unavailable(with_fork_advice(f"no answer in time: {self._store.explain(detail)}"))


def _checksum(keys: Iterable[Key]) -> int:
    """Returns a checksum that ignores the order of the keys. The checksums of parts add up to that of the whole."""
    return sum(int.from_bytes(hashlib.sha256(repr(key).encode()).digest()) for key in keys)


def _measure(file: Path) -> tuple[int, int, int]:
    """Returns the number of keys in a backup, and the sizes in bytes of its longest key and longest value.

    Raises:
        UsageError: the backup is damaged.
    """
    count = key_bytes = value_bytes = 0
    for key, value, _ in read_backup(file):
        count += 1
        key_bytes, value_bytes = max(key_bytes, len(key.encode())), max(value_bytes, len(value.encode()))
    return count, key_bytes, value_bytes


async def _next(call: Any, seconds: float) -> Any:
    """Returns the next message of a stream. Raises TimeoutError if the stream ends, or is silent for `seconds`."""
    async with asyncio.timeout(seconds):
        answer = await call.read()
    if answer is grpc.aio.EOF:
        raise TimeoutError
    return answer
