"""Checks one partition with the fastest method that works, and finds the evidence for the verdict.

The model's own `decide` is tried first. If it gives no verdict and the partition is small, the textbook search gets a
small budget. A history of many keys is checked two to three times as fast if that budget is enough for most keys. The
general search comes last.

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
from tester.porcupine.wing_gong_search import Prefixes, plain_search

__all__ = ["PartitionCheck"]

_SMALL = 400
"""The textbook search is tried only on partitions with at most this many operations: its memory grows with them."""
_FEW = 20
"""The textbook search is tried only if there are at most this many clients: with more, there are too many orders."""
_BUDGET_FACTOR, _BUDGET = 6, 50
"""The textbook search may take `_BUDGET_FACTOR` steps of the model per operation, plus `_BUDGET` steps."""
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
        self._boxed = False
        self._limits_pending = True
        """Whether the search considers only the latest operations that never returned."""
        self._order: list[int] | None = None
        self._run: Iterator[None] | None = None
        self._rivals: list[Dive | Sweep] = []
        """The searches that take turns with the general one."""

    def begin(self) -> None:
        """Tries the fast methods, and starts the general search if they do not decide."""
        if self.model.decide is not None:
            self.decision = self.model.decide(self.operations)
            if self.decision is not None:
                self.verdict = CheckResult.OK if self.decision.legal else CheckResult.ILLEGAL
                return
        if len(self.operations) <= _SMALL and len({operation.client_id for operation in self.operations}) <= _FEW:
            self._retry_boxed(self._try_textbook)
        if self.verdict is CheckResult.UNKNOWN:
            self._retry_boxed(self._start)

    def advance(self) -> None:
        """Runs the next slice of the search."""
        self._retry_boxed(self._slice)

    def _retry_boxed(self, work: Callable[[], None]) -> None:
        """Calls `work`. If states turn out to be unhashable, retries with boxed states (see `model_steps`)."""
        try:
            work()
        except TypeError:
            if self._boxed or self.model.equal is not None or self.model.hash is not None:
                raise
            self._boxed, self._rivals = True, []
            if work == self._slice:
                self._start()
            work()

    def _stepper(self) -> Stepper:
        return Stepper(self.model, self.operations, boxed=self._boxed)

    def _try_textbook(self) -> None:
        stepper = self._stepper()
        budget = _BUDGET_FACTOR * len(self.operations) + _BUDGET
        verdict, order = plain_search(stepper, budget=budget)
        if verdict is CheckResult.OK:
            self._accept(stepper, order)
        self.verdict = verdict

    def _start(self) -> None:
        stepper = self._stepper()
        pending = sum(operation.return_time is None for operation in self.operations)
        if pending and self.model.traits is None and not self._rivals:
            graph = StateGraph(self._stepper())
            self._rivals = [Dive(graph), Sweep(graph)]
        self._limits_pending &= pending > 2 * _MOST_PENDING
        most = _MOST_PENDING if self._limits_pending else None
        self.search = StageSearch(self.model, stepper, traits_of(stepper), most_pending=most)
        self._run = self.search.run()

    def _slice(self) -> None:
        for rival in self._rivals:
            reached = rival.deepest
            rival.advance()
            if rival.verdict is CheckResult.OK:
                self._accept(rival.graph.stepper, rival.order())
            self.verdict = rival.verdict
            if rival.verdict is not CheckResult.UNKNOWN or rival.deepest is not reached:
                return  # the next search gets a turn only while this one is stuck
        search, run = self.search, self._run
        assert search is not None
        assert run is not None
        next(run, None)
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

    # -------------------------------------------------------------- evidence for the verdict

    def linearization(self) -> list[int]:
        """Returns the linearization of a legal partition. If none is known yet, it searches for one."""
        if self._order is None:
            finding = None if self.decision is None else self.decision.finding()
            if finding is None:
                self._start()
                while self.verdict is CheckResult.UNKNOWN or self._order is None:
                    self.advance()
            else:
                self._accept(self._stepper(), finding.order)
        assert self._order is not None
        return self._order

    def look_on(self, budget: int) -> None:
        """Starts or continues the check, until there is a verdict or `budget` configurations have been explored."""
        if self.search is None:
            self.begin()
        while self.search is not None and self.verdict is CheckResult.UNKNOWN:
            self.advance()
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
        if budget and len(self.operations) <= _PREFIX_OPERATIONS:
            self._retry_boxed(lambda: self._offer_prefixes(found))
        search = self._retrace(budget)
        order = search.order()
        found.offer(order)
        if finding is not None:
            return found.distinct(), finding.culprit, finding.explanation
        if self.verdict is CheckResult.UNKNOWN:
            return found.distinct(), None, None
        stuck = search.stuck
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
        plain_search(self._stepper(), budget=_PREFIX_BUDGET, prefixes=found)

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
