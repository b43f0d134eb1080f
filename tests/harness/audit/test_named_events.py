"""Verdicts name their events, also those verdicts that no mutant causes."""

from __future__ import annotations

import ast
import dataclasses
import shutil
from pathlib import Path
from typing import Any

import pytest

from labrpc.base.verdict import ASSERTION, RULES
from tester.clusters.clerks import Clerk
from tester.clusters.shard_cluster import ShardCluster
from tester.engine.graded import GradedTest, graded_test
from tester.report.compose.report import Report
from tests.harness.audit import named_events
from tests.harness.audit.checks import Audit
from tests.harness.audit.failures import failed_run
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, plant_mutant

RAFT, LOCK, CONTROLLER = "raft/raft.py", "kvraft/lock.py", "shardkv/controller.py"
TAKE = "if self.clerk.put(self.name, self.holder, version) is Err.OK:"


def assert_names_its_events(test: GradedTest, phrase: str, seed: int = 1, solution: Path | None = None) -> None:
    """Asserts that `test` fails with a verdict that contains `phrase`, and that this verdict names its events."""
    with failed_run(test, seed, solution) as evidence:
        named_events.examine_verdict(evidence.verdict, list(evidence.journal), audit := Audit())
        assert phrase in evidence.verdict.text
        assert audit.problems == []


@pytest.mark.slow
def test_only_the_listed_places_make_verdicts_without_events():
    assert named_events.places_without_events() == set(named_events.PLACES_WITHOUT_EVENTS)
    assert set(named_events.RULES_WITHOUT_EVENTS) <= set(RULES)


@pytest.mark.parametrize(
    ("body", "is_named"),
    [
        ("assert got == 1", False),
        ("raise RULE.failed('wrong')", False),
        ("raise RULE.failed('wrong', events=[3])", True),
        ("with cluster.examining(): assert got == 1", True),
    ],
)
def test_a_check_without_events_is_found(body, is_named):
    assert list(named_events.unnamed_in(ast.parse(f"def test():\n    {body}"))) == ([] if is_named else ["test"])


def changed(tmp_path, file: str, before: str, after: str):
    for package in ("mapreduce", "raft", "kvraft", "shardkv"):
        ignored = shutil.ignore_patterns("__pycache__", *NOT_OF_THE_LAB)
        shutil.copytree(ROOT / package, tmp_path / package, ignore=ignored)
    text = (tmp_path / file).read_text(encoding="utf-8")
    assert before in text
    (tmp_path / file).write_text(text.replace(before, after), encoding="utf-8")
    return tmp_path


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "phrase", "change"),
    [
        ("test_word_count", "after the job was", ("mapreduce/worker.py", "      return\n", "      time.sleep(99)\n")),
        ("test_lock_one_client", "while the first", (LOCK, "if value == FREE:", "if True:")),
        (
            "test_lock_many_clients_unreliable",
            "none of its puts",
            (LOCK, TAKE, TAKE.replace("is Err.OK", "is not Err.VERSION")),
        ),
        ("test_election_storm", "has no leader", (RAFT, "(0.3, 0.6)", "(998, 999)")),
        (
            "test_election_storm",
            "without any fault: ",
            (
                RAFT,
                "self._wait_until_durable(saved)",
                "self._wait_until_durable(saved); random.randrange(20) or threading.Event().wait()",
            ),
        ),
        (
            "test_lock_many_clients",
            "acquire() returned",
            (
                LOCK,
                f"== FREE:\n                {TAKE}\n                    return",
                f"!= 0:\n                {TAKE} return time.sleep(0.05)",
            ),
        ),
        (
            "test_store_configuration",
            "can follow the current configuration 1",
            (CONTROLLER, "return new == current.configuration", "return True"),
        ),
        (
            "test_changes_wait_for_a_group",
            "after change_to() has returned True",
            (CONTROLLER, "            self._finish(current, new)", "            pass"),
        ),
    ],
)
def test_the_verdict_on_a_made_up_mistake_names_its_events(test, phrase, change, tmp_path):
    assert_names_its_events(graded_test(test), phrase, solution=changed(tmp_path, *change))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "seed", "phrase", "change"),
    [
        ("test_kv_storm", 2, "got the lock while", (LOCK, "if value == FREE:", "if True:")),
        (
            "test_log_storm",
            4,
            "or a new command",
            (RAFT, "self._commit_locked(min(", "entries and self._commit_locked(min("),
        ),
    ],
)
def test_the_verdict_of_a_storm_names_its_events(test, seed, phrase, change, tmp_path):
    assert_names_its_events(graded_test(test), phrase, seed, changed(tmp_path, *change))


@pytest.mark.slow
def test_an_election_right_after_a_restart_names_the_restart(tmp_path, monkeypatch):
    monkeypatch.setattr("tester.judge.scope.Scope.waiver", lambda scope, rule: "")
    mutant = plant_mutant("restart-stands-for-election-at-once", tmp_path / "mutant")
    assert_names_its_events(graded_test("test_follower_returns"), "after it restarted", solution=mutant)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "phrase", "before", "after"),
    [
        ("test_initial_election", "after an election", "term >= 1", "False"),
        ("test_long_outage", "kept servers 0 and 1", "any(server.get_state()[1] for server in others)", "False"),
        (
            "test_deaf_leader",
            "still in term",
            "partition([old], [follower, *others])",
            "partition([old, follower], others)",
        ),
        (
            "test_deaf_leader",
            "no message with a later term",
            "cluster.network.partition([old], [follower, *others])",
            "cluster.wait_until_deposed(old, term)",
        ),
        pytest.param(
            "test_rejoin",
            "still accepts commands",
            "cluster.connect(deposed)",
            "cluster.network.partition([0], [1], [2]); cluster.connect(deposed)",
            marks=pytest.mark.weekly,
        ),
        ("test_lock_many_clients", "after the holder's release()", "waited <= LONGEST_HANDOVER", "False"),
        ("test_rsm_leader_partition", "after that server heard", "SLOWEST_REFUSAL = 1.0", "SLOWEST_REFUSAL = -1.0"),
        ("test_other_keys_do_not_wait", "had interrupted a commit", "> OTHERS_WITHIN", "> 0"),
    ],
)
def test_the_verdict_of_a_test_that_is_made_to_fail_names_its_events(test, phrase, before, after):
    graded = graded_test(test)
    source = graded.path.read_text(encoding="utf-8")
    assert before in source
    module: dict[str, Any] = {}
    exec(compile(source.replace(before, after), graded.path, "exec"), module)
    assert_names_its_events(dataclasses.replace(graded, _function=module[test]), phrase)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "phrase"),
    [
        ("test_unreliable_put", "'99' (version 100) from the last put()"),
        ("test_speed", "expected the value '299'"),
        ("test_one_group", "from the last put() of this key"),
        ("test_one_group", "never written"),
        ("test_store_configuration", "after change_to() has refused"),
        ("test_rival_controllers", "after three controllers"),
        ("test_shard_storm", "after the storm"),
    ],
)
def test_the_verdict_of_a_demand_names_its_events(test, phrase, monkeypatch):
    demand, demand_current = Clerk.demand, ShardCluster.demand_current
    monkeypatch.setattr(Clerk, "demand", lambda clerk, holds, why, **facts: demand(clerk, phrase not in why, why))
    monkeypatch.setattr(
        ShardCluster,
        "demand_current",
        lambda cluster, allowed, when: demand_current(cluster, [] if phrase in when else allowed, when),
    )
    assert_names_its_events(graded_test(test), phrase)


@pytest.mark.slow
def test_the_last_try_of_a_clerk_that_is_held_up_is_named(monkeypatch):
    monkeypatch.setattr("tester.clusters.txn_traffic.GOES_ON_WITHIN", 0.001)
    assert_names_its_events(graded_test("test_clerk_dies_at_each_request"), "s; its last ")


@pytest.mark.slow
def test_a_failure_that_is_noticed_in_a_later_round_names_its_own_round():
    def two_rounds(shard_cluster):
        cluster, answers = shard_cluster(), []
        for step in (8, 9):
            victim = cluster.new_controller()
            victim.cut_off_at(step)
            victim.current()
            answers.append(len(cluster.journal))
        raise ASSERTION.failed("the first answer was wrong", events=answers[:1])

    with failed_run(dataclasses.replace(graded_test("test_one_group"), _function=two_rounds)) as evidence:
        line = Report.of(evidence).story.scenario
        latest = evidence.run.clusters[-1].scenario_at(len(evidence.journal))

    assert "controller 1 at its request 8" in line
    assert "controller 2 at its request 9" in latest
