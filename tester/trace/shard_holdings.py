"""Infers which group has which shard, from the groups' answers to freezes, installs and deletes."""

from __future__ import annotations

from labrpc import SHARDS
from labrpc.base.host_names import group_of
from tester.trace.payload_decoding import err_of
from tester.trace.run_elements import Holding, Message, RunTrace
from tester.trace.shard_moves import DELETE, FREEZE, INSTALL, move_of

_IN_ORDER = INSTALL, FREEZE, DELETE


class ShardHoldings:
    """Adds `Holding`s to a run's trace while the journal is read. They say which group held each shard, and when."""

    def __init__(self, trace: RunTrace) -> None:
        self._trace = trace
        self._open: dict[tuple[str, int], Holding] = {}
        self._latest: dict[tuple[str, int], tuple[int, int]] = {}
        """(group, shard) -> (configuration number, step) of the latest move. It is used to ignore repeated answers."""

    def sent(self, message: Message) -> None:
        """Updates the holdings for a message to or from a store."""
        request = self._trace.messages.get(message.reply_to)
        move = None if request is None else move_of(request.method, request.target, request.body)
        if not self._trace.holdings and group_of(message.target) and "k0" in self._trace.clerks:
            for shard in range(SHARDS):
                self._begin(Holding("1", shard, 1, False, 0, 0))
        if move is None or err_of(message.body) != "OK":
            return
        place, step = (move.group, move.shard), (move.number, _IN_ORDER.index(move.kind))
        if step > self._latest.get(place, (0, 0)):
            self._latest[place] = step
            if place in self._open:
                self._open.pop(place).end = message.sent
            if move.kind != DELETE:
                self._begin(Holding(*place, move.number, move.kind == FREEZE, message.sent, message.sent))

    def finish(self) -> None:
        for holding in self._open.values():
            holding.end = self._trace.end

    def _begin(self, holding: Holding) -> None:
        self._open[holding.group, holding.shard] = holding
        self._trace.holdings.append(holding)
