"""A log gets lines soon, and not too many."""

from __future__ import annotations

import itertools

from tester.engine.waiting.line_pace import LinePace


def test_lines_come_every_ten_seconds_at_first_and_every_minute_at_last():
    now = 0.0
    pace = LinePace(clock=lambda: now)
    lines = []
    for now in range(7200):
        if pace.is_due():
            lines.append(now)
    gaps = [after - before for before, after in itertools.pairwise(lines)]
    assert lines[:3] == [10, 20, 30]
    assert gaps == sorted(gaps)
    assert gaps[-1] == 60
    assert len(lines) < 150
