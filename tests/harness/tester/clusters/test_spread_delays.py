"""Storms and hunts spread the delays of a user's own servers. All other runs keep the usual bounds."""

from __future__ import annotations

import dataclasses
import statistics

import pytest

from benchmarks.message_races import RUNS, count_hits, loses_an_update, new_cluster
from labrpc.base.random_streams import Streams
from labrpc.simulation.network import Network
from tester.clusters.run import Plan, Run
from tester.commands.hunt.seeds import Seeds
from tester.commands.hunt.trials import Target, TrialResult
from tester.judge.scope import Scope
from tester.report.drawings.decisions_in_words import describe

LATENCY_NS = 10_000_000


def delays_of(network: Network, messages: int) -> list[int]:
    return [network.send("0", "1", 10).delays[0] for _ in range(messages)]


@pytest.mark.parametrize("spread", [1, 2, 3])
def test_a_spread_keeps_the_mean_latency_and_has_bounds(spread):
    network = Network(Streams(1, {("net/spread", 0): spread}), latency_ns=LATENCY_NS, may_spread=True)

    delays = delays_of(network, 5000)

    assert statistics.mean(delays) == pytest.approx(LATENCY_NS, rel=0.05)
    assert 0.15 * LATENCY_NS <= min(delays) < 0.2 * LATENCY_NS
    assert 2 * LATENCY_NS < max(delays) < 5.1 * LATENCY_NS


def test_a_shrunk_run_that_names_no_spread_keeps_its_delays():
    for seed in range(10):
        networks = [Network(Streams(seed, calm=True), may_spread=may_spread) for may_spread in (False, True)]
        assert delays_of(networks[0], 5) == delays_of(networks[1], 5)


def has_a_spread(new_run, **options) -> bool:
    """Whether any of ten seeds gives a run of the benchmark's servers the decision to spread its delays."""
    for seed in range(1, 11):
        run = new_run(seed)
        run.plan = dataclasses.replace(run.plan, recorded=True)
        with new_cluster(run, **options):
            if any(decision.stream == "net/spread" for decision in run.decisions):
                return True
    return False


def graded_storm(seed: int) -> Run:
    run = RUNS["storm"](seed)
    run.scope = Scope("2A")
    return run


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["hunt", "storm"])
def test_only_hunts_and_storms_spread_the_delays_unless_the_test_forbids_it(kind):
    assert has_a_spread(RUNS[kind])
    assert not has_a_spread(RUNS[kind], stalls="never")
    assert not has_a_spread(RUNS["plain test"])
    assert not has_a_spread(graded_storm)


@pytest.mark.slow
def test_a_run_of_a_hunt_is_repeated_by_its_recorded_decisions():
    for seed in range(1, 6):
        hunted_run = Run(seed, plan=Plan(spreads_delays=True, recorded=True))
        with new_cluster(hunted_run) as cluster:
            loses_an_update(cluster)
        overrides = {(decision.stream, decision.number): decision.value for decision in hunted_run.decisions}

        repeated_run = Run(seed, plan=Plan(overrides, calm=True))
        with new_cluster(repeated_run) as cluster:
            loses_an_update(cluster)

        assert repeated_run.journal_hash == hunted_run.journal_hash


@pytest.mark.slow
def test_a_hunt_hits_a_lost_update_more_often_than_a_plain_test():
    assert count_hits(loses_an_update, RUNS["hunt"], 60) > 2 * count_hits(loses_an_update, RUNS["plain test"], 60)


@pytest.mark.parametrize(
    ("target", "has_project", "is_stormy", "is_spread"),
    [
        pytest.param(Target("test_own"), True, False, True, id="plain test of own servers"),
        pytest.param(Target("test_own"), True, True, False, id="storm, which needs no plan"),
        pytest.param(Target("test_own"), False, False, False, id="own test of a solution"),
        pytest.param(Target("test_graded", "7A"), True, False, False, id="graded test"),
    ],
)
def test_a_hunt_plans_a_spread_from_the_second_run_on(target, has_project, is_stormy, is_spread):
    with new_cluster(Run(1)) as cluster:
        project = cluster.run.options.project if has_project else None
    strategy = Seeds([target], 1)

    first_trial = strategy.next()
    strategy.learn(first_trial, TrialResult(project=project, is_stormy=is_stormy))
    second_trial = strategy.next()

    assert first_trial.plan == Plan()
    assert second_trial.plan.spreads_delays == second_trial.needs_file == is_spread


def test_a_report_says_in_words_that_the_delays_are_spread():
    run = Run(1, plan=Plan({("net/spread", 0): 1}, calm=True, recorded=True))
    with new_cluster(run) as cluster:
        [sentence] = describe(run.decisions, [cluster.journal])

    assert "much slower" in sentence.text
