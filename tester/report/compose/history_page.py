"""Renders the history of a `Report` as the page history.html, which names the same culprit as the verdict."""

from __future__ import annotations

from collections.abc import Sequence

from tester.engine.risks import earlier_sentence
from tester.judge.history_clock import CallFinder
from tester.judge.linearizability import LINEARIZABLE, SERIALIZABLE
from tester.porcupine import LinearizationInfo
from tester.porcupine.search.contradiction import contradiction_of_the_culprit, find_contradiction
from tester.porcupine.visualize import FailedTest, history_html
from tester.report.compose.report import Report
from tester.report.subjects.culprit import blamed_calls
from tester.trace.run_elements import Call, RunTrace


def history_page(report: Report) -> str:
    """Returns the page as HTML. The report must have a history."""
    assert report.history is not None
    model, info = report.history
    trace, verdict = report.trace or RunTrace(), report.verdict
    partition, blamed = _find_in_history(blamed_calls(trace, verdict, info), trace, info)
    if blamed:
        contradiction = contradiction_of_the_culprit(model, info, partition, blamed)
    else:
        contradiction = find_contradiction(model, info)
    failure = None
    if verdict is not None:
        title = f"{report.test}, seed {report.seed}"
        is_about_the_history = verdict.breaks(LINEARIZABLE, SERIALIZABLE)
        failure = FailedTest(title, verdict.text, is_about_the_history, partition, blamed, earlier_sentence(verdict))
    return history_html(model, info, "ns", contradiction, failure, timeline="timeline.html" if report.trace else "")


def _find_in_history(calls: Sequence[Call], trace: RunTrace, info: LinearizationInfo) -> tuple[int, list[int]]:
    """Returns the partition that has the first of `calls`, and the indices of all those that it has.

    There are no indices if the first call is not an operation of the history, as with a lock's `acquire`.
    """
    finder = CallFinder(trace.calls)
    for partition, operations in enumerate(info.partitions if calls else ()):
        index_by_call: dict[int, int] = {}
        for index, operation in enumerate(operations):
            # A put precedes its late copy, which has the same call; see `with_late_puts`.
            index_by_call.setdefault(id(finder.call_of(operation)), index)
        if id(calls[0]) in index_by_call:
            return partition, [index_by_call[id(call)] for call in calls if id(call) in index_by_call]
    return 0, []
