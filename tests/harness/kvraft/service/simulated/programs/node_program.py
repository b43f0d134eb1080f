"""Runs one node of the service on a simulated host, and tells the judge what no message shows.

The run fails if the node fails, if it logs an error, or if an exception ends a callback or a task. A storm damages no
disk, so there is no reason for any of these, except that a node which stops does not wait for a hung disk, and
that a node whose directory was erased stops when a peer tells it so.
"""

from __future__ import annotations

import asyncio
import importlib
import logging
import threading
from collections.abc import Coroutine
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from kvraft.service import kvraft_pb2 as pb
from kvraft.service.consensus.entry_kinds import membership_in
from kvraft.service.consensus.events import Listener
from kvraft.service.consensus.log_store import Change, Contents, LogStore, Save
from kvraft.service.consensus.timing import Timing
from kvraft.service.net.readiness import Readiness
from kvraft.service.node import node as node_module
from kvraft.service.node.founding import Founding
from kvraft.service.node.operations import Operation
from kvraft.service.node.settings import Limits, Settings
from labrpc import annotate, message
from labrpc.errors import UsageError
from labrpc.hosts.host_program import ProgramHost
from labrpc.storage import wal
from raft.messages import ApplyMsg
from raft.raft import Role
from tests.harness.kvraft.service.simulated.programs.faulty_disk import FaultyDisk
from tests.harness.kvraft.service.simulated.programs.readers import Found, Readers
from tests.harness.kvraft.service.simulated.programs.rpc_transport import RpcTransport


@message
@dataclass
class Recovered:
    """What a node's log file holds. `terms`: of the entries from index `first` on, which is that of its snapshot."""

    term: int
    voted_for: int | None
    first: int
    terms: list[int]

    @classmethod
    def of(cls, found: Contents) -> Recovered:
        terms = [found.last_included_term, *(term for term, _ in found.entries)]
        return cls(found.term, found.voted_for, found.last_included_index, terms)


@message
@dataclass
class InForce:
    """The voters of a node whose log ends with this entry."""

    index: int
    term: int
    voters: tuple[int, ...]


@message
@dataclass
class Appended:
    """A leader has added an entry to its log. `voters`: of the membership that the entry holds, if it holds one."""

    index: int
    term: int
    previous_term: int
    voters: tuple[int, ...] | None


@message
@dataclass
class Durable:
    """The log store has told a node that its log is durable up to this entry."""

    index: int
    term: int


@message
@dataclass
class MayVote:
    """A node acts as a member of a store."""

    store: str


class Program(Listener, logging.Handler):
    """The node's process. The test calls its public coroutines, such as `operate` and `change`."""

    def __init__(self, host: ProgramHost) -> None:
        logging.Handler.__init__(self, logging.ERROR)
        self._host = host
        # The judge would hold the promises of a node's former directory against its new one.
        self._tell = (lambda note: None) if host.config["has_forgotten"] else host.apply
        self._tasks: dict[asyncio.Task[None], None] = {}
        self._transport = RpcTransport(host.ends, self._spawn)
        timing = Timing(*host.config["timing"], disk_timeout=host.config["disk_timeout"])
        settings = {**host.config["settings"], "timing": timing}
        settings["limits"] = Limits(**settings["limits"])
        self._node = node_module.Node(Settings(data=Path("data"), **settings), self._transport, [self])
        self._disk, self._readiness = FaultyDisk(), Readiness(self._node)
        self._node.listeners.append(self._readiness)
        self._is_leaving = False
        self._readers = Readers(self._node)
        self._tap()
        logging.getLogger("kvraft").addHandler(self)
        self._is_running = threading.Event()
        threading.Thread(target=asyncio.run, args=(self._serve(),), name="event loop", daemon=True).start()
        self._is_running.wait()
        host.serve(self._transport)

    async def _serve(self) -> None:
        node = self._node
        self._loop = asyncio.get_running_loop()
        self._error: asyncio.Future[BaseException] = self._loop.create_future()
        self._stopping, self._stopped = asyncio.Event(), asyncio.Event()
        self._loop.set_exception_handler(lambda _, it: self.failed(it.get("exception") or RuntimeError(it["message"])))
        self._is_running.set()
        await node.start()
        self.members_changed()
        if node.store.index:
            self.snapshot_installed(node.store.index, 0)
        self._spawn(self._stop_after(self._stopping))
        self._spawn(self._stop_after(node.members.removed))
        self._failure = await self._error
        threading.Thread(target=self._raise, name="the node fails").start()
        await asyncio.Future()  # the end of the loop would cancel the test's calls, which would hide the cause

    def _raise(self) -> None:
        raise self._failure

    async def _stop_after(self, event: asyncio.Event) -> None:
        await event.wait()
        if not self._node.is_stopping:
            self._is_leaving = True
            await self._node.stop()
            self._stopped.set()

    def _spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        def ended(task: asyncio.Task[None]) -> None:
            del self._tasks[task]
            if not task.cancelled() and (error := task.exception()):
                self.failed(error)

        task = self._loop.create_task(work)
        self._tasks[task] = None
        task.add_done_callback(ended)
        return task

    # -------------------------------------------------------------- what the judge and the timeline are told

    def _tap(self) -> None:
        """It is safe to change the node's modules, since each incarnation has its own."""
        node, tell, config = self._node, self._tell, self._host.config
        for place, value in config["limits"].items():
            module, _, name = place.rpartition(".")
            assert hasattr(importlib.import_module(module), name), f"there is no {place}"
            setattr(importlib.import_module(module), name, value)

        class TappedStore(LogStore):
            def __init__(self, *args: Any, **options: Any) -> None:
                super().__init__(*args, log_limit=config["log_limit"], **options)
                self._last_index = self.last_included_index + len(self.entries)
                tell(Recovered.of(self))
                tell(Durable(self._last_index, self.entries[-1][0] if self.entries else self.last_included_term))

            def _read_back(self) -> None:
                found, path = Contents(), self._files.path
                found.replay(wal.recover_all(self._files.read("log"), path("log")), path)
                tell(Recovered.of(found))

            def save(self, change: Change, snapshot: Any, *more: Any) -> Save:
                log, own = node.raft.log, change.entries if node.raft.role is Role.LEADER else []
                for index, (term, command) in enumerate(own, change.first_index):
                    membership = membership_in(command)
                    tell(Appended(index, term, log.term_at(index - 1), membership and membership.voters))
                save, end = super().save(change, snapshot, *more), Durable(log.last_index, log.last_term)
                if change.entries or snapshot is not None:
                    save.then(lambda: tell(end))
                if snapshot is not None or change.first_index <= self._last_index:  # few crashes come right after these
                    save.then(self._read_back)
                self._last_index = log.last_index
                return save

        class TappedFounding(Founding):
            def _act(self) -> None:
                super()._act()
                if self.may_vote:
                    tell(MayVote(self.store))

        def apply(index: int, command: bytes | None, apply: Any = node._apply) -> int:
            tell(ApplyMsg(command_valid=True, command=command, command_index=index))
            return apply(index, command)

        node_module.LogStore, node_module.Founding, node._apply = TappedStore, TappedFounding, apply

    def snapshot_installed(self, index: int, size: int) -> None:
        self._tell(ApplyMsg(snapshot_valid=True, snapshot_index=index))

    def members_changed(self) -> None:
        raft = self._node.raft
        self._tell(InForce(raft.log.last_index, raft.log.last_term, raft.membership.voters))

    def role_changed(self, role: str, term: int, leader: int | None) -> None:
        annotate("role", f"{role} in term {term}")

    def reads_confirmed(self, mode: str, gets: int, seconds: float) -> None:
        annotate(mode, f"{gets} gets are confirmed")

    def failed(self, error: BaseException) -> None:
        if self._is_refused(error):
            self._spawn(self._transport.close())  # the process would exit
        if not self._error.done() and not self._is_excused(error):
            self._error.set_result(error)

    def _is_excused(self, error: object) -> bool:
        return (self._is_leaving and isinstance(error, TimeoutError)) or self._is_refused(error)

    def _is_refused(self, error: object) -> bool:
        return self._host.config["was_erased"] and isinstance(error, UsageError)

    def emit(self, record: logging.LogRecord) -> None:
        if any(map(self._is_excused, record.args or ())):
            return
        error = record.exc_info[1] if record.exc_info else AssertionError(f"it logs: {record.getMessage()}")
        self._loop.call_soon(self.failed, error)  # later, so that the cause of a node's failure comes first

    # -------------------------------------------------------------- calls from the test

    async def operate(self, key: str, value: str | None, version: int, reads: str | None) -> tuple[str, str, int]:
        """A get or a put. Returns (err, value, version); MAYBE if it was refused after it had entered the log."""
        if not self._transport.has_started:
            return "WRONG_LEADER", "", 0
        done = self._loop.create_future()
        self._node.submit(Operation(done.set_result, key, value, version, reads, client=key))
        result = await done
        return "MAYBE" if result.started else pb.Err.Name(result.err), result.value, result.version

    async def read(self, kind: str, pause: float, seconds: float) -> Found:
        """See `Readers.read`."""
        return await self._readers.read(kind, pause, seconds) if self._transport.has_started else []

    async def new_store(self) -> str | None:
        """See `Founding.new_store`. None while the node starts."""
        return self._node.founding.new_store if self._transport.has_started else None

    async def init(self, store: str) -> bool:
        """Does what `kvraft init` asks for. Returns False if the node is still starting, or refuses."""
        if not self._transport.has_started or self._node.is_stopping:
            return False
        try:
            await self._node.founding.found(store)
        except UsageError:
            return False
        return True

    async def change(self, remove: int | None, add: str) -> tuple[str, list[str]]:
        """See `Members.change`. Returns OK, INVALID or WRONG_LEADER, and the address of each number given out."""
        members = self._node.members
        try:
            if self._transport.has_started and await members.change(remove, add):
                return "OK", list(members.as_message().addresses)
        except UsageError, ValueError:
            return "INVALID", []
        return "WRONG_LEADER", []

    async def transfer(self, choice: int) -> None:
        """Has a leader hand over to one of the other voters."""
        raft = self._node.raft
        if self._node.is_leading and (others := sorted(set(raft.membership.voters) - {raft.me})):
            raft.transfer_leadership(others[choice % len(others)])

    async def disk(self, fault: str, *args: Any) -> None:
        """Calls a method of `FaultyDisk`."""
        annotate("disk fault", " ".join(map(str, (fault, *args))))
        getattr(self._disk, fault)(*args)

    async def problem(self) -> str:
        """What the health check goes by."""
        self._readiness.problem()  # a server asks at each heartbeat, so its last answer is never old
        return self._readiness.problem()

    async def state(self) -> Any:
        """(the index applied, the voters, the store's entries); None while the node starts or stops."""
        node = self._node
        if not self._transport.has_started or node.is_stopping:
            return None
        return node.store.index, node.raft.membership.voters, node.store.frozen()

    async def stop(self) -> bool:
        """Stops the node in good order, as SIGTERM does."""
        self._stopping.set()
        return await self._stopped.wait()


boot = Program
