"""How long runs will take: from what earlier ones took, corrected by what these take."""

from __future__ import annotations

import pytest

from tester.engine.waiting.time_left import TimeLeft, about, announced


class Clock:
    now = 100.0

    def __call__(self) -> float:
        return self.now


def test_earlier_runs_tell_it_at_once():
    left = TimeLeft({"a": 100, "b": 10}, 4, {"a": 2.0, "b": 20.0}, clock=Clock())
    assert left.seconds == 100
    assert str(left) == ", about 2 min left"


def test_nothing_is_said_while_a_test_is_unknown():
    left = TimeLeft({"a": 100, "b": 10}, 4, {"a": 2.0}, clock=Clock())
    assert left.seconds is None
    assert str(left) == ""


def test_without_earlier_runs_the_first_ones_tell_it():
    left = TimeLeft({"a": 10, "b": 10}, 1, {}, clock=Clock())
    left.ended("a", 3.0)
    assert left.seconds == pytest.approx(57)
    left.ended("b", 1.0)
    assert left.seconds == pytest.approx(9 * 3 + 9 * 1)


def test_it_counts_down_between_two_runs():
    clock = Clock()
    left = TimeLeft({"a": 10}, 1, {"a": 5.0}, clock=clock)
    clock.now += 4
    assert left.seconds == 46
    clock.now += 100
    assert left.seconds == 0


def test_a_slower_machine_shows_in_tests_that_have_not_begun():
    left = TimeLeft({"a": 20, "b": 20}, 1, {"a": 1.0, "b": 1.0}, clock=Clock())
    for _ in range(20):
        left.ended("a", 3.0)
    assert left.seconds == pytest.approx(60, rel=0.2)


def test_more_workers_than_runs_are_no_faster():
    assert TimeLeft({"a": 2}, 8, {"a": 90.0}, clock=Clock()).seconds == 90


@pytest.mark.parametrize(
    ("seconds", "words"),
    [(0, "about 5 s"), (12, "about 10 s"), (44, "about 40 s"), (94, "about 90 s"), (100, "about 2 min"),
     (400, "about 7 min"), (5400, "about 90 min"), (9000, "about 2.5 h")],
)  # fmt: skip
def test_times_are_no_more_exact_than_an_estimate(seconds, words):
    assert about(seconds) == words


def test_only_what_takes_long_is_announced():
    assert announced(900, None) == ""
    assert announced(900, 59) == ""
    assert announced(9000, 360) == "9,000 runs will take about 6 min"
    assert announced(900, 360, must_pass=True) == "900 runs will take about 6 min if they pass"
