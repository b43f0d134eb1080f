"""A test's runs end when its points are certain, and the points are those that all runs would give."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec import structs

from labrpc.base.code_rules import CALLS_RETURN, IS_IMPLEMENTED, NO_SPIN, STARTS
from labrpc.base.verdict import ASSERTION
from tester.course.grading.grades_database import Store
from tester.course.grading.needed_runs import NeededRuns
from tester.course.grading.run_jobs import do_jobs, needed_jobs
from tester.course.grading.scores import score_submission
from tester.engine.result import Result
from tests.harness.tester.course.made_up import FAILED, HARNESS, PASSED, a_rule, outcomes, submission

ANN = submission("ann")


def rule_of(test="test_x", part="2A", **options):
    return replace(a_rule(part, test, **options), all_runs=False)


def made(rules, possible):
    """Those of the outcomes that one worker makes."""
    needed, found = NeededRuns(rules), []
    for outcome in sorted(possible, key=lambda each: each.job.run):
        if outcome.job in needed:
            needed.add(outcome)
            found.append(outcome)
    return found


@pytest.mark.parametrize(
    ("policy", "statuses", "runs"),
    [
        ("all", [PASSED] * 20, 20),
        ("all", [PASSED, PASSED] + [FAILED] * 18, 3),
        ("all", [HARNESS] + [FAILED] * 19, 2),
        ("threshold", [PASSED] * 20, 18),
        ("threshold", [FAILED] * 20, 3),
        ("fraction", [FAILED] * 20, 20),
    ],
)
@pytest.mark.parametrize("points", [10, 0])
def test_runs_end_when_the_points_are_certain(policy, statuses, runs, points):
    rule = rule_of(policy=policy, points=points)

    found = made([rule], outcomes("d", rule, statuses))

    assert len(found) == runs
    assert score_submission(ANN, [rule], found).is_final


@pytest.mark.slow
@given(st.sampled_from(["all", "fraction", "threshold"]), st.lists(st.sampled_from([PASSED, FAILED]), min_size=1))
def test_points_are_those_of_all_runs_and_needless_runs_change_nothing(policy, statuses):
    rule = rule_of(policy=policy, runs=len(statuses))
    possible = outcomes("d", rule, statuses)

    early = score_submission(ANN, [rule], made([rule], possible))

    assert early.total == score_submission(ANN, [replace(rule, all_runs=True)], possible).total
    assert early == score_submission(ANN, [rule], reversed(possible))


@pytest.mark.parametrize(
    ("verdict", "at", "runs"),
    [
        pytest.param(STARTS.broken("", is_import_error=True), 0.0, 3, id="no import"),
        pytest.param(STARTS.broken(""), 0.0, 5 * 3, id="constructor raises"),
        pytest.param(IS_IMPLEMENTED.broken(""), 0.0, 5 * 3, id="not written"),
        pytest.param(NO_SPIN.broken("", in_constructor=True), 1.0, 5 * 3, id="constructor spins"),
        pytest.param(CALLS_RETURN.broken("", in_constructor=True), 60.0, 5 * 3, id="constructor waits"),
        pytest.param(NO_SPIN.broken(""), 0.1, 5 * 20, id="a thread spins"),
        pytest.param(STARTS.broken("", is_import_error=True), 2.5, 5 * 20, id="a restart fails"),
        pytest.param(ASSERTION.broken("it did not start: SyntaxError"), 0.1, 5 * 20, id="words do not count"),
    ],
)
def test_code_that_does_not_start_is_settled_after_a_few_runs(verdict, at, runs):
    rules = [rule_of(f"test_{number}", policy="fraction") for number in range(5)]
    other = rule_of("test_other", "3A", runs=1)
    possible = [
        structs.replace(each, virtual_s=at) for rule in rules for each in outcomes("d", rule, [FAILED] * 20, verdict)
    ]

    found = made([*rules, other], [*possible, *outcomes("d", other, [PASSED])])

    score = score_submission(ANN, [*rules, other], found)
    assert len(found) == runs + 1
    assert (score.is_final, score.bounds) == (True, (10, 10))


def test_a_run_that_hangs_is_repeated_before_the_others_of_its_test_are_made(tmp_path):
    rule, asked = rule_of(), []

    class Hanging:
        size = 2

        def run(self, tasks):
            for task in tasks:
                asked.append(task.job.run)
                yield task.job, Result(verdict=ASSERTION.broken("it hangs"), depends=True)

    jobs = [outcome.job for outcome in outcomes(ANN.digest, rule, [FAILED] * 20)]
    with Store(tmp_path) as store:
        store.begin([ANN], jobs, parts=["2A"], suite="s", seeds="public 1")
        do_jobs(store, jobs, Hanging(), lambda _: None, lambda _: None, rules=[rule])

        assert asked == [0, 0]
        assert needed_jobs(store, [rule]) == []
        assert needed_jobs(store, [replace(rule, policy="fraction")]) == jobs[1:]
