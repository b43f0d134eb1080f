"""The gRPC service Raft, which receives the requests and the snapshots that other nodes send to this one.

Exchange         requests --> Node.receive --> replies, each sent once the state behind it is durable
InstallSnapshot  pieces --> a thread that writes them to the disk --> Raft
"""

from __future__ import annotations

import asyncio
import functools
import queue
import zlib
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

import grpc
import grpc.aio

from kvraft.service import kvraft_pb2 as pb
from kvraft.service.consensus.events import Listener
from kvraft.service.net.authentication import Admission
from kvraft.service.net.streams import Outbox, Streams, greet
from kvraft.service.net.warnings import Warnings
from kvraft.service.node import Node
from kvraft.service.node.identity import FORMAT
from labrpc import decode
from labrpc.wire.codec import CodecError
from raft.messages import InstallSnapshotArgs


class Peers(Listener):
    """The gRPC servicer for `kvraft.Raft`. gRPC dictates the names and arguments of its capitalized methods."""

    def __init__(self, node: Node, admission: Admission) -> None:
        self.node, self.admission = node, admission
        self.streams = Streams()
        # The open streams, by the peer's id and the id of its process (see `Seen.run`).
        self._streams_of: defaultdict[tuple[int, str | None], Streams] = defaultdict(Streams)
        self._warnings = Warnings()

    def members_changed(self) -> None:
        """Ends the streams of removed nodes, so that they reconnect and learn of their removal.

        It waits for one election timeout first, which gives a removed leader time to hand over.
        """
        node = self.node
        for key in [key for key in self._streams_of if node.members.committed.has_removed(key[0])]:
            node.raft.loop.call_later(node.settings.timing.election[1], self._streams_of.pop(key).end)

    def peer_connected(self, peer: int, is_connected: bool) -> None:
        """Ends the streams from twins of peers (see `Links.is_twin`).

        A twin can connect while the real peer is down.
        """
        for key in [key for key in self._streams_of if self.admission.is_twin(*key)]:
            self._streams_of.pop(key).end()

    async def Exchange(self, _requests: Any, context: Any) -> None:
        peer = await self.admission.admit_peer(context)
        outbox = Outbox(context)
        client_listen = self.node.settings.client_listen or ""
        for_clients = [("client-listen", client_listen)] if client_listen and client_listen.isascii() else []
        try:
            with self.streams.one(), self._streams_of[peer, _metadata(context, "run")].one():
                # A caller that finds no "format" expects a refusal.
                own = ("format", str(FORMAT)), ("run", self.node.seen.run)
                await greet(context, *own, *self.node.founding.greeting.as_metadata(), *for_clients)
                while (frame := await context.read()) is not grpc.aio.EOF:
                    try:
                        self.node.receive(peer, frame.payload, functools.partial(_reply, outbox, frame.sequence))
                    except (CodecError, KeyError, AttributeError) as error:
                        await context.abort(grpc.StatusCode.INVALID_ARGUMENT, f"no message of Raft's: {error}")
        finally:
            outbox.close()

    async def InstallSnapshot(self, _requests: Any, context: Any) -> Any:
        peer = await self.admission.admit_peer(context)
        first = await context.read()
        args = None if first is grpc.aio.EOF else decode(first.payload)
        if not isinstance(args, InstallSnapshotArgs):
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the first frame holds no InstallSnapshotArgs")
        pieces: queue.Queue[bytes | None] = queue.Queue()
        installing = asyncio.get_running_loop().create_task(
            self.node.receive_snapshot(peer, args, _until_none(pieces))  # type: ignore[arg-type]
        )
        length, crc, is_whole = 0, 0, False
        budget, held = self.node.intake.budget, 0
        pool = budget.peers
        try:
            # If the task ends before the last piece, it has failed, and nobody would consume further pieces.
            while not (is_whole or installing.done()):
                frame = await context.read()
                if frame is grpc.aio.EOF:  # a broken connection also reads as EOF
                    await context.abort(grpc.StatusCode.DATA_LOSS, f"the snapshot is truncated after {length} bytes")
                elif frame.payload:
                    length += len(frame.payload)
                    crc = zlib.crc32(frame.payload, crc)
                    pieces.put(frame.payload)
                elif _metadata(context, "crc") not in (None, str(crc)):  # None: the sender's program is too old
                    problem = f"the snapshot of node {peer} was damaged on its way: its checksum is wrong"
                    self._warnings.warn(problem)
                    await context.abort(grpc.StatusCode.DATA_LOSS, problem)
                else:
                    is_whole = frame.sequence == length
                while size := len(frame.payload):
                    waiting = pieces.qsize()
                    pool.held -= held
                    held = (waiting + 1) * size  # one more is being written
                    pool.held += held
                    if not waiting or budget.may_read_ahead(size) or installing.done():
                        break
                    await asyncio.sleep(0.005)  # the disk is slower than the network
        finally:
            pool.held -= held
            pieces.put(None if is_whole else b"")
            if not is_whole:
                installing.cancel()
        try:
            return pb.Frame(payload=await installing)
        except OSError as error:  # the node has logged it, and gRPC would add a traceback
            await context.abort(grpc.StatusCode.UNAVAILABLE, f"the snapshot cannot be saved: {error.strerror or error}")


def _metadata(context: Any, key: str) -> str | None:
    return dict(context.invocation_metadata() or ()).get(key)


def _reply(outbox: Outbox, sequence: int, payload: bytes) -> None:
    outbox.put(pb.Frame(sequence=sequence, payload=payload))


def _until_none(pieces: queue.Queue[bytes | None]) -> Iterator[bytes]:
    """Yields pieces from the queue until it gets None.

    Raises:
        ConnectionError: the queue holds an empty piece, which signals that the sender is gone.
    """
    while (piece := pieces.get()) is not None:
        if not piece:
            raise ConnectionError("the sender of the snapshot is gone")
        yield piece
