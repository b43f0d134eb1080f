"""Scenarios on a simulated cluster: their verdicts, their figures and their metrics."""

import math
import re
import runpy
from collections import Counter
from itertools import pairwise
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry

from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from labrpc.wire.journal import Faulted, Saving, Sent, Stopped
from tester.clusters.run import Options, Run
from tester.commands.scenario import stage as stage_module
from tester.commands.scenario.clients import StoreClients
from tester.commands.scenario.metrics import StageMetrics
from tester.commands.scenario.settings import OFFERED, Settings
from tester.commands.scenario.stage import Stage, WatchedRun
from tester.commands.scenario.summary import Ending, Summary, outcome_of
from tests.harness.conftest import ROOT
from tests.harness.marks import weekly
from tests.harness.own_pytest import run_tester
from tests.harness.solutions import changed_reference, plant_mutant

PASSED = Ending("PASSED", "")


@pytest.fixture
def staged():
    """Returns a function that makes a `Stage`. Its run is closed after the test."""
    runs = []

    def make(settings: str, *, seed: int = 1, solution: Path | None = None, run: Run | None = None) -> Stage:
        runs.append(run or Run(seed, Options(solution=solution)))
        return Stage(runs[-1], Settings.parse(settings))

    yield make
    for run in reversed(runs):
        run.discard()


def played(stage: Stage) -> Stage:
    stage.play()
    return stage


# -------------------------------------------------------------- settings


@pytest.mark.parametrize("text", ["unreliable", "leader-churn,part=2B,rate=0", "slow-disk,rate=0.5,network_ms=12.25"])
def test_the_name_of_a_test_has_all_its_settings(text):
    assert str(Settings.parse(text)) == text


@pytest.mark.parametrize("text", ["", "mixed", "unreliable,rate=x", "unreliable,rate=nan", "unreliable,clerks=3"])
def test_a_misspelt_name_of_a_test_is_refused(text):
    with pytest.raises(UsageError):
        Settings.parse(text)


@pytest.mark.parametrize("name", OFFERED)
def test_a_run_that_is_too_short_is_told_the_shortest_length(name):
    with pytest.raises(UsageError) as refusal:
        Settings(scenario=name, seconds=1).plan(1)
    shortest = int(re.findall(r"--seconds (\d+)", str(refusal.value))[0])

    assert Settings(scenario=name, seconds=shortest).plan(1)
    with pytest.raises(UsageError):
        Settings(scenario=name, seconds=shortest - 1).plan(1)


# -------------------------------------------------------------- verdicts


@pytest.mark.slow
@pytest.mark.parametrize("name", OFFERED)
@pytest.mark.parametrize("part", ["4B", *weekly("2B", "2D")])
def test_the_reference_passes(staged, part, name):
    stage = played(staged(f"{name},part={part},seconds=12,rate=50"))

    events = Counter(type(event) for event in stage.cluster.journal if type(event) is not Faulted or event.at)
    assert events[Faulted] + events[Stopped], "no fault took place"
    assert stage.statistics.outcomes.total() > 450
    assert not (part == "2B" and events[Stopped]), "a Raft of part 2B cannot survive a crash"
    if name == "snapshot-catch-up":
        assert stage.has_sent_a_snapshot is (part != "2B")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "settings", "rule"),
    [
        ("get-from-own-state", "partition-leader", "linearizable"),
        ("append-not-saved", "leader-churn,part=2C", "entries-saved"),
        ("appends-at-the-end", "partition-leader,part=2B", "keeps-acknowledged"),
    ],
    ids=["stale reads", "entries are not saved", "no truncation"],
)
def test_a_mistake_fails_soon_after_it_shows(staged, tmp_path, mutant, settings, rule):
    stage = staged(settings, solution=plant_mutant(mutant, tmp_path))

    with pytest.raises(AssertionError) as caught:
        stage.play()

    assert Verdict.of(caught.value).rule == rule
    assert stage.cluster.now < 10
    if history := stage.cluster.operations():
        assert len(stage.call_by_client) == sum(operation.return_time is None for operation in history[1])
    assert len(outcome_of(stage, Ending("FAILED", "")).series) == math.ceil(stage.cluster.now)


@pytest.mark.slow
def test_a_long_queue_for_a_lock_is_no_failure(staged, tmp_path):
    """Fifty calls of `start` wait for a leader whose saves are slow, for longer than a graded test would allow."""
    assert run_tester("plant", "go-shaped", str(tmp_path))[0] == 0

    stage = played(staged("slow-disk,part=2C,seconds=10,clients=50,rate=0,nodes=3", seed=3, solution=tmp_path))

    assert outcome_of(stage, PASSED).whole_times_from_call.largest > 2


@pytest.mark.slow
def test_watching_does_not_change_the_run(staged):
    watched, ticks = WatchedRun(1), []
    watched.on_tick = lambda stage: ticks.append(stage.servers)
    settings = "leader-churn,seconds=7,rate=10,clients=2,nodes=3"
    played(staged(settings, run=watched))

    assert watched.journal_hash == played(staged(settings)).cluster.run.journal_hash
    assert len(ticks) > 100


# -------------------------------------------------------------- silence

APPLY = "    def _apply(self, index: int, op: Op) -> None:\n"
ADVANCE_COMMIT = "    def _advance_commit_locked(self) -> None:\n"
ON_TIMEOUT = "    def _election_timeout_locked(self) -> None:\n"


def with_first_line(folder: Path, header: str, line: str) -> Path:
    """Returns the reference with `line` at the top of a method. Its waiting calls poll seldom, to save CPU time."""
    file = "kvraft/rsm.py" if header == APPLY else "raft/raft.py"
    changed_reference(folder, header, f"{header}        {line}\n", file=file)
    with (folder / "kvraft/rsm.py").open("a") as rsm:
        rsm.write("LEADERSHIP_CHECK_INTERVAL = 2\n")
    return folder


@pytest.mark.slow
@pytest.mark.parametrize(
    ("part", "header", "line", "rule"),
    [
        ("4B", APPLY, "if index > 3: return", "calls-return"),
        ("4B", APPLY, "if index > 3: threading.Event().wait()", "calls-return"),
        ("4B", ADVANCE_COMMIT, "if self.commit_index > 3: return", "calls-return"),
        ("2D", ADVANCE_COMMIT, "if self.commit_index > 3: return", "applied-in-time"),
    ],
    ids=["no answers", "blocked reader", "no commits below a store", "no commits"],
)
def test_a_hang_fails_after_one_client_has_waited_alone(staged, tmp_path, part, header, line, rule):
    settings = f"leader-churn,part={part},seconds=600,nodes=3,clients=5,disk_ms=2"
    stage = staged(settings, solution=with_first_line(tmp_path, header, line))

    with pytest.raises(AssertionError) as caught:
        stage.play()

    [silence] = stage.watch.silences
    journal = stage.cluster.journal
    late_senders = {sent.source for sent in journal if type(sent) is Sent and sent.at > 1e9 * (silence.began + 1)}
    assert Verdict.of(caught.value).rule == rule
    assert 30 <= round(stage.ended_at - silence.began) < 35
    assert len(late_senders - set(stage.cluster.names)) <= 1
    assert all(fault.ended < silence.began for fault in stage.faults)
    assert not stage.watch.is_at_work(stage.ended_at)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "least_seconds"),
    [
        ("if index == 3: threading.Event().wait(25)", 15),
        ("if 3 <= index < 17: threading.Event().wait(3)", 31),
    ],
    ids=["one long pause", "a queue that outlasts the time limit"],
)
def test_a_store_that_answers_again_passes(staged, tmp_path, line, least_seconds):
    settings = "snapshot-catch-up,part=4A,seconds=12,nodes=3,clients=5"

    stage = played(staged(settings, solution=with_first_line(tmp_path, APPLY, line)))

    silence = stage.watch.silences[0]
    assert silence.ended - silence.began > least_seconds
    assert not stage.call_by_client


@pytest.mark.slow
def test_a_disk_with_a_queue_is_at_work_although_nothing_is_applied(staged, tmp_path):
    solution = with_first_line(tmp_path, ADVANCE_COMMIT, "return")
    stage = staged("leader-churn,part=2C,nodes=3,disk_ms=20", solution=solution)
    cluster = stage.cluster
    leader = cluster.server(cluster.one_leader())
    cluster.sleep(5)
    assert not stage.watch.is_at_work(cluster.now)

    for _ in range(200):
        leader.start(cluster.command())

    assert stage.watch.is_at_work(cluster.now)


@pytest.mark.slow
def test_a_fault_names_the_role_that_its_server_had(staged, tmp_path):
    """Nobody is elected after term 1, so the second fault finds no leader. No client asks, so there is no silence."""
    solution = with_first_line(tmp_path, ON_TIMEOUT, "if self.current_term: return self._reset_election_timer_locked()")
    stage = staged("leader-churn,seconds=10,nodes=3,rate=0.001,clients=1", solution=solution)

    with pytest.raises(AssertionError):
        stage.play()

    assert [fault.text.split()[0] for fault in stage.faults] == ["leader", "follower"]


# -------------------------------------------------------------- figures


def percentile(values: list[float], percent: int) -> float:
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1]


@pytest.mark.slow
def test_the_figures_equal_a_count_from_the_journal_and_the_history(staged):
    """With --rate 0 an operation is due when it is called, so the history has all that the figures need."""
    stage = played(staged("leader-churn,seconds=8,rate=0,clients=4"))
    history = [operation for operation in stage.cluster.clerks.history if operation.call_time < 8e9]
    durations = [(operation.return_time - operation.call_time) / 1e9 for operation in history]
    [crash] = (event.at for event in stage.cluster.journal if type(event) is Stopped and event.how == "crash")
    first_answer = min(op.return_time for op in history if op.call_time > crash)
    answers = sorted(op.return_time for op in history)
    longest_gap = max(later - earlier for earlier, later in pairwise(answers))

    outcome = outcome_of(stage, PASSED)

    assert outcome.outcomes == Counter(operation.output.err for operation in history)
    assert outcome.throughput[1] == sum(answer < 8e9 for answer in answers) / (8 - stage.load_began)
    assert outcome.throughput[0] == sum(answer >= 5e9 and answer < 8e9 for answer in answers) / 3
    for percent in (50, 99, 100):
        assert outcome.whole_times.percentile(percent) == pytest.approx(percentile(durations, percent), rel=0.005)
    assert outcome.happened[0].recovery == pytest.approx(max(first_answer - crash, longest_gap) / 1e9, abs=0.011)
    assert stage.costs == costs_between(stage, history[0].call_time, answers[-1])


def costs_between(stage: Stage, begin: float, end: float) -> dict:
    """An event at the first or the last instant may count on either side."""
    events = [event for event in stage.cluster.journal if begin <= event.at <= end]
    messages = [event for event in events if type(event) is Sent and event.method.startswith("Raft.")]
    return {
        "rpcs": pytest.approx(sum(not message.reply_to for message in messages), abs=4),
        "bytes": pytest.approx(sum(len(message.payload) for message in messages), abs=1000),
        "saves": pytest.approx(sum(type(event) is Saving for event in events), abs=4),
    }


@pytest.mark.slow
@pytest.mark.parametrize(("network_ms", "disk_ms"), [(2, 0), (10, 1), (2, 10)])
def test_an_operation_takes_its_round_trips_and_saves(staged, network_ms, disk_ms):
    settings = f"leader-churn,seconds=7,rate=10,clients=1,nodes=3,network_ms={network_ms},disk_ms={disk_ms}"

    times = outcome_of(played(staged(settings)), PASSED).times

    assert times.percentile(50) == pytest.approx((4 * network_ms + 2 * disk_ms) / 1e3, rel=0.2)


@pytest.mark.slow
@pytest.mark.parametrize("part", ["4A", "2C"])
def test_the_steps_at_the_leader_are_its_save_and_a_round_trip_with_a_save(staged, part):
    stage = played(staged(f"leader-churn,part={part},seconds=7,rate=20,clients=3,nodes=3"))

    assert [step / 1e6 for step in stage.times.typical()] == pytest.approx([1, 11, 0], abs=1.5)


@pytest.mark.slow
def test_a_late_answer_is_found_while_other_operations_pass(staged, tmp_path):
    """This `submit` sleeps for 50 ms. Meanwhile the leader sends and applies the entries of several other clients."""
    stage = played(staged("leader-churn,seconds=7,nodes=3", solution=plant_mutant("slow-submit", tmp_path)))

    _, to_apply, to_answer = (step / 1e6 for step in stage.times.typical())

    assert to_apply == pytest.approx(11, abs=2)
    assert to_answer == pytest.approx(38, abs=4)


@pytest.mark.slow
def test_a_load_without_a_rate_ends_at_the_limit_and_a_part_of_a_second_has_its_throughput(staged, monkeypatch):
    monkeypatch.setattr(stage_module, "MOST_OPERATIONS", 60)
    stage = played(staged("leader-churn,seconds=600,rate=0,clients=5,nodes=3,network_ms=1"))

    summary = Summary.of(stage, PASSED)

    assert stage.statistics.outcomes.total() == 60
    assert summary.outcome.seconds < 1
    assert summary.outcome.throughput[1] == pytest.approx(60 / (stage.load_ends - stage.load_began), rel=0.2)
    assert any("The load ended" in note for note in summary.notes)
    assert stage.faults == []


@pytest.mark.slow
def test_a_last_read_that_hangs_is_unanswered(staged, monkeypatch):
    stage = staged("leader-churn,seconds=7,rate=5,clients=1,nodes=3")
    last_reads = StoreClients.last_reads

    def without_servers(clients):
        for server in range(3):
            stage.cluster.crash(server)
        return last_reads(clients)

    monkeypatch.setattr(StoreClients, "last_reads", without_servers)

    with pytest.raises(AssertionError):
        stage.play()

    [call] = stage.call_by_client.values()
    assert call.called >= 7
    assert Summary.of(stage, Ending("FAILED", "")).tables[0].rows[-1][-1] == "> 31,544 ms"


@pytest.mark.slow
def test_too_few_clients_miss_the_rate(staged):
    backlog = outcome_of(played(staged("leader-churn,seconds=7,clients=1,nodes=3")), PASSED).backlog

    assert backlog.is_missed
    assert backlog.never_begun > 200


@pytest.mark.slow
@pytest.mark.parametrize(("clients", "text"), [(1, "no outage"), (20, "< 0.86 s")], ids=["all quick", "one retries"])
def test_the_time_between_rare_operations_is_not_taken_for_an_outage(staged, clients, text):
    """A follower crashes. Only a clerk that has not found the leader yet notices that."""
    [fault] = outcome_of(
        played(staged(f"snapshot-catch-up,seconds=12,rate=2,nodes=3,clients={clients}")), PASSED
    ).happened

    assert fault.gap > 0.5
    assert fault.recovery_text == text


# -------------------------------------------------------------- metrics


def measured(stage: Stage) -> tuple[StageMetrics, CollectorRegistry]:
    registry, metrics = CollectorRegistry(), StageMetrics(stage)
    registry.register(metrics)
    return metrics, registry


def total(registry: CollectorRegistry, name: str, **labels: str) -> float:
    samples = (sample for family in registry.collect() for sample in family.samples if sample.name == name)
    return sum(sample.value for sample in samples if labels.items() <= sample.labels.items())


@pytest.mark.slow
def test_the_metrics_count_what_happened_under_the_names_of_the_service(staged):
    stage = staged("leader-churn,seconds=8,rate=50")
    metrics, registry = measured(stage)
    stage.play()
    metrics.read_state()
    history, journal = stage.cluster.clerks.history, stage.cluster.journal
    series_in = runpy.run_path(ROOT / "docs/tables/metrics_table.py")["_series_in"]
    files = ("metrics/metrics.py", "metrics/node_gauges.py", "client_metrics.py")
    of_service = {name: set(labels) for file in files for name, labels, _ in series_in(ROOT / "kvraft/service" / file)}

    for family in registry.collect():
        name = f"{family.name}_total" if family.type == "counter" else family.name
        assert family.samples, name
        assert set(family.samples[0].labels) - {"le"} == of_service[name]
    assert total(registry, "kv_client_requests_total") == len(history)
    assert total(registry, "kv_client_failures_total") == sum(
        op.output.err != "OK" for op in history if op.input.op == "put"
    )
    requests = [event for event in journal if type(event) is Sent and not event.reply_to]
    assert total(registry, "kv_client_retries_total") == sum(sent.method[:3] == "KV." for sent in requests) - len(
        history
    )
    assert total(registry, "raft_rpc_total") == pytest.approx(
        sum(sent.method[:5] == "Raft." for sent in requests), abs=8
    )
    assert total(registry, "raft_rpc_total", method="AppendEntries", ok="false") > 0
    assert total(registry, "raft_disk_writes_total", kind="log") == sum(type(event) is Saving for event in journal)
    assert total(registry, "raft_leader_elected_total") == len(stage.cluster.rafts[0].trace.leaders) == 2
    assert total(registry, "raft_role", role="leader") == 1


def test_a_crashed_server_has_no_role_and_its_links_are_down(staged):
    stage = staged("leader-churn,nodes=3")
    metrics, registry = measured(stage)
    stage.cluster.crash(2)

    metrics.read_state()

    assert registry.get_sample_value("raft_role", {"node": "0", "role": "follower"}) == 1
    assert registry.get_sample_value("raft_role", {"node": "2", "role": "follower"}) is None
    assert registry.get_sample_value("raft_peer_connected", {"node": "0", "peer": "1"}) == 1
    assert registry.get_sample_value("raft_peer_connected", {"node": "0", "peer": "2"}) == 0
