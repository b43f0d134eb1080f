"""Helpers for the tests of part 5: keys with known values, busy clerks, and interrupted configuration changes."""

from __future__ import annotations

import contextlib
import functools
import itertools
from collections.abc import Iterable, Iterator, Sequence

from labrpc import SHARDS, Configuration, shard_of
from labrpc.base.host_names import group_of
from labrpc.errors import UsageError
from labrpc.wire.journal import Saving
from labrpc.wire.journal_search import latest
from tester.clusters.clerks import Clerk
from tester.clusters.cluster import Task
from tester.clusters.kv_traffic import TrafficClient, put_alone
from tester.clusters.shard_cluster import PATIENCE, Controller, ShardCluster
from tester.judge.graded_rules import TAKES_SNAPSHOTS

_PAUSE_PER_CLERK = 0.15
"""Seconds; see `tester.clusters.kv_traffic.PAUSE_PER_CLIENT`."""

_MOST_PUTS = 60
_MOST_STEPS = 20


@functools.cache
def key_in(shard: int, prefix: str = "k") -> str:
    """Returns a key that starts with `prefix` and belongs to `shard`."""
    return next(key for number in itertools.count() if shard_of(key := f"{prefix}{number}") == shard)


class Keys:
    """One key in each of `shards`. Only this object writes to the keys, so it knows what every get must return."""

    def __init__(self, cluster: ShardCluster, shards: Iterable[int] = range(SHARDS)) -> None:
        self.clerk = cluster.clerk()
        self._cluster = cluster
        self._entries = dict.fromkeys(shards, ("", 0))
        self.put()

    def put(self, shards: Iterable[int] = range(SHARDS), *, clerk: Clerk | None = None) -> None:
        """Puts a new value into the key of each of `shards`."""
        for shard in self._among(shards):
            version = self._entries[shard][1]
            value = f"{shard}-{version + 1}"
            put_alone(clerk or self.clerk, key_in(shard), value, version)
            self._entries[shard] = value, version + 1

    def check(self, shards: Iterable[int] = range(SHARDS), *, clerk: Clerk | None = None) -> None:
        """Gets the key of each of `shards`, and asserts that it has the value and version of the latest put."""
        _read_after_old_installs(self._cluster)
        reader = clerk or self.clerk
        for shard in self._among(shards):
            value, version = self._entries[shard]
            reader.demand(
                reader.get(key_in(shard)) == (value, version, "OK"),
                f"expected the value {value!r} (version {version}) from the last put() of this key, which is in shard "
                f"{shard}",
            )

    def check_aside(self, shard: int, clerk: Clerk | None = None) -> Task:
        """Checks the key of `shard` in a background task, with `clerk` or a new clerk."""
        reader = clerk or self._cluster.clerk()
        return self._cluster.spawn(lambda: self.check([shard], clerk=reader))

    def _among(self, shards: Iterable[int]) -> list[int]:
        return [shard for shard in shards if shard in self._entries]


def _read_after_old_installs(cluster: ShardCluster) -> None:
    """Sends a get to each group that has answered an outdated install with OK.

    If the install took effect, the group serves a shard that it has frozen, and the judge sees that in the reply.
    """

    def read(clerk: Clerk, shard: int) -> None:
        with contextlib.suppress(UsageError):  # the clerk is stopped, because a correct group refuses it for ever
            clerk.get(key_in(shard))

    while cluster.rules.old_installs:
        install = cluster.rules.old_installs.pop()
        clerk = cluster.misled_clerk(int(install.group))
        reading = cluster.spawn(read, clerk, install.shard)
        cluster.wait_until(lambda reading=reading: reading.done, within=1)  # type: ignore[misc]
        clerk.leave()
        reading.join()


@contextlib.contextmanager
def put_at_the_leaders(cluster: ShardCluster, key: str) -> Iterator[Clerk]:
    """Yields a new clerk that creates `key` while the block runs. After the block, waits until the put has returned.

    Whichever server of a group the clerk asks, its request reaches the server that was the leader when the block began.
    The clerk cannot reach a later leader, so it is stopped if the leaders change.
    """

    def leaders() -> dict[str, str]:
        return {str(group): leader for group in groups for leader in cluster.leaders(group)}

    def put() -> None:
        with contextlib.suppress(UsageError):  # the clerk is stopped
            put_alone(clerk, key, "x", 0)

    groups = sorted(cluster.configuration.groups)
    leader_by_group = leaders()
    clerk = cluster.clerks.boot([leader_by_group.get(group_of(name), name) for name in cluster.names])
    putting = cluster.spawn(put)
    yield clerk
    while not putting.done and leaders() == leader_by_group:
        cluster.sleep(0.2)
    if not putting.done:
        clerk.leave()
    putting.join()


@contextlib.contextmanager
def busy_clerks(cluster: ShardCluster, count: int, shards: Sequence[int]) -> Iterator[None]:
    """While the block runs, `count` clerks put and get one key in each of `shards`. Then the history is checked."""
    keys = [key_in(shard, "busy") for shard in shards]
    clients = [TrafficClient(cluster, cluster.clerk(), keys, _PAUSE_PER_CLERK * count**0.5) for _ in range(count)]
    goes_on = True
    tasks = [cluster.spawn(client.work, lambda: goes_on) for client in clients]
    yield
    goes_on = False
    for task in tasks:
        task.join()
    cluster.assert_linearizable()


def change_until_cut_off(
    cluster: ShardCluster, controller: Controller, new: Configuration, *, recovers: bool = False
) -> Task:
    """Starts a change to configuration `new`, and waits until `controller` is cut off or done.

    Returns the task of the change, whose result is that of `Controller.change_to`.

    Args:
        recovers: whether the controller calls `recover` first.
    """

    def change() -> bool:
        if recovers:
            controller.recover()
        return controller.change_to(new)

    task = cluster.spawn(change)
    cluster.wait_until(lambda: task.done or controller.is_cut_off, within=2 * PATIENCE, every=0.01)
    return task


def change_with_lost_messages(cluster: ShardCluster) -> None:
    """Makes changes that move no shard, on a reliable network. No other controller may be active.

    The first change loses its first message, the next change its second, and so on. The messages are the controller's
    requests and the store's answers to its puts, so each of these puts ends in MAYBE once.

    Raises:
        AssertionError: a change fails.
    """
    cluster.network.reliable = True
    controller = cluster.controller
    for step in range(1, _MOST_STEPS):
        controller.cut_off_at(step, answers=True)
        change = cluster.spawn(cluster.change_to, cluster.moved([], cluster.configuration.shards[0]))
        while not (change.done or controller.is_cut_off):
            cluster.sleep(0.01)
        cluster.network.connect(controller.name)
        change.join()
        if not controller.has_reached_step:
            break
    controller.cancel_cut()


def force_snapshots(cluster: ShardCluster, clerk: Clerk, shard: int) -> None:
    """Puts values into `shard` until each server of the shard's group has taken a new snapshot.

    These snapshots cover everything that the group had done before this call.

    Raises:
        AssertionError: a server takes no snapshots.
    """
    servers = cluster.group(cluster.configuration.shards[shard])
    key = key_in(shard, "filler")
    cluster.sleep(0.3)  # for followers to catch up
    seen = {name: {cluster.snapshot(name)} for name in servers}
    first = clerk.get(key)[1]
    for version in range(first, first + _MOST_PUTS):
        put_alone(clerk, key, "x" * 600, version)
        for name in servers:
            seen[name].add(cluster.snapshot(name))
        lacking = [name for name in servers if len(seen[name]) < 3]  # the first new one may have been under way
        if not lacking:
            return
        cluster.sleep(0.002 * (version - first))
    with cluster.examining(latest(Saving, host=lacking[0])):
        raise TAKES_SNAPSHOTS.failed(
            f"server {lacking[0]} took fewer than 2 snapshots in {_MOST_PUTS} puts of 600 bytes each; a server must "
            "take one whenever its Raft state reaches max_raft_state",
            lacking[0],
        )
