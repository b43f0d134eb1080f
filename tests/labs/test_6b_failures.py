"""Part 6B: clerks die or pause in the middle of a commit, and shards move while keys are locked.

The locks of an interrupted transaction may delay another clerk by at most 10 s (requirement 1). The tests repeat that
clerk's operation, with pauses of 0.2 s, until the result is OK, MAYBE or COMMITTED.
"""

from __future__ import annotations

import itertools

import pytest

from tester.testing import (
    ABANDONED_COMMIT,
    FOR_LONG_WAITS,
    GET_IN_A_COMMIT,
    INTERRUPTED_COMMIT,
    SHARD_MOVED,
    Bank,
    Cut,
    CutOffCommit,
    about,
    long_fault,
    part,
    txn_storm,
)

pytestmark = pytest.mark.partial_credit

SHARDS = (0, 7, 11)
"""Those of the accounts. At first group 2 has the last two."""


def bank_in_two_groups(txn_cluster, accounts: int = 2, **options) -> Bank:
    cluster = txn_cluster(**options)
    cluster.start_group(2)
    cluster.change_to(cluster.moved(SHARDS[1:], 2))
    return Bank(cluster, SHARDS[:accounts])


def swap(cluster, shard: int) -> None:
    """Moves a shard to the other group."""
    cluster.change_to(cluster.moved([shard], 3 - cluster.configuration.shards[shard]))


@part("6B", points=12)
@about(INTERRUPTED_COMMIT)
def test_clerk_dies_at_each_request(txn_cluster):
    """A clerk dies at the first step of a commit, the next one at the second, and so on. Others go on.

    At the end, a clerk dies in a commit of six keys.
    """
    bank = bank_in_two_groups(txn_cluster)
    for cut, kind in itertools.product(Cut, ("get", "commit")):
        for commit in bank.cut_off_commits(cut=cut):
            commit.dies()
            bank.goes_on(kind)
    # In the suggested protocol, the clerk has locked all six keys when it sends its seventh request.
    large = Bank(bank.cluster, range(6), "b")
    CutOffCommit(large, bank.cluster.clerk(), 7).dies()
    large.goes_on("commit", uses_all=True)
    large.check()


@part("6B", points=12)
@about(INTERRUPTED_COMMIT)
def test_clerk_pauses_at_each_request(txn_cluster):
    """The same with a clerk that is only cut off. It comes back after another one has got past its locks.

    At the end, several commits are cut off for 30 s.
    """
    bank = bank_in_two_groups(txn_cluster)
    for cut, kind in itertools.product(Cut, ("get", "put")):
        for commit in bank.cut_off_commits(cut=cut):
            bank.goes_on(kind)
            commit.returns()
    INTERRUPTED_COMMIT.demand(bank.cluster)
    bank.cluster.close()

    pause_for_long(bank_in_two_groups(txn_cluster, accounts=2, **FOR_LONG_WAITS))


def pause_for_long(parted: Bank) -> None:
    """No lock and no decision may expire while clerks are away, or while the groups cannot reach each other.

    Each commit has its own accounts, so that one wait serves them all. Three clerks are cut off at their first, second
    and third answers. If a clerk coordinates, the third answer is the decision. Other clerks read the accounts of the
    first two commits before the wait, and those of the third commit after it. The groups are parted at their third
    message, which in two-phase commit takes the decision to a shard that has voted.
    """
    cluster = parted.cluster
    *early, late = banks = [Bank(cluster, SHARDS[:2], name) for name in "bcd"]
    with long_fault(cluster, "interrupts several commits"):
        commits = [CutOffCommit(bank, cluster.clerk(), step, cut=Cut.ANSWER) for step, bank in enumerate(banks, 1)]
        commits.append(CutOffCommit(parted, parted.clerk, 3, cut=Cut.BETWEEN_GROUPS, quiet=1, stays_apart=True))
        reads = [cluster.spawn(bank.read, bank.clerk) for bank in early]
        reads += [cluster.spawn(parted.read, cluster.clerk(), keys) for keys in itertools.permutations(parted.accounts)]
    reads.append(cluster.spawn(late.read, late.clerk))
    cluster.wait_until(lambda: all(read.done for read in reads), within=1)
    for commit in reversed(commits):  # the other commits may need both groups
        commit.returns()
    for read in reads:
        read.join()
    for bank in (parted, *banks):
        bank.check()


@part("6B", points=6)
@about(INTERRUPTED_COMMIT)
def test_blind_writes_meet_a_paused_commit(txn_cluster):
    """Without a get, another clerk puts or commits at the version that a paused commit expects, or at the next one."""
    bank = bank_in_two_groups(txn_cluster)
    first, last = bank.accounts
    for cut in Cut:
        for commit in bank.cut_off_commits(only=last, cut=cut):
            bank.clerk.put(first, commit.rewritten[first], commit.expected[first])
            bank.clerk.commit({last: commit.expected[last]}, {})
            commit.returns()
        for commit in bank.cut_off_commits(cut=cut):
            bank.clerk.get(first)
            bank.clerk.commit({last: commit.expected[last] + 1}, {})
            commit.returns()


@part("6B", points=6)
@about(INTERRUPTED_COMMIT)
def test_two_clerks_pause(txn_cluster):
    """A second commit gets past the locks of a paused one, and pauses too. The first comes back, then the second."""
    bank = bank_in_two_groups(txn_cluster)
    rival = bank.cluster.clerk()
    for cut, step in ((Cut.REQUEST, 3), (Cut.REQUEST, 5), (Cut.ANSWER, 2), (Cut.BETWEEN_GROUPS, 2)):
        for commit in bank.cut_off_commits(cut=cut):
            second = CutOffCommit(bank, rival, step, cut=cut)
            commit.returns()
            second.returns()


@part("6B", points=8)
@about(SHARD_MOVED, INTERRUPTED_COMMIT)
def test_shards_move_while_locked(txn_cluster):
    """A commit is cut off at each step in turn, and may be aborted. Its shards move. Then it comes back, or dies."""
    bank = bank_in_two_groups(txn_cluster)
    for cut, is_met in itertools.product(Cut, (False, True)):
        for commit in bank.cut_off_commits(cut=cut):
            if is_met:
                bank.read(bank.clerk)
            for shard in SHARDS[:2]:
                swap(bank.cluster, shard)
            if is_met or bank.cluster.random.chance(500):
                commit.returns()
            else:
                commit.dies()


@part("6B", points=6)
@about(GET_IN_A_COMMIT, INTERRUPTED_COMMIT)
def test_decisions_survive_restarts(txn_cluster):
    """A paused commit is met by a get. The groups take snapshots and restart. Then the commit goes on."""
    bank = Bank(txn_cluster(max_raft_state=1000), SHARDS[:2])
    for cut in Cut:
        if cut is Cut.BETWEEN_GROUPS:
            bank.spread()
        for commit in bank.cut_off_commits(cut=cut):
            bank.goes_on("get")
            bank.restart_from_snapshots()
            commit.returns()


@part("6B", points=5)
@about(SHARD_MOVED)
def test_transfers_while_shards_move(txn_cluster):
    """Clerks transfer, audit and put over an unreliable network, while the accounts' shards move."""
    bank = bank_in_two_groups(txn_cluster, 3)
    cluster = bank.cluster
    cluster.network.reliable = False
    with bank.busy(2, puts=1):
        for _ in range(3):
            cluster.sleep(cluster.random.between(0, 0.5))
            swap(cluster, SHARDS[cluster.random.below(3)])


@part("6B", points=5)
@about(ABANDONED_COMMIT)
def test_transaction_storm(txn_cluster, lab_run):
    """A storm that also crashes clerks, while a controller moves the accounts' shards."""
    txn_storm(txn_cluster, lab_run, is_harsh=True)
