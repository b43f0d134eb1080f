"""A seed gives the same run on every supported Python, with every hash seed, in one process or in several."""

from __future__ import annotations

import os
import subprocess
import sys
import xml.etree.ElementTree as ElementTree
from pathlib import Path

import pytest

from labrpc.base.random_streams import Streams
from labrpc.simulation.disturbance import Disturbance
from tests.harness.conftest import ROOT

pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("pythons")]

OTHERS = ("3.11", "3.12", "3.13", "3.14", "3.15")
SEEDS = range(10, 13)
TESTS = ("test_initial_election", "test_re_election")
HERE = f"{sys.version_info[0]}.{sys.version_info[1]}"


def journal_hashes(python: str, folder: Path, servers: str, hash_seed: str) -> dict[str, str]:
    """Runs `TESTS` with `python`. Returns journal hashes by test and seed; the seeds cover all schedules of mix."""
    assert {Disturbance(Streams(seed)).schedule for seed in SEEDS} == {"uniform", "swarm", "pct"}
    results = folder / f"{servers}-{hash_seed}.xml"
    seeds = ["--seed", str(SEEDS[0]), "--runs", str(len(SEEDS))]
    tests = [f"tests/labs/test_2a_election.py::{name}" for name in TESTS]
    command = [python, "-m", "pytest", *tests, *seeds, "--servers", servers,
               "-q", "-p", "no:cacheprovider", f"--junitxml={results}"]  # fmt: skip
    environment = {**os.environ, "PYTHONHASHSEED": hash_seed}
    for name in ("PYTEST_XDIST_WORKER", "PYTEST_ADDOPTS", "PYTEST_CURRENT_TEST"):
        environment.pop(name, None)
    done = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    found = {}
    for case in ElementTree.parse(results).iter("testcase"):
        properties = {entry.get("name"): entry.get("value") or "" for entry in case.iter("property")}
        found[f"{case.get('name')} {properties['seed']}"] = properties["journal_hash"]
    assert len(found) == len(TESTS) * len(SEEDS)
    return found


@pytest.fixture(scope="module")
def hashes_here(tmp_path_factory) -> dict[str, str]:
    return journal_hashes(sys.executable, tmp_path_factory.mktemp("here"), "threads", "0")


@pytest.mark.parametrize(("servers", "hash_seed"), [("threads", "1"), ("processes", "3")])
def test_runs_are_equal_in_child_processes_and_with_every_hash_seed(hashes_here, tmp_path, servers, hash_seed):
    assert journal_hashes(sys.executable, tmp_path, servers, hash_seed) == hashes_here


@pytest.mark.parametrize("version", [version for version in OTHERS if version != HERE])
def test_runs_are_equal_on_every_python(hashes_here, tmp_path, version):
    python = ROOT / f".venv-{version}" / "bin" / "python"
    if not python.exists():
        pytest.skip(f"no environment .venv-{version}: `make pythons` makes one where python{version} is installed")
    servers = ("threads", "processes")[OTHERS.index(version) % 2]  # half of them with child processes
    assert journal_hashes(str(python), tmp_path, servers, "2") == hashes_here
