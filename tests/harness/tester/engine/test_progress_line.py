"""The line of progress: one that changes on a terminal, and plain ones now and then in a log."""

from __future__ import annotations

import io
import itertools
from types import SimpleNamespace

import pytest
from rich.console import Console

from tester.engine import progress_line
from tester.engine.progress_line import ProgressLine


@pytest.fixture
def clock(monkeypatch) -> SimpleNamespace:
    clock = SimpleNamespace(now=0.0)
    monkeypatch.setattr(progress_line, "monotonic", lambda: clock.now)
    return clock


def test_a_log_gets_a_line_every_ten_seconds_at_first_and_every_minute_at_last(clock):
    log = io.StringIO()
    with ProgressLine(Console(file=log), "") as line:
        for clock.now in range(7200):
            line.update(str(clock.now))
    times = [int(text) for text in log.getvalue().splitlines()]
    gaps = [after - before for before, after in itertools.pairwise(times)]
    assert times[:3] == [10, 20, 30]
    assert gaps == sorted(gaps)
    assert gaps[-1] == 60


@pytest.mark.parametrize(
    ("done", "total", "left"),
    [
        (100, 101, "5 s"),
        (10, 16, "10 s"),
        (10, 32, "40 s"),
        (10, 210, "7 min"),
        (10, 4510, "2.5 h"),
        (1, 3, "40 s"),
        (3, 500, None),
        (0, 0, None),
        (0, 5, None),
        (5, 5, None),
        (5, None, None),
    ],
)
def test_the_rest_is_taken_to_go_as_fast_as_the_work_so_far(clock, done, total, left):
    log = io.StringIO()
    with ProgressLine(Console(file=log, width=10), "") as line:
        clock.now = 20
        line.update("[some] runs", done, total)
    assert log.getvalue() == ("[some] runs\n" if left is None else f"[some] runs, about {left} left\n")


def test_a_task_that_may_end_early_gets_no_estimate(clock):
    log = io.StringIO()
    with ProgressLine(Console(file=log), "") as line:
        clock.now = 20
        line.update("some runs", 10, 16, may_end_early=True)
    assert log.getvalue() == "some runs\n"


def test_a_terminal_has_one_line_and_a_log_may_lie_elsewhere(clock):
    terminal, log = io.StringIO(), list[str]()
    console = Console(file=terminal, width=100, force_terminal=True, _environ={})
    with ProgressLine(console, "starting", log=log.append, has_thread=False) as line:
        for clock.now in (1, 20):
            line.update(f"[b] at {clock.now}", 1, 2)
        shown = terminal.getvalue()
    assert all(text in shown for text in ("starting", "[b] at 1", "[b] at 20, about 20 s left"))
    assert "at 1, about" not in shown
    assert "\n" not in shown
    assert log == ["[b] at 20, about 20 s left"]
