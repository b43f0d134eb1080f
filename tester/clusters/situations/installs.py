"""Situations in which only snapshots reach a follower, so that no heartbeat repairs a mistake (§7, Fig. 13)."""

from __future__ import annotations

from collections import Counter

from labrpc.simulation.held_messages import Flight, Treatment
from labrpc.wire.journal import Sent
from labrpc.wire.journal_search import latest
from tester.clusters.chosen_leader import set_slow
from tester.clusters.examining import latest_request
from tester.clusters.situations.situation import SNAPSHOT_AT, SNAPSHOT_INTERVAL, situation
from tester.clusters.situations.snapshots import CATCH_UP_TIME
from tester.clusters.situations.stage import COPY, DROP, MOMENT, NotReached, Screen, Stage, requests
from tester.judge.floods import MOST_PER_SECOND
from tester.judge.graded_rules import STEPS_DOWN
from tester.judge.progress import APPLIED_IN_TIME
from tester.trace.raft_exchanges import APPEND, INSTALL

_TIME_TO_STEP_DOWN = 5.0
"""The time limit in seconds that handout 2A gives an old leader."""


@situation("delivers an older snapshot again right after a newer one", compacting=(0,))
def overtaken_snapshot(stage: Stage) -> None:
    """Checks that the follower recognizes the older snapshot, although no heartbeat has told it a commit index.

    A follower that goes back to the older snapshot is stuck, because most leaders never go below `match_index`.
    """
    stage.elect(0, [1])
    _compact_without_server_2(stage, SNAPSHOT_AT - stage.no_ops)
    _send_only_the_snapshot(stage, requests(COPY, INSTALL))
    index = _compact_without_server_2(stage, SNAPSHOT_INTERVAL)
    _send_only_the_snapshot(stage)
    stage.release(0, aim="the follower answers the older snapshot")
    _demand_catching_up(stage, index)


@situation("lets a leader send its snapshot to a server that has a newer term", compacting=(0,))
def refused_snapshot(stage: Stage) -> None:
    """Checks that the leader adopts the term in the reply to a snapshot (Fig. 2, All Servers)."""
    cluster = stage.cluster
    stage.elect(0, [1])
    term = stage.term(0)
    while stage.term(2) <= term:  # with pre-votes, server 2 can do this only before its log is outdated
        stage.campaign(2, [])
    stage.turn(0, [])
    _compact_without_server_2(stage, SNAPSHOT_AT - stage.no_ops)
    stage.turn(0, [2], _no_appends_after([]))
    stage.until(lambda: stage.witness.answered_by(2), "server 2 answers the leader")
    answered = stage.witness.answered_by(2)[0]
    is_told = answered.is_snapshot and answered.reply_term > term
    stage.aim("the reply to a snapshot has a newer term", is_told)
    if is_told and not cluster.wait_until(lambda: stage.term(0) > term, within=_TIME_TO_STEP_DOWN):
        with cluster.examining(latest(Sent, source="2", target="0", method=INSTALL), cluster.latest_call()):
            raise STEPS_DOWN.failed(
                f"server 0 is still in term {term}, {_TIME_TO_STEP_DOWN:g} s after server 2 answered its snapshot with "
                f"term {answered.reply_term} (§5.1: a leader must step down when it sees a later term)",
                0,
                term=term,
            )


def _no_appends_after(snapshot_replies: list[Flight]) -> Screen:
    """Collects the replies to snapshots, and drops all `AppendEntries` requests once there is such a reply."""

    def screen(flight: Flight) -> Treatment:
        if flight.is_reply and flight.rpc.method == INSTALL:
            snapshot_replies.append(flight)
        return requests(DROP, APPEND)(flight) if snapshot_replies else Treatment.PASS

    return screen


def _compact_without_server_2(stage: Stage, commands: int) -> int:
    """Lets the leader commit commands with server 1, and returns the index of the snapshot that they end with."""
    disk = stage.cluster.coordinator.disk("0")
    earlier_snapshot = disk.durable.snapshot
    index = stage.commit([1], commands)
    stage.until(lambda: disk.durable.snapshot != earlier_snapshot, "the leader takes a snapshot")
    return index


def _send_only_the_snapshot(stage: Stage, *screens: Screen) -> None:
    """Lets the leader reach server 2, but drops its `AppendEntries` requests once a snapshot has been answered."""
    snapshot_replies: list[Flight] = []
    stage.turn(0, [2], _no_appends_after(snapshot_replies), *screens)
    stage.until(lambda: snapshot_replies, "server 2 answers a snapshot")
    stage.cluster.sleep(MOMENT)


def _demand_catching_up(stage: Stage, index: int) -> None:
    """Ends all delays, and checks that server 2 applies `index` without a new command."""
    cluster = stage.cluster
    stage.turn(0, [1, 2], _without_floods(stage))
    for follower in (1, 2):
        set_slow(cluster, follower, False)
    term = stage.term(0)
    if cluster.wait_until(lambda: stage.has_applied(2, index), within=CATCH_UP_TIME):
        return
    if cluster.server(0).get_state() != (term, True):  # the script lets no other server take over
        raise NotReached("server 0 is still the leader")
    with cluster.examining(latest_request(by=0, to=2)):
        raise APPLIED_IN_TIME.failed(
            f"server 2 has not applied index {index} within {CATCH_UP_TIME:g} s; it had answered the leader's "
            "snapshot of that index, and then received an older snapshot (Fig. 13)",
            2,
            index=index,
        )


def _without_floods(stage: Stage) -> Screen:
    """Drops the requests that exceed the limit on traffic.

    A leader that retries at once after each refusal would send a stuck follower so many that the run takes minutes.
    """
    count_by_target_and_second: Counter[tuple[str, int]] = Counter()

    def screen(flight: Flight) -> Treatment:
        if flight.is_reply:
            return Treatment.PASS
        key = flight.rpc.target, int(stage.cluster.now)
        count_by_target_and_second[key] += 1
        return Treatment.PASS if count_by_target_and_second[key] <= MOST_PER_SECOND else DROP

    return screen
