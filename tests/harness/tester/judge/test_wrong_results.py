"""A verdict on a store's history blames the result that is wrong, or all that may be."""

from __future__ import annotations

import pytest

from tester.judge.linearizability import refutation_of
from tester.judge.wrong_results import blame_wrong_results
from tester.porcupine import KvInput, KvOutput, Operation, kv_model
from tests.harness.audit.failures import witnessed_failures
from tests.harness.solutions import changed_reference
from tests.harness.verdicts import golden


def put(clerk, version, err, start, end):
    """Returns a put whose value is the name of its clerk."""
    return Operation(clerk, KvInput("put", "k", clerk, version), start, KvOutput(err), end)


def get(clerk, value, version, start, end):
    return Operation(clerk, KvInput("get", "k"), start, KvOutput("OK", value, version), end)


CASES = {
    "a refused value is read": ([put("a", 1, "VERSION", 2, 9), get("b", "a", 2, 3, 4)], "ab", "a"),
    "a third clerk is rightly refused": (
        [put("a", 1, "VERSION", 2, 9), put("c", 1, "VERSION", 3, 4), get("b", "a", 2, 5, 6)],
        "ab",
        "a",
    ),
    "a put builds on a refused one": ([put("a", 1, "VERSION", 2, 9), put("b", 2, "OK", 3, 4)], "ab", "a"),
    "one of two refusals is wrong": ([put("a", 1, "VERSION", 2, 9), put("b", 1, "VERSION", 3, 4)], "ab", "ab"),
    "overlapping puts succeed": ([put("a", 1, "OK", 2, 4), put("b", 1, "OK", 3, 5)], "ab", "ab"),
    "a later put succeeds too": ([put("a", 1, "OK", 2, 3), put("b", 1, "OK", 4, 5)], "ab", "b"),
    "a stale get": ([put("a", 1, "OK", 2, 3), put("c", 1, "VERSION", 2, 4), get("b", "z", 1, 5, 6)], "ab", "b"),
    "new and then old": ([put("a", 1, "OK", 2, 9), get("b", "a", 2, 3, 4), get("c", "z", 1, 5, 6)], "bc", "bc"),
}


def clerks_of(operations):
    return "".join(sorted(operation.client_id for operation in operations))


@pytest.mark.parametrize(("operations", "named", "blamed"), CASES.values(), ids=CASES)
def test_a_refutation_blames_the_results_that_may_be_wrong(operations, named, blamed):
    refutation = refutation_of(kv_model(), [put("z", 0, "OK", 0, 1), *operations], blame=blame_wrong_results)

    assert clerks_of(refutation.named) == named
    assert clerks_of([refutation.culprit, *refutation.rivals]) == blamed


LATER_PUTS = [put("y", 0, "OK", 10, 11), put("z", 1, "OK", 12, 13)]
REFUSALS = {
    "VERSION for a missing key": [put("a", 1, "VERSION", 2, 3)],
    "VERSION for a key that is created later": [put("a", 1, "VERSION", 2, 3), LATER_PUTS[0]],
    "VERSION for a key that is written twice later": [put("a", 5, "VERSION", 2, 3), *LATER_PUTS],
    "VERSION for version 0 of a missing key": [put("a", 0, "VERSION", 2, 3), *LATER_PUTS],
    "VERSION for the right version": [put("b", 0, "OK", 0, 1), put("a", 1, "VERSION", 2, 3), LATER_PUTS[1]],
    "NO_KEY for a key that exists": [put("b", 0, "OK", 0, 1), put("a", 1, "NO_KEY", 2, 3)],
    "NO_KEY for version 0": [put("a", 0, "NO_KEY", 2, 3)],
    "NO_KEY from a get": [put("b", 0, "OK", 0, 1), Operation("a", KvInput("get", "k"), 2, KvOutput("NO_KEY"), 3)],
}


@pytest.mark.parametrize("history", REFUSALS.values(), ids=REFUSALS)
def test_a_wrong_refusal_is_named_as_such(history):
    refutation = refutation_of(kv_model(), history, blame=blame_wrong_results)

    assert refutation.culprit.client_id == "a"
    golden(refutation.why)


@pytest.mark.slow
def test_the_report_on_a_wrong_refusal_marks_the_put_and_follows_no_third_clerk(tmp_path):
    solution = changed_reference(tmp_path, "attempts > 1", "False", "kvraft/clerk.py")

    with witnessed_failures(solution, "test_unreliable", 4) as (failure, _):
        report = failure.report

    [marked] = [event for event in report.story.events if event.is_failure]
    assert report.verdict.rule == "linearizable"
    assert marked.text.endswith("returns VERSION")
    assert [link.host for link in report.causes.brief_chain if link.site.startswith("kvraft/clerk")] == [marked.host]
