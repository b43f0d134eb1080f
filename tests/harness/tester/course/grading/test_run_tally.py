"""Every output explains a test's points by all its runs, and calls neither full points failed nor a guess final."""

from __future__ import annotations

import html
import io
import itertools
import json
from dataclasses import astuple, replace

import pytest
from msgspec import structs
from rich.console import Console

from tester.course.check.github_report import GitHubReport
from tester.course.check.terminal_report import show_part
from tester.course.settings.point_rules import POLICIES
from tester.course.settings.run_tally import RunTally
from tester.instructor.results.class_table import class_csv
from tester.instructor.results.results_json import submission_json, why_no_points
from tester.instructor.results.similar_failures import failing_alike, kinds_of
from tester.instructor.results.student_page import student_page
from tester.judge.elections import ONE_VOTE
from tester.plugin import points
from tests.harness.tester.course.grading.test_partial_credit import made_up, scored
from tests.harness.verdicts import golden


@pytest.fixture
def outputs(tmp_path, monkeypatch):
    """Returns the text of each output for a score."""
    for name in ("GITHUB_OUTPUT", "GITHUB_STEP_SUMMARY"):
        monkeypatch.setenv(name, str(tmp_path / name))

    def of(score) -> dict[str, str]:
        GitHubReport().write(score)
        printed = io.StringIO()
        show_part(Console(file=printed, width=500), score, "2A", None)
        return {
            "page": html.unescape(student_page(score, "", {}).decode()),
            "Gradescope": json.dumps(submission_json(score)),
            "GitHub": (tmp_path / "GITHUB_STEP_SUMMARY").read_text(encoding="utf-8"),
            "check": printed.getvalue(),
        }

    return of


def under_pytest(monkeypatch, tests: dict[str, str], **options) -> list[str]:
    """Returns pytest's lines about points. `tests` maps a name to its runs, which are written as for `made_up`."""
    rules = {name: made_up(runs, name, **options)[0] for name, runs in tests.items()}
    monkeypatch.setattr(points, "_course_rules", lambda parts: rules)
    reports = []
    for name, runs in tests.items():
        for seed, run in enumerate(runs):
            properties = [("part", "2A"), ("points", "10"), ("only_risk", "yes" if run == "r" else "")]
            outcome = "passed" if run == "." else "failed"
            node = f"test_2a.py::{name}[{seed}]"
            reports.append(pytest.TestReport(node, ("", 0, ""), {}, outcome, None, "call", user_properties=properties))
    return [*points.summary({"": reports}, "virtual")]


@pytest.mark.parametrize("policy", POLICIES)
@pytest.mark.parametrize("runs", ["...r", "r..H", "rHH.", "rrrH"])
def test_every_output_counts_the_harmless_runs(outputs, monkeypatch, policy, runs):
    score = scored(made_up(runs, policy=policy))
    [test] = score.tests
    texts = outputs(score) | {"pytest": "\n".join(under_pytest(monkeypatch, {"test_x": runs}, policy=policy))}
    assert test.tally == RunTally(*map(runs.count, ".rH"))
    assert [name for name, text in texts.items() if test.account not in text] == []


def test_the_accounts_agree_with_the_points():
    lines = []
    for policy, runs in itertools.product(POLICIES, ["r", "rrrr", "...r", "r..H", "rHH."]):
        [test] = scored(made_up(runs, policy=policy)).tests
        lines.append(f"{policy}, {test.points} of 10: {test.account}")
    golden("\n".join(lines))


@pytest.mark.slow
@pytest.mark.parametrize("policy", POLICIES)
def test_runs_that_were_not_made_are_counted_too(policy):
    for runs, finished in itertools.product(itertools.product(".rH", repeat=3), (2, 4)):
        rule, found = made_up("r" + "".join(runs), policy=policy, all_runs=False)
        score = scored((rule, found[:finished]))
        for test in (*score.tests, *score.settled().tests):
            assert sum(astuple(test.tally)) == 4
            assert bool(test.tally.unfinished) == (test.unresolved or test.is_settled)
            assert test.account.startswith(test.tally.counts)


def test_pytest_sums_up_the_runs_of_many_tests(monkeypatch):
    _, line = under_pytest(monkeypatch, dict.fromkeys(["test_a", "test_b", "test_c"], ".rrH"))
    assert RunTally(3, 6, 3).counts in line


@pytest.mark.parametrize(("cost", "groups"), [(0.2, [(1, False), (2, True)]), (1, [(3, False)])])
def test_harmless_runs_are_not_grouped_with_runs_that_cost_more(cost, groups):
    tests = scored(*(made_up("rHr", name, policy="fraction", risk_cost=cost) for name in ("test_a", "test_b"))).tests
    assert [(len(kind.failures), kind.are_harmless) for kind in kinds_of(tests[0])] == groups
    assert len(failing_alike(tests)) == len(groups)


def test_tests_that_earn_nothing_for_one_verdict_still_count_their_harmless_runs(outputs):
    score = scored(made_up("rH", "test_a"), made_up("rrH", "test_b"))
    assert [name for name, text in outputs(score).items() if score.tests[1].account not in text] == []


def test_a_zero_is_explained_by_a_run_that_has_caused_it():
    rule, found = made_up("rrrH")
    found[-1] = structs.replace(found[-1], verdict=ONE_VOTE.broken("the cause", place="elsewhere"))
    assert "the cause" in why_no_points(scored((rule, found)))


@pytest.mark.parametrize(
    ("runs", "options", "status"),
    [
        ("...H", {"policy": "threshold"}, "passed"),
        ("rr", {"risk_cost": 0}, "passed"),
        ("rr", {}, "failed"),
        ("...H", {"policy": "fraction"}, "failed"),
    ],
)
def test_a_test_with_full_points_has_passed(outputs, tmp_path, runs, options, status):
    [test] = json.loads(outputs(scored(made_up(runs, **options)))["Gradescope"])["tests"]
    assert test["status"] == status
    assert ("status=success" in (tmp_path / "GITHUB_OUTPUT").read_text()) == (status == "passed")


@pytest.mark.parametrize(("runs", "status"), [(".", "passed"), ("H", "failed")])
def test_a_test_without_points_shows_whether_its_runs_passed(runs, status):
    assert submission_json(scored(made_up(runs, points=0)))["tests"][0]["status"] == status


@pytest.mark.parametrize(
    ("finished", "policy", "is_provisional"),
    [(".", "all", True), (".H", "fraction", True), ("", "all", True), (".H", "all", False), ("....", "all", False)],
)
def test_points_are_provisional_if_unfinished_runs_could_change_them(
    outputs, tmp_path, finished, policy, is_provisional
):
    rule, found = made_up(finished.ljust(4, "."), policy=policy)
    score = scored((rule, found[: len(finished)])).settled()
    texts = outputs(score) | {"table": class_csv([score], [], [rule]).decode()}
    assert {"provisional" in text for text in texts.values()} == {is_provisional}
    assert json.loads(texts["Gradescope"])["extra_data"]["raftlab"]["final"] != is_provisional
    assert "status=error" not in (tmp_path / "GITHUB_OUTPUT").read_text()


def test_a_hidden_test_makes_the_total_provisional_without_being_named():
    rule, found = made_up("....", "test_unseen")
    results = submission_json(scored(made_up("."), (replace(rule, visibility="hidden"), found[:1])).settled())
    assert ("provisional" in results["output"], "test_unseen" in results["output"]) == (True, False)
    assert results["extra_data"]["raftlab"]["final"] is False
