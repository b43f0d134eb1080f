"""Describes a shard, and the key in it whose operation has failed."""

from __future__ import annotations

from functools import cached_property

from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.judge.linearizability import LINEARIZABLE
from tester.report.clues.clue import Clue
from tester.report.subjects.configuration import configurations_in, is_stored
from tester.report.subjects.subject import ServiceCase, Subject, Table
from tester.report.subjects.traffic import Exchange
from tester.trace.shard_moves import DELETE, FREEZE, INSTALL

DONE = {FREEZE: "frozen", INSTALL: "installed", DELETE: "deleted"}
"""The steps of a move, in their order."""


class Shard(Subject):
    """A shard was last right before its last move, or before the answer that the verdict's answer contradicts."""

    shard: int

    def __init__(self, case: ServiceCase, shard: int, key: str | None = None) -> None:
        super().__init__(case)
        self.shard, self._key = shard, key
        self._steps = [each for each in case.exchanges if each.move and each.move.shard == shard]
        puts = [each for each in case.exchanges if each.is_successful_put and each.asked.get("key") == key]
        self._last_puts = [put for put in puts if put is not case.witness][-1:]
        self._last_reads = _last_reads_of_configurations(case)

    def touches(self, exchange: Exchange) -> bool:
        if exchange.move is not None:
            return exchange.move.shard == self.shard
        is_own = exchange.call in self.case.calls[:1] and bool(exchange.group)
        return is_own or is_stored(exchange) or exchange in (*self._last_puts, *self._last_reads)

    def last_right(self) -> int:
        # A move cannot have spoiled a key that was never written, or that was written at its group after that move.
        if self.case.verdict.breaks(LINEARIZABLE) and all(map(self._follows_the_moves, self._last_puts)):
            return min([self.case.start, *(put.order for put in self._last_puts)])
        newest = max((step.asked["number"] for step in self._steps), default=0)
        last_move = [step for step in self._steps if step.asked["number"] == newest]
        # A shard that should have moved has no steps, but a configuration has been stored.
        first_exchanges = last_move[:1] or list(filter(is_stored, self.touching))[-1:]
        beginnings = [each.call.order for each in first_exchanges if each.call]
        return min([self.case.start, *beginnings, *(read.order for read in self._last_reads)])

    def _follows_the_moves(self, put: Exchange) -> bool:
        is_at_the_same_group = self.case.witness is not None and put.group == self.case.witness.group
        return is_at_the_same_group and all(step.order < put.order for step in self._steps)

    def is_central(self, exchange: Exchange) -> bool:
        return not is_stored(exchange)

    @property
    def changes(self) -> list[Exchange]:
        """The steps at the group that has answered wrongly come first. Storing a configuration moves no shard."""
        witness = self.case.witness
        group = witness.group if witness and not witness.move else ""
        earlier = [change for change in super().changes if change is not witness]
        return sorted(earlier, key=lambda change: (change.move is None, bool(group) and change.group != group))

    def related_to(self, change: Exchange) -> list[Exchange]:
        """An install has its state from the freeze. If a later step was refused, that has kept the move from ending."""
        refusals = [each for each in self.history if each.move and each.is_answered and each.err != "OK"]
        if refusals and refusals[-1].order > change.order and change.name != DELETE:
            return refusals[-1:]
        return self.previous_step(change) if change.name == INSTALL else []

    @property
    def witness(self) -> Exchange | None:
        """The last request of a controller's call may be about another shard."""
        witness = self.case.witness
        return witness if witness and self.touches(witness) else None

    @cached_property
    def _last_steps(self) -> dict[str, Exchange]:
        """For each group, the last step that it has answered with OK."""
        return {step.group: step for step in self._steps if step.err == "OK"}

    def table(self) -> Table | None:
        rows = [
            (group, step.name, str(step.asked["number"]), host_title(step.sender))
            for group, step in sorted(self._last_steps.items())
        ]
        # The row of the last move says as much, unless a clerk waits: then no group may have the shard.
        if len(rows) < 2 or not self.case.is_waiting:
            return None
        return Table(f"Shard {self.shard}", ("group", "last accepted", "for configuration", "from"), rows)

    def clue(self) -> Clue | None:
        """If a call waits, finds a move that has stopped after its freeze, or that has never begun."""
        if not self.case.is_waiting:
            return None
        accepted = [step for step in self._steps if step.err == "OK"]
        installs = {(step.group, step.asked["number"]) for step in accepted if step.name == INSTALL}
        for freeze in [step for step in accepted if step.name == FREEZE][-1:]:
            if all(number < freeze.asked["number"] for _, number in installs):
                text = (
                    f"{host_title(freeze.sender)} froze shard {self.shard} at group {freeze.group} at "
                    f"{seconds(freeze.request.sent)}, and no group has answered the install of that move with OK"
                )
                return Clue(text, (freeze.request.order,), (freeze.sender,))
        return self._missing_move()

    def _missing_move(self) -> Clue | None:
        installs = [step for step in self._steps if (step.name, step.err) == (INSTALL, "OK")]
        holder = installs[-1].group if installs else "1"  # group 1 begins with all shards
        for put in list(filter(is_stored, self.history))[-1:]:
            for stored in configurations_in(put.asked.get("value"))[-1:]:
                if str(stored.shards[self.shard]) != holder:
                    text = (
                        f"{host_title(put.sender)} stored configuration {stored.number} at "
                        f"{seconds(put.request.sent)}, which gives shard {self.shard} to group "
                        f"{stored.shards[self.shard]}, but the shard has not moved there from group {holder}"
                    )
                    return Clue(text, (put.request.order,), (put.sender,))
        return None


def _last_reads_of_configurations(case: ServiceCase) -> list[Exchange]:
    """Returns what a waiting client or a blamed controller has last read of each key, since it acts on that."""
    if not case.calls or not (case.is_waiting or case.calls[0].name in ("change_to", "recover")):
        return []
    gets = (each for each in case.exchanges if each.sender == case.calls[0].host and each.name == "get")
    reads = (get for get in gets if not get.group and get.reply is not None and get.reply.arrivals)
    return list({repr(read.asked.get("key")): read for read in reads}.values())
