"""A seed gives the same run with every hash seed, in one process or in several. pythons.py compares Pythons."""

import sys

import pytest

from labrpc.base.random_streams import Streams
from labrpc.simulation.disturbance import Disturbance
from tests.harness import pythons


def test_the_seeds_cover_all_schedules():
    assert {Disturbance(Streams(seed)).schedule for seed in pythons.SEEDS} == {"uniform", "swarm", "pct"}


@pytest.mark.slow
def test_runs_are_equal_in_child_processes_and_with_every_hash_seed():
    first, *others = (
        pythons.journal_hashes(sys.executable, *pythons.ALL_SCHEDULES, f"--servers={servers}", hash_seed=str(number))
        for number, servers in enumerate(["threads", "threads", "processes"])
    )
    assert len(first) == 6
    assert others == [first, first]


@pytest.mark.parametrize(("hashes", "status"), [({"a": "1"}, 0), ({"a": "2"}, 1), ({}, 1), ({"a": "1", "b": "1"}, 1)])
def test_a_python_fails_if_a_run_differs_or_is_missing(monkeypatch, hashes, status):
    monkeypatch.setattr(sys, "argv", ["pythons", "3.99"])
    monkeypatch.setattr(pythons, "environment", str)
    monkeypatch.setattr(pythons, "journal_hashes", lambda python, *_, **__: hashes if python == "3.99" else {"a": "1"})
    assert pythons.main() == status


def test_without_micromamba_a_missing_python_is_an_error(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(SystemExit, match=r"python3\.99.*micromamba"):
        pythons.interpreter("3.99")
