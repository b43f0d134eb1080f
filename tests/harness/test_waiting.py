"""The wait that tests on the real clock share."""

import pytest

from tests.harness.waiting import eventually


def test_a_condition_that_holds_only_once_ends_the_wait():
    answers = iter([None, "asleep", None])
    assert eventually(lambda: next(answers)) == "asleep"


def test_waiting_ends_with_a_reason():
    with pytest.raises(AssertionError, match="not within 0 s: because"):
        eventually(lambda: False, seconds=0, why=lambda: "because")
