"""Ends a check in time, whatever a step of its model costs: the clock is read before each one."""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import replace
from math import inf
from time import monotonic
from typing import Any, NoReturn, TypeVar

from tester.porcupine.model import Model, NondeterministicModel

__all__ = ["OutOfTime", "TimeLimit", "check_time"]

_GRACE_SHARE, _LEAST_GRACE_S = 0.1, 0.05

_Result = TypeVar("_Result")
_DEADLINE: ContextVar[float] = ContextVar("deadline", default=inf)
"""The deadline of the model's own decision that is running."""


class OutOfTime(BaseException):
    """Raised in place of a step. It is no `Exception`, which would be taken for a fault of the model."""


def check_time() -> None:
    """Raises `OutOfTime` if the check's time is over. A model's own search calls it, since it takes no steps."""
    if monotonic() >= _DEADLINE.get():
        raise OutOfTime


class TimeLimit:
    """A limit of `seconds` from now; None: no limit."""

    def __init__(self, seconds: float | None) -> None:
        self._seconds = inf if seconds is None else seconds
        self._deadline = monotonic() + self._seconds

    @property
    def is_over(self) -> bool:
        return monotonic() >= self._deadline

    @property
    def left(self) -> float | None:
        """The seconds that are left; None without a limit."""
        return None if self._deadline == inf else max(0.0, self._deadline - monotonic())

    def at_most(self, seconds: float) -> float:
        """`seconds`, or what is left if that is less."""
        return max(0.0, min(seconds, self._deadline - monotonic()))

    def add_grace(self) -> None:
        """Leaves at least a little time from now on, to say what was found."""
        self._deadline = max(self._deadline, monotonic() + max(self._seconds * _GRACE_SHARE, _LEAST_GRACE_S))

    def watched(self, model: Model | NondeterministicModel) -> Model:
        """`model`, whose steps, comparisons and calls of `check_time` raise `OutOfTime` once the time is over."""
        if self._deadline < inf:
            model = replace(model, step=self._step(model.step), equal=model.equal and self._equal(model.equal))
            if isinstance(model, Model):
                decide, contradiction = model.decide, model.contradiction
                model = replace(
                    model,
                    decide=decide and self._timed(decide),
                    contradiction=contradiction and self._timed(contradiction),
                )
        return model.to_model() if isinstance(model, NondeterministicModel) else model

    def _timed(self, work: Callable[[Any], _Result]) -> Callable[[Any], _Result]:
        def timed(operations: Any) -> _Result:
            token = _DEADLINE.set(self._deadline)
            try:
                return work(operations)
            finally:
                _DEADLINE.reset(token)

        return timed

    def _step(self, step: Callable[[Any, Any, Any], Any]) -> Callable[[Any, Any, Any], Any]:
        return lambda state, input, output: step(state, input, output) if monotonic() < self._deadline else _give_up()

    def _equal(self, equal: Callable[[Any, Any], bool]) -> Callable[[Any, Any], bool]:
        return lambda left, right: equal(left, right) if monotonic() < self._deadline else _give_up()


def _give_up() -> NoReturn:
    raise OutOfTime
