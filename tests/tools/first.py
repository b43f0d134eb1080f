"""Runs graded tests until a result meets a condition, usually the first failure."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from tester.clusters.run import Options
from tester.engine.attempt import Attempt, execute
from tester.engine.run_spec import RunSpec


def first[T](
    tries: Iterable[tuple[str, int]],
    options: Options,
    look: Callable[[Attempt], T | None],
    *,
    cpu_limit_s: float | None = None,
) -> T | None:
    """Runs `tries` in order, and returns the first result of `look` that is not None. Returns None if there is none.

    Args:
        tries: pairs of a test's name and a seed.
        look: called with each attempt, before its run is freed.
        cpu_limit_s: the CPU time that each run may take; None for no limit.

    Raises:
        UsageError: there is no such test.
    """
    for name, seed in tries:
        with execute(RunSpec(name, seed, options, cpu_s=cpu_limit_s)) as made:
            answer = look(made)
        if answer is not None:
            return answer
    return None
