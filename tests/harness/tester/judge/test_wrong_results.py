"""A verdict on a store's history blames the result that is wrong, or all that may be."""

from __future__ import annotations

import pytest

from tester.judge.linearizability import refutation_of
from tester.judge.wrong_results import blame_wrong_results
from tester.porcupine import KvInput, KvOutput, Operation, kv_model
from tests.harness.audit.failures import witnessed_failures
from tests.harness.solutions import changed_reference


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


@pytest.mark.slow
def test_the_report_on_a_wrong_refusal_marks_the_put_and_follows_no_third_clerk(tmp_path):
    solution = changed_reference(tmp_path, "attempts > 1", "False", "kvraft/clerk.py")

    with witnessed_failures(solution, "test_unreliable", 4) as (failure, _):
        report = failure.report

    [marked] = [event for event in report.story.events if event.is_failure]
    assert report.verdict.rule == "linearizable"
    assert marked.text.endswith("returns VERSION")
    assert [link.host for link in report.causes.brief_chain if link.site.startswith("kvraft/clerk")] == [marked.host]
