"""Helpers for the tests of part 6: transfers between accounts, and commits that are cut off halfway."""

from __future__ import annotations

import contextlib
import itertools
import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Protocol

from labrpc import shard_of
from labrpc.base.host_names import host_title
from labrpc.wire.journal_search import naming
from tester.clusters.commit_cuts import Cut, MessageCut
from tester.clusters.shard_cluster import PATIENCE, Steps
from tester.clusters.shard_traffic import force_snapshots, key_in
from tester.clusters.txn_cluster import ClerkDied, TxnClerk, TxnCluster
from tester.judge.graded_rules import COMMITS_IN_TIME
from tester.judge.linearizability import JUSTIFIED_CONFLICT

__tracebackhide__ = True

GOES_ON_WITHIN = 10.0
"""How many seconds a dead or paused clerk may block other clerks, on a reliable network."""

APART_FOR = 3.0
"""Seconds after which parted groups meet again by default. Until they do, a correct commit may keep its locks."""

_BALANCE = 100
_MOST_STEPS = 40
_MOST_CONFLICTS = 5
_AFTERMATH = 0.3
"""Seconds to wait for messages between the groups after a commit has returned. Its second phase may still be going."""


class _Random(Protocol):
    def below(self, bound: int) -> int: ...


class Bank:
    """One account in each of `shards`. A stored value is a balance plus a unique serial number, such as `95 #7`."""

    def __init__(self, cluster: TxnCluster, shards: Sequence[int], name: str = "a") -> None:
        self.cluster, self.clerk = cluster, cluster.clerk()
        self.accounts = [key_in(shard, f"{name}{place}-") for place, shard in enumerate(shards)]
        self._marks = itertools.count(1)
        self.apart_until = 0.0
        """When the groups can reach each other again, at the latest."""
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
        """Commits, and asserts that the result is `outcome`. No other clerk may be using these keys.

        A CONFLICT only breaks an advisory rule, so the commit is repeated a few times.
        """
        for _ in range(_MOST_CONFLICTS):
            if (found := clerk.commit(expected, writes)) != "CONFLICT":
                break
            text = (
                f"{host_title(clerk.name)}'s commit() returned CONFLICT, though no other clerk was using the "
                "transaction's keys"
            )
            verdict = JUSTIFIED_CONFLICT.broken(text, clerk.name)
            self.cluster.coordinator.rule_broken(naming(verdict, self.cluster.journal, self.cluster.latest_call()))
        if found != outcome:
            self.cluster.assert_linearizable()
        with self.cluster.examining():
            assert found == outcome, f"{host_title(clerk.name)}'s commit() returned {found}, expected {outcome}"

    def check(self) -> None:
        """Reads all accounts, and checks that the history is strictly serializable. No clerk may be at work."""
        self.read(self.clerk)
        self.cluster.assert_linearizable()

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

    def goes_on(self, kind: str, *, uses_all: bool = False) -> None:
        """Checks that neither a dead or paused clerk nor a past fault blocks the bank's clerk.

        Retries a "get", "put" or "commit" (`kind`) on random accounts until it succeeds.

        Args:
            uses_all: whether a commit depends on all accounts instead.

        Raises:
            AssertionError: it does not succeed within `GOES_ON_WITHIN` seconds, in which the groups were not parted.
        """
        cluster, clerk = self.cluster, self.clerk
        deadline = max(cluster.now, self.apart_until) + GOES_ON_WITHIN
        jobs = {
            "get": lambda random, _: clerk.get(self.accounts[random.below(len(self.accounts))])[2],
            "put": self.rewrite,
            "commit": self.transfer,
        }
        if uses_all:
            jobs["commit"] = lambda *_: clerk.commit(*self.plan(clerk, self.accounts))
        job = jobs[kind]
        while (ending := job(cluster.random, clerk)) not in ("OK", "MAYBE", "COMMITTED") and cluster.now < deadline:
            cluster.sleep(0.2)
        if cluster.now >= deadline:
            cluster.assert_linearizable()
            waited = cluster.now - deadline + GOES_ON_WITHIN
            with cluster.examining():
                raise COMMITS_IN_TIME.failed(
                    f"{host_title(clerk.name)} was blocked for {waited:.1f} s; its last {kind}() returned {ending}; "
                    f"after a fault or an interrupted commit, a clerk must succeed within {GOES_ON_WITHIN:g} s",
                    clerk.name,
                )

    def cut_off_commits(self, only: str = "", *, cut: Cut = Cut.REQUEST, quiet: float = 0) -> Iterator[CutOffCommit]:
        """Yields a series of commits. The first is cut off at its first request, the next at its second, and so on.

        The series ends when a commit gets through. Before each commit, all accounts are read and the history is
        checked. That reveals any damage from the previous commit.

        Args:
            cut: the kind of message that is counted and lost, if not the clerk's requests.
            quiet: with another `cut`, the seconds between the reads and the commit, in which their last requests end.
        """
        if cut is not Cut.REQUEST:
            yield from self._rounds(only, cut, quiet)
            return
        clerk = self.cluster.clerk()
        for step in range(1, _MOST_STEPS):
            clerk = clerk if self.cluster.coordinator.is_up(clerk.name) else self.cluster.clerk()
            commit = CutOffCommit(self, clerk, step, only)
            yield commit
            if not commit.steps.has_reached_step:
                break
        self.check()

    def _rounds(self, only: str, cut: Cut, quiet: float) -> Iterator[CutOffCommit]:
        """Like `cut_off_commits`, but yields only commits that were interrupted. Shrinking omits whole rounds."""
        cluster, clerk = self.cluster, None
        for step in range(1, _MOST_STEPS):
            if not cluster.happens_as_a_round("commit", f"the test interrupts a commit at {cut.value} {step}"):
                continue
            with cluster.whole_round():
                clerk = clerk if clerk and cluster.coordinator.is_up(clerk.name) else cluster.clerk()
                commit = CutOffCommit(self, clerk, step, only, cut=cut, quiet=quiet)
                if not commit.steps.has_reached_step:
                    commit.returns()
                    break
                yield commit
        if clerk is not None:
            self.check()

    def restart_from_snapshots(self) -> None:
        """Makes each group that has an account take snapshots, and then restarts these groups."""
        cluster = self.cluster
        shards = {cluster.configuration.shards[shard_of(key)]: shard_of(key) for key in reversed(self.accounts)}
        for shard in shards.values():
            force_snapshots(cluster, self.clerk, shard)
        cluster.restart_group(*sorted(shards))

    def spread(self) -> None:
        """Starts group 2, and moves the shard of the last account there. Shrinking may omit that."""
        cluster = self.cluster
        if cluster.happens_as_a_round("move", "the test moves an account to group 2"):
            cluster.start_group(2)
            cluster.change_to(cluster.moved([shard_of(self.accounts[-1])], 2))


class CutOffCommit:
    """Reads all accounts and starts a commit. The clerk is cut off when it sends the commit's `step`-th request.

    The commit is a transfer. If `only` names an account, the commit rewrites that account instead.

    With another `cut`, the clerk is cut off when its `step`-th answer is sent, or the groups are parted at their
    `step`-th message. They meet again at `returns` or `dies`, or after `APART_FOR` seconds unless `stays_apart`.
    """

    def __init__(
        self,
        bank: Bank,
        clerk: TxnClerk,
        step: int,
        only: str = "",
        *,
        cut: Cut = Cut.REQUEST,
        quiet: float = 0,
        stays_apart: bool = False,
    ) -> None:
        self._cluster = cluster = bank.cluster
        self._bank, self._clerk = bank, clerk
        self._coordinator = ""
        """The server whose call to the other group was lost, as long as the groups are parted."""
        self.expected, balances = bank.read(clerk, cluster.random.sample(bank.accounts, len(bank.accounts)))
        cluster.assert_linearizable()
        if quiet:
            cluster.sleep(quiet)
        self._outcome = ""
        self.writes = {only: bank.value(balances[only])} if only else bank.transferred(balances)
        self.rewritten = {key: bank.value(balance) for key, balance in balances.items()}
        """For each account, a new value with the balance that it had before the commit."""
        self.steps: Steps | MessageCut
        if cut is Cut.REQUEST:
            self.steps = Steps(cluster, clerk.name)
            self.steps.cut_off_at(step)
        else:
            self.steps = cluster.message_cut = MessageCut(cluster, clerk.name, cut, step)
        self._task = cluster.spawn(self._commit)
        cluster.wait_until(lambda: self._task.done or self.steps.is_cut_off, within=PATIENCE, every=0.005)
        if isinstance(self.steps, MessageCut):
            self._end_watch(self.steps, cut, stays_apart)
        else:
            del cluster.steps[clerk.name]

    def _end_watch(self, watch: MessageCut, cut: Cut, stays_apart: bool) -> None:
        cluster = self._cluster
        if cut is Cut.BETWEEN_GROUPS and cluster.wait_until(lambda: watch.is_cut_off, within=_AFTERMATH):
            self._coordinator = watch.caller
            self._bank.apart_until = math.inf if stays_apart else cluster.now + APART_FOR
            if not stays_apart:
                cluster.spawn(self._join_groups_later)
        cluster.has_interrupted_a_commit |= watch.is_cut_off
        cluster.message_cut = None

    def _join_groups_later(self) -> None:
        self._cluster.sleep(APART_FOR)
        self._join_groups()

    def _join_groups(self) -> None:
        if self._coordinator:
            self._coordinator, self._bank.apart_until = "", self._cluster.now
            self._cluster.network.heal()

    def _commit(self) -> None:
        with contextlib.suppress(ClerkDied):
            self._outcome = self._clerk.commit(self.expected, self.writes)

    def dies(self) -> None:
        """Crashes the clerk. If a shrunk run omits the crash, the clerk is reconnected instead.

        If the groups are parted, the server that was calling the other group crashes too, and restarts.
        """
        self._cluster.crash(self._clerk.name)
        if self._coordinator:
            self._cluster.crash(self._coordinator)
            self._cluster.start(self._coordinator)
        self.returns()

    def returns(self) -> None:
        """Reconnects the clerk or the groups, and waits for the commit to end."""
        self._join_groups()
        if self._cluster.coordinator.is_up(self._clerk.name):
            self._cluster.network.connect(self._clerk.name)
        self._task.join()

    def commits(self) -> None:
        """Like `returns`, for a commit without a rival. Asserts that it has committed."""
        self.returns()
        if self._outcome != "COMMITTED":
            self._cluster.assert_linearizable()
        with self._cluster.examining(self._task):
            assert self._outcome == "COMMITTED", (
                f"{host_title(self._clerk.name)}'s commit() returned {self._outcome}, expected COMMITTED because no "
                "other transaction used the same keys; if a group does not reply, ask again instead of aborting"
            )
