"""Checks whether a node's writes become durable. If they do not, the node is "sick", for one of three reasons:

    a call of the file system has not returned      disk     the node does not campaign, and gives up the lead
    the directory or the log is not in its place    folder   likewise; nothing more is saved
    no majority saves entries                       commit   a leader keeps leading: no other node could commit either

Raft, `Readiness`, the metrics and the log messages all use this result. Time is counted in ticks of a timer on the
event loop, so a pause of the process or a jump of the clock counts as only one tick.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import logging
from collections.abc import Callable
from typing import NamedTuple, Protocol

from kvraft.service.consensus.event_raft import EventRaft
from kvraft.service.consensus.log_store import LogStore, SnapshotFile
from kvraft.service.consensus.watched_files import Call, DiskCalls
from kvraft.service.node.settings import Settings
from raft.raft import Role

log = logging.getLogger("kvraft")

REASONS = DISK, FOLDER, COMMIT = "disk", "folder", "commit"

LONGEST_TICK = 0.25
TICKS_A_PROBE = 4

LIMITS_TO_STEP_DOWN = 3
"""If no other node can take over, a sick leader steps down only after this multiple of `disk_timeout`.

The wait is long because an election would not help if all disks are slow.
"""


class Sickness(NamedTuple):
    """Why a node is sick. `reason` is one of `REASONS`, and `text` is the message for operators."""

    reason: str
    text: str


class WatchedNode(Protocol):
    """What `Health` uses of a `Node`."""

    settings: Settings
    raft: EventRaft
    log_store: LogStore

    @property
    def is_started(self) -> bool: ...

    @property
    def is_stopping(self) -> bool: ...

    def fail(self, error: BaseException) -> None: ...

    def cannot_read(self, snapshot: SnapshotFile, error: Exception) -> None: ...


class Health:
    """Watches the disk and the commits of `node`, from `start` to `stop`.

    Attributes:
        calls: tracks the file system calls that the node's threads have under way.
        sickness: why the node is sick, or None while it is healthy.
    """

    def __init__(self, node: WatchedNode) -> None:
        self._node = node
        self._limit = node.settings.timing.disk_timeout
        self._tick_seconds = min(self._limit / 4, LONGEST_TICK)
        self.calls = DiskCalls(self._on_loss)
        self.sickness: Sickness | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._ticks = 0
        # The tick at which each call under way was first seen.
        self._seen_at: dict[Call, int] = {}
        # The commit index, and the last tick at which it advanced or there was nothing to commit.
        self._commit_index = self._committed_at = 0
        # (index, term) of the entry with which a sick leader tests its peers, and the tick when a majority had it.
        self._trial: tuple[int, int] | None = None
        self._passed_at: int | None = None

    def start(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._timer = self._loop.call_later(self._tick_seconds, self._tick)

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    async def wait_for(self, work: asyncio.Future[None]) -> None:
        """Waits for `work`, and passes on its exception. Raises OSError if the disk hangs or the directory is lost."""
        while not (await asyncio.wait([work], timeout=self._tick_seconds))[0]:
            if sickness := self._disk_sickness():
                work.cancel()
                raise OSError(errno.ETIMEDOUT, sickness.text)
        work.result()

    async def finish(self, close: Callable[[], None]) -> None:
        """Runs `close` on a thread, and stops watching. The node fails if `close` hangs or raises OSError."""
        try:
            await self.wait_for(self._loop.run_in_executor(None, close))
        except OSError as error:
            self._node.fail(error)
        finally:
            self.stop()

    def _on_loss(self) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._update)

    def _tick(self) -> None:
        node = self._node
        self._timer = self._loop.call_later(self._tick_seconds, self._tick)
        self._ticks += 1
        self._update()
        if node.is_started and not node.is_stopping and self._ticks % TICKS_A_PROBE == 0:
            node.log_store.probe(node.cannot_read)

    def _seconds_since(self, tick: int) -> float:
        return (self._ticks - tick) * self._tick_seconds

    def _update(self) -> None:
        node = self._node
        own = self._disk_sickness()
        if not node.is_started:
            self._report(own)
        elif not node.raft.killed:
            self._report(own or self._commit_sickness())
            node.raft.is_sick = own is not None
            if own and node.raft.role is Role.LEADER:
                self._give_up_lead(own)
            else:
                self._trial = self._passed_at = None

    def _disk_sickness(self) -> Sickness | None:
        self._seen_at = {call: self._seen_at.get(call, self._ticks) for call in self.calls.under_way()}
        for call in self._seen_at:
            if call.is_loss:
                advice = "move the original back, or see kvraft member replace --help"
                return Sickness(FOLDER, f"its data directory is lost: {call.text}; {advice}")
        for call, tick in self._seen_at.items():
            if self._seconds_since(tick) >= self._limit:
                return Sickness(DISK, f"its disk hangs: {call.text} has taken over {self._limit:g} s (--disk-timeout)")
        return None

    def _commit_sickness(self) -> Sickness | None:
        raft = self._node.raft
        if raft.leader_id is None or not self._commit_index == raft.commit_index < raft.log.last_index:
            self._commit_index, self._committed_at = raft.commit_index, self._ticks
        if raft.role is Role.LEADER:
            sick = [str(peer) for peer in raft.membership.voters if raft.progress_of[peer].is_sick]
            if sick and not raft.membership.is_quorum({raft.me, *raft.successors()}):
                return Sickness(COMMIT, f"no majority can save writes; nodes with a sick disk: {', '.join(sick)}")
        if self._seconds_since(self._committed_at + 1) > self._limit:
            text = f"entry {raft.commit_index + 1} has not been committed for {self._limit:g} s"
            return Sickness(COMMIT, f"{text}; check the disks and the network of all nodes")
        return None

    def _report(self, sickness: Sickness | None) -> None:
        before, self.sickness, me = self.sickness, sickness, self._node.settings.id
        if sickness and (before is None or before.reason != sickness.reason):
            log.warning("node %d is sick: %s", me, sickness.text)
        elif before and not sickness:
            log.info("node %d is no longer sick", me)

    def _give_up_lead(self, sickness: Sickness) -> None:
        """Takes the next step in giving up the leadership of this sick node.

        The node proposes an empty entry as a test. Once a majority of the other nodes has the entry, it hands over. It
        steps down without a successor if its directory is lost, or if the test or the handover takes too long.
        """
        raft = self._node.raft
        hung_for = self._seconds_since(min(self._seen_at.values()))
        if sickness.reason == FOLDER or hung_for >= LIMITS_TO_STEP_DOWN * self._limit:
            raft.step_down()
        elif self._passed_at is not None:
            if self._seconds_since(self._passed_at) > raft.timing.election[1]:
                raft.step_down()
        elif self._trial is None:
            self._trial = raft.propose(None)
        elif raft.membership.is_quorum(
            {peer for peer in raft.successors() if raft.match_index[peer] >= self._trial[0]}
        ):
            self._passed_at = self._ticks
            raft.hand_over()
