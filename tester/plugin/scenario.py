"""The pytest plugin of `tester scenario`. It shows the run while it happens, and replaces pytest's own output."""

from __future__ import annotations

from pathlib import Path

import pytest

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.verdict import Verdict
from tester.engine.attempt import Attempt, attempt
from tester.engine.interrupts import STOPPED
from tester.engine.slow_machine import fair_verdict
from tester.engine.status import Status
from tester.judge.convergence import CONVERGES
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME
from tester.plugin.collected_test import PytestTest
from tester.plugin.conclusion import conclude
from tester.plugin.options import SETTINGS
from tester.scenario.outcome import Promise
from tester.tools.replay.request import HARNESS_FAULT
from tester.tools.scenario.stage import WatchedRun
from tester.tools.scenario.summary import ALL_RULES, outcome_of
from tester.tools.scenario.viewer import Viewer

__all__: list[str] = []

_TIME_LIMITS = CALLS_RETURN, APPLIED_IN_TIME, LEADER_IN_TIME, CONVERGES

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
    try:
        with viewer.screen:
            made = attempt(test, run)
    except KeyboardInterrupt:
        viewer.sum_up(was_stopped=True)
        item.session.stash[_exit_key] = STOPPED
        return True
    with made:
        if made.error is None:
            viewer.sum_up(was_stopped=False)
        else:
            item.session.stash[_exit_key] = _report(test, made, made.error, viewer)
    return True


def _report(test: PytestTest, made: Attempt, error: BaseException, viewer: Viewer) -> int:
    """Prints the report of a failed run and writes its page. Returns the exit code."""
    made.error = fair_verdict(made.run, error) if made.run.options.is_real else error
    has_failed = made.status is Status.FAILED
    verdict = Promise(ALL_RULES, False if has_failed else None, Verdict.of(made.error).text)
    print(str(conclude(test, made)).rstrip(), file=viewer.console.file)
    if viewer.stage is not None:
        if viewer.stage.settings.is_heavy and Verdict.of(made.error).breaks(*_TIME_LIMITS):
            viewer.console.print("This load can overload even a correct solution, so try the default options too.")
        viewer.write_page(outcome_of(viewer.stage, verdict))
    return 1 if has_failed else HARNESS_FAULT


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session: pytest.Session) -> None:
    session.exitstatus = session.stash.get(_exit_key, session.exitstatus)
