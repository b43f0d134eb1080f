"""The limit of a repeated run counts CPU time only while the run stands still, or has outlasted the first run."""

from types import SimpleNamespace
from unittest import mock

import pytest

from labrpc.virtual.clock import VirtualClock
from tester.engine import interrupts, repetition_limit


def run_after(steps: int) -> SimpleNamespace:
    coordinator = SimpleNamespace(clock=mock.Mock(VirtualClock, events=steps))
    return SimpleNamespace(clusters=[SimpleNamespace(coordinator=coordinator)], code_recorder=None)


@pytest.mark.parametrize(
    ("steps", "counted_minutes"),
    [([1, 2, 3], [0, 0, 0]), ([1, 1, 1], [0, 1, 2]), ([3, 4, 5], [0, 1, 2])],
    ids=["slow", "stuck", "past the first run"],
)
def test_only_the_time_without_progress_counts(monkeypatch, steps, counted_minutes):
    """Between two looks of the limit, the repetition uses a minute of CPU time."""
    run, time = run_after(0), mock.Mock(**{"process_time.return_value": 0})
    monkeypatch.setattr(repetition_limit, "time", time)
    monkeypatch.setattr(interrupts, "ended_after", lambda *_, clock: clock)
    clock = repetition_limit.ended_if_stuck(run, first=run_after(3))

    counted = []
    for steps_so_far in steps:
        run.clusters[0].coordinator.clock.events = steps_so_far
        time.process_time.return_value += 60
        counted.append(clock() / 60)

    assert counted == counted_minutes
