"""Single late messages, as their receivers see them, and the mistakes that they show."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from labrpc.wire.journal import Faulted
from tester.clusters.run import Plan, reference_root
from tester.clusters.storm import Storm
from tester.engine.attempt import Attempt
from tester.engine.graded import graded_test
from tester.engine.shrinking.delta_debugging import Budget
from tester.engine.shrinking.run import shrink_run
from tester.instructor.samples import mutants
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.clerk_rules import CERTAIN_NO_KEY
from tester.judge.linearizability import LINEARIZABLE
from tester.porcupine import CheckResult, KvInput, KvOutput, Operation, check_operations, kv_model, with_late_puts
from tests.harness.tester.clusters.storm.storms import PROBE, kind_of, probes, steps_of
from tests.harness.verdicts import assert_breaks, golden_error


@pytest.mark.parametrize(("faults", "on_time", "late"), [(["lag"], 4, 2), (["echo"], 6, 2), (["cut"], 2, 0)])
def test_each_request_is_late_once_and_only_as_its_sender_bears(run, script, faults, on_time, late):
    def ping_twice(_, late):
        with late:
            cluster.server(0).send(1, "ping", 0.0)
            cluster.server(0).send(1, "ping", 0.0)
        return lambda: heard.append(cluster.server(1).heard())

    storm, heard = Storm(run), []
    cluster = probes(run)
    script()
    storm.rage(cluster, {}, faults=faults)
    storm.with_late_requests(ping_twice)
    assert [at > heard[0][0] + 1 for at in heard[0]] == [False] * on_time + [True] * late
    assert sum(isinstance(event, Faulted) and event.kind.startswith("late ") for event in cluster.journal) == late


@pytest.mark.slow
def test_storms_hold_requests_and_replies_and_pause_a_client_again(new_run):
    def chatter(_, client):
        client.chatter(0, 0.05, 1)

    missing = {"one request", "one answer", "paused again"}
    for seed in range(1, 30):
        storm = Storm(run := new_run(seed, Plan(recorded=True)))
        cluster = probes(run, 1)
        storm.rage(cluster, {chatter: [cluster.client(PROBE)]}, faults=["lag", "echo", "pause"])
        late = [step for step in steps_of(run) if "/late/" in step.stream]
        assert "echo" not in map(kind_of, late), "clients bear no copies, and replies are never copied"
        pauses = {step.number for step in late if kind_of(step) == "pause"}
        missing -= {" ".join(step.detail.split()[:2]) for step in late}
        missing -= {"paused again" for number in pauses if number + 1 in pauses}
        if not missing:
            break
    assert not missing


def test_late_requests_come_after_the_storm(run):
    with golden_error():
        Storm(run).with_late_requests()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "package"),
    [
        ("test_kv_storm", "kvraft"),
        ("test_shard_storm", "shardkv"),
        ("test_commit_storm", "txnkv"),
    ],
)
def test_no_key_after_a_retry_is_only_a_warning_though_the_put_takes_effect(new_run, tmp_path, test, package):
    change = Replacement(f"{package}/clerk.py", "in (Err.VERSION, Err.NO_KEY)", "is Err.VERSION")
    certain = ChangedSolution("certain", reference_root(), "", [change]).write(tmp_path)
    for solution, warnings in (certain, [CERTAIN_NO_KEY.name]), (None, []):
        assert graded_test(test).attempt(run := new_run(solution=solution)) is None
        assert [verdict.rule for verdict in run.waived] == warnings
        assert KvOutput("OK", "too early", 2) in [each.output for each in run.clusters[0].clerks.history]


@pytest.mark.parametrize(
    ("err", "version", "verdict"),
    [("MAYBE", 2, CheckResult.OK), ("VERSION", 2, CheckResult.ILLEGAL), ("MAYBE", 1, CheckResult.ILLEGAL)],
)
def test_only_a_doubted_put_that_is_ahead_of_its_key_may_take_effect_later(err, version, verdict):
    steps = [
        (KvInput("put", "k", "first", 0), KvOutput("OK")),
        (KvInput("put", "k", "late", version), KvOutput(err)),
        (KvInput("get", "k"), KvOutput("OK", "first", 1)),
        *[(KvInput("put", "k", "second", 1), KvOutput("OK"))] * (version - 1),
        (KvInput("get", "k"), KvOutput("OK", "late", version + 1)),
    ]
    history = [Operation("c", asked, 2 * at, told, 2 * at + 1) for at, (asked, told) in enumerate(steps)]
    assert check_operations(kv_model(), history) is CheckResult.ILLEGAL
    assert check_operations(kv_model(), with_late_puts(history)) is verdict


@pytest.mark.weekly
def test_a_failure_shrinks_to_one_late_request(new_run, tmp_path):
    mutant = mutants.find(reference_root() / mutants.FOLDER, "only-the-last-request-is-known")
    test, run = graded_test("test_service_storm"), new_run(3, solution=mutant.plant(reference_root(), tmp_path))
    shrunk = shrink_run(Attempt(test, run, test.attempt(run)), budget=Budget(runs=100))
    assert_breaks(Verdict.of(shrunk.error), LINEARIZABLE)
    assert [each.stream for each in shrunk.after] == ["event/storm/round/work", "event/storm/round/lag"]


@pytest.mark.slow
def test_a_table_of_clients_may_answer_a_late_put_as_it_did_the_newer_one(new_run, tmp_path):
    change = Replacement("shardkv/shards.py", " if receipt.sequence == put.sequence else Err.WRONG_LEADER", "")
    solution = ChangedSolution("repeats", reference_root(), "shards-all-at-once", [change]).write(tmp_path)
    assert graded_test("test_shard_storm").attempt(new_run(solution=solution)) is None
