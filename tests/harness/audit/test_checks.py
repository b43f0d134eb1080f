"""Each check of the audit accepts a true report, and fails if that report or its run has been doctored."""

from __future__ import annotations

import pytest

from tester.engine.graded import graded_test
from tests.harness.audit import (
    designs,
    doctored_clues,
    doctored_events,
    doctored_reports,
    doctored_statements,
    doctored_verdicts,
    verdict_checks,
    whole_report,
)
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.failures import CATCHES, failed_run, witnessed_failures
from tests.harness.audit.sentences import Sentence
from tests.harness.solutions import changed_reference, plant_mutant

CASES = doctored_clues, doctored_events, doctored_statements, doctored_verdicts
TESTED_ON_REAL_RUNS = {Check.DESIGN_IS_READ, *(case.check for case in doctored_reports.CASES)}


@pytest.mark.slow
@pytest.mark.parametrize("case", doctored_reports.CASES, ids=lambda case: case.check.name)
def test_a_check_accepts_a_real_report_and_refutes_a_doctored_one(case):
    true = case.audit(case.truth)

    assert true.looks[case.check]
    assert true.problems == []
    assert case.check in case.audit(case.lie).failed


@pytest.mark.slow
def test_a_state_that_the_audit_cannot_read_counts_as_false(monkeypatch):
    monkeypatch.setattr(designs, "_READERS", {})

    assert whole_report.audit_mutant("vote-not-saved").failed >= {Check.DESIGN_IS_READ, Check.CHART, Check.HEADING}


@pytest.mark.parametrize(
    "check", [check for check in Check if check not in TESTED_ON_REAL_RUNS], ids=lambda check: check.name
)
def test_a_check_accepts_the_truth_and_can_fail(check):
    cases = next((module for module in CASES if check in module.CHECKS), None)
    assert cases, f"add a case for {check.name} to one of the files doctored_*.py, or delete the check"

    cases.examine(check, true := Audit(), is_doctored=False)
    cases.examine(check, doctored := Audit(), is_doctored=True)

    assert true.looks[check]
    assert true.problems == []
    assert check in doctored.failed


# The cases above contain copies of verdicts and findings. The tests below show that raftlab still words them that way.

MUTANTS = {
    Check.ELECTION_AFTER_A_RESET: "refused-append-is-no-sign-of-life",
    Check.SNAPSHOT_GOES_BACK: "late-snapshot-goes-back",
    Check.APPLIED_DURING_AN_APPEND: "commit-before-the-check",
    Check.ONLY_ATTEMPT: "always-maybe",
    Check.WRITE_WHILE_HELD: "lock-frees-a-strangers",
    Check.WRITE_DURING_A_RELEASE: "lock-freed-until-ok",
    Check.ANSWER_AFTER_A_MOVE: "delete-thaws-the-shard",
}
OTHER_RUNS = {"refused-append-is-no-sign-of-life": ("test_figure8_unreliable", 2)}
"""With seed 1, a script catches this mutant, and words its own verdict."""
CHANGES = {
    Check.OWN_COMMIT_INDEX: ("args.leader_commit", "min(args.leader_commit, 1)"),
}


@pytest.mark.slow
@pytest.mark.parametrize("phrase", verdict_checks.PHRASES, ids=lambda phrase: phrase.check.name)
def test_a_check_recognises_and_accepts_a_real_verdict(phrase, tmp_path):
    test, seed = (CATCHES | OTHER_RUNS)[MUTANTS[phrase.check]]

    with failed_run(graded_test(test), seed, plant_mutant(MUTANTS[phrase.check], tmp_path / "mutant")) as run:
        phrase.examine(Sentence(run.verdict.text, run.verdict.events, list(run.journal)), audit := Audit())

        assert audit.looks[phrase.check], run.verdict.text
        assert audit.problems == []


@pytest.mark.slow
@pytest.mark.parametrize("check", CHANGES, ids=lambda check: check.name)
def test_a_check_recognises_and_accepts_a_real_finding(check, tmp_path):
    with witnessed_failures(changed_reference(tmp_path, *CHANGES[check]), "test_basic_agree", 1) as (failure, _):
        whole_report.examine(failure, audit := Audit())

        assert audit.looks[check], failure.report.causes.findings
        assert audit.problems == []
