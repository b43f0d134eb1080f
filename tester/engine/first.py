"""Runs graded tests until a result meets a condition, usually the first failure."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TypeVar

from tester.clusters.run import Options
from tester.engine.attempt import Attempt, execute
from tester.engine.run_spec import RunSpec

__all__ = ["first"]

T = TypeVar("T")


def first(
    tries: Iterable[tuple[str, int]],
    options: Options,
    look: Callable[[Attempt], T | None],
    *,
    cpu_limit_s: float | None = None,
) -> T | None:
    """The first answer of `look`; None if it has none for any of `tries`.

    Args:
        tries: names of tests, each with a seed.
        look: called with each attempt, while its run can still be looked at.
        cpu_limit_s: CPU time a run may take; None: as much as it takes.

    Raises:
        UsageError: there is no such test.
    """
    for name, seed in tries:
        with execute(RunSpec(name, seed, options, cpu_s=cpu_limit_s)) as made:
            answer = look(made)
        if answer is not None:
            return answer
    return None
