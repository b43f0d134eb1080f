"""Groups the rules by what has gone wrong if they are broken, so that a finder can name the effects of its fact.

A course's own rule is in no group, since nothing is known of its causes. Its clues come from its `Cluster.clues`.
"""

from __future__ import annotations

from labrpc.base.code_rules import THREADS_SURVIVE
from labrpc.base.verdict import ASSERTION, RULES, Verdict
from tester.judge.applied_commands import SAME_COMMAND
from tester.judge.convergence import CONVERGES
from tester.judge.elections import MAJORITY, NEW_INDEX, ONE_LEADER, TRUE_ROLE
from tester.judge.graded_rules import SENDS_AGAIN, STEPS_DOWN, SUBMIT_SUCCEEDS
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.log_matching import ONE_ENTRY, SAME_PREFIX, TERMS_RISE
from tester.judge.old_verdicts import OLD
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME, SAME_TERM

__all__ = [
    "DIVERGED",
    "FALSE_LEADER",
    "NO_LEADER",
    "RIGHT_RESULT",
    "STALLED",
    "UNSPECIFIED",
    "WRONG_RESULT",
    "is_about_rafts_safety",
]

NO_LEADER = LEADER_IN_TIME, SAME_TERM
"""The servers do not settle on a leader."""

STALLED = APPLIED_IN_TIME, CONVERGES, SENDS_AGAIN, SUBMIT_SUCCEEDS
"""A command is not applied in time."""

FALSE_LEADER = ONE_LEADER, MAJORITY, TRUE_ROLE, STEPS_DOWN, NEW_INDEX
"""A server acts as a leader without the right to."""

DIVERGED = TERMS_RISE, ONE_ENTRY, SAME_PREFIX, SAME_COMMAND, THREADS_SURVIVE
"""Logs contradict each other. The code's own assertions and indices often notice that first, and a thread dies."""

RIGHT_RESULT = "right-result"
"""Given by its name, because the clusters declare this rule, and they import the clues."""

WRONG_RESULT = RIGHT_RESULT, LINEARIZABLE
"""A get or put ends in a result that it must not have."""

UNSPECIFIED = ASSERTION, OLD
"""The verdict may be about anything. These are only for facts that are mistakes in every design."""


def is_about_rafts_safety(verdict: Verdict) -> bool:
    rule = RULES.get(verdict.rule)
    return rule is not None and rule.kind == "safety" and rule.part.startswith("2")
