"""Correct Rafts of other designs: the graded tests and the judge's rules have nothing to say against them."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from labrpc.wire.journal import Sent
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.engine.graded import graded_tests
from tester.instructor.samples import correct_designs
from tester.instructor.samples.planted_changes import CORRECT
from tester.judge.graded_rules import FAST_PUTS, FEW_RPCS
from tester.judge.progress import APPLIED_IN_TIME
from tester.judge.saved_first import EVERY_TERM_SAVED
from tester.parts import PARTS
from tester.trace.payload_decoding import message_body
from tests.harness.conftest import ROOT, FixedDisturbance
from tests.harness.solutions import attempt, plant

VARIANTS = {
    variant.name: variant for variant in correct_designs.load_all(ROOT) if variant.name != correct_designs.REFERENCE
}

SAMPLE = [
    "test_many_elections", "test_only_one_can_lead", "test_backup", "test_rpc_count", "test_rpc_bytes",
    "test_persist_more", "test_persist_partitioned_leader", "test_late_acknowledgements",
    "test_snapshot_install_crash_unreliable", "test_snapshot_all_crash",
    "test_rsm_restart_submit", "test_old_leader", "test_snapshot_rpc",
    "test_no_task_twice", "test_crash_at_each_effect", "test_worker_comes_back",
    "test_put_across_a_move", "test_requests_come_again", "test_many_clerks_during_changes_unreliable",
    "test_controller_dies_at_each_request", "test_rival_controllers_unreliable",
    "test_controller_returns_at_each_request", "test_write_skew", "test_two_clerks_pause",
    "test_other_keys_do_not_wait",
]  # fmt: skip


def sample() -> Iterator[tuple[str, str]]:
    """Gives each design one test of `SAMPLE`, in turns. `make false-alarms` runs all tests on all designs."""
    part_by_test = {test.name: part for part in PARTS for test in graded_tests(part)}
    uses = dict.fromkeys(SAMPLE, 0)
    for name, variant in VARIANTS.items():
        possible_tests = [test for test in SAMPLE if part_by_test[test] in variant.parts and test not in variant.lacks]
        test = min(possible_tests, key=uses.get)
        uses[test] += 1
        yield name, test


@pytest.fixture(scope="module")
def planted(tmp_path_factory) -> Callable[[str], Path]:
    """Gives a variant as a solution."""
    return functools.cache(lambda name: plant(VARIANTS[name], tmp_path_factory.mktemp("variants") / name))


@pytest.mark.slow
@pytest.mark.parametrize(("name", "test"), list(sample()))
def test_a_correct_solution_of_another_design_passes(planted, name, test):
    assert attempt(test, 1, solution=planted(name)) is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "test"), [(variant.name, test) for variant in VARIANTS.values() for test in variant.lacks]
)
def test_what_a_variant_lacks_is_demanded(planted, name, test):
    error = attempt(test, 1, solution=planted(name))
    # One step for each heartbeat needs few requests per second, but does not finish in time.
    rules = [APPLIED_IN_TIME] if name == "one-step-a-heartbeat" else [FEW_RPCS, FAST_PUTS, EVERY_TERM_SAVED]
    assert Verdict.of(error).breaks(*rules)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "test", "seed"),
    [
        pytest.param("pre-vote", "test_half_cut_leader", 1, id="a leader keeps its place with one follower"),
        pytest.param("preferred-leader", "test_snapshot_late", 2, id="a deposed leader is elected again"),
        pytest.param("preferred-leader", "test_deaf_leader", 1, id="a deaf leader steps down and stands"),
    ],
)
def test_no_test_demands_an_election_that_raft_does_not_promise(planted, name, test, seed):
    assert attempt(test, seed, solution=planted(name)) is None


@pytest.mark.slow
@pytest.mark.parametrize(("test", "seed"), [("test_rejoin", 138), ("test_rejoin", 295), ("test_fast_backup", 359)])
def test_vote_requests_that_waited_for_the_disk_break_no_rule(test, seed):
    """A server of the reference is hundreds of saves behind. Its requests of two terms leave less than 20 ms apart."""
    assert attempt(test, seed) is None


@pytest.mark.slow
def test_a_follower_may_take_the_second_copy_of_an_append_and_say_so_in_a_message_of_its_own(planted):
    assert attempt("test_reliable_churn", 28, solution=planted("actor-own-ack")) is None


@pytest.mark.slow
def test_a_voter_may_enter_a_newer_term_while_it_answers_a_repeated_request(planted):
    assert attempt("test_figure8_unreliable", 68, solution=planted("many-locks")) is None


class Candidacies:
    """A listener: who has stood in which term, and who came back from a crash in an older one."""

    def __init__(self) -> None:
        self.latest: tuple[int, int, int] = 0, 0, 0
        """(server, incarnation, term)"""
        self.taken_back = 0

    def observe(self, event: Any) -> None:
        body = message_body(event.payload) if isinstance(event, Sent) else None
        if body is None:
            return
        server, incarnation, term = self.latest
        if event.method == "Raft.request_vote" and not event.reply_to:
            self.latest = int(event.source), event.incarnation, body.term
        elif int(event.source) == server and event.incarnation > incarnation and body.term < term:
            self.taken_back += 1


@pytest.mark.slow
def test_a_candidacy_that_a_crash_took_back_breaks_no_rule(planted):
    """`batching` asks for votes while its own is on its way to the disk: that binds nobody."""
    disturbance = FixedDisturbance(longest_async_save_ns=60_000_000)
    run = Run(1, Options(solution=planted("batching"), disturbance=disturbance))
    cluster = RaftCluster(run, 3)
    candidacies = Candidacies()
    cluster.journal.listeners.append(candidacies.observe)
    try:
        for _ in range(6):
            cluster.one_leader()
            before = candidacies.latest
            cluster.network.partition([0], [1], [2])
            while candidacies.latest == before:
                cluster.sleep(0.001)
            candidate = candidacies.latest[0]
            cluster.crash(candidate)
            cluster.network.heal()
            cluster.start(candidate)
            cluster.one(cluster.command(), 3)
    finally:
        run.close()
    assert candidacies.taken_back > 0


def test_a_folder_without_variants_is_named(tmp_path):
    with pytest.raises(UsageError, match=r"there are no variants \(.*\) in"):
        correct_designs.load_all(tmp_path)


def test_a_malformed_variant_is_named(tmp_path):
    odd = tmp_path / CORRECT / "odd"
    odd.mkdir(parents=True)
    (odd / "variant.toml").write_text('title = "odd"\n')
    with pytest.raises(UsageError, match=r"variant\.toml: .*`lacks`"):
        correct_designs.load_all(tmp_path)
