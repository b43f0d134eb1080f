"""A test that has failed with a rare seed keeps failing in later sessions, until its code changes."""

from __future__ import annotations

import pytest

from tester.plugin.options import SEED_VARIABLE
from tests.harness.own_pytest import run_in_process

pytestmark = pytest.mark.slow

TESTS = """
import pathlib
import pytest

def test_sound(lab_run):
    pass

def test_rare(lab_run):
    assert lab_run.seed != 7 or pathlib.Path("rare is mended").exists()

@pytest.mark.parametrize("size", [3, 5])
def test_sized(lab_run, size):
    assert (lab_run.seed, size) != (8, 5)
"""


@pytest.fixture
def failures(pytester, monkeypatch):
    """A function that runs a session, and returns its number of failed runs."""
    monkeypatch.delenv(SEED_VARIABLE, raising=False)
    pytester.makeini("[pytest]")
    pytester.makepyfile(test_mine=TESTS)

    def run(*arguments: str) -> int:
        outcomes = run_in_process(pytester, "-p", "raftlab", "-n0", "--tb=no", *arguments).parseoutcomes()
        assert outcomes.keys() & {"passed", "failed"}
        return outcomes.get("failed", 0)

    return run


@pytest.mark.parametrize("options", ["--lf", "--sw", "--ff", "--nf", "--lf -s", "--lf --runs 3", "--lf -n1"])
def test_a_failure_is_repeated_until_it_is_mended(failures, pytester, options):
    assert failures("--seed", "7") == 1

    assert [failures(*options.split()) for _ in range(2)] == [1, 1]

    (pytester.path / "rare is mended").touch()
    assert failures(*options.split()) == 0
    (pytester.path / "rare is mended").unlink()
    assert failures() == 0, "the seed is forgotten"


@pytest.mark.parametrize("options", ["--lf", "--lf --runs 3", "--sw --runs 3"])
def test_the_failure_of_a_later_run_is_repeated(failures, options):
    assert failures("--seed", "5", "--runs", "3", "--sw") == 1

    assert failures(*options.split()) == 1


def test_a_failure_with_parameters_or_without_capture_is_repeated(failures):
    assert failures("--seed", "8", "-s") == 1

    assert failures("-k", "3") == 0
    assert failures("--lf") == 1


@pytest.mark.parametrize("options", ["--seed 1", "--lf --seed 1", "--seed 1 --runs 2"])
def test_a_pass_with_another_seed_leaves_the_test_among_the_last_failed(failures, options):
    assert failures("--seed", "7") == 1

    assert failures(*options.split()) == 0

    assert failures("--lf", "--last-failed-no-failures", "none") == 1
