"""The summary of several failures: groups by rule, each with its shortest run."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import ASSERTION
from tester.judge.elections import ONE_VOTE
from tester.judge.graded_rules import FEW_RPCS
from tester.judge.old_verdicts import read_old_verdict
from tester.report.compose.failure_kinds import FailedRun, rule_summary
from tests.harness.conftest import ROOT
from tests.harness.solutions import plant_mutant
from tests.harness.verdicts import golden

RUNS = [
    FailedRun(test, seed, verdict, None, events, f"pytest -k {test} --seed {seed}")
    for test, seed, verdict, events in [
        ("test_a", "1", ASSERTION.broken("", place="test_2b.py:7"), 20),
        ("test_b", "1", ASSERTION.broken("", place="test_2b.py:9"), 30),
        ("test_c", "1", FEW_RPCS.broken("", place="test_2b.py:1"), 5000),
        ("test_d", "1", FEW_RPCS.broken("", place="test_2b.py:2"), None),
        ("test_d", "2", FEW_RPCS.broken("", place="test_2b.py:2"), 1200),
        ("test_e", "1", ONE_VOTE.broken(""), None),
        ("test_f", "1", read_old_verdict("it broke"), None),
    ]
]


def test_failures_are_grouped_by_rule_and_plain_asserts_by_place():
    assert list(rule_summary(RUNS)) == list(rule_summary(RUNS[::-1]))
    golden("\n".join(rule_summary(RUNS)))


def test_a_single_failure_has_no_summary():
    assert list(rule_summary(RUNS[:1])) == []


@pytest.mark.slow
@pytest.mark.parametrize("workers", [(), ("-n", "2")], ids=["one process", "workers"])
def test_pytest_names_the_shortest_run_of_a_rule(run_pytest, tmp_path, workers):
    solution = plant_mutant("append-not-saved", tmp_path)
    tests = "test_persist_basic or test_persist_partitioned_leader"
    file = str(ROOT / "tests" / "labs" / "test_2c_persistence.py")
    options = "--seed", "1", "--runs", "2", "--solution", str(solution), "--tb=no"
    result = run_pytest("-k", tests, *options, *workers, tests=file)
    result.stdout.fnmatch_lines(
        ["failures grouped by rule; *", "  same-command (2 tests, 4 runs; * events): pytest *--seed *"],
        consecutive=True,
    )
