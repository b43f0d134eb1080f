"""Answers gets without a log entry. A read-index round or the lease confirms that this node still leads.

    gets of one turn of the event loop --> one round, or the lease --> confirmed at an index
                                                               --> the store has applied it --> answers

This follows section 6.4 of the Raft thesis.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from itertools import compress
from typing import Any

from kvraft.service import kvraft_pb2 as pb
from kvraft.service.consensus.event_raft import EventRaft
from kvraft.service.node.admission_control import Intake
from kvraft.service.node.operations import Operation
from kvraft.service.node.service_store import RESTORING, ServiceStore

READ_MODES = {pb.INDEX: "index", pb.LEASE: "lease", pb.LOG: "log"}

SHORT_LENGTH = 200
"""If the values of a group of gets are at most this long on average, they are copied into the answer at once.

Otherwise the gets are deferred: their values are read from the store only when there is room to send them.
"""


class Gets:
    """A group of gets that arrived together and are answered together.

    Args:
        finish: called with a `Got` for the gets that were answered, and with a list of `Result`s for those that were
            refused. It may be called more than once.
        reads: the read mode, "index" or "lease". None selects the node's default.
        defer: called instead of `finish` with the ids and keys of the gets whose values are long; see `Operation`.
    """

    __slots__ = ("began", "defer", "finish", "ids", "keys", "reads")

    def __init__(
        self,
        finish: Callable[[Any], object],
        ids: Sequence[int],
        keys: Sequence[str],
        reads: str | None = None,
        defer: Callable[[Sequence[int], Sequence[str]], object] | None = None,
    ) -> None:
        self.finish, self.ids, self.keys, self.reads, self.defer = finish, ids, keys, reads, defer
        self.began = 0.0

    @classmethod
    def one(cls, get: Operation) -> Gets:
        """Wraps a single get in a group. The get's own `finish` is called with a `Result`."""
        gets = cls(lambda answer: get.finish(_single_result(answer)), [0], [get.key], get.reads)
        if defer := get.defer:
            gets.defer = lambda ids, keys: defer()
        return gets


class Reads:
    """Answers gets from `store`, once `raft` has confirmed that this node still leads.

    Attributes:
        unconfirmed: gets that wait for the current or the next read-index round.
        confirmed: gets that are confirmed, and wait for the store to apply the log up to their read index.
    """

    def __init__(self, raft: EventRaft, store: ServiceStore, intake: Intake) -> None:
        self._raft, self._store, self._intake = raft, store, intake
        self.unconfirmed = self.confirmed = 0
        # Gets of this turn of the event loop; gets that wait for the store, with the index that they need.
        self._new: list[Gets] = []
        self._confirmed: list[tuple[int, list[Gets]]] = []
        self._is_scheduled = False

    def submit(self, gets: Gets) -> None:
        """Submits gets. Their `finish` callback is called with the answers, possibly before this returns."""
        intake = self._intake
        gets.began = time.monotonic()
        intake.under_way += len(gets.ids)
        if not all(gets.keys) or max(map(len, gets.keys), default=0) * 4 > intake.settings.limits.key_bytes:
            gets = self._without(gets, [intake.problem(key, None) for key in gets.keys], pb.INVALID)
        if (excess := intake.excess) > 0:
            room = max(len(gets.ids) - excess, 0)
            gets = self._without(gets, [""] * room + [intake.busy] * (len(gets.ids) - room), pb.BUSY)
        if not gets.ids:
            return
        if not intake.is_leading:
            self._refuse(gets)
        else:
            self._new.append(gets)
            self.unconfirmed += len(gets.ids)
            if not self._is_scheduled:
                self._is_scheduled = True
                self._raft.loop.call_soon(self._confirm)

    def applied(self, index: int) -> None:
        """Answers the confirmed gets whose read index is at most `index`. The store has applied the log up to there."""
        if self._confirmed:
            ready = [gets for needed, gets in self._confirmed if needed <= index]
            self._confirmed = [waiting for waiting in self._confirmed if waiting[0] > index]
            for gets in ready:
                self.confirmed -= _count(gets)
                self._answer(gets)

    def refuse_all(self) -> None:
        """Refuses all waiting gets, because this node no longer leads.

        Raft itself fails the gets of the current round.
        """
        new, self._new = self._new, []
        confirmed, self._confirmed = self._confirmed, []
        self.unconfirmed -= _count(new)
        self.confirmed = 0
        for gets in [*new, *(group for _, groups in confirmed for group in groups)]:
            self._refuse(gets)

    def _confirm(self) -> None:
        """Has Raft confirm the gets that came in this turn of the event loop."""
        self._is_scheduled = False
        default = self._intake.settings.reads
        groups, self._new = self._new, []
        leased = [group for group in groups if (group.reads or default) == "lease"]
        index = self._raft.lease_read() if leased else None
        if index is not None:
            self._end("lease", index, leased, 0.0)
            groups = [group for group in groups if (group.reads or default) != "lease"]
        if groups:
            began = time.monotonic()
            self._raft.read(lambda index: self._end("index", index, groups, time.monotonic() - began))

    def _end(self, mode: str, index: int | None, groups: list[Gets], seconds: float) -> None:
        """Answers the gets once the store has reached `index`.

        If `index` is None, Raft could not confirm the leadership, and the gets are refused.
        """
        count = _count(groups)
        self.unconfirmed -= count
        if index is None:
            for group in groups:
                self._refuse(group)
            return
        self._intake.listeners.tell("reads_confirmed", mode, count, seconds)
        if index > self._store.index:
            self._confirmed.append((index, groups))
            self.confirmed += count
        else:
            self._answer(groups)

    def _answer(self, groups: list[Gets]) -> None:
        for group in groups:
            if self._store.is_restoring:
                self._without(group, [RESTORING] * len(group.ids), pb.BUSY)
                continue
            values, versions = self._store.look(group.keys)
            missing = versions.count(0)
            self._count_answers(group, len(versions) - missing, pb.OK)
            self._count_answers(group, missing, pb.NO_KEY)
            if group.defer is None or sum(map(len, values)) <= SHORT_LENGTH * len(values):
                group.finish(pb.Got(ids=group.ids, values=values, versions=versions))
                continue
            if missing:
                ids = [number for number, version in zip(group.ids, versions, strict=True) if not version]
                group.finish(pb.Got(ids=ids, values=[""] * missing, versions=[0] * missing))
            group.defer(list(compress(group.ids, versions)), list(compress(group.keys, versions)))

    def _refuse(self, gets: Gets) -> None:
        self._count_answers(gets, len(gets.ids), pb.WRONG_LEADER)
        leader = self._intake.leader_address
        gets.finish([pb.Result(id=number, err=pb.WRONG_LEADER, leader=leader) for number in gets.ids])

    def _without(self, gets: Gets, problems: list[str], err: int) -> Gets:
        """Rejects some of `gets` with the error `err`, and returns the rest.

        `problems` has one text for each get: the reason for rejecting it, or "" to keep it.
        """
        rows = list(zip(gets.ids, gets.keys, problems, strict=True))
        bad = [pb.Result(id=number, err=err, detail=problem) for number, _, problem in rows if problem]
        if not bad:
            return gets
        self._count_answers(gets, len(bad), err)
        gets.finish(bad)
        good = [(number, key) for number, key, problem in rows if not problem]
        rest = Gets(gets.finish, [number for number, _ in good], [key for _, key in good], gets.reads, gets.defer)
        rest.began = gets.began
        return rest

    def _count_answers(self, gets: Gets, count: int, err: int) -> None:
        if count:
            self._intake.answered("get", err, count, gets.began)


def _count(groups: list[Gets]) -> int:
    return sum(len(group.ids) for group in groups)


def _single_result(answer: Any) -> Any:
    """Extracts the `Result` from the answer to a group that has only one get."""
    if isinstance(answer, list):
        return answer[0]
    return result_of(answer.values[0], answer.versions[0])


def result_of(value: str, version: int) -> Any:
    """Returns the `Result` of a get that found `value` and `version`. Version 0 means that there is no such key."""
    return pb.Result(err=pb.OK if version else pb.NO_KEY, value=value, version=version)
