"""Finds what else goes wrong after the first violation: it repeats the run, and the judge does not stop it.

The first violation is the cause, or closest to it. The later symptoms show what it leads to.
"""

from __future__ import annotations

import contextlib
import dataclasses
import math
import warnings

from labrpc.errors import InvariantViolation, RunLimitExceeded
from labrpc.verdict import Verdict
from tester.attempts import interrupts
from tester.attempts.attempt import Attempt

__all__ = ["later_symptoms"]

_MOST = 4
_LONGEST_WALL_S = 3.0


class _Enough(AssertionError):
    pass


def later_symptoms(attempt: Attempt, *, within_s: float | None = None) -> list[str]:
    """The verdicts on what follows the failure in the same run: one of each kind, the test's own assertion last.

    After a violation of the judge's rules the run can go on. After any other failure it cannot, and the list is empty.

    Args:
        within_s: for how many seconds of the run's clock the run goes on; None: for a few seconds of wall time.
    """
    run, error = attempt.run, attempt.error
    if not isinstance(error, InvariantViolation):
        return []
    plan = dataclasses.replace(run.plan, carries_on=True)
    limit: contextlib.AbstractContextManager[None] = interrupts.ended_after(
        run, _LONGEST_WALL_S, _Enough("there is more, but it takes too long")
    )
    if within_s is not None:
        limit = contextlib.nullcontext()
        plan = dataclasses.replace(plan, longest_s=run.clusters[-1].now + within_s)
    with warnings.catch_warnings(), run.aside(plan), limit:
        warnings.simplefilter("ignore")
        ended = attempt.again()
        found: list[Exception] = [each for cluster in run.clusters for each in cluster.coordinator.tolerated or ()]
    # The run was ended on purpose, by either limit: that is no symptom.
    is_over = isinstance(ended, _Enough) or (plan.longest_s < math.inf and isinstance(ended, RunLimitExceeded))
    if isinstance(ended, AssertionError) and not is_over:
        found.append(ended)
    texts = {Verdict.of(error).kind: ""}
    for verdict in map(Verdict.of, found):
        texts.setdefault(verdict.kind, verdict.text)
    return list(texts.values())[1 : _MOST + 1]
