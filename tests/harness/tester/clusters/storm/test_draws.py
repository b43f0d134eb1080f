"""A storm's random choices: their bounds and their distributions."""

from __future__ import annotations

import itertools
import math
from collections import Counter

import pytest

from labrpc.base.random_streams import Streams
from tester.clusters.storm import Draws


def draws(seed=1):
    return Draws(Streams(seed).stream("test"))


def shares(draw, times=3000):
    return {value: count / times for value, count in Counter(draw() for _ in range(times)).items()}


@pytest.mark.parametrize(("low", "high"), [(1, 1), (1, 2), (1, 8), (1, 12), (3, 5), (3, 6), (5, 23)])
def test_spread_draws_every_number_within_its_bounds_and_no_other(low, high):
    random = draws()
    assert {random.spread(low, high) for _ in range(500)} == set(range(low, high + 1))


def test_each_order_of_magnitude_from_a_microsecond_to_100_seconds_is_about_as_likely():
    random = draws()
    found = shares(lambda: math.floor(math.log10(random.seconds(1e-6, 99.9))))
    assert found == pytest.approx(dict.fromkeys(range(-6, 2), 1 / 8), abs=0.035)


def test_seconds_are_whole_microseconds_up_to_both_bounds():
    random = draws()
    assert {random.seconds(0.000003, 0.000007) for _ in range(200)} == {3e-6, 4e-6, 5e-6, 6e-6, 7e-6}


@pytest.mark.parametrize(
    ("draw", "expected"),
    [
        (lambda random: random.below(4), dict.fromkeys(range(4), 1 / 4)),
        (lambda random: random.one_in(1), {True: 1}),
        (lambda random: random.one_in(5), {True: 1 / 5, False: 4 / 5}),
        (lambda random: random.choice("a", "a", "b"), {"a": 2 / 3, "b": 1 / 3}),
        (lambda random: random.weighted({"a": 1, "never": 0, "b": 3}), {"a": 1 / 4, "b": 3 / 4}),
        (lambda random: tuple(random.shuffled("abc")), dict.fromkeys(itertools.permutations("abc"), 1 / 6)),
    ],
    ids=["below", "always", "one_in", "choice", "weighted", "shuffled"],
)
def test_choices_have_their_chances(draw, expected):
    random = draws()
    assert shares(lambda: draw(random)) == pytest.approx(expected, abs=0.03)


def test_the_choice_after_a_shuffle_does_not_depend_on_the_number_of_items():
    later = set()
    for size in (0, 1, 5, 40):
        random = draws()
        assert sorted(random.shuffled(range(size))) == list(range(size))
        later.add(random.below(1 << 40))
    assert len(later) == 1
