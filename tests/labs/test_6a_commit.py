"""Part 6A: transactions commit wholly or not at all, across groups. No clerk dies, and no shard moves.

Some tests of parts 6A and 6B run a transaction many times, and interrupt it one message later each time. They skip
repeated messages, and replies whose `err` field is WRONG_LEADER or WRONG_GROUP. A test tries at most 39 requests from
the clerk, 39 replies, and 39 messages between groups, and fails if it cannot interrupt any transaction (requirement 8).
"""

from __future__ import annotations

import itertools
from functools import partial

import pytest

from tester.testing import (
    COMMIT_ASKS,
    COMMITS_IN_TIME,
    FOR_LONG_WAITS,
    INTERRUPTED_COMMIT,
    JUSTIFIED_CONFLICT,
    Bank,
    Cut,
    CutOffCommit,
    about,
    key_in,
    latest_fault,
    latest_result,
    long_fault,
    part,
    txn_storm,
)

pytestmark = pytest.mark.partial_credit

SHARDS = (0, 7, 11)
"""Those of the accounts. Group 2 has the last two."""
OTHERS_WITHIN = 2
CONTENDERS, INCREMENTS, CONTENTION_TIME = 4, 2, 60


def two_groups(txn_cluster, **options):
    cluster = txn_cluster(**options)
    cluster.start_group(2)
    cluster.change_to(cluster.moved(SHARDS[1:], 2))
    return cluster


def commit_alone(bank) -> None:
    """Commits of every shape, one after the other. Another clerk sees each of them at once."""
    clerk = bank.cluster.clerk()
    bank.demand(clerk, {}, {}, "COMMITTED")
    for _ in range(2):
        expected, writes = bank.plan(clerk, bank.cluster.random.sample(bank.accounts, 3))
        bank.demand(clerk, expected, writes, "COMMITTED")
        bank.demand(clerk, bank.read(bank.clerk)[0], {}, "COMMITTED")
    empty, absent, put = (key_in(shard, "new") for shard in SHARDS)
    bank.demand(clerk, {empty: 0, absent: 0}, {empty: ""}, "COMMITTED")
    clerk.put(put, "x", 0)
    bank.demand(clerk, {empty: 1, absent: 0, put: 1}, {put: "y"}, "COMMITTED")
    for key in (empty, absent, put):
        bank.clerk.get(key)
    bank.check()


def time_a_transfer(bank) -> float:
    began = bank.cluster.now
    bank.demand(bank.clerk, *bank.plan(bank.clerk, bank.accounts), "COMMITTED")
    return bank.cluster.now - began


def needs_no_other_group(bank) -> bool:
    """Whether transfers within one shard are quick while the groups are parted, and no commit is cut off."""
    cluster = bank.cluster
    cluster.network.partition(cluster.group(1), cluster.group(2))
    # Eight transfers, since a design may draw the group that coordinates.
    transfers = cluster.spawn(lambda: max(time_a_transfer(bank) for _ in range(8)))
    is_done = cluster.wait_until(lambda: transfers.done, within=8 * OTHERS_WITHIN)
    cluster.network.heal()
    return transfers.join() <= OTHERS_WITHIN and is_done


@part("6A", points=4)
def test_commit_in_one_group(txn_cluster):
    """Transactions create, write and only read keys of one group, two of them in one shard."""
    commit_alone(Bank(txn_cluster(groups=1), (0, 0, 7)))


@part("6A", points=5)
def test_commit_across_groups(txn_cluster):
    """The same with keys of two groups."""
    commit_alone(Bank(two_groups(txn_cluster), SHARDS))


@part("6A", points=5)
@about(COMMIT_ASKS)
def test_stale_versions(txn_cluster):
    """One key at a time has another version than expected: an older or a newer one, or none. Nothing is written."""
    cluster = two_groups(txn_cluster)
    refuse_each_stale_key(Bank(cluster, SHARDS))
    # A shard may get all its keys in one request, so the stale key is also the first, middle or last of three.
    refuse_each_stale_key(Bank(cluster, (0, 0, 0), "b"))
    # A design may treat a transaction within one shard differently from one across groups.
    refuse_each_stale_key(Bank(cluster, (7, 7, 0), "c"))


def refuse_each_stale_key(bank) -> None:
    for _ in range(2):
        bank.demand(bank.clerk, *bank.plan(bank.clerk, bank.accounts), "COMMITTED")
    expected, writes = bank.plan(bank.clerk, bank.accounts)
    for key, version in expected.items():
        for wrong in sorted({0, version - 1, version + 1}):
            bank.demand(bank.clerk, {**expected, key: wrong}, writes, "STALE")
        bank.demand(bank.clerk, {**expected, key: version + 1}, {}, "STALE")
    bank.demand(bank.clerk, {**expected, "missing": 1}, writes, "STALE")
    bank.demand(bank.clerk, expected, writes, "COMMITTED")
    bank.check()


@part("6A", points=6)
def test_transfers(txn_cluster):
    """Three clerks move money between accounts, and one reads them all in transactions without writes."""
    bank = Bank(two_groups(txn_cluster), (*SHARDS, 0))
    with bank.busy(3):
        bank.cluster.sleep(0.6)


@part("6A", points=5)
@about(INTERRUPTED_COMMIT)
def test_write_skew(txn_cluster):
    """Two commits read two keys, and each writes another one. One is cut off briefly at each step in turn.

    Then the rival uses one key at a time, so that it can also finish while the groups are parted. The last rival may
    have to wait for 5 s, which does not justify STALE.
    """
    bank = Bank(two_groups(txn_cluster), SHARDS[:2])
    for cut, (its, other) in itertools.product(Cut, (bank.accounts, bank.accounts[::-1])):
        for commit in bank.cut_off_commits(only=its, cut=cut):
            rival = partial(bank.clerk.commit, commit.expected, {other: commit.rewritten[other]})
            meet(commit, bank.cluster, rival, within=0.1)

    for its, other in (bank.accounts, bank.accounts[::-1]):
        for commit in bank.cut_off_commits(only=its, cut=Cut.BETWEEN_GROUPS):
            write_one_and_read_the_other(bank, commit, other, its)

    commit = CutOffCommit(bank, bank.cluster.clerk(), 1, cut=Cut.ANSWER)
    meet(commit, bank.cluster, lambda: bank.clerk.commit(commit.expected, commit.rewritten), within=5)
    bank.check()


def meet(commit, cluster, rival, *, within: float) -> None:
    """Calls `rival` while `commit` is cut off. The commit goes on when `rival` returns, or after `within` seconds."""
    task = cluster.spawn(rival)
    cluster.wait_until(lambda: task.done, within=within)
    commit.returns()
    task.join()


def write_one_and_read_the_other(bank, commit, written: str, read: str) -> None:
    """A rival writes a key that `commit` has only read, and then reads the key that `commit` writes."""

    def rival() -> None:
        bank.clerk.commit({written: commit.expected[written]}, {written: commit.rewritten[written]})
        bank.clerk.get(read)

    meet(commit, bank.cluster, rival, within=0.4)


@part("6A", points=6)
@about(INTERRUPTED_COMMIT)
def test_gets_and_puts_beside_transactions(txn_cluster):
    """Gets, and then puts, meet a transfer that is cut off briefly at each step in turn.

    Then the answers to a put are lost. At the end, two clerks get and put accounts while two others move money.
    """
    cluster = two_groups(txn_cluster)
    pair = Bank(cluster, SHARDS[:2], "b")
    for rival in (read_each_after_the_other, put_without_a_get):
        for cut in (Cut.REQUEST, Cut.BETWEEN_GROUPS):
            for commit in pair.cut_off_commits(cut=cut):
                meet(commit, cluster, partial(rival, pair, commit), within=0.2)
    lose_the_answers_to_a_put(pair)
    bank = Bank(cluster, SHARDS)
    with bank.busy(2, audits=0, puts=2, pause=0.05):
        cluster.sleep(0.5)


def read_each_after_the_other(bank, _commit) -> None:
    first, second = bank.accounts
    for key in (first, second, first):
        bank.clerk.get(key)


def put_without_a_get(bank, commit) -> None:
    key = bank.accounts[-1]
    bank.clerk.put(key, commit.rewritten[key], commit.expected[key])


def lose_the_answers_to_a_put(bank) -> None:
    """The put may take effect unnoticed, so a refusal of its next attempt proves nothing."""
    cluster, key = bank.cluster, bank.accounts[0]
    versions, balances = bank.read(bank.clerk, [key])
    for server in cluster.group(1):
        cluster.network.cut(server, bank.clerk.name)
    put = cluster.spawn(bank.clerk.put, key, bank.value(balances[key]), versions[key])
    cluster.sleep(0.2)
    cluster.network.heal()
    put.join()
    bank.check()


@part("6A", points=4)
@about(INTERRUPTED_COMMIT, JUSTIFIED_CONFLICT)
def test_other_keys_do_not_wait(txn_cluster):
    """A commit is cut off at each of its steps in turn. One on other keys of its shards takes under 2 s.

    At the end, commits without a rival are cut off for 30 s, and must still commit.
    """
    cluster = two_groups(txn_cluster)
    bank, other = Bank(cluster, SHARDS[:2]), Bank(cluster, SHARDS[:2], "b")
    for cut in (Cut.REQUEST, Cut.ANSWER):
        for commit in bank.cut_off_commits(cut=cut):
            if (took := time_a_transfer(other)) > OTHERS_WITHIN:
                text = f"a transfer between accounts took {took:.1f} s, but the limit is {OTHERS_WITHIN} s"
                if commit.steps.is_cut_off:
                    text += "; the test had interrupted a commit on other keys, which must not delay this transfer"
                with cluster.examining(cluster.latest_call(), latest_fault()):
                    raise COMMITS_IN_TIME.failed(text, other.clerk.name)
            commit.returns()
    local = [Bank(cluster, (shard, shard), "c") for shard in SHARDS[:2]]
    for commit in bank.cut_off_commits(cut=Cut.BETWEEN_GROUPS, quiet=1):
        for other in local:  # no transfer across the groups can end now
            if (took := time_a_transfer(other)) > OTHERS_WITHIN:
                transfer = cluster.latest_call()
                commit.returns()
                if needs_no_other_group(other):
                    text = (
                        f"a transfer within one shard took {took:.1f} s, but the limit is {OTHERS_WITHIN} s; a commit "
                        "on other keys was waiting for the other group, but that commit must not delay this transfer"
                    )
                    with cluster.examining(transfer):
                        raise COMMITS_IN_TIME.failed(text, other.clerk.name)
                break
        cluster.sleep(max(0, bank.apart_until - cluster.now))
        commit.commits()
    INTERRUPTED_COMMIT.demand(cluster)
    cluster.close()

    wait_for_votes(two_groups(txn_cluster, **FOR_LONG_WAITS))


def wait_for_votes(cluster) -> None:
    """One commit loses the first answer to its clerk, and another one the first answer between the groups.

    If the groups send each other nothing, only the clerk waits. The servers are then paused, which saves CPU time.
    """
    away, parted = Bank(cluster, SHARDS[:2]), Bank(cluster, SHARDS[:2], "b")
    with long_fault(cluster, "interrupts commits that have no conflict"):
        commits = [
            CutOffCommit(away, away.clerk, 1, cut=Cut.ANSWER),
            CutOffCommit(parted, parted.clerk, 2, cut=Cut.BETWEEN_GROUPS, quiet=1, stays_apart=True),
        ]
        paused = [] if commits[1].steps.is_cut_off else [*cluster.group(1), *cluster.group(2)]
        for server in paused:
            cluster.network.pause(server)
    for server in paused:
        cluster.network.resume(server)
    for commit in reversed(commits):  # the first commit may need both groups
        commit.commits()
    for bank in (away, parted):
        bank.check()


@part("6A", points=5)
def test_contention_ends(txn_cluster):
    """Four clerks increment the same three keys with `transact`, in different orders. All finish within 60 s."""
    cluster = two_groups(txn_cluster)
    keys = [key_in(shard) for shard in SHARDS]

    def increment(clerk, order) -> None:
        for _ in range(INCREMENTS):
            clerk.call("increment", order)

    tasks = [cluster.spawn(increment, cluster.clerk(), cluster.random.sample(keys, 3)) for _ in range(CONTENDERS)]
    if not cluster.wait_until(lambda: all(task.done for task in tasks), within=CONTENTION_TIME):
        left = [contender for contender in tasks if not contender.done]
        with cluster.examining(*left):
            raise COMMITS_IN_TIME.failed(
                f"{len(left)} of {CONTENDERS} clerks that compete for the same keys did not commit their {INCREMENTS} "
                f"increments within {CONTENTION_TIME} s"
            )
    found, count = [cluster.clerk().call("get", key)[0] for key in keys], CONTENDERS * INCREMENTS
    with cluster.examining(latest_result("get", where=lambda got: got[0] != str(count))):
        assert found == [str(count)] * 3, (
            f"after {count} increments of each key, the values are {found}, expected '{count}' for each"
        )


@part("6A", points=6)
@about(JUSTIFIED_CONFLICT)
def test_transfers_unreliable(txn_cluster):
    """Commits without a rival, and then transfers, over a network that loses, delays and doubles messages.

    At the end, a copy of a commit's first request arrives after the commit, and another commit uses the same key.
    """
    cluster = two_groups(txn_cluster)
    bank = Bank(cluster, SHARDS)
    cluster.network.reliable = False
    cluster.network.duplicate(200)
    for number in range(3):
        keys = [key_in(shard, f"alone{number}-") for shard in SHARDS]
        bank.demand(bank.clerk, dict.fromkeys(keys, 0), dict.fromkeys(keys, "x"), "COMMITTED")
    with bank.busy(3):
        cluster.sleep(2.5)
    cluster.network.reliable = True
    cluster.network.duplicate(0)
    commit_after_a_late_request(bank)


def commit_after_a_late_request(bank) -> None:
    """The first commit only reads, so its late request still has the right version and may lock the key again."""
    cluster, clerk, key = bank.cluster, bank.clerk, key_in(SHARDS[0], "late")
    clerk.get(key)  # the clerk knows the leader now
    requests = clerk.requests
    cluster.network.echo(clerk.name, 0.5)
    check = cluster.spawn(bank.demand, clerk, {key: 0}, {}, "COMMITTED")
    cluster.wait_until(lambda: clerk.requests > requests, within=1, every=0.001)
    cluster.network.echo(clerk.name, 0)
    check.join()
    cluster.sleep(1)
    bank.demand(clerk, {key: 0}, {key: "x"}, "COMMITTED")


@part("6A", points=4)
def test_leaders_fail_in_transfers(txn_cluster):
    """The leader of a drawn group is cut off or crashes, twice, while transfers go on.

    As soon as both groups have a leader again, a transfer within each of them must commit in 10 s (requirement 5).
    """
    cluster = two_groups(txn_cluster)
    undisputed = [Bank(cluster, (shard, shard), "b") for shard in SHARDS[:2]]
    with Bank(cluster, SHARDS).busy(2, puts=1, pause=0.3):
        for _ in range(2):
            cluster.sleep(cluster.random.between(0.1, 0.3))
            group = 1 + cluster.random.below(2)
            fail = cluster.crash if cluster.random.chance(500) else cluster.network.disconnect
            for leader in cluster.leaders(group):
                fail(leader)
            cluster.sleep(0.8)
            cluster.start_group(group)
            for server in cluster.group(group):
                cluster.network.connect(server)
        cluster.wait_until(lambda: cluster.leaders(1) and cluster.leaders(2), within=10)
        for transfer in [cluster.spawn(bank.goes_on, "commit") for bank in undisputed]:
            transfer.join()


@part("6A", points=5)
@about(INTERRUPTED_COMMIT)
def test_groups_restart_in_a_commit(txn_cluster):
    """A commit is cut off at each of its steps in turn. The groups take snapshots and restart. Then it goes on.

    In one series, the commit only reads one of its keys, and a rival tries to write that key after the restart.
    """
    bank = Bank(txn_cluster(max_raft_state=1000), SHARDS[:2])
    first, last = bank.accounts
    for cut in Cut:
        if cut is Cut.BETWEEN_GROUPS:
            bank.spread()
        has_rival = cut is Cut.REQUEST
        for commit in bank.cut_off_commits(only=last if has_rival else "", cut=cut):
            bank.restart_from_snapshots()
            if has_rival:
                bank.clerk.get(key_in(SHARDS[0], "other"))  # returns when the group has a leader again
                write_one_and_read_the_other(bank, commit, first, last)
            else:
                commit.returns()


@part("6A", points=5)
def test_commit_storm(txn_cluster, lab_run):
    """A storm while clerks transfer, audit and put."""
    txn_storm(txn_cluster, lab_run)
