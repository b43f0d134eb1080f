"""Checks the history of a run's clients against a model, and builds the verdict if it is not linearizable."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from labrpc.base.host_names import host_title
from labrpc.base.verdict import Rule, Verdict
from labrpc.errors import UsageError
from tester.judge.history_clock import CallFinder, host_of
from tester.porcupine import CheckResult, Model, Operation
from tester.porcupine.checker import HistoryCheck
from tester.porcupine.errors import ModelError
from tester.porcupine.evidence.explain import named_in, retold, suspects_in
from tester.trace.run_elements import Call, RunTrace

LINEARIZABLE = Rule(
    "linearizable",
    "The clients' operations are linearizable: each one appears to take effect at a single moment between "
    "its call and its return.",
    "§8",
    kind="safety",
    observes="The calls and the results of all operations.",
)
"""A verdict's hosts and events are those of the operations that the checker names.

The first of these operations is the culprit, which fits into no sequential order. The facts `called_ns` and
`returned_ns` are the culprit's times, and `event` is its return. If other results may be the wrong ones instead,
`rivals` has their events; see `rival_events`. A key/value store adds the facts of
`tester.clusters.clerks.RIGHT_RESULT`.
"""

SERIALIZABLE = Rule(
    "serializable",
    "The transactions are strictly serializable: each one appears to take effect as a whole, at a single "
    "moment between its start and its end.",
    "handout 6A",
    kind="safety",
    part="6A",
    observes="The calls and the results of all operations.",
)
"""Verdicts are built as for `LINEARIZABLE`, from the operations that make up the anomaly."""

JUSTIFIED_CONFLICT = Rule(
    "justified-conflict",
    "A `commit` call returns `CONFLICT` only if another operation has competed for one of its keys.",
    "handout 6A",
    kind="advice",
    part="6A",
)


class NotLinearizable(AssertionError):
    """A history is not linearizable. The text names the operation that fits into no order, if one is known."""


class Undecided(UsageError):
    """The check of a history ran out of time. This says nothing about the code under test."""

    obstacle = ""
    """What makes the history hard to check."""
    remedy = ""
    """How the test could make it easier."""


Blame = Callable[[Sequence[Operation], str], str]
"""Takes a history and the checker's explanation, and improves the latter with what it knows about the model."""


class Refutation(NamedTuple):
    """Why a history is not linearizable.

    Attributes:
        why: the checker's explanation, with times in seconds.
        named: the operations that `why` mentions, in the order of the history and with times in ns.
        culprit: the operation to blame. By default it is the first that `why` mentions, which fits into no order.
        property: see `Model.property`.
        rivals: the other operations whose results may be the wrong ones.
    """

    why: str
    named: list[Operation]
    culprit: Operation | None
    property: str = "linearizable"
    rivals: Sequence[Operation] = ()

    def verdict(
        self, trace: RunTrace, more: str = "", *servers: str, rule: Rule = LINEARIZABLE, **facts: Any
    ) -> Verdict:
        """Builds the verdict for the run `trace`. `more` is appended to its text, and `servers` to its hosts."""
        culprit_then_others = sorted(self.named, key=lambda operation: operation is not self.culprit)
        if self.culprit is not None:
            returned_ns = self.culprit.return_time
            if returned_ns is not None:  # the journal has the exact time; see `HistoryClock`
                returned_ns = next((call.end for call in _calls_of([self.culprit], trace)), returned_ns)
            facts.update(called_ns=int(self.culprit.call_time), returned_ns=returned_ns)
            if culprits_events := events_of([self.culprit], trace):
                facts["event"] = culprits_events[-1]  # its return, or its call if it never returned
        if self.rivals:
            facts["rivals"] = " ".join(str(call.end_order) for call in _calls_of(self.rivals, trace))
        text = f"the history is not {self.property}: {self.why}{more}"
        distinct_hosts = dict.fromkeys((*map(host_of, culprit_then_others), *servers))
        return rule.broken(text, *distinct_hosts, events=events_of(culprit_then_others, trace), **facts)


def refutation_of(
    model: Model, history: Sequence[Operation], *, timeout: float | None = None, blame: Blame | None = None
) -> Refutation | None:
    """Returns why `history`, whose times are in ns, is not linearizable. Returns None if it is linearizable.

    Raises:
        Undecided: `timeout` (in seconds of wall time) is set, and either it or the test's time limit has expired.
    """
    shown = [_in_seconds(operation) for operation in history]
    try:
        check = HistoryCheck(model, shown, timeout, None)
        result = check.verdict()
        why = (check.info().explanation or "") if result is CheckResult.ILLEGAL else ""
    except (ModelError, AssertionError) as error:
        limit = error.__cause__ if isinstance(error, ModelError) else error  # within the model's step, or elsewhere
        if limit is None or not hasattr(limit, "verdict"):
            raise
        raise limit if timeout is None else _undecided(history, "the test's time limit", "pytest's --timeout") from None
    if result is CheckResult.OK:
        return None
    if result is CheckResult.UNKNOWN:
        raise _undecided(history, f"its limit of {timeout:g} s", "timeout=")
    if blame is not None:
        why = blame(shown, why)
    originals = dict(zip(map(id, shown), history, strict=True))
    named = [originals[key] for key in dict.fromkeys(map(id, named_in(why)))]
    suspects = [originals[id(operation)] for operation in suspects_in(why)]
    in_order = [operation for operation in history if any(operation is other for other in named)]
    why = retold(why, shown, float, lambda operation: host_title(host_of(operation)))
    return Refutation(why, in_order, suspects[0] if suspects else None, model.property, suspects[1:])


def rival_events(verdict: Verdict) -> list[int]:
    """Returns the events of the results that may be wrong instead of the blamed one."""
    return [int(number) for number in str(verdict.facts.get("rivals", "")).split()]


def time_of_failure(verdict: Verdict) -> int | None:
    """Returns the time, in ns, at which the culprit of a non-linearizable history returned. None for other verdicts."""
    returned = verdict.facts.get("returned_ns")
    return returned if type(returned) is int else None


def events_of(operations: Sequence[Operation], trace: RunTrace) -> list[int]:
    """Returns the event numbers of the call and the return of each of `operations`, whose times are in ns."""
    return [order for call in _calls_of(operations, trace) for order in (call.order, call.end_order) if order]


def _calls_of(operations: Sequence[Operation], trace: RunTrace) -> list[Call]:
    found = map(CallFinder(trace.calls).call_of, operations)
    return [call for call in found if call is not None]


def _undecided(history: Sequence[Operation], limit: str, option: str) -> Undecided:
    unknown = sum(operation.return_time is None for operation in history)
    obstacle = f"{unknown} of the {len(history)} operations have an unknown outcome"
    remedies = ["check each key alone with key=", "do fewer operations at a time"]
    if unknown:
        remedies.insert(0, "let clients retry, or raise labrpc.NoEffect where an operation certainly failed")
        remedies.insert(1, "let a client stop after a few timeouts")
    else:
        obstacle = f"{len({*map(host_of, history)})} clients did {len(history)} operations"
    remedy = "; ".join(remedies)
    error = Undecided(
        f"cannot tell whether the history is linearizable: the check reached {limit}, which says nothing about the "
        f"servers; {obstacle}; {remedy}; or allow more time with {option}"
    )
    error.obstacle, error.remedy = obstacle, remedy
    return error


def _in_seconds(operation: Operation) -> Operation:
    end = operation.return_time
    return replace(operation, call_time=operation.call_time / 1e9, return_time=None if end is None else end / 1e9)
