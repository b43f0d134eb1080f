"""A scenario keeps the wait for a free client apart from the store's latency, and says when it missed its rate."""

from __future__ import annotations

import io
from collections.abc import Callable
from pathlib import Path
from unittest import mock

import pytest
from rich.console import Console

from kvraft.load import Recorded, Second
from kvraft.service.scenarios.display import moment_of, print_outcome
from kvraft.service.scenarios.driver import Options, Run
from kvraft.service.scenarios.network import Counts
from kvraft.service.scenarios.recording import Recording
from kvraft.service.scenarios.verdict import Checked
from tester.load.outcome import Outcome, Promise
from tester.load.plans import SCENARIOS, Step
from tester.load.recoveries import Happened
from tester.load.report import report_html
from tester.load.screen import Screen

RATE, SECONDS, BEGAN = 10, 20, 100.0
ANSWER_SECONDS = 0.005
KILLED_AT, BACK_AT = 5.0, 8.0


def played(
    folder: Path, call_of: Callable[[float], float], *, end: float = SECONDS + 10, rate: float | None = RATE
) -> Run:
    """A run with one fault. An operation that is due at `due` begins at `call_of(due)`, if that is before `end`."""
    run = Run(SCENARIOS["leader-churn"], Options(seconds=SECONDS, rate=rate), folder)
    run.recording, run.nodes = Recording(folder / "history.jsonl"), mock.Mock(deaths=[], seen=[])
    kill = Step(at=KILLED_AT, seconds=BACK_AT - KILLED_AT, fault="kill", target="leader")
    run.progress.happened = [Happened(kill, [0], KILLED_AT, KILLED_AT, BACK_AT)]
    calls = {number / RATE: call_of(number / RATE) for number in range(RATE * SECONDS)}
    for number in range(int(end)):
        late = sum(due < number + 1 <= called for due, called in calls.items())
        run._on_second(
            Second(second=number, began_at=BEGAN + number, done=0, errors=0, p50=0, p99=0, largest=0, late=late)
        )
    for due, called in calls.items():
        if called < end:
            at = BEGAN + called
            run.recording.add(Recorded(0, "get", "a", (), ("", 0, "NO_KEY"), at, at + ANSWER_SECONDS, BEGAN + due))
    run.recording.close()
    return run


def judged(run: Run, until: float = SECONDS) -> Outcome:
    held = Promise("", True, "")
    return run._judge(Checked("ok", 1, 1, 0.0), held, held, until, Counts({}, []))


def after_the_fault(due: float) -> float:
    return BACK_AT if KILLED_AT <= due < BACK_AT else due


@pytest.mark.parametrize(
    ("call_of", "is_missed", "never_begun", "largest", "longest_wait"),
    [
        (lambda due: due, False, 0, 0, 0.0),
        (after_the_fault, False, 0, 30, 3.0),
        (lambda due: 1.25 * due, True, 0, 40, 4.975),
        (lambda due: 4 * due, True, 125, 150, 22.2),
        (lambda due: due if due < 19 else 99, True, 10, 10, 0.0),
    ],
    ids=["on time", "late only in the fault", "all began, but late", "most never began", "stuck at the end"],
)
def test_the_terminal_the_page_and_the_json_report_the_backlog(
    tmp_path, call_of, is_missed, never_begun, largest, longest_wait
):
    outcome, console = judged(played(tmp_path, call_of)), Console(file=io.StringIO())

    print_outcome(console, outcome)

    assert outcome.as_json()["backlog"] == {
        "rate_missed": is_missed,
        "due": RATE * SECONDS,
        "never_begun": never_begun,
        "largest": largest,
        "longest_wait": pytest.approx(longest_wait),
        "series": mock.ANY,
    }
    for shown in (console.file.getvalue(), report_html(outcome)):
        assert "largest backlog" in shown
        assert ("could not keep up" in shown) is is_missed


def test_the_wait_for_a_free_client_is_not_shown_as_the_latency_of_the_store(tmp_path):
    outcome = judged(played(tmp_path, lambda due: 4 * due))

    told = outcome.as_json()

    for period in ("whole_run", "outside_faults"):
        assert told[period]["p50"] > 5
        assert told[f"{period}_from_call"]["p50"] == pytest.approx(ANSWER_SECONDS, rel=0.01)
    assert "p50 5.0 ms" in dict(outcome.figures())["seconds without a fault"]


def test_a_run_that_is_stopped_during_a_fault_shows_its_backlog_but_has_not_missed_its_rate(tmp_path):
    run, console = played(tmp_path, after_the_fault, end=7), Console(file=io.StringIO())

    Screen(console).show(moment_of(run))
    backlog = judged(run, until=7).backlog

    assert "backlog 20" in console.file.getvalue()
    assert (backlog.never_begun, backlog.is_missed) == (20, False)


def test_without_a_rate_there_is_no_backlog(tmp_path):
    outcome = judged(played(tmp_path, lambda due: due, rate=None))

    assert outcome.as_json()["backlog"] is None
    assert "free client" not in report_html(outcome)
