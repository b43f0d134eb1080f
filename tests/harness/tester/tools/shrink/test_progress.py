"""How far shrinking is: on a terminal a line that changes, in a log lines."""

from __future__ import annotations

import io

from rich.console import Console

from tester.engine.waiting.line_pace import LinePace
from tester.tools.shrink.progress import ShrinkProgress


def test_a_log_gets_a_line_now_and_then(monkeypatch):
    due = iter([True, False, True])
    monkeypatch.setattr(LinePace, "is_due", lambda _: next(due))
    shown = io.StringIO()
    with ShrinkProgress(Console(file=shown, width=40), "test_many_elections", 2) as progress:
        for runs, left in ((1, 90), (2, 70), (3, 60)):
            progress.tried(runs, left)
    assert shown.getvalue().splitlines() == [
        "shrinking test_many_elections, seed 2: 1 run tried, 90 decisions left",
        "shrinking test_many_elections, seed 2: 3 runs tried, 60 decisions left",
    ]


def test_a_terminal_has_one_line():
    shown = io.StringIO()
    with ShrinkProgress(Console(file=shown, width=100, force_terminal=True), "test_x", 2) as progress:
        progress.tried(1, 90)
    assert "shrinking test_x, seed 2" in shown.getvalue()
    assert "tried" not in shown.getvalue().partition("\n")[2]


def test_one_of_several_workers_shows_nothing(capfd):
    with ShrinkProgress(None, "test_x", 2) as progress:
        progress.tried(1, 90)
    assert capfd.readouterr() == ("", "")
