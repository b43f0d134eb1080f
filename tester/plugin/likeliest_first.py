"""Orders a session's tests so that a failure comes early, using the results of earlier sessions on this machine.

    last time's failures, under their seeds --> part by part, the tests that have failed most often per second

The order is left alone if the user gives a seed, asks for an order (such as --lf), or names several tests or files.
"""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from tester.parts import PARTS
from tester.plugin.collected_test import is_lab_test
from tester.plugin.options import SETTINGS
from tester.plugin.run_times import Record

__all__ = ["order", "records_of", "seed_of", "test_of"]

RECORDS = pytest.StashKey[Mapping[str, Record]]()
"""The stash key under which `records_of` caches its result."""

_ORDERING = "lf", "failedfirst", "newfirst", "stepwise"


def test_of(node_id: str) -> str:
    """Returns the name of the test function in a node ID, without parameters such as the run's number."""
    return node_id.partition("[")[0].rpartition("::")[2]


def records_of(config: pytest.Config) -> Mapping[str, Record]:
    """Returns each test's record from earlier sessions. Returns {} if the tests must keep their order."""
    if RECORDS not in config.stash:
        settings = config.stash[SETTINGS]
        is_free = settings.has_fresh_seed and not any(getattr(config.option, name, False) for name in _ORDERING)
        config.stash[RECORDS] = settings.times.records() if is_free and settings.times is not None else {}
    return config.stash[RECORDS]


def order(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Sorts the lab's tests in `items`, likeliest failure first. Other tests keep their places."""
    records = records_of(config)
    is_named = config.args_source is config.ArgsSource.ARGS and len(config.args) > 1
    places = [place for place, item in enumerate(items) if is_lab_test(item)]
    if not records or is_named:
        return
    parts = {name: number for number, name in enumerate(PARTS)}

    def rank(item: pytest.Item) -> tuple[bool, int, float]:
        record = records.get(test_of(item.nodeid))
        part = next((parts[mark.name] for mark in item.iter_markers() if mark.name in parts), len(parts))
        return seed_of(item) is None, part, -record.failures_per_second if record else 0.0

    for place, item in zip(places, sorted((items[place] for place in places), key=rank), strict=True):
        items[place] = item


def seed_of(item: pytest.Item) -> int | None:
    """Returns the seed under which the test failed last time, or None. Only a test's first run gets this seed."""
    record = records_of(item.config).get(test_of(item.nodeid))
    parameters = getattr(getattr(item, "callspec", None), "params", {})
    return record.failed_seed if record and parameters in ({}, {"run_number": 0}) else None
