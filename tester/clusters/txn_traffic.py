"""Helpers for the tests of part 6: transfers between accounts, and commits that are cut off halfway."""

from __future__ import annotations

import contextlib
import itertools
from collections.abc import Iterator, Mapping, Sequence
from typing import Protocol

from labrpc.base.host_names import host_title
from tester.clusters.shard_cluster import PATIENCE, Steps
from tester.clusters.shard_traffic import key_in
from tester.clusters.txn_cluster import ClerkDied, TxnClerk, TxnCluster
from tester.judge.graded_rules import COMMITS_IN_TIME

__all__ = ["GOES_ON_WITHIN", "Bank", "CutOffCommit"]

__tracebackhide__ = True

GOES_ON_WITHIN = 10.0
"""How many seconds a dead or paused clerk may block other clerks, on a reliable network."""

_BALANCE = 100
_MOST_STEPS = 40


class _Random(Protocol):
    def below(self, bound: int) -> int: ...


class Bank:
    """One account in each of `shards`. A stored value is a balance plus a unique serial number, such as `95 #7`."""

    def __init__(self, cluster: TxnCluster, shards: Sequence[int], name: str = "a") -> None:
        self.cluster, self.clerk = cluster, cluster.clerk()
        self.accounts = [key_in(shard, f"{name}{place}-") for place, shard in enumerate(shards)]
        self._marks = itertools.count(1)
        opened = {key: self.value(_BALANCE) for key in self.accounts}
        self.demand(self.clerk, dict.fromkeys(self.accounts, 0), opened, "COMMITTED")

    def value(self, balance: int) -> str:
        """Returns a new, unique value with this balance."""
        return f"{balance} #{next(self._marks)}"

    def read(self, clerk: TxnClerk, keys: Sequence[str] = ()) -> tuple[dict[str, int], dict[str, int]]:
        """Gets the accounts `keys` (by default all) one by one. Returns their versions and their balances, by key."""
        found = {key: clerk.get(key) for key in keys or self.accounts}
        if not all(value.partition(" #")[0].lstrip("-").isdecimal() for value, _, _ in found.values()):
            self.cluster.assert_linearizable()  # this fails, since no clerk has written such a value
        return {key: got[1] for key, got in found.items()}, {key: int(got[0].split()[0]) for key, got in found.items()}

    def plan(self, clerk: TxnClerk, keys: Sequence[str]) -> tuple[dict[str, int], dict[str, str]]:
        """Reads `keys`, and returns the (expected, writes) of a commit that moves money between the first two."""
        versions, balances = self.read(clerk, keys)
        return versions, self.transferred(balances)

    def transferred(self, balances: Mapping[str, int]) -> dict[str, str]:
        """Returns new values for the first two accounts, with 5 moved from the first to the second."""
        return {key: self.value(balances[key] + more) for key, more in zip(balances, (-5, 5), strict=False)}

    def demand(self, clerk: TxnClerk, expected: Mapping[str, int], writes: Mapping[str, str], outcome: str) -> None:
        """Commits, and asserts that the result is `outcome`. No other clerk may be using these keys."""
        found = clerk.commit(expected, writes)
        if found != outcome:
            self.cluster.assert_linearizable()
        with self.cluster.examining():
            assert found == outcome, f"{host_title(clerk.name)}'s commit ended in {found}, but must end in {outcome}"

    def check(self) -> None:
        """Checks that the history is strictly serializable, and that no money is lost. No clerk may be at work."""
        _, balances = self.read(self.clerk)
        self.cluster.assert_linearizable()
        total = _BALANCE * len(self.accounts)
        assert sum(balances.values()) == total, f"the balances are {balances}, but their sum must stay {total}"

    # -------------------------------------------------------------- work for clerks

    def transfer(self, random: _Random, clerk: TxnClerk) -> str:
        """Tries one transfer, which may also depend on a third account."""
        rest = list(self.accounts)
        keys = [rest.pop(random.below(len(rest))) for _ in range(min(2 + random.below(2), len(rest)))]
        return clerk.commit(*self.plan(clerk, keys))

    def audit(self, random: _Random, clerk: TxnClerk) -> str:
        """Reads all accounts in a transaction without writes."""
        start = random.below(len(self.accounts))
        return clerk.commit(self.read(clerk, self.accounts[start:] + self.accounts[:start])[0], {})

    def rewrite(self, random: _Random, clerk: TxnClerk) -> str:
        """Gets a random account, and puts the same balance back."""
        key = self.accounts[random.below(len(self.accounts))]
        versions, balances = self.read(clerk, [key])
        return clerk.put(key, self.value(balances[key]), versions[key])

    @contextlib.contextmanager
    def busy(self, transfers: int, *, audits: int = 1, puts: int = 0, pause: float = 0.1) -> Iterator[None]:
        """Runs clerks in the background during the `with` block, and calls `check` afterwards.

        `transfers`, `audits` and `puts` are the numbers of clerks for each job. They pause for up to `pause` seconds.
        """
        cluster, goes_on = self.cluster, True
        jobs = [self.transfer] * transfers + [self.audit] * audits + [self.rewrite] * puts

        def work(place: int, clerk: TxnClerk) -> None:
            while goes_on:
                jobs[place](cluster.random, clerk)
                cluster.sleep(cluster.random.between(0, pause))

        tasks = [cluster.spawn(work, place, cluster.clerk()) for place in range(len(jobs))]
        yield
        goes_on = False
        for task in tasks:
            task.join()
        self.check()

    def goes_on(self, kind: str) -> None:
        """Checks that a dead or paused clerk does not block the others.

        Retries a "get", "put" or "commit" (`kind`) on random accounts until it succeeds.

        Raises:
            AssertionError: it does not succeed within `GOES_ON_WITHIN` seconds.
        """
        cluster, clerk = self.cluster, self.clerk
        deadline = cluster.now + GOES_ON_WITHIN
        job = {"get": lambda random, _: clerk.get(self.accounts[random.below(len(self.accounts))])[2],
               "put": self.rewrite, "commit": self.transfer}[kind]  # fmt: skip
        while (ending := job(cluster.random, clerk)) not in ("OK", "MAYBE", "COMMITTED") and cluster.now < deadline:
            cluster.sleep(0.2)
        if cluster.now >= deadline:
            cluster.assert_linearizable()
            waited = cluster.now - deadline + GOES_ON_WITHIN
            with cluster.examining():
                raise COMMITS_IN_TIME.failed(
                    f"{host_title(clerk.name)} tried a {kind} for {waited:.1f} s, the last time with {ending}; a clerk "
                    f"that is away may hold up others for {GOES_ON_WITHIN:g} s",
                    clerk.name,
                )

    def cut_off_commits(self, only: str = "") -> Iterator[CutOffCommit]:
        """Yields a series of commits. The first is cut off at its first request, the next at its second, and so on.

        The series ends when a commit gets through. Before each commit, all accounts are read and the history is
        checked. That reveals any damage from the previous commit.
        """
        clerk = self.cluster.clerk()
        for step in range(1, _MOST_STEPS):
            clerk = clerk if self.cluster.coordinator.is_up(clerk.name) else self.cluster.clerk()
            commit = CutOffCommit(self, clerk, step, only)
            yield commit
            if not commit.steps.has_reached_step:
                break
        self.check()


class CutOffCommit:
    """Reads all accounts and starts a commit. The clerk is cut off when it sends the commit's `step`-th request.

    The commit is a transfer. If `only` names an account, the commit rewrites that account instead.
    """

    def __init__(self, bank: Bank, clerk: TxnClerk, step: int, only: str = "") -> None:
        self._cluster = cluster = bank.cluster
        self._clerk = clerk
        self.expected, balances = bank.read(clerk, cluster.random.sample(bank.accounts, len(bank.accounts)))
        cluster.assert_linearizable()
        self.writes = {only: bank.value(balances[only])} if only else bank.transferred(balances)
        self.rewritten = {key: bank.value(balance) for key, balance in balances.items()}
        """For each account, a new value with the balance that it had before the commit."""
        self.steps = Steps(cluster, clerk.name)
        self.steps.cut_off_at(step)
        self._task = cluster.spawn(self._commit)
        cluster.wait_until(lambda: self._task.done or self.steps.is_cut_off, within=PATIENCE, every=0.005)
        del cluster.steps[clerk.name]

    def _commit(self) -> None:
        with contextlib.suppress(ClerkDied):
            self._clerk.commit(self.expected, self.writes)

    def dies(self) -> None:
        """Crashes the clerk. If a shrunk run omits the crash, the clerk is reconnected instead."""
        self._cluster.crash(self._clerk.name)
        self.returns()

    def returns(self) -> None:
        """Reconnects the clerk, and waits for the commit to end."""
        if self._cluster.coordinator.is_up(self._clerk.name):
            self._cluster.network.connect(self._clerk.name)
        self._task.join()
