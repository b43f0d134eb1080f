"""What replaces gRPC on a simulated host: ordered streams between nodes, made of the lab's RPCs.

    send --> Frame(stream, number, request) --one RPC--> put in order --> Node.receive
    Node.on_reply <-- put in order <-- Frame(stream, number, reply) <--

As with gRPC, a stream delivers in order in each direction until it breaks. One lost RPC breaks it, and the sender
notices that at once or only later. The requests of a broken stream may still arrive after those of its successor.
A snapshot travels beside the streams, as in `kvraft.service.net`.
"""

from __future__ import annotations

import asyncio
import queue
import random
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from kvraft.service.consensus.events import Listener
from kvraft.service.consensus.log_store import SnapshotFile
from kvraft.service.node import Node
from kvraft.service.node.greeting import Greeting
from labrpc import decode, encode, message, rpc
from labrpc.storage.wal import DiskCorruption
from raft.messages import InstallSnapshotArgs

PAUSE_SECONDS = 0.02, 0.3
"""The shortest and the longest pause before a new stream."""

NOTICE_SECONDS = 0, 0, 0, 0.1, 2
"""How long a sender may take to notice that its stream has broken."""

GAP_SECONDS = 3
"""How long a request waits for an earlier one of its stream."""

Answer = Callable[[Any], object]


@message
@dataclass
class Opening:
    """Opens a stream, and answers that. `metadata` holds the sender's `Greeting`."""

    sender: int
    metadata: dict[str, str]
    stream: str


@message
@dataclass
class Frame:
    """One message of Raft's. `number` counts the frames of a stream in one direction."""

    stream: str
    number: int
    message: Any


@message
@dataclass
class Parcel:
    """A snapshot, which is a call of its own."""

    opening: Opening
    message: Any


@message
@dataclass
class Closed:
    """The answer of a node that does not take the call. `lost_says` is its directory, if the caller had another."""

    is_removed: bool = False
    lost_says: str = ""


class Stream:
    """One end of a stream. It numbers the frames that it sends, and puts those that arrive in order."""

    def __init__(self, name: str, peer: int) -> None:
        self.name, self.peer = name, peer
        self.broken = asyncio.Event()
        self.held: dict[int, Callable[[], object]] = {}
        self._sent = self._taken = 0

    def frame(self, payload: bytes) -> Frame:
        self._sent += 1
        return Frame(self.name, self._sent, decode(payload))

    def take(self, frame: Frame, handle: Callable[[bytes], object]) -> None:
        self.held[frame.number] = lambda: handle(encode(frame.message))
        while self._taken + 1 in self.held and not self.broken.is_set():
            self._taken += 1
            self.held.pop(self._taken)()


class RpcTransport(Listener):
    """A node's `Transport`, and the handlers for those of its peers. `ends` has one for each number of a node."""

    service_name = "Peers"

    def __init__(self, ends: Sequence[Any], spawn: Callable[[Any], asyncio.Task[None]]) -> None:
        self._ends, self._spawn = ends, spawn
        self._node: Node = None
        self._is_open = False
        self._links: dict[int, asyncio.Task[None]] = {}
        self._outgoing: dict[int, Stream] = {}
        self._were_reset: set[int] = set()
        self._incoming: dict[str, Stream] = {}
        self._unanswered: dict[queue.SimpleQueue[Any], None] = {}

    @property
    def has_started(self) -> bool:
        return self._node is not None

    # -------------------------------------------------------------- the caller's side

    def start(self, node: Node) -> None:
        self._node, self._is_open = node, True
        node.listeners.append(self)
        self.members_changed()

    def members_changed(self) -> None:
        node = self._node
        wanted = [peer for peer in node.raft.others if node.members.address_of(peer) and self._is_open]
        for peer in [peer for peer in self._links if peer not in wanted]:
            self._links.pop(peer).cancel()
            self._disconnect(peer)
        for peer in wanted:
            if peer not in self._links:
                self._links[peer] = self._spawn(self._link(peer))
        for stream in self._incoming.values():
            if node.members.committed.has_removed(stream.peer):  # a leader has time to hand over
                node.raft.loop.call_later(node.settings.timing.election[1], stream.broken.set)

    def is_connected(self, peer: int) -> bool:
        return peer in self._outgoing

    def send(self, peer: int, sequence: int, payload: bytes) -> None:
        if stream := self._outgoing.get(peer):
            args = stream, sequence, stream.frame(payload)
            threading.Thread(target=self._exchange, args=args, name="lab sends", daemon=True).start()

    def send_snapshot(self, peer: int, request: InstallSnapshotArgs, snapshot: SnapshotFile) -> None:
        self._spawn(self._send_snapshot(peer, request, snapshot))

    def reset(self, peer: int) -> None:
        self._were_reset.add(peer)
        if stream := self._outgoing.get(peer):
            stream.broken.set()

    async def close(self) -> None:
        self._is_open = False
        self.members_changed()
        for answers in list(self._unanswered):
            answers.put(Closed())

    async def _link(self, peer: int) -> None:
        node, pause = self._node, PAUSE_SECONDS[0]
        while True:
            own = self._opening(f"{random.getrandbits(32):x}")
            self._were_reset.discard(peer)
            answer = await self._ends[peer].acall("Peers.open", own, 1 + 10 * pause)
            if peer in self._were_reset:
                continue
            if isinstance(answer, Opening) and self._meets(answer):
                stream = self._outgoing[peer] = Stream(own.stream, peer)
                node.on_connected(peer)
                await stream.broken.wait()
                self._disconnect(peer)
                pause = PAUSE_SECONDS[0]
            elif isinstance(answer, Closed) and answer.is_removed:
                node.members.learn_of_removal(peer)
            elif isinstance(answer, Closed) and answer.lost_says:
                node.founding.learn_of_loss(peer, answer.lost_says)
            await asyncio.sleep(pause * random.uniform(0.5, 1.0))
            pause = min(2 * pause, PAUSE_SECONDS[1])

    def _opening(self, stream: str) -> Opening:
        return Opening(self._node.settings.id, dict(self._node.founding.greeting.as_metadata()), stream)

    def _meets(self, opening: Opening) -> bool:
        """Passes a peer's greeting on to the node. Returns False if the node objects to it."""
        founding, greeting = self._node.founding, Greeting.from_metadata(opening.metadata)
        if founding.objection(opening.sender, greeting):
            return False
        founding.meet(opening.sender, greeting)
        return True

    def _disconnect(self, peer: int) -> None:
        if stream := self._outgoing.pop(peer, None):
            stream.broken.set()
            self._node.on_disconnected(peer)

    def _exchange(self, stream: Stream, sequence: int, frame: Frame) -> None:
        """Runs on a thread, as `append` does: that takes less CPU time than a task."""
        method = "Peers.append" if hasattr(frame.message, "entries") else "Peers.elect"
        answer = self._ends[stream.peer].call(method, frame)
        self._node.raft.loop.call_soon_threadsafe(self._answered, stream, sequence, answer)

    def _answered(self, stream: Stream, sequence: int, answer: Any) -> None:
        if isinstance(answer, Frame):
            stream.take(answer, lambda payload: self._node.on_reply(stream.peer, sequence, payload))
        else:
            self._node.raft.loop.call_later(0 if answer else random.choice(NOTICE_SECONDS), stream.broken.set)

    async def _send_snapshot(self, peer: int, request: InstallSnapshotArgs, snapshot: SnapshotFile) -> None:
        answer = None
        await asyncio.sleep(random.choice((0, 0.002, 0.1)))  # its connection is opened
        try:
            whole = replace(request, data=b"".join(snapshot.pieces()))
        except (DiskCorruption, OSError) as error:
            self._node.cannot_read(snapshot, error)
        else:
            answer = await self._ends[peer].acall("Peers.install", Parcel(self._opening(""), whole), None)
        if not isinstance(answer, Frame):
            await asyncio.sleep(PAUSE_SECONDS[1])
        if self._is_open:
            self._node.on_snapshot_sent(peer, request, encode(answer.message) if isinstance(answer, Frame) else None)

    # -------------------------------------------------------------- the side that is called

    @rpc
    async def open(self, opening: Opening) -> Any:
        if refusal := self._refusal(opening):
            return refusal
        self._incoming[opening.stream] = Stream(opening.stream, opening.sender)
        return self._opening(opening.stream)

    @rpc
    def append(self, frame: Frame) -> Any:
        return self._answer(self._take_request, frame)

    elect = append  # by a name of its own, since a storm strikes when a host calls another method than before

    @rpc
    def install(self, parcel: Parcel) -> Any:
        return self._answer(lambda *args: self._spawn(self._take_snapshot(*args)), parcel)

    def _answer(self, take: Callable[[Any, Answer], object], frame: Frame | Parcel) -> Any:
        """Has the event loop call `take`, and returns the first answer that is given."""
        if not self._is_open:
            return Closed()
        answers: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self._unanswered[answers] = None
        self._node.raft.loop.call_soon_threadsafe(take, frame, answers.put)
        answer = answers.get()
        del self._unanswered[answers]
        return answer

    def _take_request(self, frame: Frame, answer: Answer) -> None:
        node, stream = self._node, self._incoming.get(frame.stream)
        if stream is None or stream.broken.is_set() or not self._is_open:
            answer(Closed())
            return

        def give_up() -> None:
            if frame.number in stream.held:
                stream.broken.set()
                answer(Closed())

        stream.take(frame, lambda request: node.receive(stream.peer, request, lambda it: answer(stream.frame(it))))
        if frame.number in stream.held:
            node.raft.loop.call_later(GAP_SECONDS, give_up)

    async def _take_snapshot(self, parcel: Parcel, answer: Answer) -> None:
        args = parcel.message
        if refusal := self._refusal(parcel.opening):
            answer(refusal)
            return
        try:
            answer(Frame("", 0, decode(await self._node.receive_snapshot(args.leader_id, args, _slowly(args.data)))))
        except OSError:  # the node fails if that is its disk's
            answer(Closed())

    def _refusal(self, opening: Opening) -> Closed | None:
        """Admits a caller as `kvraft.service.net.authentication` does."""
        if not self._is_open:
            return Closed()
        node, peer, greeting = self._node, opening.sender, Greeting.from_metadata(opening.metadata)
        if node.founding.objection(peer, greeting):
            is_lost = node.seen.knows_otherwise(peer, greeting.directory)
            return Closed(lost_says=node.seen.record.directory if is_lost else "")
        if node.members.committed.has_removed(peer):
            return Closed(is_removed=True)
        node.founding.meet(peer, greeting)
        return None


def _slowly(data: bytes) -> Iterator[bytes]:
    """Yields `data` in two pieces, on the thread that writes them. The second may be late, or never come."""
    yield data[: len(data) // 2]
    time.sleep(random.choice((0, 0.002, 0.05, 0.8)))
    if not random.randrange(10):
        raise ConnectionError("the sender of the snapshot is gone")
    yield data[len(data) // 2 :]
