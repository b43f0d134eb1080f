"""Part 5C: several controllers are at work at once.

The tests count a controller's requests as in part 5B, including those of `recover`. Instead of dropping a request, they
sometimes drop the configuration store's reply to a `put` request, so that the controller's `put` call may return MAYBE.
"""

from __future__ import annotations

import pytest

from tester.testing import (
    OLD_IS_REFUSED,
    RECOVERY,
    SHARD_MOVED,
    Keys,
    about,
    busy_clerks,
    change_until_cut_off,
    change_with_lost_messages,
    described,
    latest_result,
    long_fault,
    part,
    shard_storm,
)

pytestmark = [about(SHARD_MOVED), pytest.mark.partial_credit]

SHARD, OTHER = 7, 11
MOST_STEPS = 60


def demand_honesty(cluster, controller, said: bool, wanted, published) -> None:
    """A controller may say True only of the configuration that was published under its number."""
    with cluster.examining(latest_result("change_to", host=controller.name)):
        assert not said or wanted == published, (
            f"controller {controller.name[1:]}'s change_to() returned True for {described(wanted, published)}, but "
            f"{described(published, wanted)} was published"
        )


def elsewhere(cluster, *shards: int):
    """The next configuration, in which `shards` are at that one of groups 1 and 2 that lacks the first of them."""
    return cluster.moved(shards, 3 - cluster.configuration.shards[shards[0]])


def rivals(cluster) -> Keys:
    cluster.start_group(2)
    keys = Keys(cluster, [SHARD, OTHER])
    controllers = [cluster.new_controller() for _ in range(3)]
    for controller in controllers:
        controller.recover()

    def change(controller, new, delay: float) -> bool:
        cluster.sleep(delay)
        return controller.change_to(new)

    for spread in (0, 0.01, 0.05):
        wanted = [elsewhere(cluster, SHARD), elsewhere(cluster, OTHER), elsewhere(cluster, 0)]
        plans = [(*pair, cluster.random.between(0, spread)) for pair in zip(controllers, wanted, strict=True)]
        said = [task.join() for task in [cluster.spawn(change, *plan) for plan in plans]]
        for controller, result, new in zip(controllers, said, wanted, strict=True):
            if result:
                demand_honesty(cluster, controller, result, new, controller.current())
        cluster.take_over(*wanted)
        cluster.demand_current(wanted, "after three controllers have each tried a change")
        keys.put()
    keys.check()
    return keys


def allies(cluster) -> None:
    """Two controllers want the same change, and a third recovers it, while the shard's new group is down."""
    first, second, new = cluster.controller, cluster.new_controller(), elsewhere(cluster, SHARD)
    second.recover()

    def change(controller) -> None:
        said = controller.change_to(new)
        demand_honesty(cluster, controller, said, new, controller.current())

    cluster.crash_group(new.shards[SHARD])
    tasks = [cluster.spawn(change, first)]
    cluster.wait_until(lambda: cluster.rules.has_frozen_for(new.number), within=10)
    tasks += [cluster.spawn(change, second), cluster.spawn(cluster.take_over, new)]
    cluster.sleep(0.5)
    cluster.start_group(new.shards[SHARD])
    for task in tasks:
        task.join()
    cluster.take_over(new)


@part("5C", points=10)
def test_rival_controllers(shard_cluster):
    """Three controllers want different successors of one configuration. One of them wins.

    Then three controllers work on the same change.
    """
    cluster = shard_cluster()
    keys = rivals(cluster)
    allies(cluster)
    keys.check()


@part("5C", points=10)
def test_rival_controllers_unreliable(shard_cluster):
    """Three controllers compete, with losses. Then one controller without a rival loses each message in turn."""
    cluster = shard_cluster(reliable=False)
    rivals(cluster)
    change_with_lost_messages(cluster)


@part("5C", points=5)
@about(RECOVERY)
def test_old_controller_returns(shard_cluster):
    """A controller is cut off while the group that joins is down. It returns after its successor has finished.

    The second time, it returns only after 30 s, in which a later change is stuck and has a rival.
    """
    cluster = shard_cluster()
    keys = Keys(cluster, [SHARD, OTHER])
    old, change = replace_a_stuck_controller(cluster)
    keys.put()
    cluster.network.connect(old.name)
    change.join()
    cluster.take_over()
    keys.check()
    for subject in (SHARD_MOVED, RECOVERY):
        subject.demand(cluster)
    cluster.close()

    return_late(shard_cluster())


def replace_a_stuck_controller(cluster):
    """Cuts off a controller that waits for group 2, and lets another one finish. Returns the first, and its task."""
    old, new = cluster.controller, cluster.moved([SHARD, OTHER], 2)
    change = cluster.spawn(lambda: old.change_to(new))
    cluster.wait_until(lambda: cluster.rules.has_frozen_for(new.number), within=10)
    cluster.sleep(0.1)
    cluster.network.disconnect(old.name)
    cluster.start_group(2)
    cluster.take_over(new)
    return old, change


def return_late(cluster) -> None:
    """No shard's number expires while an old controller is away, and neither does a change that waits for a group."""
    keys = Keys(cluster, [SHARD, OTHER])
    with long_fault(cluster, "keeps an old controller disconnected and group 1 down"):
        old, outdated = replace_a_stuck_controller(cluster)
        cluster.change_to(cluster.moved([SHARD], 1))
        keys.put()
        rival = cluster.new_controller()
        rival.recover()
        cluster.crash_group(1)
        wanted = {cluster.controller: cluster.moved([OTHER], 1), rival: cluster.moved([], 2)}
        changes = {}
        for controller, new in wanted.items():
            changes[controller] = cluster.spawn(controller.change_to, new)
            cluster.wait_until(lambda new=new: cluster.rules.has_frozen_for(new.number), within=10)
    cluster.network.connect(old.name)
    cluster.start_group(1)
    outdated.join()
    said = {controller: change.join() for controller, change in changes.items()}
    cluster.take_over(*wanted.values())
    for controller, new in wanted.items():
        demand_honesty(cluster, controller, said[controller], new, cluster.configuration)
    keys.check()


def overtake(cluster, keys: Keys, step: int, later) -> bool:
    """A new controller is cut off at `step` of recovering and moving a shard. Returns whether it got that far.

    Meanwhile its successor moves the shard to each group of `later(its group, the group that it was meant for)`.
    If the first controller's configuration is still unpublished after the successor has called `recover`, the successor
    publishes a different configuration with the same number. The first controller's `change_to` must then return False.
    """
    home = cluster.configuration.shards[SHARD]
    target = home % len(cluster.configuration.groups) + 1
    victim, wanted = cluster.new_controller(), cluster.moved([SHARD], target)
    victim.cut_off_at(step, answers=True)
    change = change_until_cut_off(cluster, victim, wanted, recovers=True)
    cluster.take_over(wanted)
    if cluster.configuration != wanted:
        cluster.change_to(cluster.moved([], home))  # another configuration takes the number
    published = cluster.configuration
    for group in later(home, target):
        cluster.change_to(cluster.moved([SHARD], group))
    keys.put()
    cluster.network.connect(victim.name)
    demand_honesty(cluster, victim, change.join(), wanted, published)
    cluster.demand_current([cluster.configuration], "after an old controller's change_to() has returned")
    keys.check()
    cluster.crash(victim.name)
    return victim.has_reached_step


def old_controllers(cluster, clerks: int) -> None:
    cluster.start_group(2)
    keys = Keys(cluster, [SHARD])
    cluster.change_to(cluster.moved([], 2))
    with busy_clerks(cluster, clerks, [SHARD]):
        for moves in cluster.random.sample([0, 1], 2):
            overtake(cluster, keys, 4 + cluster.random.below(7), lambda home, _, moves=moves: [home] * moves)
    cluster.take_over()


@part("5C", points=5)
@about(RECOVERY)
def test_old_controllers(shard_cluster):
    """One controller after the other is cut off at a drawn request, and returns when others have gone on."""
    old_controllers(shard_cluster(), 0)


@part("5C", points=5)
@about(RECOVERY)
def test_old_controllers_unreliable(shard_cluster):
    """The same, with losses."""
    old_controllers(shard_cluster(reliable=False), 0)


@part("5C", points=5)
@about(RECOVERY)
def test_old_controllers_with_clerks(shard_cluster):
    """The same, while clerks use the shard."""
    old_controllers(shard_cluster(), 3)


@part("5C", points=5)
@about(RECOVERY)
def test_old_controllers_with_clerks_unreliable(shard_cluster):
    """The same, with clerks and losses."""
    old_controllers(shard_cluster(reliable=False), 3)


@part("5C", points=15)
@about(RECOVERY, OLD_IS_REFUSED)
def test_controller_returns_at_each_request(shard_cluster):
    """A controller is cut off at its first request, the next one at its second, and so on.

    Each returns when the shard has moved on, and perhaps back.
    """
    cluster = shard_cluster(groups=3)
    cluster.start_group(2, 3)
    keys = Keys(cluster, [SHARD])
    for group in (2, 3):
        cluster.change_to(cluster.moved([], group))

    def later(home: int, target: int) -> list[int]:
        third = 6 - home - target
        if cluster.configuration.shards[SHARD] == home:
            return [target, third]
        return [[home], [third, home], [home, target]][cluster.random.below(3)]

    for step in range(1, MOST_STEPS):
        if not overtake(cluster, keys, step, later):
            break


@part("5C", points=5)
@about(RECOVERY)
def test_controllers_storm(shard_cluster, lab_run):
    """A storm while three controllers change the configuration, crash and recover at the same time.

    `current` may return only configurations that some controller was asked to publish.
    """
    shard_storm(shard_cluster, lab_run, controllers=3, they_fail=True)
