"""Situations at the edge of a snapshot (§7, Fig. 13)."""

from __future__ import annotations

from tester.clusters.situations.situation import SNAPSHOT_AT, situation
from tester.clusters.situations.stage import COPY, DROP, HOLD, Stage, replies, requests
from tester.judge.trace.raft_exchanges import APPEND, INSTALL

__all__ = [
    "conflict_after_a_snapshot",
    "conflicting_snapshot",
    "empty_logs",
    "entries_across_a_snapshot",
    "late_snapshot_reply",
    "old_snapshot",
    "snapshot_before_an_acknowledgement",
    "snapshot_behind_the_state",
    "snapshot_of_a_prefix",
    "snapshot_of_an_old_term",
]


def _await_snapshot(stage: Stage, *servers: int) -> None:
    disks = [*map(str, servers)]
    stage.until(lambda: all(stage.cluster.coordinator.disk(name).durable.snapshot for name in disks), "a snapshot")


@situation("sends a snapshot to a follower whose log continues after it", servers=5, compacting=(0,))
def snapshot_of_a_prefix(stage: Stage) -> None:
    """Checks that the follower keeps the later entries (Fig. 13, step 6)."""
    stage.elect(0, range(5))
    stage.send(range(5), rounds=1)
    stage.keep_alone(SNAPSHOT_AT)
    stage.send([4], replies(DROP, APPEND))
    stage.keep_alone(2)
    stage.send([1], replies(DROP, APPEND))
    stage.turn(0, [2, 3])
    _await_snapshot(stage, 0)
    stage.turn(0, [1], requests(DROP, APPEND), requests(HOLD, INSTALL))
    stage.await_held()
    stage.turn(4, [1])
    stage.release(0)
    stage.challenge(4, [1])
    stage.elect(2, [1, 3])
    stage.agree([1, 3])


@situation("delays a follower's acknowledgement until the leader has sent it a snapshot", servers=5, compacting=(0,))
def snapshot_before_an_acknowledgement(stage: Stage) -> None:
    """Like `snapshot_of_a_prefix`, but the leader commits the later entries, because the follower has them.

    Only a leader that sends further requests while it waits for a reply gets this far.
    """
    stage.elect(0, range(5))
    stage.send(range(5), rounds=1)
    stage.keep_alone(SNAPSHOT_AT)
    stage.send([4], replies(HOLD, APPEND), rounds=1)
    stage.keep_alone(2)
    stage.send([1], replies(HOLD, APPEND), rounds=1)
    stage.send([2])
    stage.release(0, [4])  # this commits the entries up to the snapshot
    stage.linger()
    stage.send([1], requests(DROP, APPEND), requests(HOLD, INSTALL), rounds=1)
    stage.turn(0, [])
    stage.release(0)  # server 1 gets the snapshot, and the leader commits the two later entries
    stage.linger()
    stage.challenge(4, [1, 3])


@situation("repeats old snapshots and entries to a follower that has moved on", compacting=(0, 1))
def old_snapshot(stage: Stage) -> None:
    """Checks that they change neither its log nor its snapshot, which it must then pass on as the leader."""
    stage.elect(0, [1, 2])
    stage.commit([1, 2], 1, requests(COPY, APPEND))
    stage.commit([2], SNAPSHOT_AT - 1)
    _await_snapshot(stage, 0)
    stage.commit([1], 1, requests(COPY, INSTALL))
    stage.turn(0, [])
    stage.repeat(0, [1])
    stage.commit([1], SNAPSHOT_AT)
    stage.agree([1])
    stage.turn(2, [1])
    stage.repeat(0, [1])
    stage.restart(1)
    stage.release(0, [1])
    stage.challenge(2, [1])
    stage.elect(1, [2])
    stage.agree([2])


def _commit_without_replies(stage: Stage) -> None:
    """Commits the entries of a first snapshot, and sends them to servers 1 and 2, whose replies are lost."""
    stage.keep_alone(SNAPSHOT_AT + 1)
    stage.send([3, 4], rounds=1)
    stage.turn(0, [1, 2], replies(DROP, APPEND))


@situation("sends a follower entries that begin inside its snapshot", servers=5, compacting=(1,))
def entries_across_a_snapshot(stage: Stage) -> None:
    """Checks that the follower stores the entries after its snapshot, if it acknowledges them."""
    stage.elect(0, range(5))
    stage.send(range(5), rounds=1)
    _commit_without_replies(stage)
    # A leader that sends no entries to a silent follower never gets into this situation, and the script goes on.
    stage.cluster.wait_until(lambda: stage.cluster.coordinator.disk("1").durable.snapshot, within=2)
    stage.keep_alone(1)
    stage.send([1, 3])
    stage.linger()
    stage.challenge(2, [1, 4])  # it wins unless server 1 has the last entry
    stage.elect(3, [1, 4])
    stage.agree([1, 4])


@situation("sends followers a snapshot that is older than their state", servers=5, compacting=(0, 1))
def snapshot_behind_the_state(stage: Stage) -> None:
    """Checks that neither a follower with its own snapshot nor one without goes back to the snapshot's index."""
    stage.elect(0, range(5))
    stage.send(range(5), rounds=1)
    stage.cluster.server(0).call("be_busy", 1.5)  # the leader's snapshot comes last
    _commit_without_replies(stage)
    stage.until(lambda: all(stage.has_applied(server, SNAPSHOT_AT + 1) for server in (1, 2)), "two followers apply")
    stage.turn(0, [3, 4])
    _await_snapshot(stage, 0)
    stage.agree([1, 2])


@situation("sends a snapshot to a server whose longer log conflicts with it", compacting=(1,))
def conflicting_snapshot(stage: Stage) -> None:
    """Checks that the whole log is discarded (Fig. 13, step 7), and that the server then knows the snapshot's term."""
    stage.lead(0, [1, 2])
    stage.send([1, 2], rounds=1)
    stage.keep_alone(SNAPSHOT_AT + 2)
    stage.lead(1, [2], SNAPSHOT_AT - 1)
    _await_snapshot(stage, 1)
    stage.turn(1, [0])
    stage.until(lambda: stage.has_applied(0, SNAPSHOT_AT), "server 0 installs a snapshot")
    stage.send([0], rounds=1)
    stage.elect(0, [1, 2])
    stage.agree([1, 2])


@situation("repairs a log in which all entries after the snapshot conflict", compacting=(0,))
def conflict_after_a_snapshot(stage: Stage) -> None:
    """Checks that the search for the first entry of the conflicting term ends with a refusal."""
    stage.lead(0, [1, 2], SNAPSHOT_AT)
    _await_snapshot(stage, 0)
    stage.send([1, 2], rounds=1)
    stage.keep_alone(3)
    stage.lead(1, [2], 2)
    stage.elect(2, [1])
    stage.agree([0, 1])


@situation("lets an outdated server ask servers whose logs end with a snapshot", servers=5, compacting=(0, 1, 2, 3))
def empty_logs(stage: Stage) -> None:
    """Checks that the snapshot's index and term stand in for the last entry, before and after a restart."""
    stage.lead(0, [1, 2, 4], SNAPSHOT_AT - 1)
    stage.send([4], rounds=1)
    stage.commit([1, 2])
    _await_snapshot(stage, 0, 1, 2)
    stage.turn(0, [3])
    stage.until(lambda: stage.has_applied(3, SNAPSHOT_AT), "server 3 installs a snapshot")
    stage.send([3], rounds=1)
    stage.turn(4, [])
    stage.restart(3)
    stage.challenge(4, [1, 2, 3])
    stage.restart(1, 2)
    stage.challenge(4, [1, 2, 3])
    stage.elect(1, [2, 3])
    stage.send([2, 3], rounds=3)  # the leader is idle, with no entry after its snapshot
    stage.agree([2, 3, 4])


@situation("delivers the reply to a snapshot after the leader's log has grown", compacting=(0,))
def late_snapshot_reply(stage: Stage) -> None:
    """Checks that the reply acknowledges only the snapshot that was sent."""
    stage.lead(0, [1], SNAPSHOT_AT)
    _await_snapshot(stage, 0)
    stage.keep_alone(1)
    stage.turn(0, [2], replies(HOLD, INSTALL))
    stage.await_held()
    stage.send([1], replies(HOLD, APPEND), rounds=1)  # some leaders count only when entries are acknowledged
    stage.keep_alone(1)
    stage.release(0, [2])
    stage.release(0)
    stage.linger()
    stage.elect(1, [2])
    stage.agree([2])  # this replaces the entry that only server 0 has


@situation("delivers a snapshot from a replaced leader", compacting=(0,))
def snapshot_of_an_old_term(stage: Stage) -> None:
    """Warns if the snapshot is installed (Fig. 13, step 1). That is harmless by itself, because it is committed."""
    stage.lead(0, [1], SNAPSHOT_AT)
    _await_snapshot(stage, 0)
    stage.turn(0, [2], requests(HOLD, INSTALL))
    stage.await_held()
    stage.elect(1, [2])
    disk = stage.cluster.coordinator.disk("2")
    earlier_snapshot = disk.durable.snapshot
    stage.release(0)
    stage.linger()
    if disk.durable.snapshot != earlier_snapshot:  # only server 0 takes snapshots
        stage.cluster.coordinator.warnings.append(
            "server 2 installed a snapshot from the leader of an older term (Fig. 13, step 1); that costs no points, "
            "because a snapshot contains only committed entries"
        )
    stage.agree([0, 2])
