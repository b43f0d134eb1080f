"""Situations at the edge of a snapshot (§7, Fig. 13)."""

from __future__ import annotations

from collections.abc import Iterable

from labrpc.simulation.held_messages import Flight, Treatment
from labrpc.wire.journal import Saving, Sent
from labrpc.wire.journal_search import latest, naming
from tester.clusters.situations.situation import SNAPSHOT_AT, situation
from tester.clusters.situations.stage import COPY, DROP, HOLD, MOMENT, Screen, Stage, replies, requests
from tester.clusters.storm.calm import converge
from tester.judge.graded_rules import NO_OLD_SNAPSHOT
from tester.trace.raft_exchanges import APPEND, INSTALL

CATCH_UP_TIME = 10.0
"""The time limit in seconds that handout 2D gives a follower."""


def _has_snapshot(stage: Stage, server: int) -> bool:
    return bool(stage.cluster.coordinator.disk(str(server)).durable.snapshot)


def _await_snapshot(stage: Stage, *servers: int) -> None:
    stage.until(lambda: all(_has_snapshot(stage, server) for server in servers), "a snapshot is taken")


def _lead_for(stage: Stage, leader: int, to: Iterable[int], entries: int) -> None:
    """Like `Stage.lead`, but counts the leader's no-op among the `entries`, so that a log can end at a snapshot."""
    stage.elect(leader, to)
    if entries > stage.no_ops:
        stage.commit(to, entries - stage.no_ops)
    else:
        stage.send(to)


@situation("sends a snapshot to a follower whose log continues after it", servers=5, compacting=(0,))
def snapshot_of_a_prefix(stage: Stage) -> None:
    """Checks that the follower keeps the later entries (Fig. 13, step 6)."""
    stage.elect(0, range(5))
    stage.send(range(5), rounds=1)
    stage.keep_alone(SNAPSHOT_AT - stage.no_ops)
    stage.replicate(4, SNAPSHOT_AT, stage.acknowledgements(DROP, 1))
    stage.stand_early(4)
    index = stage.keep_alone(2)
    has_entries = stage.replicate(1, index, stage.acknowledgements(DROP, 1))
    stage.aim("the follower has entries after the snapshot", has_entries)
    stage.turn(0, [2, 3])
    _await_snapshot(stage, 0)
    stage.turn(0, [1], requests(DROP, APPEND), requests(HOLD, INSTALL))
    stage.await_held()
    stage.turn(4, [1])
    stage.release(0, aim="the follower answers the snapshot")
    stage.challenge(4, [1], aim="the follower compares its log with one that ends at the snapshot")
    stage.elect(2, [1, 3])
    stage.agree([1, 3])


@situation("delays a follower's acknowledgement until the leader has sent it a snapshot", servers=5, compacting=(0,))
def snapshot_before_an_acknowledgement(stage: Stage) -> None:
    """Like `snapshot_of_a_prefix`, but the leader commits the later entries, because the follower has them.

    Only a leader that sends further requests while it waits for a reply counts the acknowledgement. Any other leader
    sends the snapshot after its call has failed, and commits nothing after the snapshot.
    """
    stage.elect(0, range(5))
    stage.send(range(5), rounds=1)
    stage.keep_alone(SNAPSHOT_AT - stage.no_ops)
    stage.replicate(4, SNAPSHOT_AT, stage.acknowledgements(HOLD, 1))
    index = stage.keep_alone(2)
    has_entries = stage.replicate(1, index, stage.acknowledgements(HOLD, 1))
    stage.aim("the follower has entries after the snapshot", has_entries)
    stage.replicate(2, index)
    stage.release(0, [4], aim="the leader handles the acknowledgement that commits the snapshot's entries")
    stage.linger()
    stage.send([1], requests(DROP, APPEND), requests(HOLD, INSTALL), rounds=1)
    stage.turn(0, [])
    stage.release(0)  # server 1 gets the snapshot, and the leader commits the two later entries
    stage.linger()
    stage.aim("the follower answers the snapshot", stage.witness.has_answered_a_snapshot(1))
    stage.challenge(4, [1, 3])


@situation("repeats old snapshots and entries to a follower that has moved on", compacting=(0, 1))
def old_snapshot(stage: Stage) -> None:
    """Checks that they change neither its log nor its snapshot, which it must then pass on as the leader."""
    stage.elect(0, [1, 2])
    stage.commit([1, 2], 1, requests(COPY, APPEND))
    stage.commit([2], SNAPSHOT_AT - 1 - stage.no_ops)
    _await_snapshot(stage, 0)
    stage.commit([1], 1, requests(COPY, INSTALL))
    stage.aim("a snapshot is copied", stage.witness.has_answered_a_snapshot(1))
    stage.turn(0, [])
    stage.repeat(0, [1])
    stage.commit([1], SNAPSHOT_AT)
    stage.agree([1])
    stage.turn(2, [1])
    stage.repeat(0, [1], aim="the follower answers old requests")
    stage.restart(1)
    stage.release(0, [1], aim="the follower answers old requests after its restart")
    stage.challenge(2, [1])
    stage.elect(1, [2])
    stage.agree([2])


def _commit_without_replies(stage: Stage) -> None:
    """Commits the entries of a first snapshot, and sends them to servers 1 and 2, whose acknowledgements are lost."""
    index = stage.keep_alone(SNAPSHOT_AT + 1 - stage.no_ops)
    for server in (3, 4):
        stage.replicate(server, index)
    stage.turn(0, [1, 2], stage.acknowledgements(DROP, 1))


@situation("sends a follower entries that begin inside its snapshot", servers=5, compacting=(1,))
def entries_across_a_snapshot(stage: Stage) -> None:
    """Checks that the follower stores the entries after its snapshot, if it acknowledges them."""
    stage.elect(0, range(5))
    stage.send(range(5), rounds=1)
    _commit_without_replies(stage)
    # A leader that sends no entries to a silent follower never gets into this situation, and the script goes on.
    has_snapshot = stage.cluster.wait_until(lambda: _has_snapshot(stage, 1), within=2)
    stage.keep_alone(1)
    stage.send([1, 3])
    appends = stage.witness.answered_by(1)
    is_across = any(0 < append.first <= SNAPSHOT_AT < append.last for append in appends)
    stage.aim("the follower answers entries that begin inside its snapshot", has_snapshot and is_across)
    stage.linger()
    stage.challenge(2, [1, 4])  # it wins unless server 1 has the last entry
    stage.elect(3, [1, 4])
    stage.agree([1, 4])


@situation("lets a follower compact entries that the leader still sends", servers=5, compacting=(1,))
def unacknowledged_snapshot(stage: Stage) -> None:
    """Checks that the follower gets the next entry once all faults have ended, whatever it answers at first."""
    stage.elect(0, range(5))
    stage.send(range(5), rounds=1)
    _commit_without_replies(stage)
    has_snapshot = stage.cluster.wait_until(lambda: _has_snapshot(stage, 1), within=2)
    stage.aim("the follower compacts entries before the leader knows that it has them", has_snapshot)
    stage.commit([3, 4])
    stage.end_faults()
    converge(stage.cluster, within=CATCH_UP_TIME)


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
    stage.aim("both followers answer the snapshot", all(map(stage.witness.has_answered_a_snapshot, (1, 2))))


@situation("sends a snapshot to a server whose longer log conflicts with it", compacting=(1,))
def conflicting_snapshot(stage: Stage) -> None:
    """Checks that the whole log is discarded (Fig. 13, step 7), and that the server then knows the snapshot's term."""
    _lead_for(stage, 0, [1, 2], 1)
    stage.send([1, 2], rounds=1)
    stage.keep_alone(SNAPSHOT_AT + 2)
    _lead_for(stage, 1, [2], SNAPSHOT_AT - 1)
    _await_snapshot(stage, 1)
    stage.turn(1, [0])
    stage.until(lambda: stage.has_applied(0, SNAPSHOT_AT), "server 0 installs a snapshot")
    stage.send([0], rounds=1)
    stage.aim("server 0 saves the leader's snapshot", _has_snapshot(stage, 0))
    stage.elect(0, [1, 2])
    stage.agree([1, 2])


@situation("sends a snapshot to a server whose log conflicts only after the snapshot", servers=5, compacting=(1,))
def snapshot_before_a_conflict(stage: Stage) -> None:
    """Checks that the reply to a snapshot acknowledges none of the entries that the follower keeps after it.

    server 0    1 1 1 1 1 1 1
    server 1    1 1 1 2 4          its snapshot covers the entries of term 1

    A leader that backs up no further than it must finds the matching entry, and sends no snapshot.
    """
    _lead_for(stage, 0, range(5), SNAPSHOT_AT)
    stage.send(range(5), rounds=1)
    stage.keep_alone(4)
    _lead_for(stage, 1, [2, 3], 1)
    _await_snapshot(stage, 1)
    stage.elect(2, [1, 3])
    stage.spread_no_op([1, 3])
    stage.elect(1, [2, 3])  # its first request to server 0 now begins inside the conflict
    stage.keep_alone(1)
    stage.turn(1, [0], _until_a_snapshot(stage))
    stage.until(lambda: stage.witness.acknowledgements(0, SNAPSHOT_AT), "server 0 accepts a request")
    has_answered = stage.witness.has_answered_a_snapshot(0)
    stage.aim("server 0 answers the snapshot", has_answered)
    if not has_answered:
        return
    stage.send([2])
    stage.linger()  # a leader that counts the log of server 0 applies its last entry now
    stage.challenge(3, [0, 4])  # this replaces the entry that only servers 1 and 2 have


def _until_a_snapshot(stage: Stage) -> Screen:
    """Drops the requests to a server that has answered a snapshot, so that none of them repairs its log."""

    def screen(flight: Flight) -> Treatment:
        is_late = not flight.is_reply and stage.witness.has_answered_a_snapshot(int(flight.rpc.target))
        return DROP if is_late else Treatment.PASS

    return screen


@situation("repairs a log in which all entries after the snapshot conflict", compacting=(0,))
def conflict_after_a_snapshot(stage: Stage) -> None:
    """Checks that the search for the first entry of the conflicting term ends with a refusal."""
    _lead_for(stage, 0, [1, 2], SNAPSHOT_AT)
    _await_snapshot(stage, 0)
    stage.send([1, 2], rounds=1)
    stage.keep_alone(3)
    stage.lead(1, [2], 2)
    stage.elect(2, [1])
    stage.agree([0, 1])
    stage.aim("server 0 refuses a request whose previous entry conflicts", stage.witness.has_refused(0))


@situation("lets an outdated server ask servers whose logs end with a snapshot", servers=5, compacting=(0, 1, 2, 3))
def empty_logs(stage: Stage) -> None:
    """Checks that the snapshot's index and term stand in for the last entry, before and after a restart."""
    _lead_for(stage, 0, [1, 2, 4], SNAPSHOT_AT - 1)
    stage.send([4], rounds=1)
    stage.stand_early(4)
    stage.commit([1, 2])
    _await_snapshot(stage, 0, 1, 2)
    stage.turn(0, [3])
    stage.until(lambda: stage.has_applied(3, SNAPSHOT_AT), "server 3 installs a snapshot")
    stage.send([3], rounds=1)
    stage.turn(4, [])
    stage.restart(3)
    stage.challenge(4, [1, 2, 3], aim="servers with empty logs consider the candidate")
    stage.restart(1, 2)
    stage.challenge(4, [1, 2, 3], aim="they consider the candidate after a restart")
    stage.elect(1, [2, 3])
    stage.send([2, 3], rounds=3)  # the leader is idle, with no entry after its snapshot
    stage.agree([2, 3, 4])


@situation("crashes the leader when every log ends with a snapshot, and then ends all faults", compacting=(0, 1, 2))
def candidates_without_entries(stage: Stage) -> None:
    """Checks that a candidate offers the index and the term of its snapshot, without which nobody votes for it."""
    _lead_for(stage, 0, [1, 2], SNAPSHOT_AT)
    _await_snapshot(stage, 0, 1, 2)
    stage.aim("no entry follows the snapshot", stage.last_applied(0) == SNAPSHOT_AT)
    stage.cluster.crash(0)
    stage.end_faults()
    converge(stage.cluster)


@situation("delivers the reply to a snapshot after the leader's log has grown", compacting=(0,))
def late_snapshot_reply(stage: Stage) -> None:
    """Checks that the reply acknowledges only the snapshot that was sent."""
    _lead_for(stage, 0, [1], SNAPSHOT_AT)
    _await_snapshot(stage, 0)
    stage.keep_alone(1)
    stage.turn(0, [2], replies(HOLD, INSTALL))
    stage.await_held()
    stage.send([1], replies(HOLD, APPEND), rounds=1)  # some leaders count only when entries are acknowledged
    stage.keep_alone(1)
    stage.release(0, [2], aim="the leader handles the reply to its snapshot after its log has grown")
    stage.release(0)
    stage.linger()
    stage.elect(1, [2])
    stage.agree([2])  # this replaces the entry that only server 0 has


@situation("crashes a follower right after its reply to a snapshot, and then ends all faults", compacting=(0,))
def restart_after_a_snapshot(stage: Stage) -> None:
    """Checks that the follower catches up under the same leader and without a command, whatever it has saved."""
    _lead_for(stage, 0, [1], SNAPSHOT_AT + 1)
    _await_snapshot(stage, 0)
    term = stage.shown_term(0)
    stage.slow_down_disk(2, MOMENT)  # a save that the reply does not wait for is then unfinished at the crash
    stage.turn(0, [1, 2], replies(HOLD, INSTALL))
    stage.until(lambda: stage.witness.has_answered_a_snapshot(2), "server 2 answers a snapshot", every=MOMENT / 10)
    stage.turn(0, [1])
    stage.release(0, aim="the leader handles the reply to its snapshot")
    stage.crash_before_the_disk(2)
    stage.slow_down_disk(2, 0)
    stage.end_faults()
    # If a design has messages of its own, the judge can tell that a follower is behind only once it has answered.
    if not stage.cluster.wait_until(lambda: stage.has_applied(2, SNAPSHOT_AT + 1), within=1):
        stage.cluster.demand_snapshot_kept(2, SNAPSHOT_AT)
    converge(stage.cluster, within=CATCH_UP_TIME)
    stage.aim("the leader stays the same", stage.shown_term(2) == term)


@situation("delivers a snapshot from a replaced leader", compacting=(0,))
def snapshot_of_an_old_term(stage: Stage) -> None:
    """Checks that the snapshot is not installed (Fig. 13, step 1). The rule is advisory, as a snapshot is committed."""
    _lead_for(stage, 0, [1], SNAPSHOT_AT)
    _await_snapshot(stage, 0)
    stage.turn(0, [2], requests(HOLD, INSTALL))
    stage.await_held()
    old_term = stage.shown_term(0)
    stage.elect(1, [2])
    disk = stage.cluster.coordinator.disk("2")
    earlier_snapshot = disk.durable.snapshot
    stage.release(0, aim="server 2 answers the snapshot of an old term")
    stage.linger()
    if disk.durable.snapshot != earlier_snapshot:  # only server 0 takes snapshots
        text = (
            f"server 2 saved a snapshot that server 0 had sent in term {old_term}, although server 2 had already voted "
            "in a newer term (Fig. 13, step 1: a server ignores a snapshot from the leader of an older term)"
        )
        request = latest(Sent, source="0", target="2", method=INSTALL)
        stage.cluster.coordinator.rule_broken(
            naming(NO_OLD_SNAPSHOT.broken(text, "2"), stage.cluster.journal, latest(Saving, host="2"), request)
        )
    stage.agree([0, 2])
