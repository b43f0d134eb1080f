"""The exact verdicts on mutants: who did what, and what led to it."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import ASSERTION, Verdict
from tester.clusters.clerks import RIGHT_RESULT
from tester.judge.clerk_rules import JUSTIFIED_MAYBE
from tester.judge.linearizability import LINEARIZABLE
from tests.harness.solutions import attempt, plant_mutant
from tests.harness.verdicts import assert_breaks, golden

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("mutant", "test", "rule"),
    [
        ("equal-put-is-ok", "test_basic", RIGHT_RESULT),
        ("followers-answer-gets", "test_basic", LINEARIZABLE),
        ("says-no-key-when-a-get-fails", "test_one_partition", LINEARIZABLE),
        ("snapshot-of-what-is-new", "test_snapshot_rpc", RIGHT_RESULT),
        ("clerk-pause-grows-without-end", "test_no_majority", ASSERTION),
        ("clerk-gives-up-too-early-on-a-busy-leader", "test_speed", JUSTIFIED_MAYBE),
    ],
    ids=lambda value: getattr(value, "name", value),
)
def test_a_verdict_names_the_cause(tmp_path, mutant, test, rule):
    error = attempt(test, 1, solution=plant_mutant(mutant, tmp_path))
    assert error is not None
    assert_breaks(Verdict.of(error), rule)
    golden(str(error))


def test_a_history_that_is_wrong_since_a_restore_names_the_snapshot(tmp_path):
    solution = plant_mutant("restore-keeps-what-it-has", tmp_path)
    error = attempt("test_snapshot_recover_many_clients", 16, solution=solution)
    assert_breaks(Verdict.of(error), LINEARIZABLE, "c1", "c19", 0, 4, index=67, call="get")
    golden(str(error))
