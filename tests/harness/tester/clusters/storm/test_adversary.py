"""A storm on servers of one's own: its steps, what it finds, how it replays and shrinks, and its misuse."""

from __future__ import annotations

from dataclasses import dataclass

import pytest

from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from labrpc.wire.journal import Faulted, Saving, Stopped
from tester.clusters.run import Plan
from tester.clusters.storm import CLIENTS_BEAR, FAULTS, Storm
from tester.clusters.storm.mix import Act
from tester.engine.attempt import Attempt
from tester.engine.graded import graded_test
from tester.engine.shrinking.delta_debugging import Budget
from tester.engine.shrinking.run import shrink_run
from tester.judge.linearizability import LINEARIZABLE
from tests.harness.tester.clusters.storm.storms import CLIENT, PROBE, kind_of, own_cluster, probes, steps_of
from tests.harness.verdicts import assert_breaks, golden_error

RECORDED = Plan(recorded=True)
SEEDS = range(1, 60)


class Count:
    """The model of a counter."""

    value = 0

    def add(self):
        self.value += 1
        return self.value


@dataclass
class CounterStorm:
    """A test as a user writes it."""

    cls: str = "Counter"
    faults: tuple[str, ...] = tuple(FAULTS)
    name = "test_counter_storm"

    def attempt(self, run):
        def add(random, client):
            for _ in range(random.spread(1, 3)):
                client.add()

        storm = Storm(run)
        cluster = own_cluster(run, f"storm_servers:{self.cls}", 1)
        try:
            storm.rage(cluster, {add: [cluster.client(CLIENT) for _ in range(2)]}, faults=self.faults)
            storm.settle(lambda: cluster.client(CLIENT).add())
            cluster.assert_linearizable(Count)
        except AssertionError as error:
            return error
        return None

    def first_failure(self, new_run):
        for seed in SEEDS:
            if error := self.attempt(run := new_run(seed)):
                return Attempt(self, run, error)
        pytest.fail(f"no storm finds the mistake of {self.cls}")


def faulted(cluster, kind):
    return [event for event in cluster.journal if isinstance(event, Faulted) and event.kind == kind]


# ------------------------------------------------------------------ what it finds


@pytest.mark.slow
def test_correct_servers_pass_storms_in_which_every_fault_occurs(new_run):
    missing = {*FAULTS, "work"}
    for seed in SEEDS:
        run = new_run(seed, RECORDED)
        assert CounterStorm().attempt(run) is None
        missing -= set(map(kind_of, steps_of(run)))
        if not missing:
            break
    assert not missing


@pytest.mark.slow
def test_a_new_fault_strikes_only_in_storms_that_name_it(new_run, monkeypatch):
    def hashes(faults=None):
        runs = [new_run(seed) for seed in (1, 2)]
        for run in runs:
            storm = Storm(run)
            cluster = own_cluster(run, "storm_servers:Counter", 1)
            storm.rage(cluster, {}, **({"faults": faults} if faults else {}))
        return [run.journal_hash for run in runs]

    before = hashes()
    monkeypatch.setitem(FAULTS, "new", FAULTS["disconnect"])

    assert hashes() == before
    assert hashes(tuple(FAULTS)) != before


@pytest.mark.slow
@pytest.mark.parametrize(("cls", "fault"), [("CounterThatSavesNothing", "crash"), ("CounterThatCountsCopies", "echo")])
def test_a_mistake_is_found_and_its_run_replays(new_run, cls, fault):
    failed = CounterStorm(cls, (fault, "pause", "disconnect")).first_failure(new_run)
    verdict, seed = Verdict.of(failed.error), failed.run.seed
    assert_breaks(verdict, LINEARIZABLE)
    again = new_run(seed)
    assert Verdict.of(failed.test.attempt(again)) == verdict
    assert again.journal_hash == failed.run.journal_hash
    assert CounterStorm("Counter", failed.test.faults).attempt(new_run(seed)) is None


@pytest.mark.slow
def test_a_failure_shrinks_to_the_steps_that_it_needs(new_run):
    failed = CounterStorm("CounterThatSavesNothing", ("crash", "lag", "pause")).first_failure(new_run)
    shrunk = shrink_run(failed, budget=Budget(runs=300))
    assert_breaks(Verdict.of(shrunk.error), LINEARIZABLE)
    assert shrunk.is_complete
    assert len(shrunk.after) <= 5 < len(shrunk.before)
    assert {"crash", "work"} <= set(map(kind_of, shrunk.after))
    again = new_run(failed.run.seed, Plan(shrunk.decisions, calm=True))
    assert failed.test.attempt(again) is not None
    assert again.journal_hash == failed.run.journal_hash


# ------------------------------------------------------------------ the same seed, the same storm


@pytest.mark.slow
def test_the_seed_or_its_ledger_determines_a_storm(new_run):
    hashes = set()
    for seed in (1, 2, 3):
        CounterStorm().attempt(first := new_run(seed))
        CounterStorm().attempt(recorded := new_run(seed, RECORDED))
        decisions = {(each.stream, each.number): each.value for each in recorded.decisions}
        CounterStorm().attempt(replayed := new_run(seed, Plan(decisions, calm=True)))
        assert first.journal_hash == recorded.journal_hash == replayed.journal_hash
        hashes.add(first.journal_hash)
    assert len(hashes) == 3


@pytest.mark.slow
def test_every_fault_is_the_same_with_threads_and_with_processes(new_run, script):
    def work(_, server):
        server.save(), server.lock(), server.round_trip(1), server.nap(0.3)

    def journal_hash(servers):
        storm = Storm(run := new_run(servers=servers))
        cluster = probes(run, 2)
        storm.rage(cluster, {work: [cluster.server(0)]})
        storm.settle()
        return run.journal_hash

    script(*(act for name in [*FAULTS, *["stall"] * 8] for act in (Act(name, 0.01, seconds=1), Act(work, 0.7))))
    assert journal_hash("threads") == journal_hash("processes")


@pytest.mark.slow
def test_a_graded_storm_is_the_same_with_threads_and_with_processes(new_run):
    runs = [new_run(servers=servers) for servers in ("threads", "processes")]
    assert [graded_test("test_snapshot_storm").attempt(run) for run in runs] == [None, None]
    assert runs[0].journal_hash == runs[1].journal_hash


def steps_on_idle_servers(run):
    """The steps of a storm whose faults and work make no moments, and do not change who can be struck."""

    def think(random, actor):
        pass

    storm = Storm(run)
    storm.rage(probes(run), {think: range(3)}, faults=["cut", "partition", "lag", "hurry", "slow disk"])
    return steps_of(run)


@pytest.mark.slow
def test_leaving_out_one_step_leaves_the_others_as_they_were(new_run):
    for seed in SEEDS:
        steps = steps_on_idle_servers(whole := new_run(seed, RECORDED))
        if len(firsts := {kind_of(step): step for step in reversed(steps)}) > 2 and "work" in firsts:
            break
    assert "work" in firsts
    for kind, step in firsts.items():
        run = new_run(seed, Plan({(step.stream, step.number): 0}, recorded=True))
        assert steps_on_idle_servers(run) == [each for each in steps if each != step]
        assert (run.journal_hash == whole.journal_hash) == (kind == "work")


# ------------------------------------------------------------------ steps


@pytest.mark.slow
@pytest.mark.parametrize("faults", [(), ("lag",), ("crash", "echo")], ids=["none", "one", "two"])
def test_only_the_named_faults_occur(new_run, faults):
    seen = set()
    for seed in SEEDS:
        CounterStorm(faults=faults).attempt(run := new_run(seed, RECORDED))
        seen |= set(map(kind_of, steps_of(run)))
        if seed >= 3 and seen >= {*faults, "work"}:
            break
    assert seen == {*faults, "work"}


def test_clients_suffer_only_the_faults_that_they_bear(run, script):
    storm = Storm(run)
    cluster = probes(run)
    client = cluster.client(PROBE)
    script(*(Act(name, gap=0.2, aim="client", seconds=0.1) for name in FAULTS))
    storm.rage(cluster, {})
    struck = {kind_of(step) for step in steps_of(run) if "clerk 0" in step.detail}
    assert struck == CLIENTS_BEAR - {"lose"}  # losses strike the whole network
    assert client.is_up


def test_a_client_that_bears_a_crash_stays_down(run, script):
    storm = Storm(run)
    cluster = probes(run)
    client = cluster.client(PROBE)
    script(Act("crash", gap=2, aim="client", seconds=1))
    storm.rage(cluster, {}, faults=lambda _: ["crash"])
    assert [event.host for event in cluster.journal if isinstance(event, Stopped)] == [client.name]
    assert not client.is_up


@pytest.mark.parametrize(
    ("aim", "leaders", "others"), [("leader", 1, 0), ("other", 0, 1), ("two", 1, 1), ("others", 0, 4), ("all", 1, 4)]
)
def test_a_fault_is_aimed_by_who_calls_the_others(run, script, aim, leaders, others):
    storm = Storm(run)
    cluster = probes(run, 5)
    cluster.server(3).chatter(0, 0.1, 0.5)
    script(Act(None, gap=1), Act("disconnect", aim=aim, seconds=1))
    storm.rage(cluster, {})
    victims = [event.detail for event in faulted(cluster, "disconnect")]
    assert (victims.count("3"), len(victims)) == (leaders, leaders + others)


def test_a_step_waits_for_its_moment_and_strikes_that_host(run, script):
    def save_often():
        for _ in range(3):
            cluster.sleep(1)
            cluster.server(2).save()

    storm = Storm(run)
    cluster = probes(run, 5)
    cluster.spawn(save_often)
    script(*[Act("disconnect", aim="other", seconds=0.1, moment="save", skipped=1, delay=0.02)] * 20, Act(None, gap=4))
    storm.rage(cluster, {})
    second_save = [event.at for event in cluster.journal if isinstance(event, Saving)][1]
    blows = faulted(cluster, "disconnect")
    assert [event.at - second_save for event in blows] == [20_000_000] * 20
    assert [event.detail for event in blows].count("2") > 10


def test_a_step_that_is_due_after_the_storm_does_not_happen(run, script):
    storm = Storm(run)
    cluster = probes(run)
    cluster.spawn(lambda: (cluster.sleep(0.5), cluster.server(0).save()))
    waiting = Act("disconnect", seconds=9, moment="save", skipped=1)
    script(waiting, Act("disconnect", gap=1, seconds=9, moment="save", delay=1))
    storm.rage(cluster, {})
    cluster.server(0).save()
    cluster.sleep(2)
    assert steps_of(run) == []


@pytest.mark.parametrize(("is_outage", "until", "lasts"), [(False, 99, 1), (True, 99, 50), (True, 20, 20)])
def test_a_storm_lasts_as_long_as_its_outage_unless_it_may_end(run, script, is_outage, until, lasts):
    storm = Storm(run)
    cluster = probes(run)
    script(Act("pause", gap=1, seconds=50, is_outage=is_outage))
    storm.rage(cluster, {}, until=lambda: cluster.now >= until)
    assert cluster.now == pytest.approx(lasts, abs=0.01)
    assert cluster.server(0).round_trip(1) == 0


def test_a_call_from_the_test_outlasts_an_outage_and_a_busy_actor_gets_no_work(run, script):
    def ask(_, server):
        answers.append(server.round_trip(1))

    storm, answers = Storm(run), []
    cluster = probes(run, patience=2)
    script(Act("pause", gap=1, seconds=50, is_outage=True), Act(ask, gap=1), Act(ask))
    storm.rage(cluster, {ask: [cluster.server(0)]})
    storm.settle()
    assert answers == [0]


def test_a_slower_pace_makes_a_longer_storm(new_run):
    def length(pace):
        storm = Storm(run := new_run())
        storm.rage(cluster := probes(run), {}, faults=["cut"], pace=pace)
        return cluster.now

    assert length(16) > 2 * length(1)


# ------------------------------------------------------------------ misuse


def test_a_storm_must_be_older_than_its_cluster(run):
    cluster = probes(run)
    with pytest.raises(UsageError, match="make the Storm before its cluster"):
        Storm(run).rage(cluster, {})


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ({"faults": ["crash", "flood"]}, "there is no fault flood; there are disconnect, "),
        ({"faults": lambda host: ["flood"] if host == "1" else []}, "there is no fault flood; there are disconnect, "),
        ({"pace": 0}, "pace 0 "),
    ],
    ids=["fault", "fault-of-a-host", "pace"],
)
def test_bad_options_are_refused(run, options, said):
    storm = Storm(run)
    with pytest.raises(UsageError, match=said):
        storm.rage(probes(run), {}, **options)


def test_a_storm_rages_once_and_settles_after_that(run):
    storm = Storm(run)
    cluster = probes(run)
    with golden_error():
        storm.settle()
    storm.rage(cluster, {})
    with pytest.raises(UsageError, match="make a new Storm"):
        storm.rage(cluster, {})


def test_on_the_real_clock_a_storm_is_skipped(new_run):
    with pytest.raises(pytest.skip.Exception, match="virtual clock"):
        Storm(new_run(clock="real"))
