"""What a Raft's cluster demands beyond the judge's rules."""

from __future__ import annotations

from labrpc.base.verdict import Verdict
from tester.judge.progress import APPLIED_IN_TIME
from tests.harness.solutions import attempt, plant_mutant
from tests.harness.verdicts import assert_breaks, golden


def test_a_snapshot_that_a_restart_loses_is_named(tmp_path):
    error = attempt("test_snapshot_init", 1, solution=plant_mutant("installed-snapshot-waits-for-next-save", tmp_path))
    assert_breaks(Verdict.of(error), APPLIED_IN_TIME)
    golden(str(error))
