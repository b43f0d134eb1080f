"""Verdicts name their events, and the checks of their sentences hold on failed runs and refute a wrong order."""

from __future__ import annotations

import ast
import contextlib
import dataclasses
import re
import shutil
from collections import Counter
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import pytest
from msgspec.structs import replace

from labrpc.base.verdict import ASSERTION, RULES
from labrpc.wire.journal import Returned
from tester.clusters.clerks import Clerk
from tester.clusters.run import Options, Run
from tester.clusters.shard_cluster import ShardCluster
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.report.failures.evidence import Evidence
from tester.report.failures.report import Report
from tests.harness.audit import named_events, sentences, verdict_checks  # noqa: F401  # it registers the checks
from tests.harness.audit.failures import CATCHES
from tests.harness.audit.sentences import Sentence
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, plant_mutant

RAFT, LOCK, CONTROLLER = "raft/raft.py", "kvraft/lock.py", "shardkv/controller.py"
TAKE = "if self.clerk.put(self.name, self.holder, version) is Err.OK:"


@contextlib.contextmanager
def failed(test, seed=1, solution=None) -> Iterator[Sentence]:
    """Yields the verdict of a failing run, without the cost of a report."""
    with attempt(test, Run(seed, Options(solution=solution))) as made:
        assert made.error is not None
        evidence = Evidence(made.run, made.error, test.name)
        failure: Any = SimpleNamespace(evidence=evidence, events=list(evidence.journal))
        assert evidence.verdict is not None
        assert not list(named_events.problems_of(evidence.verdict, failure.events))
        yield Sentence("verdict", evidence.verdict.text, evidence.verdict.events, failure)


def assert_checked(sentence: Sentence, phrase: str) -> None:
    """Asserts that `sentence` is true, and that a check has looked at `phrase`."""
    looks = Counter[str]()
    assert not list(sentences.problems_of(sentence, looks))
    assert any(phrase in match[0] for look in looks for match in re.finditer(look.partition(": ")[2], sentence.text)), (
        sentence.text
    )


def is_refuted(sentence: Sentence) -> bool:
    return any(problem.startswith("false") for problem in sentences.problems_of(sentence, Counter()))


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
    assert list(named_events.unnamed_in(ast.parse(f"def test():\n    {body}"))) == ["test"] * (not is_named)


def test_a_verdict_without_its_event_is_found():
    assert list(named_events.problems_of(ASSERTION.broken("wrong", place="test_3a_kvserver.py:1"), []))
    assert list(named_events.problems_of(ASSERTION.broken("wrong", events=[1], event=2), []))


def swapped(sentence: Sentence, one: int, other: int) -> Sentence:
    """Returns `sentence` on a journal in which two events have changed places."""
    events = list(sentence.journal)
    first, second = events[one - 1], events[other - 1]
    events[one - 1], events[other - 1] = replace(second, at=first.at), replace(first, at=second.at)
    failure: Any = SimpleNamespace(evidence=sentence.failure.evidence, events=events)
    return dataclasses.replace(sentence, failure=failure)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "phrase"),
    [
        ("always-maybe", "after its only attempt"),
        ("commit-before-the-check", "while it handled"),
        ("late-snapshot-goes-back", "after it had applied"),
        ("lock-freed-until-ok", "release had written it"),
        ("lock-frees-a-strangers", "while clerk"),
        ("refused-append-is-no-sign-of-life", "after it heard"),
        ("delete-thaws-the-shard", "though it had answered"),
    ],
)
def test_a_mutant_s_verdict_is_true_and_its_events_in_another_order_refute_it(mutant, phrase, tmp_path):
    test, seed = CATCHES[mutant]
    with failed(graded_test(test), seed, plant_mutant(mutant, tmp_path / "mutant")) as sentence:
        assert_checked(sentence, phrase)
        assert is_refuted(swapped(sentence, sentence.events[0], sentence.events[-1]))


@pytest.mark.slow
def test_a_write_before_the_holder_had_the_lock_is_not_one_while_it_held_it(tmp_path):
    test, seed = CATCHES["lock-frees-a-strangers"]
    with failed(graded_test(test), seed, plant_mutant("lock-frees-a-strangers", tmp_path / "mutant")) as sentence:
        acquired, _, written, _ = sentence.events
        assert type(sentence.event(acquired)) is Returned
        assert is_refuted(swapped(sentence, acquired, written))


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
        ("test_election_storm", "has no leader after", (RAFT, "(0.3, 0.6)", "(998, 999)")),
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
            "acquire returned",
            (
                LOCK,
                f"== FREE:\n                {TAKE}\n                    return",
                f"!= 0:\n                {TAKE} return time.sleep(0.05)",
            ),
        ),
        (
            "test_store_configuration",
            "while 1 was current",
            (CONTROLLER, "return new == current.configuration", "return True"),
        ),
        (
            "test_changes_wait_for_a_group",
            "was down",
            (CONTROLLER, "            self._finish(current, new)", "            pass"),
        ),
    ],
)
def test_the_verdict_on_a_made_up_mistake_is_true(test, phrase, change, tmp_path):
    with failed(graded_test(test), solution=changed(tmp_path, *change)) as sentence:
        assert_checked(sentence, phrase)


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
def test_the_verdict_of_a_storm_is_true(test, seed, phrase, change, tmp_path):
    with failed(graded_test(test), seed, changed(tmp_path, *change)) as sentence:
        assert_checked(sentence, phrase)


@pytest.mark.slow
def test_an_election_right_after_a_restart_names_the_restart(tmp_path, monkeypatch):
    monkeypatch.setattr("tester.judge.scope.Scope.waiver", lambda scope, rule: "")
    mutant = plant_mutant("restart-stands-for-election-at-once", tmp_path / "mutant")
    with failed(graded_test("test_follower_returns"), solution=mutant) as sentence:
        assert_checked(sentence, "after it restarted")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "phrase", "before", "after"),
    [
        ("test_initial_election", "after an election", "term >= 1", "False"),
        ("test_long_outage", "while servers 0 and 1", "any(server.get_state()[1] for server in others)", "False"),
        (
            "test_deaf_leader",
            "still in term",
            "partition([old], [follower, *others])",
            "partition([old, follower], others)",
        ),
        (
            "test_deaf_leader",
            "still leads",
            "cluster.network.partition([old], [follower, *others])",
            "cluster.wait_until_deposed(old, term)",
        ),
        pytest.param(
            "test_rejoin",
            "still leads",
            "cluster.connect(deposed)",
            "cluster.network.partition([0], [1], [2]); cluster.connect(deposed)",
            marks=pytest.mark.exhaustive,
        ),
        ("test_persist_alone", "after a restart", "assert is_next", "assert not last"),
        ("test_put_concurrent", "puts that ended in OK", "version == puts", "False"),
        ("test_lock_many_clients", "after it was free", "waited <= 2", "False"),
        ("test_rsm_leader_partition", "after a message", "cluster.now <= heard + 1", "False"),
        ("test_other_keys_do_not_wait", "was cut off", "> OTHERS_WITHIN", "> 0"),
    ],
)
def test_the_verdict_of_a_test_that_is_made_to_fail_is_true(test, phrase, before, after):
    graded = graded_test(test)
    source = graded.path.read_text(encoding="utf-8")
    assert before in source
    module: dict[str, Any] = {}
    exec(compile(source.replace(before, after), graded.path, "exec"), module)
    with failed(dataclasses.replace(graded, _function=module[test])) as sentence:
        assert_checked(sentence, phrase)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "phrase"),
    [
        ("test_unreliable_put", "the last put made"),
        ("test_speed", "299 last"),
        ("test_one_group", "was put last"),
        ("test_one_group", "never put"),
        ("test_store_configuration", "after change_to has refused"),
        ("test_rival_controllers", "after three controllers"),
        ("test_shard_storm", "after the storm"),
    ],
)
def test_what_a_demand_says_of_earlier_events_is_true(test, phrase, monkeypatch):
    demand, demand_current = Clerk.demand, ShardCluster.demand_current
    monkeypatch.setattr(Clerk, "demand", lambda clerk, holds, why, **facts: demand(clerk, phrase not in why, why))
    monkeypatch.setattr(
        ShardCluster,
        "demand_current",
        lambda cluster, allowed, when: demand_current(cluster, [] if phrase in when else allowed, when),
    )
    with failed(graded_test(test)) as sentence:
        assert_checked(sentence, phrase)


@pytest.mark.slow
def test_the_last_try_of_a_clerk_that_is_held_up_is_named(monkeypatch):
    monkeypatch.setattr("tester.clusters.txn_traffic.GOES_ON_WITHIN", 0.001)
    with failed(graded_test("test_clerk_dies_at_each_request")) as sentence:
        assert_checked(sentence, "the last time with")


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

    with failed(dataclasses.replace(graded_test("test_one_group"), _function=two_rounds)) as verdict:
        evidence = verdict.failure.evidence
        [line] = Report.of(evidence).more
        latest = evidence.run.clusters[-1].stage_at(len(verdict.journal))

        assert_checked(dataclasses.replace(verdict, text=line), "controller 1 at its request 8")
        assert is_refuted(dataclasses.replace(verdict, text=latest))
