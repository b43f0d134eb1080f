"""Unsafe leases return stale values in the scripted changes of leader, and a safe one does not."""

from __future__ import annotations

import contextlib
import functools

import pytest

from labrpc.base.verdict import Verdict
from labrpc.simulation.network import Network
from tester.clusters.leader_changes import LeaderChanges
from tester.clusters.run import Options, Plan, Run
from tester.clusters.service_cluster import ReplicatedKVCluster
from tester.instructor.samples import mutants
from tester.instructor.samples.planted_changes import ChangedSolution
from tester.judge.linearizability import NotLinearizable
from tests.harness.conftest import ROOT
from tests.harness.solutions import attempt

pytestmark = pytest.mark.slow


def old_and_new(run: Run) -> None:
    with contextlib.closing(run):
        LeaderChanges(functools.partial(ReplicatedKVCluster, run), servers=5).read_at_old_and_new_leaders()


def early(run: Run) -> None:
    with contextlib.closing(run):
        LeaderChanges(functools.partial(ReplicatedKVCluster, run), servers=3).read_after_early_elections()


@pytest.mark.parametrize(
    ("name", "script"),
    [
        ("lease-read-before-applying", old_and_new),
        ("lease-ready-since-an-earlier-term", old_and_new),
        ("lease-renewed-by-a-minority", old_and_new),
        ("lease-a-little-too-long", early),
        ("lease-counted-from-the-latest-request", early),
        ("lease-counted-from-the-reply", early),
        ("lease-outlives-its-own-vote", early),
    ],
)
def test_an_unsafe_lease_returns_a_stale_value(tmp_path, name, script):
    solution = mutants.find(ROOT / mutants.FOLDER, name).plant(ROOT, tmp_path)
    with pytest.raises(NotLinearizable):
        script(Run(1, Options(solution=solution)))


@pytest.mark.parametrize(
    ("name", "test"),
    [
        ("lease-before-an-entry-of-its-term", "test_old_leader"),
        ("lease-forgotten-at-a-restart", "test_half_cut_leader"),
    ],
)
def test_the_graded_tests_run_the_scripts(tmp_path, name, test):
    solution = mutants.find(ROOT / mutants.FOLDER, name).plant(ROOT, tmp_path)
    assert isinstance(attempt(test, 1, solution=solution), NotLinearizable)


@pytest.mark.parametrize("script", [old_and_new, early])
def test_a_safe_lease_passes(tmp_path, script):
    script(Run(1, Options(solution=ChangedSolution("lease", ROOT, "lease").write(tmp_path))))


def test_a_script_fails_if_the_leader_is_never_replaced(monkeypatch):
    monkeypatch.setattr(Network, "disconnect", lambda *_: None)
    with pytest.raises(AssertionError) as raised:
        early(Run(1))
    assert Verdict.of(raised.value).rule == "subject-occurs"


@pytest.mark.parametrize("script", [old_and_new, early])
def test_a_shrunk_run_without_the_faults_passes(script):
    script(Run(1, plan=Plan(calm=True)))
