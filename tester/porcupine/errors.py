"""The errors of the checker: an impossible history, and a model that breaks its contract."""

from __future__ import annotations


class HistoryError(ValueError):
    """An impossible history, for example one in which an operation returns before its call."""


class ModelError(RuntimeError):
    """A model that breaks its contract.

    It raised an exception, returned something other than (bool, state), or gave two answers for the same state and
    operation.
    """
