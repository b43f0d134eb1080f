"""Decides how many runs a test gets: the default, a fixed number, or the test's entry in a table of tuned run counts.

A course chooses the table tuned-1.toml, beside this file, with runs = "tuned-1" in course.toml. The numbers of a
released table never change, because grades depend on them.
"""

from __future__ import annotations

import functools
from pathlib import Path

from msgspec import Struct

from tester.base import stored_files

FEW_RUNS = 4
"""The default runs of a test that catches some bugs only with some seeds, or that we have not measured."""

STORM_RUNS = 8
"""The default runs of a storm. They find about seven in eight of the bugs that 20 runs would."""

FULL_RUNS = 20
"""The default runs of a test that measures a pass rate."""

_NEED_FEW_RUNS = frozenset(
    {
        "test_workers_crash_and_stall",
        "test_many_elections",
        "test_busy_servers",
        "test_only_one_can_lead",
        "test_lock_many_clients",
        "test_rsm_busy_restart",
        "test_snapshot_rpc",
        "test_waiting_clerk_is_patient",
        "test_old_controllers_unreliable",
        "test_transfers_unreliable",
        "test_leaders_fail_in_transfers",
        "test_transfers_while_shards_move",
    }
)
"""The tests whose first run may miss a mutant that no other test catches."""

_MEASURED = "tuned-1"
"""The table that lists the tests whose runs we have measured on mutants."""


class TunedTest(Struct, frozen=True, array_like=True):
    """A test's number of runs, and the CPU time that one run takes with the reference solution in the sandbox."""

    runs: int
    cpu_s: float


class TunedPart(Struct, frozen=True):
    tests: dict[str, TunedTest]


@functools.cache
def table_names() -> list[str]:
    """Returns the names of the tuned tables, which are valid values of `runs` in course.toml."""
    return sorted(path.stem for path in Path(__file__).parent.glob("tuned-*.toml"))


@functools.cache
def tuned_table(name: str) -> dict[str, TunedPart]:
    """Loads the tuned table `name`, as a dict by part."""
    return stored_files.load(Path(__file__).with_name(f"{name}.toml"), dict[str, TunedPart])


def run_count(setting: int | str | None, part: str, test: str, policy: str) -> int:
    """Returns a test's number of runs. `setting` is its `runs` in course.toml: a number, a table's name or None.

    A table and the default are meant to find one failing run, so they apply only under the policy `all`. The other
    policies measure a pass rate and get `FULL_RUNS`: with 3 runs, a threshold of 0.9 would forgive no failure.
    """
    if isinstance(setting, int):
        return setting
    if policy != "all":
        return FULL_RUNS
    if setting is None:
        return _default_runs(part, test)
    tuned = tuned_table(setting).get(part)
    return tuned.tests[test].runs if tuned and test in tuned.tests else FULL_RUNS


def _default_runs(part: str, test: str) -> int:
    if test.endswith("_storm"):
        return STORM_RUNS
    measured = tuned_table(_MEASURED).get(part)
    if measured is None or test not in measured.tests:  # a course's own test may depend on chance, or skip some seeds
        return FEW_RUNS
    return FEW_RUNS if test in _NEED_FEW_RUNS else 1
