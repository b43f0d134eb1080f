"""Part 6 interrupts a commit in its middle, whoever coordinates it, and blames no design for its own partition."""

from __future__ import annotations

import contextlib

import pytest

from labrpc.base.verdict import Verdict
from tester.clusters.about import INTERRUPTED_COMMIT, SUBJECT_OCCURS
from tester.clusters.commit_cuts import Cut
from tester.clusters.run import Options, Plan, Run
from tester.clusters.txn_cluster import TxnCluster
from tester.clusters.txn_traffic import APART_FOR, Bank
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.graded_rules import COMMITS_IN_TIME
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, attempt, plant_mutant

pytestmark = pytest.mark.slow


def textbook(folder, *changes):
    replacements = [Replacement("txnkv/clerk.py", *change) for change in changes]
    return ChangedSolution("design", ROOT, "textbook-commit", replacements).write(folder, without=NOT_OF_THE_LAB)


@contextlib.contextmanager
def bank_in_two_groups(solution=None, **plan):
    with contextlib.closing(Run(1, Options(solution=solution), plan=Plan(**plan))) as run:
        cluster = TxnCluster(run)
        cluster.start_group(2)
        cluster.change_to(cluster.moved([7], 2))
        yield Bank(cluster, (0, 7))


def locked_in_each_round(bank, cut):
    """For each commit of the series, how many accounts have a get that must wait."""
    cluster, readers, counts = bank.cluster, [bank.cluster.clerk() for _ in bank.accounts], []
    for commit in bank.cut_off_commits(cut=cut):
        gets = [cluster.spawn(reader.get, key) for reader, key in zip(readers, bank.accounts, strict=True)]
        cluster.sleep(0.25)
        counts.append(sum(not get.done for get in gets))
        commit.returns()
        for get in gets:
            get.join()
    return counts


def test_only_the_messages_between_groups_lie_within_a_commit_that_a_group_coordinates(tmp_path):
    with bank_in_two_groups(textbook(tmp_path)) as bank:
        assert set(locked_in_each_round(bank, Cut.REQUEST)) == {0}
        assert locked_in_each_round(bank, Cut.BETWEEN_GROUPS) == [1, 2, 1, 0]  # prepare, vote, finish, its answer


def test_a_request_has_taken_effect_when_its_answer_is_lost():
    with bank_in_two_groups() as bank:
        assert locked_in_each_round(bank, Cut.REQUEST) == [0, 1, 2, 2, 1, 0]
        assert locked_in_each_round(bank, Cut.ANSWER) == [1, 2, 2, 1, 0]
        stage = bank.cluster.stage_at(len(bank.cluster.journal))
        assert stage == "during or after the round in which the test interrupts a commit of clerk 6 at answer 6"
        assert locked_in_each_round(bank, Cut.BETWEEN_GROUPS) == []


@pytest.mark.parametrize("cut", [Cut.ANSWER, Cut.BETWEEN_GROUPS])
def test_a_round_that_a_shrunk_run_omits_leaves_no_event(cut):
    with bank_in_two_groups(calm=True) as bank:
        events = len(bank.cluster.journal)
        assert list(bank.cut_off_commits(cut=cut)) == []
        assert len(bank.cluster.journal) == events


def test_the_limit_for_other_clerks_does_not_run_while_the_groups_are_parted(tmp_path, monkeypatch):
    monkeypatch.setattr("tester.clusters.txn_traffic.GOES_ON_WITHIN", APART_FOR / 2)
    with bank_in_two_groups(textbook(tmp_path)) as bank:
        series = bank.cut_off_commits(cut=Cut.BETWEEN_GROUPS)
        commit, began = next(series), bank.cluster.now
        bank.goes_on("commit")
        assert bank.cluster.now - began > APART_FOR - 0.1
        commit.returns()


def test_other_keys_may_wait_for_the_partition_if_one_group_coordinates_everything(tmp_path):
    solution = textbook(tmp_path, ("Commit(min(expected),", 'Commit("a0-6",'))
    assert attempt("test_other_keys_do_not_wait", 1, solution=solution) is None


def test_other_keys_must_not_wait_for_a_commit_between_the_groups(tmp_path):
    solution = plant_mutant("participant-locks-its-whole-shard", tmp_path)
    assert Verdict.of(attempt("test_other_keys_do_not_wait", 1, solution=solution)).breaks(COMMITS_IN_TIME)


def test_a_commit_that_does_not_wait_for_an_answer_is_named(tmp_path):
    returns_at_once = "        if not expected or any(expected.values()):\n"
    solution = textbook(tmp_path, ("        if not expected:\n", returns_at_once))
    with contextlib.closing(Run(1, Options(solution=solution))) as run, pytest.raises(AssertionError) as caught:
        INTERRUPTED_COMMIT.demand(TxnCluster(run))
    assert Verdict.of(caught.value).breaks(SUBJECT_OCCURS)


@pytest.mark.parametrize(
    ("mutant", "test"),
    [
        ("participant-locks-stay-behind", "test_shards_move_while_locked"),
        ("participant-snapshot-misses-locks", "test_groups_restart_in_a_commit"),
        ("coordinator-does-not-recover", "test_clerk_dies_at_each_request"),
    ],
)
def test_a_group_that_coordinates_must_move_save_and_recover_its_commits(tmp_path, mutant, test):
    assert isinstance(attempt(test, 1, solution=plant_mutant(mutant, tmp_path)), AssertionError)
