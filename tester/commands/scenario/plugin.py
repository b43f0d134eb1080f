"""The pytest plugin of `tester scenario`. It shows the run while it happens, and replaces pytest's own output."""

from __future__ import annotations

from pathlib import Path

import pytest

from labrpc.base.code_rules import CALLS_RETURN, RUN_BUDGET, RUN_LIMIT
from tester.commands.replay.request import HARNESS_FAULT
from tester.commands.scenario.stage import Stage, WatchedRun
from tester.commands.scenario.summary import Ending, ending_without_failure
from tester.commands.scenario.viewer import Viewer
from tester.engine.attempt import Attempt, attempt
from tester.engine.interrupts import STOPPED
from tester.engine.slow_machine import fair_verdict
from tester.engine.status import Status
from tester.judge.convergence import CONVERGES
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME
from tester.plugin.collected_test import PytestTest
from tester.plugin.conclusion import conclude
from tester.plugin.options import SETTINGS
from tester.plugin.output import printed_line
from tester.plugin.report import verdict_alone

_TIME_LIMITS = CALLS_RETURN, APPLIED_IN_TIME, LEADER_IN_TIME, CONVERGES, RUN_LIMIT, RUN_BUDGET
_NO_VERDICT = 2

_exit_key = pytest.StashKey[int]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--scenario-fast", action="store_true", help="The option --fast of tester scenario.")
    parser.addoption("--scenario-port", type=int, help="The option --metrics-port of tester scenario.")
    parser.addoption("--scenario-page", type=Path, help="The option --report of tester scenario.")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item) -> bool:
    option, settings, test = item.config.option, item.config.stash[SETTINGS], PytestTest.of(item)
    is_paced = not (option.scenario_fast or settings.options.is_real)
    viewer = Viewer(is_paced=is_paced, port=option.scenario_port, page=option.scenario_page)
    run = WatchedRun(settings.seed, settings.options)
    run.on_tick = viewer.tick
    run.on_output = lambda printed: viewer.keep_printed(printed_line(printed))
    try:
        with viewer.screen:
            made = attempt(test, run)
    except KeyboardInterrupt:
        _sum_up(viewer, was_stopped=True)
        item.session.stash[_exit_key] = STOPPED
        return True
    with made:
        if made.error is None:
            _sum_up(viewer, was_stopped=False)
        else:
            item.session.stash[_exit_key] = _report(test, made, made.error, viewer)
    return True


def _sum_up(viewer: Viewer, *, was_stopped: bool) -> None:
    if viewer.stage is not None and viewer.stage.load_began is not None:
        viewer.sum_up(ending_without_failure(viewer.stage, was_stopped=was_stopped))


def _report(test: PytestTest, made: Attempt, error: BaseException, viewer: Viewer) -> int:
    """Sums up a run that has ended with `error`. Returns the exit code."""
    made.error = fair_verdict(made.run, error) if made.run.options.is_real else error
    plain_report = verdict_alone(test, made)
    is_time_limit = plain_report.verdict.breaks(*_TIME_LIMITS)
    if is_time_limit and viewer.stage is not None and _is_overloaded(viewer.stage):
        detail = (
            "the servers were still at work when a time limit passed, which this load can cause in correct code too; "
            "for a verdict, use the default load and delays"
        )
        viewer.sum_up(Ending("OVERLOADED", detail, is_time_limit))
        print(f"To see the missed time limit: {plain_report.replay}", file=viewer.console.file)
        return _NO_VERDICT
    has_failed = made.status is Status.FAILED
    ending = Ending("FAILED" if has_failed else "UNDECIDED", plain_report.verdict.text, is_time_limit)
    # The report takes longer than the run did, because the run is repeated to record the code.
    viewer.sum_up(ending, awaits_report=True)
    report = conclude(test, made)
    assert report is not None
    viewer.add_report(report.text.rstrip(), report.page)
    return 1 if has_failed else HARNESS_FAULT


def _is_overloaded(stage: Stage) -> bool:
    return stage.settings.is_heavy and stage.load_began is not None and stage.watch.is_at_work(stage.ended_at)


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session: pytest.Session) -> None:
    session.exitstatus = session.stash.get(_exit_key, session.exitstatus)
