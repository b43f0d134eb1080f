"""A harmless habit fails one test of a part and is a warning in the others, but real harm fails every test."""

from __future__ import annotations

import dataclasses
from collections import defaultdict

import pytest

from labrpc.base.code_rules import ENDS_AFTER_KILL, IS_IMPLEMENTED
from labrpc.base.verdict import Verdict
from labrpc.wire.journal import Stopped
from tester.clusters.run import Options
from tester.engine.attempt import execute
from tester.engine.graded import all_tests
from tester.engine.run_spec import RunSpec
from tester.instructor.samples.planted_changes import Replacement
from tester.judge.clerk_rules import JUSTIFIED_MAYBE
from tester.judge.graded_rules import COMMIT_ASKS, MOVE_ANSWERS
from tester.judge.linearizability import JUSTIFIED_CONFLICT, SERIALIZABLE
from tester.judge.shard_rules import (
    FROZEN_REFUSES,
    FROZEN_SAYS_SO,
    INSTALLS_WHAT_FROZE,
    NO_LOST_PUT,
    NO_STRAY_REQUEST,
    OLD_IS_REFUSED,
    ONLY_OLD_IS_OLD,
)
from tests.harness.solutions import plant_mutant
from tests.safe_changes.of_kvraft import CLERK, RSM
from tests.safe_changes.of_shardkv import SHARDS
from tests.safe_changes.of_txnkv import TRANSACTIONS


def outcome(solution, test, seed=1):
    """Returns the name of the rule that fails the test, or "", and the names of the rules that only warn."""
    with execute(RunSpec(test, seed, Options(solution=solution))) as made:
        return Verdict.of(made.error).rule if made.error else "", {verdict.rule for verdict in made.run.waived}


def with_mistake(family, *mistake):
    return dataclasses.replace(family, groundwork=[*family.groundwork, Replacement(*mistake)])


def test_tests_of_one_part_are_about_the_same_advice_only_in_different_situations():
    tests = defaultdict(set)
    for test in all_tests():
        for rule in test.topics.scope.about:
            if rule.kind == "advice":
                tests[test.part, rule].add(test.name)
    assert {key: names for key, names in tests.items() if len(names) > 1} == {
        # The first never has to repeat a put, and the second never has its only attempt refused.
        ("3A", JUSTIFIED_MAYBE): {"test_reliable_put", "test_unreliable_put"},
        # The first duplicates messages, and the second keeps a group silent for seconds.
        ("6A", JUSTIFIED_CONFLICT): {"test_transfers_unreliable", "test_other_keys_do_not_wait"},
    }


HABITS = [
    (CLERK, "says-maybe-for-every-refusal", JUSTIFIED_MAYBE, "test_reliable_put", "test_put_concurrent"),
    (CLERK, "says-maybe-after-every-retry", JUSTIFIED_MAYBE, "test_unreliable_put", "test_linearizable"),
    (
        SHARDS,
        "goes-on-after-wrong-group",
        NO_STRAY_REQUEST,
        "test_recovery_storm",
        "test_controller_dies_at_each_request",
    ),
    (
        SHARDS,
        "frozen-shard-refuses-a-spent-version",
        FROZEN_SAYS_SO,
        "test_requests_come_again",
        "test_many_clerks_during_changes",
    ),
    (SHARDS, "says-old-to-a-repeated-delete", ONLY_OLD_IS_OLD, "test_requests_come_again", "test_group_joins"),
]


@pytest.mark.slow
@pytest.mark.parametrize(("family", "habit", "rule", "fails", "warns"), HABITS, ids=[habit[1] for habit in HABITS])
def test_a_habit_fails_its_own_test_and_is_a_warning_in_another(tmp_path, family, habit, rule, fails, warns):
    solution = family.write([habit], tmp_path)
    assert outcome(solution, fails) == (rule.name, set())
    assert outcome(solution, warns) == ("", {rule.name})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("family", "habit", "rule", "fails", "passes"),
    [
        (CLERK, "server-is-busy-at-times", JUSTIFIED_MAYBE, "test_put_concurrent", "test_put_answers"),
        (
            SHARDS,
            "deleted-shard-freezes-as-empty",
            MOVE_ANSWERS,
            "test_requests_come_again",
            "test_joins_and_leaves_unreliable",
        ),
    ],
    ids=["a repeated put on a reliable network", "an empty state for a deleted shard"],
)
def test_a_habit_that_a_test_checks_itself_fails_no_other(tmp_path, family, habit, rule, fails, passes):
    solution = family.write([habit], tmp_path)
    assert [outcome(solution, test)[0] for test in (fails, passes)] == [rule.name, ""]


@pytest.mark.weekly
@pytest.mark.parametrize("seed", [2, 3, 4])
def test_an_ignored_install_fails_its_test_whatever_the_storm_does(tmp_path, seed):
    solution = SHARDS.write(["goes-on-after-wrong-group"], tmp_path)
    assert outcome(solution, "test_recovery_storm", seed)[0] == NO_STRAY_REQUEST.name


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mistake", "rule"),
    [
        (("shardkv/shards.py", "args.number > shard.number:", "args.number >= shard.number:"), NO_LOST_PUT),
        (("shardkv/controller.py", "frozen.state)).err", "{})).err"), INSTALLS_WHAT_FROZE),
    ],
    ids=["the group does not ignore it", "it is the first install"],
)
def test_an_empty_install_that_takes_effect_fails_any_test(tmp_path, mistake, rule):
    solution = with_mistake(SHARDS, *mistake).write(["confirms-an-install-without-state"], tmp_path)
    assert outcome(solution, "test_group_joins")[0] == rule.name


@pytest.mark.slow
def test_an_outdated_install_that_is_answered_with_ok_but_ignored_is_a_warning(tmp_path):
    solution = SHARDS.write(["says-ok-to-an-old-request"], tmp_path)
    assert outcome(solution, "test_requests_come_again")[0] == OLD_IS_REFUSED.name
    with execute(RunSpec("test_old_controllers_with_clerks", 2, Options(solution=solution))) as made:
        assert made.error is None
        assert [verdict.rule for verdict in made.run.waived] == [OLD_IS_REFUSED.name]
        stopped = [event.host for event in made.run.clusters[0].journal if type(event) is Stopped]
    assert any(host.startswith("c") for host in stopped), "no clerk has checked whether the install took effect"


@pytest.mark.slow
def test_an_outdated_install_that_takes_effect_fails_although_no_clerk_would_notice(tmp_path):
    solution = plant_mutant("old-install-obeyed", tmp_path)
    assert outcome(solution, "test_old_controllers_with_clerks") == (FROZEN_REFUSES.name, {OLD_IS_REFUSED.name})


@pytest.mark.slow
def test_a_thread_that_outlives_kill_fails_one_of_the_two_tests_of_shutdown(tmp_path):
    solution = plant_mutant("kill-wakes-nobody", tmp_path)
    assert outcome(solution, "test_rsm_restart_submit")[0] == ENDS_AFTER_KILL.name
    assert outcome(solution, "test_rsm_shutdown") == ("", {ENDS_AFTER_KILL.name})


@pytest.mark.slow
def test_a_kill_that_is_not_written_yet_is_named_as_such(tmp_path):
    unwritten = "kvraft/rsm.py", "self.raft.kill()", "raise NotImplementedError"
    solution = with_mistake(RSM, *unwritten).write([], tmp_path)
    assert outcome(solution, "test_rsm_shutdown")[0] == IS_IMPLEMENTED.name


ABORTS_EVERY_THIRD = (
    "txnkv/clerk.py",
    "commits = self._decide(txn, commits=True)",
    "self.count = getattr(self, 'count', 0) + 1\n        commits = self._decide(txn, commits=self.count % 3 != 1)",
)


@pytest.mark.slow
def test_a_needless_conflict_is_a_warning_unless_the_test_is_about_it(tmp_path):
    solution = with_mistake(TRANSACTIONS, *ABORTS_EVERY_THIRD).write([], tmp_path)
    assert outcome(solution, "test_other_keys_do_not_wait")[0] == JUSTIFIED_CONFLICT.name
    assert outcome(solution, "test_commit_across_groups") == ("", {JUSTIFIED_CONFLICT.name})


@pytest.mark.slow
def test_a_needless_conflict_does_not_hide_a_history_that_is_not_serializable(tmp_path):
    abort_writes = "txnkv/ledger.py", "if args.commits and lock.value is not None:", "if lock.value is not None:"
    solution = with_mistake(with_mistake(TRANSACTIONS, *ABORTS_EVERY_THIRD), *abort_writes).write([], tmp_path)
    assert outcome(solution, "test_commit_across_groups") == (SERIALIZABLE.name, {JUSTIFIED_CONFLICT.name})


def test_a_commit_must_wait_for_a_reply_unless_it_names_no_key(tmp_path):
    solution = plant_mutant("stale-from-the-clerks-memory", tmp_path)
    assert outcome(solution, "test_stale_versions")[0] == COMMIT_ASKS.name
    assert outcome(solution, "test_commit_across_groups") == ("", set())
