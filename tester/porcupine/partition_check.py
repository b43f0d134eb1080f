"""Checks one partition with the fastest method that works, and finds the evidence for the verdict.

The model's own `decide` is tried first. If it gives no verdict, the textbook search runs for as long as it finds the
partition easy, because its steps are the cheapest. The general search comes next. Whenever that is stuck, the textbook
search gets a turn, whose length depends on its chances:

- If many orders of the open operations lead to the same state, as in a register, the general search skips most of them.
- If each order leads to another state, as with appends, only `Foresight` can skip any. Without it, both searches try
  about the same orders, and the textbook search is several times faster.

Turns are measured in steps, never in time, so the same search decides in every run, and the evidence is the same.

An operation that never returned may take effect at any later time, so it slows the general search from its call on.
If there are many, a first search considers only the latest ones. If that finds no order, the full search follows. For a
model without traits, the searches of `unknown_outcomes` take turns with the general search.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from tester.porcupine.errors import ModelError
from tester.porcupine.explain import explain_stuck, where
from tester.porcupine.linearization_info import is_in_time
from tester.porcupine.model import CheckResult, Decision, Model, Operation
from tester.porcupine.model_steps import Stepper, replay
from tester.porcupine.stage_search import StageSearch, traits_of
from tester.porcupine.unknown_outcomes import Dive, StateGraph, Sweep
from tester.porcupine.wing_gong_search import Prefixes, TextbookSearch

__all__ = ["PartitionCheck"]

_SMALL = 400
"""A partition with at most this many operations is small."""
_EASY_FACTOR, _EASY_STEPS = 6, 200
"""A partition is easy while the textbook search needs at most `_EASY_FACTOR` steps per stage, plus a reserve.

The reserve is `_EASY_STEPS`, which are enough for most small partitions, and one step for every five operations, so
that a long partition is not given up at its first difficulty.
"""
_STUCK, _STUCK_PER_STAGE = 500, 20
"""The textbook search gets turns once the general search has explored `_STUCK` configurations without progress.

It can help only after it has caught up, so it waits for `_STUCK_PER_STAGE` configurations per stage that it is behind.
"""
_SHORT_TURN, _LONG_TURN = 500, 40_000
"""The steps in a turn of the textbook search. A turn of the general search takes as long as about 10,000 of them."""
_MOST_REPEATS = 400
"""A long turn ends early after this many repeats, which show that many orders lead to the same state."""
_FEW_PENDING = 10
"""The textbook search tries every subset of the operations that never returned. With more, it gets no long turns."""
_PREFIX_OPERATIONS, _PREFIX_BUDGET = 2_000, 5_000
"""Limits on the evidence for an illegal partition, which gives each operation the longest order that contains it.

These orders are searched for only in a partition of at most `_PREFIX_OPERATIONS` operations, and for at most
`_PREFIX_BUDGET` steps.
"""
_MOST_PENDING, _PATIENCE = 40, 50_000
"""The first search considers only the latest `_MOST_PENDING` operations that never returned. It gives up after
`_PATIENCE` configurations without progress."""


class PartitionCheck:
    """The check of one partition. It runs in slices, so that several partitions can take turns."""

    def __init__(self, model: Model, operations: list[Operation]) -> None:
        self.model = model
        self.operations = operations
        self.verdict = CheckResult.UNKNOWN
        self.decision: Decision | None = None
        self.search: StageSearch | None = None
        self._textbook: TextbookSearch | None = None
        self._has_begun = False
        self._boxed = False
        self._pending = 0
        """How many operations never returned. They are counted when the general search starts."""
        self._limits_pending = True
        """Whether the search considers only the latest operations that never returned."""
        self._order: list[int] | None = None
        self._run: Iterator[None] | None = None
        self._rivals: list[Dive | Sweep] = []
        """The searches that take turns with the general one."""

    def begin(self) -> None:
        """Tries the methods that are fast if they work. If there is no verdict afterwards, call `advance`."""
        self._has_begun = True
        if self.model.decide is not None:
            self.decision = self.model.decide(self.operations)
            if self.decision is not None:
                self.verdict = CheckResult.OK if self.decision.legal else CheckResult.ILLEGAL
                return
        self._retry_boxed(self._try_textbook)

    def advance(self, *, long_turns: bool = True) -> None:
        """Gives the searches their next turns. Without `long_turns`, the textbook search gets only a short one."""
        self._retry_boxed(lambda: self._slice(long_turns))

    def _retry_boxed(self, work: Callable[[], None]) -> None:
        """Calls `work`. If states turn out to be unhashable, retries with boxed states (see `model_steps`)."""
        try:
            work()
        except TypeError:
            if self._boxed or self.model.equal is not None or self.model.hash is not None:
                raise
            self._boxed = True
            self._rivals, self._textbook, self._run = [], None, None  # their states are not boxed
            work()

    def _stepper(self) -> Stepper:
        return Stepper(self.model, self.operations, boxed=self._boxed)

    def _try_textbook(self) -> None:
        """Runs the textbook search for as long as it finds the partition easy."""
        stepper = self._stepper()
        is_small = len(self.operations) <= _SMALL
        # Without a hash, each new state is compared with all that are kept, and the general search keeps far fewer.
        can_hash = not stepper.boxed or self.model.hash is not None
        if not (can_hash or is_small):
            return
        textbook = TextbookSearch(stepper)
        # Without traits, `unknown_outcomes` may come next, whose evidence is only one order. So a small partition
        # gets the steps for all its stages, however early the search is stuck.
        least_stages = len(self.operations) if is_small and self.model.traits is None else 0
        reserve = _EASY_STEPS + len(self.operations) // 5
        while textbook.verdict is CheckResult.UNKNOWN:
            allowed = _EASY_FACTOR * max(textbook.deepest, least_stages) + reserve - textbook.steps
            if allowed <= 0:
                break
            textbook.advance(min(allowed, _LONG_TURN))
        self._textbook = textbook if can_hash else None
        self._take_verdict(textbook)

    def _textbook_turn(self, textbook: TextbookSearch, long_turns: bool) -> None:
        is_long = long_turns and self.model.foresight is None and self._pending <= _FEW_PENDING
        earlier_repeats = textbook.repeats
        for _ in range(_LONG_TURN // _SHORT_TURN if is_long else 1):
            textbook.advance(_SHORT_TURN)
            if textbook.repeats - earlier_repeats >= _MOST_REPEATS:
                break
        self._take_verdict(textbook)

    def _take_verdict(self, textbook: TextbookSearch) -> None:
        if textbook.verdict is CheckResult.OK:
            self._accept(textbook.stepper, textbook.order())
        self.verdict = textbook.verdict

    def _start(self) -> None:
        stepper = self._stepper()
        pending = self._pending = sum(operation.return_time is None for operation in self.operations)
        if pending and self.model.traits is None and not self._rivals:
            graph = StateGraph(self._stepper())
            self._rivals = [Dive(graph), Sweep(graph)]
        self._limits_pending &= pending > 2 * _MOST_PENDING
        most = _MOST_PENDING if self._limits_pending else None
        self.search = StageSearch(self.model, stepper, traits_of(stepper), most_pending=most)
        self._run = self.search.run()

    def _slice(self, long_turns: bool) -> None:
        if self._run is None:
            self._start()
        for rival in self._rivals:
            reached = rival.deepest
            rival.advance()
            if rival.verdict is CheckResult.OK:
                self._accept(rival.graph.stepper, rival.order())
            self.verdict = rival.verdict
            if rival.verdict is not CheckResult.UNKNOWN or rival.deepest is not reached:
                return  # the next search gets a turn only while this one is stuck
        search, textbook = self.search, self._textbook
        assert search is not None
        self._general_turn(search)
        if self.verdict is CheckResult.UNKNOWN and textbook is not None:
            stuck_for = search.configurations - search.last_progress
            if stuck_for >= max(_STUCK, _STUCK_PER_STAGE * (search.deepest - textbook.deepest)):
                self._textbook_turn(textbook, long_turns)

    def _general_turn(self, search: StageSearch) -> None:
        assert self._run is not None
        next(self._run, None)
        is_stuck = search.verdict is CheckResult.ILLEGAL or search.configurations - search.last_progress > _PATIENCE
        if search.verdict is CheckResult.OK:
            self._accept(search.stepper, search.order())
        elif self._limits_pending and is_stuck:
            self._limits_pending = False
            self._start()
            return
        self.verdict = search.verdict

    def _accept(self, stepper: Stepper, order: list[int]) -> None:
        """Stores `order` as the linearization, after replaying it on the model. Raises `ModelError` if that fails."""
        wrong = replay(stepper, order)
        if wrong is not None or not is_in_time(self.operations, order):
            where = "" if wrong is None else f" at {stepper.describe(wrong)}"
            raise ModelError(
                f"the model allowed a linearization step by step, but rejects it when it is repeated{where}; "
                "its step must be a function of state and operation, and its traits must hold in every state"
            )
        self._order = order
        self._textbook = None  # frees its memory while other partitions are searched

    # -------------------------------------------------------------- evidence for the verdict

    def linearization(self) -> list[int]:
        """Returns the linearization of a legal partition. If none is known yet, it searches for one."""
        if self._order is None:
            finding = None if self.decision is None else self.decision.finding()
            if finding is None:
                while self.verdict is CheckResult.UNKNOWN or self._order is None:
                    self.advance()
            else:
                self._accept(self._stepper(), finding.order)
        assert self._order is not None
        return self._order

    def look_on(self, budget: int) -> None:
        """Starts or continues the check, until there is a verdict or `budget` configurations have been explored."""
        if not self._has_begun:
            self.begin()
        while self.verdict is CheckResult.UNKNOWN:
            self.advance(long_turns=False)  # they would multiply the time that `budget` stands for
            assert self.search is not None
            if self.search.configurations >= budget or any(rival.graph.steps >= budget for rival in self._rivals):
                break

    def prefixes(self, budget: int) -> tuple[list[list[int]], int | None, str | None]:
        """Returns (partial linearizations, culprit, explanation) for an illegal or undecided partition."""
        found = Prefixes(len(self.operations))
        finding = None if self.decision is None else self.decision.finding()
        if finding is not None and finding.order:
            found.offer(finding.order)
            return found.distinct(), finding.culprit, finding.explanation
        stepper = self._stepper()
        for rival in self._rivals:
            if rival.verdict is CheckResult.ILLEGAL:
                order, culprit = rival.order(), rival.graph.timeline.order[rival.deepest.stage]
                found.offer(order)
                return found.distinct(), culprit, explain_stuck(stepper, culprit, order)
        textbook = self._textbook
        if budget and len(self.operations) <= _PREFIX_OPERATIONS:
            self._retry_boxed(lambda: self._offer_prefixes(found))
        search = self._retrace(budget)
        order, stuck = search.order(), search.stuck
        found.offer(order)
        if stuck is None and textbook is not None and textbook.deepest >= search.deepest:
            # The general search has not ended, and the textbook search has come at least as far.
            order, stuck = textbook.order(), textbook.stuck
            found.offer(order)
        if finding is not None:
            return found.distinct(), finding.culprit, finding.explanation
        if self.verdict is CheckResult.UNKNOWN:
            return found.distinct(), None, None
        if stuck is None:  # the budget ended the search before it was stuck
            placed = frozenset(order)
            left = [index for index in search.timeline.order if index not in placed]
            stuck = left[0]
        return found.distinct(), stuck, explain_stuck(stepper, stuck, order)

    def known_evidence(self) -> tuple[list[list[int]], int | None, str | None]:
        """Like `prefixes`, but does not search. Call it when time has run out. It also accepts a legal partition."""
        finding = None if self.decision is None else self.decision.finding()
        if finding is not None:
            return [finding.order] if finding.order else [], finding.culprit, finding.explanation
        if self.verdict is not CheckResult.ILLEGAL:
            return [], None, None
        ends = {index: end for index, call in enumerate(self.operations) if (end := call.return_time) is not None}
        last = max(ends, key=ends.__getitem__)
        named = where(self.operations[last], self.model.describe_operation)
        return (
            [],
            last,
            "there is no order of the operations up to " + named + "; time ran out before the reason was found",
        )

    def _offer_prefixes(self, found: Prefixes) -> None:
        TextbookSearch(self._stepper(), prefixes=found).advance(_PREFIX_BUDGET)

    def _retrace(self, budget: int) -> StageSearch:
        """Searches again without lookahead, because such a search gets stuck exactly where the history goes wrong."""
        search = self.search
        if self.verdict is CheckResult.ILLEGAL or search is None:
            self._retry_boxed(self._start_retrace)
            retraced = self._retraced
            for _ in self._retraces:
                if retraced.configurations >= budget:
                    break
            if retraced.verdict is CheckResult.ILLEGAL or search is None or search.verdict is CheckResult.UNKNOWN:
                return retraced
        return search

    def _start_retrace(self) -> None:
        stepper = self._stepper()
        self._retraced = StageSearch(self.model, stepper, traits_of(stepper), look_ahead=False)
        self._retraces = self._retraced.run()
        next(self._retraces, None)
