"""In parts 4 to 6 a hunt makes short runs first. The same tests as part 2B show the order without that."""

from __future__ import annotations

import random
from collections import Counter

import pytest

from tester.commands.hunt.search import Hunt
from tester.commands.hunt.seeds import Seeds
from tester.commands.hunt.trials import Target, TrialResult


def costs_of(part, tests=12, seed=0):
    draws = random.Random(seed)
    costs = {Target(f"test_{number}", part): draws.randrange(500, 5000) for number in range(tests)}
    return {**costs, Target("test_storm", part): 7000}


def trials(costs, runs, skipped=""):
    made = []

    def make(trial, _):
        made.append(trial)
        name = trial.target.name
        return TrialResult(
            cost=costs[trial.target], cpu_s=1, is_stormy="storm" in name, skipped=name if name == skipped else ""
        )

    Hunt(list(costs), Seeds(list(costs), 1), runs).search(make)
    return made


def names(made):
    return [(each.target.name, each.seed) for each in made]


@pytest.mark.parametrize(
    ("part", "order"), [("4A", ".S....S....S...SSSSS"), ("5C", ".....S....S...SSSSSS"), ("6B", ".....S....S...SSSSSS")]
)
def test_storms_begin_late_get_a_third_of_the_work_and_then_catch_up(part, order):
    costs = {**dict.fromkeys(costs_of(part), 4000), Target("test_storm", part): 8000}
    assert "".join("S" if name == "test_storm" else "." for name, _ in names(trials(costs, 20))) == order


@pytest.mark.parametrize("tests", [0, 1, 4, 12, 20])
@pytest.mark.parametrize("seed", range(3))
def test_a_long_hunt_makes_the_same_runs_as_in_the_plain_order(tests, seed):
    early, plain = (names(trials(costs_of(part, tests, seed), 100)) for part in ("5A", "2B"))
    assert sorted(early) == sorted(plain)
    assert (early != plain) == bool(tests)


def test_the_short_storm_of_4b_keeps_its_turns():
    assert names(trials(costs_of("4B"), 20)) == names(trials(costs_of("2B"), 20))


def test_short_runs_take_no_turns_from_the_storm_of_another_part():
    costs, work = {**costs_of("2B"), **costs_of("5A", 20)}, Counter()
    for trial in trials(costs, 30):
        work[trial.target] += costs[trial.target]
    assert work[Target("test_storm", "2B")] > work.total() / 3


@pytest.mark.parametrize("skipped", ["test_storm", "test_1"])
def test_the_hunt_goes_on_without_a_test_that_has_lent_or_borrowed(skipped):
    runs = Counter(each.target.name for each in trials(costs_of("5A", 4), 100, skipped))
    assert runs.pop(skipped) == 1
    assert min(runs.values()) > 2


@pytest.mark.slow
def test_the_race_detector_joins_later_and_catches_up():
    early, plain = ([each.detects_races for each in trials(costs_of(part), 1000)] for part in ("5A", "2B"))
    assert plain.index(True) == 0
    assert sum(costs_of("5A")[each.target] for each in trials(costs_of("5A"), early.index(True))) in range(
        50_000, 57_000
    )
    assert sum(early) == pytest.approx(sum(plain), rel=0.2)
