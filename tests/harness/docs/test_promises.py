"""Where the manual says that only certain tests need something, a solution without it passes all other tests."""

from __future__ import annotations

import functools
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from tester.course.settings.grading_options import graded_here
from tester.instructor.samples import correct_designs
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tests.harness.conftest import ROOT
from tests.harness.solutions import attempt, plant, plant_mutant
from tests.safe_changes.of_shardkv import SHARDS

DESIGNS = {design.name: design for design in correct_designs.load_all(ROOT)}


class Promise(NamedTuple):
    """A sentence of a page, and a solution that relies on it. Among the tests of `parts`, exactly `fails` fail."""

    page: str
    sentence: str
    write: Callable[[Path], Path]
    parts: str
    fails: tuple[str, ...] = ()


def mutant(name: str) -> Callable[[Path], Path]:
    return functools.partial(plant_mutant, name)


def with_slow_repair(folder: Path) -> Path:
    """Adds the reference's packages for parts 5 and 6, which a design of Raft is planted without."""
    for package in ("shardkv", "txnkv"):
        shutil.copytree(ROOT / package, folder / package, ignore=shutil.ignore_patterns("__pycache__"))
    return plant(DESIGNS["one-step-a-heartbeat"], folder)


def with_another_hash_of_keys(folder: Path) -> Path:
    change = Replacement("mapreduce/worker.py", "zlib.crc32(key.encode())", "zlib.adler32(key.encode())")
    return ChangedSolution("another hash", ROOT, "", [change]).write(folder)


PROMISES = {
    "any output file": Promise(
        "test-details.md",
        "The tests do not check which output file contains which key.",
        with_another_hash_of_keys,
        "1A",
    ),
    "slow repair": Promise(
        "handouts/2b.md",
        "All other tests leave enough time for a leader that decreases `next_index` by one for each rejection",
        with_slow_repair,
        "2A 2B 2C 2D 3B 4A 4B 5A 5B 5C 6A 6B",
        ("test_fast_backup",),
    ),
    "entries wait for the heartbeat": Promise(
        "handouts/2b.md",
        "Sending them only with the next heartbeat passes this part, but is too slow for part 4A.",
        functools.partial(plant, DESIGNS["only-at-heartbeats"]),
        "2B 4A",
        ("test_speed",),
    ),
    "no cluster of one": Promise(
        "handouts/2b.md",
        "Supporting a cluster of one server is optional.",
        mutant("single-server-never-commits"),
        "2A 2B 2C 2D",
    ),
    "impatient lock": Promise(
        "handouts/3a.md",
        "Sending more fails only `test_lock_one_client`.",
        mutant("lock-without-pause"),
        "3A",
        ("test_lock_one_client",),
    ),
    "submit outlives kill": Promise(
        "test-details.md",
        "a call to `submit` that does not return fails only `test_rsm_shutdown`",
        mutant("submit-hangs-after-kill"),
        "3B 4A",
        ("test_rsm_shutdown",),
    ),
    "thread outlives kill": Promise(
        "test-details.md",
        "Any other thread that does not end fails only `test_rsm_restart_submit` in this part",
        mutant("kill-wakes-nobody"),
        "3B 4A",
        ("test_rsm_restart_submit", "test_basic"),
    ),
    "deleted shard freezes": Promise(
        "test-details.md",
        "Answering `OK` to a repeated `freeze` request for a deleted shard fails only `test_requests_come_again`",
        functools.partial(SHARDS.write, ["deleted-shard-freezes-as-empty"]),
        "5A 5B 5C",
        ("test_requests_come_again",),
    ),
}

CASES = [
    pytest.param(name, test.name, id=f"{name}-{test.name}")
    for name, promise in PROMISES.items()
    for part in promise.parts.split()
    for test in graded_here(part)
]


@pytest.fixture(scope="module")
def solution_of(tmp_path_factory) -> Callable[[str], Path]:
    return functools.cache(lambda name: PROMISES[name].write(tmp_path_factory.mktemp("promise")))


@pytest.mark.parametrize("promise", PROMISES.values(), ids=PROMISES)
def test_the_manual_makes_the_promise(promise):
    page = (ROOT / "docs" / promise.page).read_text(encoding="utf-8")
    assert promise.sentence in " ".join(page.split())


@pytest.mark.weekly
@pytest.mark.parametrize(("name", "test"), CASES)
def test_only_the_named_tests_fail(solution_of, name, test):
    error = attempt(test, 1, solution=solution_of(name))
    assert (error is not None) == (test in PROMISES[name].fails), error
