"""Enforces a check's timeout. The clock is read before each step of the model, since a step may be slow."""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import replace
from math import inf
from time import monotonic
from typing import Any, NoReturn

from tester.porcupine.model import Model, NondeterministicModel

_GRACE_SHARE, _LEAST_GRACE_S = 0.1, 0.05

_DEADLINE: ContextVar[float] = ContextVar("deadline", default=inf)
"""The deadline for the running call of `Model.decide` or `Model.contradiction`."""


class OutOfTime(BaseException):
    """Raised when a check's deadline has passed. It is not an `Exception`, which would be blamed on the model."""


def check_time() -> None:
    """Raises `OutOfTime` if the deadline has passed.

    A model's own search, such as its `decide`, must call this regularly. Otherwise only `step` checks the deadline.
    """
    if monotonic() >= _DEADLINE.get():
        raise OutOfTime


class TimeLimit:
    """A deadline that is `seconds` from now. With None there is no deadline."""

    def __init__(self, seconds: float | None) -> None:
        self._seconds = inf if seconds is None else seconds
        self._deadline = monotonic() + self._seconds

    @property
    def is_over(self) -> bool:
        return monotonic() >= self._deadline

    @property
    def left(self) -> float | None:
        """The seconds until the deadline, or None if there is no deadline."""
        return None if self._deadline == inf else max(0.0, self._deadline - monotonic())

    def at_most(self, seconds: float) -> float:
        return max(0.0, min(seconds, self._deadline - monotonic()))

    def add_grace(self) -> None:
        """Extends the deadline if necessary, so that a little time remains to collect the evidence."""
        self._deadline = max(self._deadline, monotonic() + max(self._seconds * _GRACE_SHARE, _LEAST_GRACE_S))

    def watched(self, model: Model | NondeterministicModel) -> Model:
        """Wraps `model` so that its steps, comparisons and calls of `check_time` raise `OutOfTime` at the deadline."""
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

    def _timed[Result](self, work: Callable[[Any], Result]) -> Callable[[Any], Result]:
        def timed(operations: Any) -> Result:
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
