"""Orders a session's tests so that a failure comes early, using the results of earlier sessions on this machine.

    last time's failures, under their seeds --> part by part, the tests that have failed most often per second

The order is left alone if the user gives a seed, asks for an order (such as --lf), or names several tests or files.
In any order, a test that has failed gets the seed of its failure again, unless the user gives a seed.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Mapping

import pytest

from tester.parts import PARTS
from tester.plugin.collected_test import is_lab_test
from tester.plugin.options import SETTINGS
from tester.plugin.run_times import Record

RECORDS = pytest.StashKey[Mapping[str, Record]]()
"""The stash key under which `records_of` caches its result."""

_SEED = pytest.StashKey[int | None]()

_ORDERING = "lf", "failedfirst", "newfirst", "stepwise"

_LAST_FAILED = "cache/lastfailed"
"""The key in pytest's cache of the node IDs that --lf selects."""


def test_of(node_id: str) -> str:
    """Returns the name of the test function in a node ID, without parameters such as the run's number."""
    return node_id.partition("[")[0].rpartition("::")[2]


def case_of(node_id: str) -> str:
    """Returns the key of a run's record: the name of the test function, with all parameters but the run's number."""
    _, bracket, parameters = _without_run_number(node_id).partition("[")
    return test_of(node_id) + bracket + parameters


def _without_run_number(node_id: str) -> str:
    test, _, parameters = node_id.partition("[")
    others = "-".join(part for part in parameters.removesuffix("]").split("-") if not re.fullmatch(r"run\d+", part))
    return f"{test}[{others}]" if others else test


def records_of(config: pytest.Config) -> Mapping[str, Record]:
    """Returns each test's record from earlier sessions. Returns {} if the user has given a seed."""
    if RECORDS not in config.stash:
        settings = config.stash[SETTINGS]
        times = settings.times if settings.has_fresh_seed else None
        config.stash[RECORDS] = {} if times is None else times.records()
    return config.stash[RECORDS]


def order(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Sorts the lab's tests in `items`, likeliest failure first. Other tests keep their places."""
    records = records_of(config)
    is_named = config.args_source is config.ArgsSource.ARGS and len(config.args) > 1
    is_ordered = any(getattr(config.option, name, False) for name in _ORDERING)
    places = [place for place, item in enumerate(items) if is_lab_test(item)]
    if not records or is_named or is_ordered or not config.stash[SETTINGS].is_ordinary:
        return
    parts = {name: number for number, name in enumerate(PARTS)}

    def rank(item: pytest.Item) -> tuple[bool, int, float]:
        record = records.get(case_of(item.nodeid), Record(math.inf))
        part = next((parts[mark.name] for mark in item.iter_markers() if mark.name in parts), len(parts))
        return record.failed_seed is None, part, -record.failures_per_second

    for place, item in zip(places, sorted((items[place] for place in places), key=rank), strict=True):
        items[place] = item


def assign_seeds(config: pytest.Config, items: Iterable[pytest.Item]) -> None:
    """Gives each failing seed to the first run of its test in `items`. After --lf or --sw, that need not be run 0."""
    seed_by_case = {case: record.failed_seed for case, record in records_of(config).items()}
    for item in filter(is_lab_test, items):
        item.stash[_SEED] = seed_by_case.pop(case_of(item.nodeid), None)


def seed_of(item: pytest.Item) -> int | None:
    """Returns the seed of the failure that this run repeats, or None."""
    return item.stash.get(_SEED, None)


def update_last_failed(cache: pytest.Cache, node_ids: Iterable[str], records: Mapping[str, Record]) -> None:
    """Makes --lf select the tests of the runs `node_ids` for exactly as long as they have a failing seed.

    pytest itself forgets a failure after a pass with any seed, and takes `test[run7]` and `test` for different tests.
    """
    last_failed = cache.get(_LAST_FAILED, {})
    for node_id in node_ids:
        record = records.get(case_of(node_id))
        if record is None:  # the file could not be written
            continue
        if record.failed_seed is None:
            last_failed.pop(_without_run_number(node_id), None)
        else:
            last_failed[_without_run_number(node_id)] = True
    cache.set(_LAST_FAILED, last_failed)
