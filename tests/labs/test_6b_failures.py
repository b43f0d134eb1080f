"""Part 6B: clerks die or pause in the middle of a commit, and shards move while keys are locked."""

from __future__ import annotations

from tester.clusters.shard_traffic import force_snapshots
from tester.clusters.storm.txn_storm import txn_storm
from tester.clusters.subjects import ABANDONED_COMMIT, GET_IN_A_COMMIT, SHARD_MOVED, about
from tester.clusters.txn_traffic import Bank, CutOffCommit
from tester.parts import part

SHARDS = (0, 7, 11)
"""Those of the accounts. At first group 2 has the last two."""


def bank_in_two_groups(txn_cluster, accounts: int = 2) -> Bank:
    cluster = txn_cluster()
    cluster.start_group(2)
    cluster.change_to(cluster.moved(SHARDS[1:], 2))
    return Bank(cluster, SHARDS[:accounts])


def swap(cluster, shard: int) -> None:
    """Moves a shard to the other group."""
    cluster.change_to(cluster.moved([shard], 3 - cluster.configuration.shards[shard]))


@part("6B", points=12)
def test_clerk_dies_at_each_request(txn_cluster):
    """A clerk dies before the first request of a commit, the next one before the second, and so on. Others go on."""
    bank = bank_in_two_groups(txn_cluster)
    for kind in ("get", "commit"):
        for commit in bank.cut_off_commits():
            commit.dies()
            bank.goes_on(kind)


@part("6B", points=12)
def test_clerk_pauses_at_each_request(txn_cluster):
    """The same with a clerk that is only cut off. It comes back after another one has got past its locks."""
    bank = bank_in_two_groups(txn_cluster)
    for kind in ("get", "put"):
        for commit in bank.cut_off_commits():
            bank.goes_on(kind)
            commit.returns()


@part("6B", points=6)
def test_blind_writes_meet_a_paused_commit(txn_cluster):
    """Without a get, another clerk puts or commits at the version that a paused commit expects, or at the next one."""
    bank = bank_in_two_groups(txn_cluster)
    first, last = bank.accounts
    for commit in bank.cut_off_commits(only=last):
        bank.clerk.put(first, commit.rewritten[first], commit.expected[first])
        bank.clerk.commit({last: commit.expected[last]}, {})
        commit.returns()
    for commit in bank.cut_off_commits():
        bank.clerk.get(first)
        bank.clerk.commit({last: commit.expected[last] + 1}, {})
        commit.returns()


@part("6B", points=6)
def test_two_clerks_pause(txn_cluster):
    """A second commit gets past the locks of a paused one, and pauses too. The first comes back, then the second."""
    bank = bank_in_two_groups(txn_cluster)
    rival = bank.cluster.clerk()
    for step in (3, 5):
        for commit in bank.cut_off_commits():
            second = CutOffCommit(bank, rival, step)
            commit.returns()
            second.returns()


@part("6B", points=8)
@about(SHARD_MOVED)
def test_shards_move_while_locked(txn_cluster):
    """A commit is cut off at each request in turn, and may be aborted. Its shards move. Then it comes back, or dies."""
    bank = bank_in_two_groups(txn_cluster)
    for is_met in (False, True):
        for commit in bank.cut_off_commits():
            if is_met:
                bank.read(bank.clerk)
            for shard in SHARDS[:2]:
                swap(bank.cluster, shard)
            if is_met or bank.cluster.random.chance(500):
                commit.returns()
            else:
                commit.dies()


@part("6B", points=6)
@about(GET_IN_A_COMMIT)
def test_decisions_survive_restarts(txn_cluster):
    """A paused commit is met by a get. The group takes snapshots and restarts. Then the commit goes on."""
    cluster = txn_cluster(groups=1, max_raft_state=1000)
    bank = Bank(cluster, SHARDS[:2])
    for commit in bank.cut_off_commits():
        bank.goes_on("get")
        force_snapshots(cluster, bank.clerk, 0)
        cluster.restart_group(1)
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
