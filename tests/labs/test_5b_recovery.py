"""Part 5B: groups and controllers fail in the middle of a change.

Some tests disconnect a controller at a chosen request, such as its third, and that request is lost. All attempts to
send the same `freeze`, `install` or `delete` request count as one request, but every request to the configuration store
counts separately.
"""

from __future__ import annotations

import pytest

from tester.testing import (
    DELETED_IN_TIME,
    NO_STRAY_REQUEST,
    ONLY_OLD_IS_OLD,
    RECOVERY,
    REPEATED_MOVE,
    SHARD_DELETED,
    SHARD_MOVED,
    Keys,
    about,
    busy_clerks,
    change_until_cut_off,
    long_fault,
    part,
    shard_storm,
)

pytestmark = [about(SHARD_MOVED), pytest.mark.partial_credit]

MOVING = (7, 11)
MOST_STEPS = 60


def other_group(cluster) -> int:
    return 3 - cluster.configuration.shards[MOVING[0]]


@part("5B", points=10)
def test_changes_wait_for_a_group(shard_cluster):
    """A join and a leave wait for a group that is down, and end when it is back.

    Then a controller crashes after a freeze, and so does its successor during `recover`. The third controller cannot
    reach the groups for 30 s.
    """
    cluster = shard_cluster()
    keys = Keys(cluster, MOVING)
    joined = cluster.moved(MOVING, 2)
    for new in (joined, joined.left([2])):
        cluster.crash_group(2)
        change = cluster.spawn(cluster.change_to, new)
        cluster.sleep(3)
        cluster.check_early_publication(new)
        cluster.start_group(2)
        change.join()
        keys.check()
    SHARD_MOVED.demand(cluster)
    cluster.close()

    recover_late(shard_cluster())


def recover_late(cluster) -> None:
    """A frozen shard must keep its keys until a new controller reaches it, and `recover` must wait for that long."""
    keys = Keys(cluster, MOVING)
    old, new = cluster.configuration, cluster.moved(MOVING, 2)
    with long_fault(cluster, "separates a new controller from the groups"):
        cluster.spawn(cluster.controller.change_to, new)
        has_begun = cluster.wait_until(lambda: cluster.rules.has_frozen_for(new.number), within=10)
        cluster.crash(cluster.controller.name)
        successor = cluster.new_controller()
        cluster.spawn(successor.recover)
        cluster.sleep(0.5)  # it cannot finish, because group 2 is down
        cluster.crash(successor.name)
        cluster.controller = cluster.new_controller()
        cluster.network.partition(cluster.group(1), [cluster.controller.name])
        recovery = cluster.spawn(cluster.controller.recover)
    cluster.network.heal()
    cluster.start_group(2)
    recovery.join()
    cluster.demand_current([new] if has_begun else [old, new], "after a new controller has recovered")
    keys.check()


@part("5B", points=15)
@about(RECOVERY)
def test_successor_finishes_a_change(shard_cluster):
    """Five times a controller is cut off in a change, and never comes back. Its successor may be cut off too."""
    cluster = shard_cluster()
    cluster.start_group(2)
    keys = Keys(cluster, MOVING)
    for _ in range(5):
        new = cluster.moved(MOVING, other_group(cluster))
        victims = [cluster.controller, *([cluster.new_controller()] if cluster.random.chance(400) else [])]
        for victim in victims:
            victim.cut_off_at(4 + cluster.random.below(6))
            change_until_cut_off(cluster, victim, new, recovers=victim is not cluster.controller)
            cluster.crash(victim.name)
        cluster.take_over(new)
        keys.put()
    keys.check()


@part("5B", points=10)
@about(RECOVERY)
def test_groups_restart_in_a_change(shard_cluster):
    """The controller dies in a change, and both groups restart before its successor comes."""
    cluster = shard_cluster(max_raft_state=400)
    cluster.start_group(2)
    keys = Keys(cluster, MOVING)
    for _ in range(2):
        new, victim = cluster.moved(MOVING, other_group(cluster)), cluster.controller
        victim.cut_off_at(5 + cluster.random.below(4))
        change_until_cut_off(cluster, victim, new)
        cluster.crash(victim.name)
        cluster.restart_group(1, 2)
        cluster.take_over(new)
        keys.put()
    keys.check()


@part("5B", points=15)
@about(RECOVERY, ONLY_OLD_IS_OLD, DELETED_IN_TIME)
def test_controller_dies_at_each_request(shard_cluster):
    """A controller dies before its first request, the next one before its second, and so on, while clerks go on.

    The test ends when a controller completes its change without being interrupted, or after 59 rounds.
    """
    cluster = shard_cluster()
    cluster.start_group(2)
    keys = Keys(cluster, MOVING)
    idle = {1: keys.clerk, 2: cluster.clerk()}  # each last saw the shards at its group
    with busy_clerks(cluster, 1, MOVING):
        for step in range(1, MOST_STEPS):
            new, victim = cluster.moved(MOVING, other_group(cluster)), cluster.controller
            victim.cut_off_at(step)
            change_until_cut_off(cluster, victim, new)
            cluster.crash(victim.name)
            # This clerk knows an older configuration, so it may put at the new group before that is published.
            clerk = idle[other_group(cluster)]
            put = cluster.spawn(lambda clerk=clerk: keys.put(clerk=clerk))
            cluster.wait_until(lambda put=put: put.done, within=0.06, every=0.02)
            cluster.take_over(new)
            put.join()
            keys.check(clerk=idle[cluster.configuration.shards[MOVING[0]]])
            if not victim.has_reached_step:
                break


@part("5B", points=5)
@about(RECOVERY, SHARD_DELETED, REPEATED_MOVE, NO_STRAY_REQUEST)
def test_recovery_storm(shard_cluster, lab_run):
    """A storm that also crashes the controller. Its successor recovers, and goes on.

    At the end, the current configuration must not be older than the latest one that a controller has reported as
    published. If the current configuration is newer, some controller must have been asked to publish it.
    """
    shard_storm(shard_cluster, lab_run, they_fail=True)
