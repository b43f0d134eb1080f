"""Configurations: they are balanced with the fewest moves, and travel as text."""

from __future__ import annotations

import copy
from itertools import combinations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from labrpc import SHARDS, Configuration, UsageError, shard_of

FIRST = Configuration(1, [1] * SHARDS, {1: ["1.0"]})


def named(groups):
    return {group: [f"{group}.0"] for group in groups}


@pytest.mark.slow
@settings(derandomize=True, max_examples=60)
@given(
    st.lists(st.integers(1, 4), min_size=SHARDS, max_size=SHARDS),
    st.sets(st.integers(5, 14)),
    st.sets(st.integers(1, 3)),
)
def test_joins_and_leaves_balance_with_the_fewest_moves(shards, joining, leaving):
    old = Configuration(3, shards, named(range(1, 5)))
    for new in (old.joined(named(joining)), old.left(leaving)):
        each, more = divmod(SHARDS, len(new.groups))
        most_kept = max(
            sum(min(shards.count(group), each + 1 if group in larger else each) for group in new.groups)
            for larger in combinations(new.groups, more)
        )
        assert {new.shards.count(group) for group in new.groups} <= {each, each + 1}
        assert sum(map(int.__eq__, old.shards, new.shards, strict=True)) == most_kept
        assert new.number == 4
        assert Configuration.parse(str(new)) == new == copy.deepcopy(new)


def test_the_order_in_which_groups_are_named_does_not_matter():
    assert str(FIRST.joined(named([3, 2]))) == str(FIRST.joined(named([2, 3])))


def test_a_configuration_cannot_be_changed():
    with pytest.raises(TypeError):
        FIRST.groups[2] = ["2.0"]


def test_keys_keep_their_shards():
    assert [shard_of(key) for key in ("", "k18", "k9")] == [0, 7, 11]


@pytest.mark.parametrize(
    ("misuse", "text"),
    [
        (lambda: FIRST.left([1]), "one must stay"),
        (lambda: FIRST.left([2]), "has no group 2"),
        (lambda: FIRST.joined(named([1])), "is in configuration 1 already"),
        (lambda: FIRST.joined({2: "2.0"}), "a list of server names"),
        (lambda: FIRST.moved(12, 1), "not in 0..11"),
        (lambda: FIRST.moved(0, 2), "has no group 2"),
        (lambda: Configuration.parse(""), "'' is no configuration"),
        (lambda: Configuration.parse("[1,[1],{}]"), "each of 12 shards"),
    ],
)
def test_misuse_is_named(misuse, text):
    with pytest.raises(UsageError, match=text):
        misuse()
