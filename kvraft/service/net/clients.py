"""The gRPC service KV, which answers the calls of clients."""

from __future__ import annotations

import asyncio
import contextlib
import copy
from collections.abc import Callable, Iterator
from typing import Any

import grpc
import grpc.aio

from kvraft.service import kvraft_pb2 as pb
from kvraft.service.consensus.events import Listener
from kvraft.service.net.administration import Administration
from kvraft.service.net.authentication import Admission
from kvraft.service.net.links import Links
from kvraft.service.net.readiness import Readiness
from kvraft.service.net.streams import Streams, greet
from kvraft.service.node import Node, Operation
from kvraft.service.node.budget import bytes_of
from kvraft.service.node.pipeline import Pipeline
from kvraft.service.node.reads import READ_MODES
from kvraft.service.node.settings import ADMITTED, STORE, TAKES_MEMBERS
from kvraft.service.node.watches import Watch
from labrpc.errors import UsageError

CALL_BYTES = 16 << 10
"""The approximate memory that gRPC uses for one pending call."""


class Clients(Administration, Listener):
    """The gRPC servicer for `kvraft.KV`. gRPC dictates the names and arguments of its capitalized methods."""

    def __init__(self, node: Node, admission: Admission) -> None:
        super().__init__(node, admission)
        self.streams = Streams()
        self.watches = Streams()
        self.readiness = Readiness(node)
        self._running_watches: set[Watch] = set()
        self._member_callbacks: set[Callable[[Any], None]] = set()
        # Translates a member's address for the clients of this port; None: they get the addresses as they are.
        self._translate: Callable[[str], str] | None = None

    def on_client_port(self) -> Clients:
        """Returns the servicer for --client-listen, which shares all state with this one.

        This servicer redirects clients to the client ports of the other nodes. Otherwise redirected clients would end
        up on the leader's port for peers, and use up that port's connections.
        """
        servicer = copy.copy(self)
        if isinstance(links := self.node.transport, Links):
            servicer._translate = links.address_for_clients
        return servicer

    def end_stale_watches(self) -> None:
        """Ends all watches if this node lags too far behind the cluster, so that their clients try another node."""
        if self.readiness.is_stale:
            for watch in self._running_watches:
                watch.give_up()

    def members_changed(self) -> None:
        if self.node.members.have_changed:
            members = self.node.members.as_message()
            for callback in self._member_callbacks:
                callback(members)

    @contextlib.contextmanager
    def _sending_members(self, callback: Callable[[Any], None]) -> Iterator[None]:
        """Calls `callback` with the `Members` after each membership change, while the block runs.

        It is also called at once, if the membership already differs from the initial one.
        """

        def send(members: Any) -> None:
            if self._translate is not None:
                members = copy.deepcopy(members)
                for member in members.members:
                    member.address = member.address and self._translate(member.address)
            callback(members)

        if self.node.members.have_changed:
            send(self.node.members.as_message())
        self._member_callbacks.add(send)
        try:
            yield
        finally:
            self._member_callbacks.remove(send)

    async def Get(self, request: Any, context: Any) -> Any:
        await self.admission.admit_client(context)
        result = await self._submit(request.key, None, 0, READ_MODES.get(request.reads))
        if result is None:
            return await self._long_value(request.key, context)
        return pb.GetResponse(
            value=result.value,
            version=result.version,
            err=result.err,
            leader=result.leader,
            detail=result.detail,
            started=result.started,
        )

    async def Put(self, request: Any, context: Any) -> Any:
        await self.admission.admit_client(context)
        result = await self._submit(request.key, request.value, request.version, None)
        return pb.PutResponse(err=result.err, leader=result.leader, detail=result.detail, started=result.started)

    async def _submit(self, key: str, value: str | None, version: int, reads: str | None) -> Any:
        """Submits one operation, and returns its `Result`.

        Returns None if a get finds a long value. The caller must then fetch it with `_long_value`.
        """
        done: asyncio.Future[Any] = asyncio.get_running_loop().create_future()

        def finish(result: Any = None) -> None:
            if not done.done():  # else the caller is gone
                done.set_result(result)

        self.node.submit(Operation(finish, key, value, version, reads, defer=finish))
        result = await done
        if self._translate is not None and result is not None and result.leader:
            result.leader = self._translate(result.leader)
        return result

    async def _long_value(self, key: str, context: Any) -> Any:
        """Reads a long value from the store once the budget has room for it, and returns the `GetResponse`.

        The value stays charged to the budget until gRPC has sent it.
        """

        def peek(most: int) -> tuple[tuple[str, int], int]:
            entry = self.node.store.entry(key)
            return entry, bytes_of(entry[0])

        account = self.callers.account(context)
        pool = account.budget.requests
        if not account.try_take(pool, min(CALL_BYTES, pool.largest), is_first=True):
            return pb.GetResponse(err=pb.BUSY, detail=self.node.intake.no_room)
        value, version = await account.room_for(peek)
        account.begin_write()
        return pb.GetResponse(value=value, version=version, err=pb.OK)

    async def Pipeline(self, _requests: Any, context: Any) -> None:
        await self.admission.admit_to_store(context)
        await self._admit_one_more(self.streams, "clients are connected", context, is_final=self.node.is_leading)
        pipeline = Pipeline(self.node, self.callers.account(context), self._translate)
        try:
            with self.streams.one(), contextlib.ExitStack() as stack:
                await greet(context, (ADMITTED, "yes"), (STORE, self.node.founding.store))
                if TAKES_MEMBERS in dict(context.invocation_metadata() or ()).items():
                    stack.enter_context(self._sending_members(pipeline.send_members))
                self.node.listeners.tell("client_connected", len(self.streams))
                while (batch := await context.read()) is not grpc.aio.EOF:
                    size, most = batch.ByteSize(), self.node.settings.limits.message_bytes
                    self.node.listeners.tell("client_bytes", size, 0)
                    if size > most and len(batch.operations) + len(batch.gets) > 1:  # one alone is answered INVALID
                        node = self.node.settings.id
                        detail = f"the message has {size} bytes, but node {node} takes at most {most} (--max-message)"
                        await context.abort(grpc.StatusCode.RESOURCE_EXHAUSTED, detail)
                    await pipeline.submit(batch)
                    del batch  # it would stay in memory until the next one comes
                    await pipeline.drained()
                await pipeline.drained(0)
        except UsageError as error:
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, str(error))
        finally:
            pipeline.close()
            self.node.listeners.tell("client_connected", len(self.streams))

    async def Watch(self, request: Any, context: Any) -> None:
        await self.admission.admit_to_store(context)
        if not request.key and not request.prefix:
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the key is empty; with prefix, that means all keys")
        await self._admit_one_more(self.watches, "watches are open", context, is_final=True)
        most = self.node.settings.limits.watch_events
        watch = Watch(self.node.store, request, self.callers.account(context), most)
        with self.watches.one(), self._sending_members(watch.send_members):
            await greet(context, (STORE, self.node.founding.store))
            self._running_watches.add(watch)
            try:
                if await self.readiness.catch_up():
                    await watch.run()
                else:
                    watch.give_up()
            finally:
                self._running_watches.remove(watch)
            if watch.is_stale:
                await context.abort(grpc.StatusCode.UNAVAILABLE, self.readiness.problem() or "it had fallen behind")
            await context.abort(
                grpc.StatusCode.RESOURCE_EXHAUSTED, f"over {most} changes, or too many bytes, were unread; watch again"
            )

    async def Status(self, request: Any, context: Any) -> Any:
        await self.admission.admit_client(context)
        status = self.node.status()
        status.problem = self.readiness.problem()
        return status

    async def TransferLeadership(self, request: Any, context: Any) -> Any:
        await self.admission.admit_client(context)
        raft = self.node.raft
        try:
            begun = raft.get_state()[1] and raft.transfer_leadership(request.to)
            return pb.TransferResponse(begun=begun)
        except ValueError as error:
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, str(error))

    async def _admit_one_more(self, streams: Streams, what: str, context: Any, *, is_final: bool) -> None:
        """Aborts the call if too many streams are open. Unless `is_final`, the client may then try another node."""
        most = self.node.settings.limits.streams
        if len(streams) >= most:
            code = grpc.StatusCode.RESOURCE_EXHAUSTED if is_final else grpc.StatusCode.UNAVAILABLE
            refusal = code, f"{most} {what} already (--max-clients)"
            await self.admission.refuse("client", refusal, context)
