"""The service's nodes on simulated hosts: they survive storms, a seed repeats its storm, and mutants are caught.

Only gRPC is replaced, by ordered streams over the lab's RPCs. Each seed draws 1 to 5 founders, small limits for
batches, snapshots and logs, and a storm. In four of five storms a crash is a loss of power. Meanwhile the test puts,
gets in all three ways, adds, removes and replaces members, hands over, hangs disks and restarts nodes. Half of all
storms end with a trial in the calm: hung disks, slow disks, lost logs, or a transfer to a node that lags. A quarter
have a small budget, and watches, backups and gets whose readers are slow or read nothing. The values that are found in
those readers' objects must stay within the budget. A storm fails if a node fails or logs an error, if the history is
not linearizable, if the members do not reach the same state in the calm, or if a rule breaks.

The storms of `life_storm.py` concentrate on founding, growing and shrinking, lost directories, and removed nodes.
"""

from __future__ import annotations

import functools
from collections import Counter

import pytest

from labrpc.wire.journal import Annotated, Faulted, Sent
from tester.clusters.run import Run
from tests.harness.kvraft.service.simulated.life_storm import life_storm
from tests.harness.kvraft.service.simulated.service_mutants import MUTANTS, SEEDS, STORMS
from tests.harness.kvraft.service.simulated.service_storm import service_storm

pytestmark = pytest.mark.slow


def test_storm(lab_run: Run) -> None:
    """For `--runs`, `tester hunt` and `tester shrink`."""
    service_storm(lab_run)


def test_life(lab_run: Run) -> None:
    life_storm(lab_run)


@functools.cache
def hash_of(seed: int, storm: str = "service") -> str:
    """The journal's hash of a storm, which must pass."""
    run = Run(seed)
    try:
        STORMS[storm](run)
        return run.journal_hash
    finally:
        run.discard()


def test_a_seed_repeats_its_storm() -> None:
    assert hash_of(3) != hash_of(2) == hash_of.__wrapped__(2)
    assert hash_of(2, "life") == hash_of.__wrapped__(2, "life")


@pytest.mark.weekly
def test_storms_reach_every_part_of_the_node() -> None:
    seen: Counter[object] = Counter()
    wanted = {"Peers.install", "power loss", "lease", "index", ("log", "OK"), ("put", "OK"), "change", "recovery"}
    wanted |= {"dropped", ("gets", "OK"), ("backup", "OK")}
    for seed in range(6, 80):
        run = Run(seed)
        try:
            cluster = service_storm(run)
            for event in cluster.journal:
                if field := {Sent: "method", Faulted: "kind", Annotated: "tag"}.get(type(event)):
                    seen[getattr(event, field)] += 1
        finally:
            run.discard()
        seen += cluster.outcomes + Counter(
            change=cluster.judge.quorums.changes, recovery=cluster.judge.recovery.checked
        )
        if wanted <= seen.keys():
            break
    assert wanted - seen.keys() == set()


@pytest.mark.weekly
def test_storms_reach_every_stage_of_a_clusters_life() -> None:
    stages = ("killed at the founding", "founding begins again", "member lost", "only founder lost")
    wanted = {("life", stage) for stage in (*stages, "removed node returns", "removed node returns empty")}
    for seed in range(1, 80):
        run = Run(seed)
        try:
            wanted -= life_storm(run).outcomes.keys()
        finally:
            run.discard()
        if not wanted:
            break
    assert wanted == set()


def test_every_mutant_fits_the_code() -> None:
    for mutant in MUTANTS.values():
        compile(mutant.source(), mutant.file, "exec")


@pytest.mark.parametrize("name", MUTANTS)
def test_a_storm_catches_the_mutant(name: str) -> None:
    """A change of the node or the simulator gives a seed another run. So other seeds are tried after the stored one."""
    mutant = MUTANTS[name]

    found = mutant.first_failure([mutant.seed, *SEEDS])

    assert found is not None
    hash_of(found[0], mutant.storm)  # without the mistake that storm passes
