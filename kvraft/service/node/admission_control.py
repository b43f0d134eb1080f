"""Admission control: checks operations against the node's role and limits, and counts them."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable

from kvraft.service import kvraft_pb2 as pb
from kvraft.service.consensus.event_raft import EventRaft
from kvraft.service.consensus.events import Listeners
from kvraft.service.node.budget import Budget
from kvraft.service.node.operations import Operation
from kvraft.service.node.settings import Settings
from raft.raft import Role

_NAMES = {number: name for name, number in pb.Err.items()}
_ANSWERS = frozenset({pb.OK, pb.NO_KEY, pb.VERSION})


class Intake:
    """Admits the operations of clients, and reports their results to the listeners.

    Attributes:
        raft: the node's Raft; None until the node has read its log.
        budget: the node's memory budget for waiting data.
        address_of: returns a node's address.
        is_closed: the node is stopping, and takes no more operations.
        under_way: operations accepted and not yet answered.
        writes, reads: puts and gets answered since the start.
    """

    def __init__(self, settings: Settings, listeners: Listeners) -> None:
        self.settings, self.listeners = settings, listeners
        self.raft: EventRaft | None = None
        self.address_of: Callable[[int], str] = settings.peers.__getitem__
        self.budget = Budget(settings.limits.waiting_bytes)
        self.is_closed = False
        self.under_way = self.writes = self.reads = 0

    @property
    def is_leading(self) -> bool:
        """Whether this node accepts operations: it leads, as far as it knows, and is not stopping."""
        return self.raft is not None and self.raft.role is Role.LEADER and not self.is_closed

    @property
    def leader_address(self) -> str:
        """The leader's address. It is "" if the leader is unknown, or if this node leads and is stopping."""
        leader = None if self.raft is None else self.raft.leader_id
        if leader is None or (leader == self.settings.id and self.is_closed):
            return ""
        return self.address_of(leader)

    def problem(self, key: str, value: str | None) -> str:
        """Returns why `key` or `value` is invalid, or "" if both are valid. For a get, `value` is None."""
        limits = self.settings.limits
        if not key:
            return "the key is empty"
        if 4 * len(key) <= limits.key_bytes and 4 * len(value or "") <= limits.value_bytes:
            return ""
        node = self.settings.id
        for name, text, most in (("key", key, limits.key_bytes), ("value", value, limits.value_bytes)):
            if text is not None and (size := len(text.encode())) > most:
                return f"the {name} has {size} bytes, but node {node} takes at most {most} (--max-{name})"
        return ""

    @property
    def excess(self) -> int:
        """The number of operations under way, minus the limit. It is positive only if the limit is exceeded."""
        return self.under_way - self.settings.limits.operations

    @property
    def busy(self) -> str:
        return f"{self.settings.limits.operations} operations are under way; try again later"

    @property
    def no_room(self) -> str:
        return f"the node's budget of {self.budget.limit} bytes (--max-waiting) has no room for it; try again later"

    def reserve(self, operation: Operation, size: int) -> bool:
        """Takes `size` bytes of the budget for `operation`, until `release`. Returns False if there is no room."""
        pool = self.budget.requests
        size = min(size, pool.largest // 2)  # the other half is for its stream
        if has_room := self.budget.take(pool, size):
            operation.size = size
        return has_room

    def release(self, operations: Iterable[Operation]) -> None:
        """Returns the bytes that `reserve` took for `operations` to the budget."""
        self.budget.give_back(self.budget.requests, sum(operation.size for operation in operations))

    def answered(self, kind: str, err: int, count: int, began: float) -> None:
        """Records that `count` gets or puts, accepted at the time `began`, were answered with `err`."""
        self.under_way -= count
        if err in _ANSWERS:
            if kind == "get":
                self.reads += count
            else:
                self.writes += count
        if self.listeners.hear("operations_done"):
            self.listeners.tell("operations_done", kind, _NAMES[err], count, time.monotonic() - began)
