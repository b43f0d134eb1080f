"""Sends a client's operations to the leader in batches, handles the answers, and retries.

    task ─put─┐                                      ┌─> node 0
    task ─get─┼─> operations that came together, ────┼─> node 1, which led last
    task ─put─┘   in one message on one stream       └─> node 2

Results mean the same as for the lab's `Clerk`. If the first attempt of a put finds another version, the result is
VERSION; if it finds no key, NO_KEY. If a retry is rejected for one of these reasons, the result is MAYBE: the first
attempt may have succeeded, or may still succeed when the key reaches the expected version. If a node refuses an attempt
and reports that it never started the operation, the next attempt still counts as the first.

A retry may thus turn a definite result into MAYBE, so a client leaves a node only if the node shows no sign of life.
While an answer is overdue, the client asks the node for its status, and keeps waiting if the node is a busy leader.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import grpc.aio

from kvraft.rpc import Err
from kvraft.service import kvraft_pb2 as pb
from kvraft.service.client.calls import Answer, Call, Closed, NoRoom, Refused, Unavailable, WrongStore
from kvraft.service.client.connections import Connections, is_final, is_over_limit
from kvraft.service.client.forks import with_fork_advice
from kvraft.service.client.neighbours import neighbours
from kvraft.service.client.route import PROBE_SECONDS, Route
from kvraft.service.client.store_identity import StoreIdentity, Stranger
from kvraft.service.client.stream import Stream
from kvraft.service.client.tasks import Tasks
from kvraft.service.node.settings import CLIENT_MESSAGE_BYTES

if TYPE_CHECKING:
    from kvraft.service.client_metrics import ClientMetrics


OVER_LIMIT_SECONDS = 0.3
"""How long a client waits before its one retry, when the leader has reached its limit of clients.

The leader may still be counting a stream that was just closed.
"""

MOST_UNANSWERED = 4096
"""A client stops sending while this many of its operations are unanswered."""

_ERRORS = {number: Err(name) for name, number in pb.Err.items() if name in Err.__members__}


class Dispatcher:
    """Sends the operations of one `AsyncClient`, from its creation until `stop`.

    The event loop refers to the dispatcher, but the dispatcher does not refer to its client. So Python can free a
    client that the program has dropped, and that client's finalizer can call `abandon`.
    """

    def __init__(
        self,
        route: Route,
        connections: Connections,
        metadata: tuple[tuple[str, str], ...],
        store: StoreIdentity,
        tasks: Tasks,
        metrics: ClientMetrics | None,
    ) -> None:
        self._route, self._connections, self._metadata = route, connections, metadata
        self._store, self._tasks, self._metrics = store, tasks, metrics
        self._loop = asyncio.get_running_loop()
        self.is_stopped = self._was_over_limit = False
        self._stream: Stream | None = None
        self._queue: list[Call] = []
        self._wake = asyncio.Event()
        # For the failover metric: whether a leader has ever answered, and when the current wait for a leader began.
        self._has_been_answered = False
        self._waits_since: float | None = None
        tasks.start(self._run)
        self._neighbours = neighbours()
        self._neighbours.join(self._check_timeouts)

    def submit(self, call: Call) -> None:
        self._queue.append(call)
        self._wake.set()

    def stop(self) -> None:
        """Cancels all tasks of the client, and ends its unanswered operations with `Closed`."""
        self.is_stopped = True
        self._neighbours.leave(self._check_timeouts)
        self._tasks.cancel()
        calls, self._queue = self._queue, []
        if self._stream is not None:
            calls += self._stream.abandon(is_sound=False)
        for call in calls:
            if not call.done.done():
                call.done.set_exception(Closed("the client was closed"))

    def abandon(self) -> None:
        """Has the event loop call `stop`, after which the connections are closed. Any thread may call this."""
        try:
            self._loop.call_soon_threadsafe(self.stop)
        except RuntimeError:  # the loop is closed; gRPC closes a connection when Python frees it
            self._neighbours.leave(self._check_timeouts)

    async def disconnect(self) -> None:
        """Closes the stream and the idle connections."""
        if self._stream is not None:
            await self._stream.close()
        await self._connections.close()

    async def _run(self) -> None:
        try:
            await self._send_loop()
        except asyncio.CancelledError:
            await self.disconnect()
            raise

    async def _send_loop(self) -> None:
        """Sends queued operations to the presumed leader, packing as many as fit into each message."""
        while True:
            await self._wake.wait()
            self._wake.clear()
            while self._queue:
                stream = self._stream
                if stream is None or stream.is_over:
                    stream = await self._open()
                    if stream is None:
                        continue
                if len(stream.calls) >= MOST_UNANSWERED:
                    break  # the next answer wakes this loop
                await stream.send(self._take())

    def _take(self) -> list[Call]:
        size, now = 0, time.monotonic()
        taken: list[Call] = []
        for count, call in enumerate(self._queue):
            size += call.size
            if taken and (size > CLIENT_MESSAGE_BYTES or count >= MOST_UNANSWERED):
                self._queue = self._queue[count:]
                return taken
            if not call.done.done():
                call.sent_at = now
                taken.append(call)
        self._queue = []
        return taken

    async def _open(self) -> Stream | None:
        """Opens a stream to the presumed leader. Returns None if that fails; the next attempt may ask another node."""
        if self._stream is not None:
            await self._stream.close()  # first, so that the new stream may use its connection
        node = self._route.target
        try:
            self._stream = await self._connect(node)
        except WrongStore as error:
            self._refuse_queue(str(error), WrongStore)
            self._route.turn_away(node)
            return None
        except (grpc.aio.AioRpcError, TimeoutError, Stranger) as error:
            await self._not_opened(node, error)
            return None
        self._was_over_limit = False
        return self._stream

    async def _connect(self, node: str) -> Stream:
        async with contextlib.AsyncExitStack() as on_failure:
            async with self._neighbours.turn_to_connect(self._connections.address_of(node)):
                callbacks = self.on_results, self.on_lost, self._route.observe
                stream = Stream(node, self._connections, self._metadata, *callbacks)
                on_failure.push_async_callback(stream.close)
                async with asyncio.timeout(self._route.patience_with(node)):
                    await stream.open()
            await self._store.admit(node, stream.store)  # before the client takes even a list of members from the node
            on_failure.pop_all()
        stream.listen()
        return stream

    async def _not_opened(self, node: str, error: BaseException) -> None:
        if isinstance(error, TimeoutError):
            self._route.be_more_patient(node)
        detail = str(error) if isinstance(error, Stranger) else f"{node}: {self._connections.explain(node, error)}"
        for call in self._queue:
            call.detail = detail
        was_over_limit, self._was_over_limit = self._was_over_limit, is_over_limit(error)
        if isinstance(error, grpc.aio.AioRpcError) and (is_final(error) or (was_over_limit and self._was_over_limit)):
            self._was_over_limit = False
            self._refuse_queue(str(error.details()), NoRoom if is_over_limit(error) else Refused)
        elif self._was_over_limit:
            await asyncio.sleep(OVER_LIMIT_SECONDS)
        else:
            self._not_answered(self._queue)
            self._route.turn_away(node)
            await self._route.pause(self._neighbours.longest_pause)

    def _refuse_queue(self, detail: str, kind: type[Refused]) -> None:
        calls, self._queue = self._queue, []
        for call in calls:
            if not call.done.done():
                call.refuse(detail, kind)

    def on_results(self, stream: Stream, batch: Any) -> None:
        """Handles a batch of results from `stream`: completes the answered operations, and retries the others."""
        calls = stream.calls
        # With large values under way, a quick reply would not prove a fast link.
        if self._route.is_patient and stream.is_light:
            self._route.be_impatient(stream.node)
        if batch.HasField("members"):
            self._route.learn(batch.members)
        has_answers = is_refused = is_busy = False
        for got in batch.got[:]:  # a slice of a repeated field is quicker than its iterator
            has_answers = True
            _complete_gets(calls, got)
        for result in batch.results[:]:
            call = calls.pop(result.id, None)
            if call is None or call.done.done():  # it has timed out, or its caller has cancelled it
                continue
            if result.err == pb.BUSY:
                is_busy = True
                call.detail = f"{stream.node}: {result.detail}"
                self._send_again(call)
            elif result.err == pb.WRONG_LEADER:
                is_refused = True
                self._redirect(call, result, stream.node)
            elif result.err == pb.INVALID:
                call.refuse(result.detail)
            else:
                has_answers = True
                err = _ERRORS[result.err]
                if call.attempts:
                    err = _err_of_retry(call, err)
                call.done.set_result(Answer(err, result.value, result.version))
        if has_answers:
            self._answered()
        if is_refused:
            self._leave(stream)
        elif is_busy:
            self._tasks.start(self._retry_soon)
        elif self._queue:
            self._wake.set()

    def _redirect(self, call: Call, result: Any, node: str) -> None:
        """Queues `call` again after `node` has answered that it is not the leader, and follows the node's hint."""
        if result.started:  # otherwise the operation cannot take effect, and the next attempt counts as the first
            call.attempts += 1
        call.detail = f"{node} is not the leader"
        if result.leader:
            self._route.target = result.leader
        self._not_answered((call,))
        self._send_again(call)

    def _leave(self, stream: Stream) -> None:
        """Gives up the stream to a node that is not the leader, and retries the operations that it has not answered."""
        self._route.turn_away(stream.node)
        for call in stream.abandon(is_sound=True):
            call.attempts += 1
            self._send_again(call)
        self._tasks.start(self._retry_soon)

    def _send_again(self, call: Call) -> None:
        self._queue.append(call)
        if self._metrics is not None:
            self._metrics.retried(call.value is not None)

    def _not_answered(self, calls: Sequence[Call]) -> None:
        """Records that `calls` found no leader. If some leader has answered before, starts the failover timer."""
        if self._has_been_answered and self._waits_since is None and calls:
            self._waits_since = min(call.sent_at or call.began for call in calls)

    def _answered(self) -> None:
        self._route.answered()
        self._has_been_answered = True
        if self._waits_since is not None:
            if self._metrics is not None:
                self._metrics.failed_over(time.monotonic() - self._waits_since)
            self._waits_since = None

    async def _retry_soon(self) -> None:
        await self._route.pause(self._neighbours.longest_pause)
        self._wake.set()

    def on_lost(self, stream: Stream, detail: str) -> None:
        """Retries the unanswered operations of a stream that has ended. They may or may not have taken effect."""
        calls = stream.abandon(is_sound=False)
        for call in calls:
            call.attempts += 1
            call.detail = f"{stream.node}: {detail}"
            self._send_again(call)
        self._not_answered(calls)
        self._route.turn_away(stream.node)
        if self._queue:
            self._tasks.start(self._retry_soon)

    def _check_timeouts(self, now: float, awake_since: float) -> None:
        """Fails operations that are past their deadline, and checks whether the current node is silent."""
        stream = self._stream
        under_way = stream.calls.values() if stream is not None else ()
        is_waiting = has_ended = False
        for call in (*under_way, *self._queue):
            if call.done.done():
                has_ended = True
            elif now > call.deadline:
                detail = self._store.explain((stream is not None and call.sent_at and stream.delay) or call.detail)
                call.done.set_exception(Unavailable(with_fork_advice(f"no answer in time: {detail}")))
                is_waiting = has_ended = True
            else:
                is_waiting = True
        if not is_waiting:
            self._waits_since = None  # no operation is waiting, so stop timing the failover
        if has_ended:
            self._queue = [call for call in self._queue if not call.done.done()]
        if stream is not None and not stream.is_over and under_way:
            self._check_silence(stream, now, awake_since)

    def _check_silence(self, stream: Stream, now: float, awake_since: float) -> None:
        """Probes the node of `stream` if its answer is overdue, and leaves the node if it shows no sign of life."""
        silent_since = max(stream.waits_since, stream.confirmed_at, awake_since)
        queueing = self._neighbours.queueing_seconds
        if now - silent_since > self._route.patience_with(stream.node) + queueing:
            self._route.be_more_patient(stream.node)
            self.on_lost(stream, "it does not answer")
            self._tasks.start(stream.close)
        elif now - max(silent_since, stream.probed_at) > PROBE_SECONDS + queueing / 2:
            stream.probe()


def _complete_gets(calls: dict[int, Call], got: Any) -> None:
    """Completes the `get` requests that one `Got` message answers, and removes them from `calls`."""
    ok = Err.OK
    for number, value, version in zip(got.ids[:], got.values[:], got.versions[:], strict=False):
        call = calls.pop(number, None)
        if call is not None and not call.done.done():
            call.done.set_result(Answer(ok if version else Err.NO_KEY, value, version))


def _err_of_retry(call: Call, err: Err) -> Err:
    """Returns the result of an operation whose earlier attempt may have taken effect, and whose last one got `err`."""
    is_put = call.value is not None
    return Err.MAYBE if is_put and err in (Err.VERSION, Err.NO_KEY) else err
