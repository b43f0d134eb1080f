"""How runs that only risk harm are scored, stored and shown."""

from __future__ import annotations

import itertools
import json
from dataclasses import replace

import pytest
from msgspec import structs

from labrpc.errors import UsageError
from tester.course.check.github_report import GitHubReport
from tester.course.grading.grades_database import Store
from tester.course.grading.lost_points import losses
from tester.course.grading.scores import score_submission
from tester.course.settings.point_rules import POLICIES
from tester.instructor.results.results_json import submission_json
from tester.instructor.results.student_page import student_page
from tester.judge.elections import ONE_LEADER, ONE_VOTE
from tests.harness.courses import rules_from, rules_in
from tests.harness.tester.course.made_up import FAILED, PASSED, a_rule, outcomes, submission

ANN = submission("ann")
VERDICTS = {"r": ONE_VOTE.broken("twice", risk="harmless"), "H": ONE_VOTE.broken("twice", risk="harmful", harm="boom")}


def made_up(runs, test="test_x", **options):
    """Returns a rule and its outcomes. In `runs`, "." passes, "r" only risks harm, and "H" does harm."""
    rule = replace(a_rule("2A", test), **{"runs": len(runs), "threshold": 0.75, "risk_cost": 0.2, **options})
    found = outcomes(ANN.digest, rule, [PASSED if run == "." else FAILED for run in runs])
    return rule, [structs.replace(each, verdict=VERDICTS.get(run)) for each, run in zip(found, runs, strict=True)]


def scored(*tests):
    return score_submission(ANN, [rule for rule, _ in tests], [each for _, found in tests for each in found])


@pytest.mark.parametrize(
    ("runs", "points"),
    [("rrrr", (8, 8, 8)), ("...r", (8, 9.5, 10)), ("r..H", (0, 7, 8)), ("rHH.", (0, 4.5, 0))],
)
def test_each_policy_applies_to_both_shares(runs, points):
    assert tuple(scored(made_up(runs, policy=policy)).total for policy in POLICIES) == points


@pytest.mark.slow
@pytest.mark.parametrize("policy", POLICIES)
@pytest.mark.parametrize("cost", [0, 0.2, 1])
def test_ending_early_changes_no_points_and_the_cost_changes_no_exit_code(policy, cost):
    for runs in map("".join, itertools.product(".rH", repeat=4)):
        [early], [late] = (scored(made_up(runs, policy=policy, risk_cost=cost, all_runs=it)).tests for it in (0, 1))
        [harmful] = scored(made_up(runs.replace("r", "H"), policy=policy)).tests
        assert (early.points, early.is_success) == (late.points, harmful.is_success), runs
        assert cost < 1 or early.points == harmful.points


def test_a_test_that_runs_out_of_time_keeps_its_partial_credit():
    rule, found = made_up("rr..")
    assert scored((rule, found[:2])).unresolved
    assert scored((rule, found[:2])).settled().total == 8


@pytest.mark.parametrize(("runs", "keeps_points"), [("r.", True), ("rH", False)])
def test_a_risky_run_promises_partial_credit_only_if_the_test_gets_it(runs, keeps_points):
    rule, found = made_up(runs)
    [test] = scored((rule, found)).tests
    assert bool(test.points) == bool(test.cost_of(found[0])) == keeps_points


def test_lost_points_are_grouped_by_rule():
    [loss] = losses(scored(made_up("r", "test_a"), made_up("H", "test_b"), made_up(".", "test_c")).tests)
    assert (loss.rule, loss.points, [test.rule.test for test in loss.tests]) == ("one-vote", 12, ["test_b", "test_a"])


@pytest.mark.parametrize(("policy", "lost"), [("fraction", (4, 0.4)), ("all", (8, 2)), ("threshold", (10, 0))])
def test_harmless_runs_are_booked_on_their_own_rule(monkeypatch, policy, lost):
    monkeypatch.setitem(VERDICTS, "H", ONE_LEADER.broken("two leaders", risk="harmful", earlier_rule="one-vote"))

    found = losses(scored(made_up(".rH.H", policy=policy)).tests)

    expected = {rule: points for rule, points in zip(("one-leader", "one-vote"), lost, strict=True) if points}
    assert {loss.rule: float(loss.points) for loss in found} == expected


@pytest.mark.parametrize(("runs", "said", "unsaid"), [("rr", "keeps 80 %", "boom"), ("rrH", "boom", "keeps 80 %")])
def test_every_report_explains_the_run_that_decides(tmp_path, monkeypatch, runs, said, unsaid):
    for name in ("GITHUB_OUTPUT", "GITHUB_STEP_SUMMARY"):
        monkeypatch.setenv(name, str(tmp_path / name))
    score = scored(made_up(runs))
    GitHubReport().write(score)
    on_github = (tmp_path / "GITHUB_STEP_SUMMARY").read_text()
    for text in on_github, json.dumps(submission_json(score)), student_page(score, "", {}).decode():
        assert said in text
        assert unsaid not in text


@pytest.mark.parametrize("order", [list, reversed])
def test_a_harmful_run_keeps_its_report_after_many_risks(tmp_path, order):
    _, found = made_up("rrrH")
    with Store(tmp_path) as store:
        store.begin([ANN], [each.job for each in found], parts=["2A"], suite="", seeds="public 1")
        for each in order(found):
            if not store.is_explained(each.job, is_only_risk=each.is_only_risk):
                each = structs.replace(each, artefacts={"report.txt": b"x"})
            store.add(each)
        assert [bool(store.artefacts(each.job)) for each in found] == [True, False, False, True]


@pytest.mark.slow
def test_an_earlier_releases_grading_keeps_the_full_cost_until_the_key_is_set():
    def grade(part, stored, **keys):
        whole = rules_from(keys, [part]).as_begun(stored).with_parts_of(stored)
        return {rule.risk_cost for rule in whole.of_part(part)}, json.loads(json.dumps(whole.as_json()))

    costs, stored = grade("2A", {})
    assert costs == grade("2B", stored)[0] == {0.2}
    del stored["predates_risk_cost"]
    costs, stored = grade("2B", stored)
    assert costs == grade("2C", stored)[0] == {1}
    assert grade("2C", stored, risk_cost=0.2)[0] == {0.2}


@pytest.mark.parametrize("value", ["20", "-0.1", '"20%"', "true", "nan"])
def test_a_cost_that_is_no_share_is_refused(tmp_path, value):
    (tmp_path / "course.toml").write_text(f"risk_cost = {value}")
    with pytest.raises(UsageError, match=r"risk_cost is .* from 0 to 1"):
        rules_in(tmp_path / "course.toml")
