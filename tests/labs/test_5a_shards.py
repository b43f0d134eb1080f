"""Part 5A: shards move between groups, and one controller at a time moves them."""

from __future__ import annotations

import bisect

import pytest

from tester.testing import (
    DELETE_AFTER_INSTALL,
    DELETED_IN_TIME,
    FOR_LONG_WAITS,
    FROZEN_REFUSES,
    FROZEN_SAYS_SO,
    INSTALLS_WHAT_FROZE,
    JUSTIFIED_MAYBE,
    LONG_FAULT,
    MOVE_ANSWERS,
    OLD_IS_REFUSED,
    ONE_OWNER,
    ONLY_OLD_IS_OLD,
    SHARD_DELETED,
    SHARD_MOVED,
    SHARD_WAITS,
    SHARDS,
    Configuration,
    Keys,
    about,
    busy_clerks,
    change_with_lost_messages,
    described,
    force_snapshots,
    key_in,
    latest_answer,
    latest_request,
    latest_result,
    latest_snapshot,
    long_fault,
    part,
    put_alone,
    put_at_the_leaders,
    shard_storm,
)

pytestmark = pytest.mark.partial_credit

MAX_RAFT_STATE = 1000
MOST_GROWTH = 1.25
MOST_REQUESTS = 400
SOME = (0, 5, 7, 11)
"""Shards with keys. The others are empty, and must move all the same."""


def join(cluster, *groups: int) -> None:
    cluster.start_group(*groups)
    cluster.change_to(cluster.joined(*groups))


def leave(cluster, *groups: int) -> None:
    cluster.change_to(cluster.configuration.left(groups))


def to_and_fro(cluster, shard: int) -> None:
    """Moves `shard` from group 1 to group 2, or back."""
    cluster.change_to(cluster.moved([shard], 3 - cluster.configuration.shards[shard]))


@part("5A", points=2)
def test_store_configuration(shard_cluster):
    """Another controller reads what the first has stored, before and after a change. A skipped number is refused."""
    cluster = shard_cluster(groups=1)
    first = cluster.configuration
    reader = cluster.new_controller()

    def read_elsewhere() -> None:
        found, stored = reader.current(), cluster.configuration
        with cluster.examining():
            assert found == stored, f"a second controller reads {described(found)}, but {described(stored)} was stored"

    read_elsewhere()
    third = Configuration(3, first.shards, first.groups)
    is_changed = cluster.controller.change_to(third)
    with cluster.examining(cluster.latest_call(), latest_result("current")):
        assert not is_changed, (
            "change_to() returned True for configuration 3, expected False because only configuration 2 can follow "
            "the current configuration 1"
        )
    cluster.demand_current([first], "after change_to() has refused configuration 3")
    cluster.change_to(first.moved(0, 1))
    read_elsewhere()


@part("5A", points=3)
@about(JUSTIFIED_MAYBE)
def test_one_group(shard_cluster):
    """Group 1 serves all shards, also when its leader is cut off."""
    cluster = shard_cluster(groups=1)
    keys = Keys(cluster)
    clerk = keys.clerk
    clerk.demand(clerk.get("absent") == ("", 0, "NO_KEY"), "expected NO_KEY because the key was never written")
    clerk.demand(clerk.put("absent", "x", 1) == "NO_KEY", "expected NO_KEY because the key was never written")
    clerk.demand(clerk.put(key_in(0), "x", 0) in ("VERSION", "MAYBE"), "expected VERSION because the key has version 1")
    for leader in cluster.leaders(1)[:1]:
        cluster.network.partition([leader], [name for name in cluster.group(1) if name != leader])
    keys.put([0], clerk=cluster.clerk())  # the first clerk still asks the old leader, which has missed this put
    keys.check()


@part("5A", points=4)
@about(SHARD_MOVED)
def test_group_joins(shard_cluster):
    """Half of the shards move to a new group. While it is down, its keys wait and the others answer."""
    cluster = shard_cluster()
    keys = Keys(cluster, SOME)
    join(cluster, 2)
    keys.check()
    cluster.crash_group(2)
    keys.check(cluster.shards_of(1))
    waiting = keys.check_aside(11)
    cluster.sleep(0.5)
    cluster.start_group(2)
    waiting.join()


@part("5A", points=3)
@about(DELETED_IN_TIME)
def test_moved_shards_are_freed(shard_cluster):
    """After a move, the snapshots of two groups together are hardly larger than that of one was.

    The test adds up the sizes of the largest snapshot in each group, and compares the sum with the size of a snapshot
    from before the move (requirement 11). It first holds up the move of an empty shard, to see when the configuration
    is published (requirement 3).
    """
    cluster = shard_cluster(max_raft_state=MAX_RAFT_STATE)
    clerk = cluster.clerk()
    values = {key_in(shard): "".join(f"{cluster.random.below(1 << 60):015x}" for _ in range(600)) for shard in SOME}
    for key, value in values.items():
        put_alone(clerk, key, value, 0)
    force_snapshots(cluster, clerk, 0)
    before = len(cluster.snapshot("1.0"))
    move_step_by_step(cluster, 3)
    cluster.change_to(cluster.moved([7, 11], 2))
    for shard in (0, 11):
        force_snapshots(cluster, clerk, shard)
    old, new = (max(len(cluster.snapshot(name)) for name in cluster.group(group)) for group in (1, 2))
    with cluster.examining(latest_snapshot(group=1), latest_result("change_to")):
        assert old + new <= MOST_GROWTH * before, (
            f"moving shards made the snapshots too large; group 1's snapshot had {before} bytes before half of its "
            f"keys moved; now the snapshots of groups 1 and 2 have {old} and {new} bytes; their sum may be at most "
            f"{MOST_GROWTH} times the original size"
        )
    for key, value in values.items():
        clerk.demand(
            clerk.get(key) == (value, 1, "OK"),
            "expected the value (version 1) that was written before the shards moved",
        )


def move_step_by_step(cluster, shard: int) -> None:
    """Lets group 2 start and take `shard`. Reads the configuration while the install waits, and then the delete."""
    new = cluster.moved([shard], 2)
    change = cluster.spawn(cluster.change_to, new)
    cluster.wait_until(lambda: cluster.rules.has_frozen_for(new.number), within=10)
    cluster.sleep(0.2)
    cluster.check_early_publication(new)
    cluster.network.partition([cluster.controller.name], cluster.group(1))
    cluster.start_group(2)
    cluster.wait_until(lambda: cluster.rules.has_installed(shard, new.number), within=10)
    cluster.sleep(0.2)
    cluster.check_early_publication(new)
    cluster.network.heal()
    change.join()


@part("5A", points=3)
@about(SHARD_MOVED)
def test_group_leaves_and_returns(shard_cluster):
    """A group leaves and is shut down, while a clerk still believes in it. Later it joins again, with its disks."""
    cluster = shard_cluster()
    cluster.start_group(2)
    keys = Keys(cluster, SOME)
    cluster.change_to(cluster.moved([7, 11], 2))
    keys.put()
    other = cluster.clerk()
    keys.check([11], clerk=other)
    leave(cluster, 2)
    for name in cluster.group(2):
        cluster.shutdown(name)
    keys.check([11], clerk=other)
    keys.put()
    join(cluster, 2)
    keys.check()


def joins_and_leaves(cluster) -> None:
    keys = Keys(cluster, SOME)
    join(cluster, 2, 3)
    keys.put()
    for group in cluster.random.sample([1, 2, 3], 2):
        leave(cluster, group)
        cluster.crash_group(group)
    keys.check()


@part("5A", points=3)
@about(SHARD_MOVED)
def test_joins_and_leaves(shard_cluster):
    """Two groups join at once. Then two of the three leave, one after the other, and go down."""
    joins_and_leaves(shard_cluster(groups=3))


@part("5A", points=3)
@about(ONE_OWNER, INSTALLS_WHAT_FROZE, DELETE_AFTER_INSTALL, SHARD_MOVED, SHARD_DELETED)
def test_joins_and_leaves_unreliable(shard_cluster):
    """The same, with losses. Then each message of a change that moves no shard is lost in turn."""
    cluster = shard_cluster(groups=3, reliable=False)
    joins_and_leaves(cluster)
    change_with_lost_messages(cluster)


@part("5A", points=3)
@about(SHARD_MOVED)
def test_all_groups_restart(shard_cluster):
    """All servers restart from their snapshots and logs. A clerk with the first configuration still finds its keys."""
    cluster = shard_cluster(max_raft_state=MAX_RAFT_STATE)
    cluster.start_group(2)
    keys = Keys(cluster, SOME)
    cluster.change_to(cluster.moved([7, 11], 2))
    other = cluster.clerk()
    keys.put(clerk=other)
    for shard in (0, 11):
        force_snapshots(cluster, other, shard)
    cluster.restart_group(1, 2)
    keys.check([0], clerk=other)
    keys.check(reversed(SOME))


@part("5A", points=2)
def test_groups_answer_while_others_are_down(shard_cluster):
    """A group serves gets and puts without any other group, even the one that it got its shards from."""
    cluster = shard_cluster()
    cluster.start_group(2)
    keys = Keys(cluster, [7, 11])
    cluster.change_to(cluster.moved([7, 11], 2))
    cluster.crash_group(1)
    keys.put()
    keys.check()


@part("5A", points=3)
@about(SHARD_MOVED)
def test_shards_answer_while_others_move(shard_cluster):
    """A change is stuck, since the new group has not started. The shards that stay answer gets and puts.

    Two puts and two gets may take 20 s in total (requirement 9). Another change is stuck for 30 s. The controller and
    two clerks keep waiting, and the shard stays frozen.
    """
    cluster = shard_cluster()
    keys = Keys(cluster, SOME)
    change = cluster.spawn(lambda: cluster.change_to(cluster.moved([7, 11], 2)))
    cluster.sleep(0.3)
    cluster.wait_until(lambda: cluster.rules.has_frozen_for(2), within=10)

    def use_staying_shards():
        keys.put([0, 5])
        keys.check([0, 5], clerk=cluster.clerk())

    staying = cluster.spawn(use_staying_shards)
    cluster.wait_until(lambda: staying.done, within=20)
    with cluster.examining(staying, change):
        assert staying.done, (
            "put() and get() calls for shards that stay in group 1 did not finish within 20 s; a group must keep "
            "serving those shards while others move"
        )
    cluster.start_group(2)
    change.join()
    keys.check()
    SHARD_MOVED.demand(cluster)
    cluster.close()

    cluster = shard_cluster(**FOR_LONG_WAITS)
    keys = Keys(cluster, [7])
    with long_fault(cluster, "delays the start of the joining group"):
        new = cluster.moved([7], 2)
        change = cluster.spawn(cluster.change_to, new)
        cluster.wait_until(lambda: cluster.rules.has_frozen_for(new.number), within=10)
        put = cluster.spawn(keys.put)
        reader = cluster.clerk()
        get = cluster.spawn(reader.get, key_in(7, "absent"))
        silence = cluster.spawn(keep_from_group_1, cluster, keys.clerk, reader)
    silence.join()
    cluster.network.heal()
    cluster.start_group(2)
    change.join()
    put.join()
    get.join()
    keys.check()


def keep_from_group_1(cluster, writer, reader) -> None:
    """Keeps two clerks from reaching group 1. In the second half of a long fault, `writer` gets refusals instead."""
    cluster.network.partition([writer.name, reader.name], cluster.group(1))
    cluster.sleep(LONG_FAULT / 2)
    cluster.network.partition([reader.name], cluster.group(1))


def clerks_during_changes(cluster, clerks: int) -> None:
    cluster.start_group(2)
    keys = Keys(cluster, [7])
    with busy_clerks(cluster, clerks, [7, 11, 0]):
        for shard in (7, 11, 7):
            cluster.sleep(cluster.random.between(0, 0.2))
            to_and_fro(cluster, shard)
        cluster.sleep(0.1)
    keys.check()


@part("5A", points=2)
@about(SHARD_MOVED)
def test_one_clerk_during_changes(shard_cluster):
    """A clerk puts and gets while its shards move. The history is linearizable."""
    clerks_during_changes(shard_cluster(), 1)


@part("5A", points=3)
@about(SHARD_MOVED)
def test_many_clerks_during_changes(shard_cluster):
    """Ten clerks do."""
    clerks_during_changes(shard_cluster(), 10)


@part("5A", points=3)
@about(SHARD_MOVED, SHARD_DELETED)
def test_one_clerk_during_changes_unreliable(shard_cluster):
    """One clerk, with losses."""
    clerks_during_changes(shard_cluster(reliable=False), 1)


@part("5A", points=3)
@about(SHARD_MOVED, SHARD_DELETED)
def test_many_clerks_during_changes_unreliable(shard_cluster):
    """Ten clerks, with losses."""
    clerks_during_changes(shard_cluster(reliable=False), 10)


@part("5A", points=3)
@about(SHARD_MOVED)
def test_shards_move_to_and_fro(shard_cluster):
    """A shard with a key and an empty one move between two groups. Puts at an old version are refused."""
    cluster = shard_cluster()
    cluster.start_group(2)
    full, empty = cluster.random.sample(list(range(SHARDS)), 2)
    keys = Keys(cluster, [full])
    for shard in (full, empty, full, full, empty):
        to_and_fro(cluster, shard)
        keys.clerk.demand(
            keys.clerk.put(key_in(full), "x", 0) in ("VERSION", "MAYBE"),
            "expected VERSION because the key already exists",
        )
        keys.put()
    keys.check()
    keys.clerk.demand(keys.clerk.get(key_in(empty))[2] == "NO_KEY", "expected NO_KEY because the key was never written")


@part("5A", points=4)
@about(SHARD_MOVED)
def test_put_across_a_move(shard_cluster):
    """A put takes effect, its answers are lost, and its shard moves. The next group's refusal is no proof."""
    cluster = shard_cluster()
    cluster.start_group(2)
    keys = Keys(cluster, [7])
    for group in (1, 2):
        put = cluster.spawn(keys.put)
        lose_answers_and_move(cluster, keys.clerk, group)
        put.join()
        cluster.network.heal()
        keys.check()
    # A follower's WRONG_LEADER is a reason for MAYBE too, and may have hidden that the clerk forgot the lost answer.
    for group in (1, 2):
        with put_at_the_leaders(cluster, key_in(7, f"from{group}-")) as clerk:
            lose_answers_and_move(cluster, clerk, group)
        cluster.network.heal()


def lose_answers_and_move(cluster, clerk, old_group: int) -> None:
    """Drops the answers of `old_group` to a `clerk` that is about to put a key of shard 7, and moves that shard."""
    for name in cluster.group(old_group):
        cluster.network.cut(name, clerk.name)
    cluster.sleep(0.2)
    to_and_fro(cluster, 7)
    if old_group == 2:
        cluster.network.heal()  # this time it can hear WRONG_GROUP


@part("5A", points=3)
@about(SHARD_MOVED)
def test_server_misses_changes(shard_cluster):
    """One server of each group is down while shards move. Then it is needed, and then only it can lead."""
    cluster = shard_cluster()
    cluster.start_group(2)
    for group in (1, 2):
        cluster.crash(f"{group}.0")
    keys = Keys(cluster, [7, 11])
    for shard in (7, 11, 7):
        to_and_fro(cluster, shard)
        keys.put([shard])
    for back, away in ((0, 1), (1, 2)):
        for group in (1, 2):
            cluster.start(f"{group}.{back}")
            cluster.crash(f"{group}.{away}")
        keys.check()
        keys.put()


@part("5A", points=3)
@about(SHARD_MOVED)
def test_groups_restart_during_changes(shard_cluster):
    """In each change a group restarts, at a drawn moment, while clerks go on."""
    cluster = shard_cluster(max_raft_state=MAX_RAFT_STATE)
    cluster.start_group(2)
    keys = Keys(cluster, [7, 11])
    with busy_clerks(cluster, 2, [7, 11]):
        for group in (2, 1, 2):
            change = cluster.spawn(cluster.change_to, cluster.moved([7, 11], group))
            cluster.sleep(cluster.random.between(0, 0.06))
            cluster.restart_group(1 + cluster.random.below(2))
            change.join()
    keys.check()


@part("5A", points=3)
@about(SHARD_WAITS)
def test_waiting_clerk_is_patient(shard_cluster):
    """A new group serves no shard. Clerks that it refuses again and again pause between their requests.

    A get waits for 6 s, and a put for the last 4 s of them. For the last 2 s, the group has no leader.
    """
    cluster = shard_cluster(latency=0.0005)
    cluster.start_group(2)
    cluster.crash_group(1)
    cluster.wait_until(lambda: cluster.leaders(2), within=5, every=0.2)
    times_by_clerk = {}

    def note_request(message) -> None:
        if message.source in times_by_clerk:
            times_by_clerk[message.source].append(message.at)

    def keep_waiting() -> None:
        cluster.sleep(2)
        for name, times in times_by_clerk.items():
            requests = most_within(times, 2)
            with cluster.examining(latest_request(by=name)):
                assert requests <= MOST_REQUESTS, (
                    f"a clerk that waits for a shard sent {requests} requests in 2 s, but the limit is {MOST_REQUESTS}"
                )

    cluster.on_message(note_request)
    for operation in (lambda clerk: clerk.get(key_in(7)), lambda clerk: clerk.put(key_in(7), "x", 0)):
        clerk = cluster.misled_clerk(2)
        times_by_clerk[clerk.name] = []
        cluster.spawn(operation, clerk)
        keep_waiting()
    # Followers refuse at once, whereas a crashed server would make the clerks wait for their timeouts.
    cluster.crash_group(2)
    cluster.network.partition(*([server] for server in cluster.group(2)))
    cluster.start_group(2)
    keep_waiting()


def most_within(times: list[float], seconds: float) -> int:
    """Returns the largest number of the sorted `times` that lie within any period of `seconds`."""
    return max((bisect.bisect_left(times, time + seconds) - place for place, time in enumerate(times)), default=0)


@part("5A", points=4)
@about(FROZEN_REFUSES, ONLY_OLD_IS_OLD, OLD_IS_REFUSED, FROZEN_SAYS_SO)
def test_requests_come_again(shard_cluster):
    """The test itself moves shards away and back, and repeats its requests: at once, after a restart, and too late."""
    cluster = shard_cluster(max_raft_state=MAX_RAFT_STATE)
    cluster.start_group(2)
    keys = Keys(cluster, [5, 7, 11])

    def demand(err: str, why: str, group: int, kind: str, shard: int, number: int, *state):
        found, answered = cluster.controller.send(group, kind, shard, number, *state)
        if found != err:
            with cluster.examining(latest_answer(cluster.controller.name, found), cluster.latest_call()):
                raise MOVE_ANSWERS.failed(
                    f"group {group} answered {found} to the test's {kind} request (shard {shard}, configuration "
                    f"{number}); expected {err} because {why}",
                    shard=shard,
                )
        return answered

    def move(shard: int, number: int, source: int, target: int):
        state = demand("OK", "the group owns the shard", source, "freeze", shard, number)
        demand("OK", "the configuration number is new", target, "install", shard, number, state)
        demand("OK", "the group has frozen the shard", source, "delete", shard, number)
        return state

    # Group 1 is left with shard 5 served again, shard 7 frozen, and shard 11 deleted for the second time.
    move(5, 2, 1, 2)
    move(11, 2, 1, 2)
    five, eleven = move(5, 3, 2, 1), move(11, 3, 2, 1)
    keys.put([5])
    move(11, 4, 1, 2)
    demand("OK", "the group owns the shard", 1, "freeze", 7, 4)
    force_snapshots(cluster, keys.clerk, 0)
    cluster.restart_group(1)

    demand("OK", "the group has accepted the same request before", 1, "install", 5, 3, five)
    demand("OLD", "the group has already accepted a request for this shard in configuration 3", 1, "freeze", 5, 2)
    demand("OLD", "the group has already accepted a request for this shard in configuration 3", 1, "delete", 5, 2)
    keys.check([5])
    writer = cluster.clerk()
    # The frozen shard must refuse these two. They need never end, since this test publishes no configuration.
    keys.check_aside(7)
    cluster.spawn(lambda: put_alone(writer, key_in(7, "new"), "x", 0))
    demand(
        "OLD", "the group has already accepted a request for this shard in configuration 4", 1, "install", 11, 3, eleven
    )
    demand("WRONG_GROUP", "the group has already deleted the shard in that configuration", 1, "freeze", 11, 4)
    demand("OK", "the group has already deleted the shard in that configuration", 1, "delete", 11, 4)
    cluster.sleep(0.2)
    move(7, 4, 1, 2)
    move(7, 5, 2, 1)
    keys.check([7])

    demand("OK", "the group owns the shard", 1, "freeze", 7, 6)
    cluster.spawn(lambda: keys.clerk.put(key_in(7), "x", 0))  # a frozen shard does not even look at the version
    cluster.sleep(0.2)


@part("5A", points=5)
@about(SHARD_MOVED)
def test_shard_storm(shard_cluster, lab_run):
    """A storm while one controller moves the shards that clerks use.

    As in all storms of parts 5 and 6, the groups' servers suffer the same faults as in part 4A. The controller and the
    configuration store suffer only the faults of clients, so they never crash. After the faults stop, the change in
    progress must finish.
    """
    shard_storm(shard_cluster, lab_run)
