"""The storm of parts 6A and 6B: clerks transfer money, audit it and put, on shards of two groups."""

from __future__ import annotations

import contextlib
import itertools
from collections.abc import Callable, Collection, Sequence
from typing import Any

from labrpc import SHARDS
from labrpc.base.host_names import is_clerk
from tester.clusters.run import Run
from tester.clusters.shard_cluster import STORE
from tester.clusters.shard_traffic import key_in
from tester.clusters.storm.adversary import CLIENTS_BEAR, Storm
from tester.clusters.storm.draws import Draws
from tester.clusters.storm.early_puts import early_puts
from tester.clusters.storm.lab_storms import faults_of_store
from tester.clusters.storm.late import Late
from tester.clusters.storm.mix import Job
from tester.clusters.storm.shard_storm import Changes
from tester.clusters.storm.themes import THEMES
from tester.clusters.txn_cluster import ClerkDied, TxnCluster
from tester.clusters.txn_traffic import Bank

__tracebackhide__ = True


def txn_storm(build: Callable[..., TxnCluster], run: Run, *, is_harsh: bool = False) -> None:
    """Runs the storm. With `is_harsh`, clerks also crash, and a controller moves the accounts' shards."""
    storm = Storm(run, name="transaction" if is_harsh else "")
    cluster = build(max_raft_state=storm.random.choice(-1, 1000, 3000))
    shards = storm.random.shuffled(range(SHARDS))[: storm.random.choice(2, 3, 4)]
    cluster.start_group(2)
    cluster.change_to(cluster.moved(shards[::2], 2))
    bank = Bank(cluster, shards)
    of_servers = faults_of_store(cluster, bank.clerk, bank.accounts[0])
    clerks = [cluster.clerk() for _ in range(storm.random.choice(2, 3, 4))]
    changes = Changes(cluster, 2, shards, is_alone=True)

    def use_accounts(random: Draws, place: int) -> None:
        if not cluster.coordinator.is_up(clerks[place].name):
            clerks[place] = cluster.clerk()
        with contextlib.suppress(ClerkDied):
            for _ in range(random.spread(1, 4)):
                random.choice(bank.transfer, bank.transfer, bank.audit, bank.rewrite)(random, clerks[place])

    rounds = itertools.count()
    absent = storm.random.choice(*[1] * 10, 0, None)  # the later a commit is refused, the more is to be undone

    def commit_too_early(_: Draws, late: Late) -> Callable[[], object]:
        """Commits two new keys. Usually the commit expects one of them to exist already, so it is refused.

        The job creates that key afterwards. Both keys must stay usable when a late request of the commit arrives.
        """
        clerk, prefix = bank.clerk, f"late{next(rounds)}-"
        keys = [key_in(shard, f"{prefix}{place}-") for place, shard in enumerate(shards[:2])]
        missing = None if absent is None else keys[absent]
        with late:
            clerk.commit({key: int(key == missing) for key in keys}, dict.fromkeys(keys, "committed"))
        clerk.put(missing or keys[0], "in turn", 0 if missing else 1)
        return lambda: [clerk.put(key, "last", clerk.get(key)[1]) for key in keys]

    def transfer() -> None:
        bank.transfer(cluster.random, bank.clerk)

    def audit() -> None:
        bank.audit(cluster.random, bank.clerk)

    def commit_at_a_wrong_version() -> None:
        """Commits with one right and one wrong version, so the store may have to undo part of the commit."""
        right, wrong = cluster.random.sample(bank.accounts, 2)
        expected = {right: bank.clerk.get(right)[1], wrong: 1_000_000}
        bank.clerk.commit(expected, dict.fromkeys(expected, "refused"))

    def bears(host: str) -> Collection[str]:
        if is_harsh and any(host == clerk.name for clerk in clerks):
            return {*CLIENTS_BEAR, "crash"}
        return CLIENTS_BEAR if is_clerk(host) or host == STORE else of_servers

    work: dict[Job, Sequence[Any]] = {use_accounts: range(len(clerks))}
    if is_harsh:
        work[changes.change_configuration] = [0]
    storm.rage(cluster, work, faults=bears, themes=list(THEMES))
    storm.settle()
    bank.check()
    bank.goes_on("commit")
    storm.with_streaks(transfer, audit, commit_at_a_wrong_version, total=12, check=lambda: bank.goes_on("commit"))
    bank.check()
    storm.with_late_requests(*early_puts(bank.clerk, cluster.clerk, bank.accounts[0]), commit_too_early)
    cluster.assert_linearizable()
