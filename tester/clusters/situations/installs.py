"""A situation in which a follower installs one snapshot after another, with no heartbeat in between (§7, Fig. 13)."""

from __future__ import annotations

from collections import Counter

from labrpc.simulation.held_messages import Flight, Treatment
from tester.clusters.chosen_leader import set_slow
from tester.clusters.examining import latest_request
from tester.clusters.situations.situation import SNAPSHOT_AT, SNAPSHOT_INTERVAL, situation
from tester.clusters.situations.stage import COPY, DROP, MOMENT, NotReached, Screen, Stage, requests
from tester.judge.floods import MOST_PER_SECOND
from tester.judge.progress import APPLIED_IN_TIME
from tester.trace.raft_exchanges import APPEND, INSTALL

_CATCH_UP_TIME = 10.0
"""The time limit in seconds that handout 2D gives a follower."""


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

    def screen(flight: Flight) -> Treatment:
        if flight.is_reply and flight.rpc.method == INSTALL:
            snapshot_replies.append(flight)
        return requests(DROP, APPEND)(flight) if snapshot_replies else Treatment.PASS

    stage.turn(0, [2], screen, *screens)
    stage.until(lambda: snapshot_replies, "server 2 answers a snapshot")
    stage.cluster.sleep(MOMENT)


def _demand_catching_up(stage: Stage, index: int) -> None:
    """Ends all delays, and checks that server 2 applies `index` without a new command."""
    cluster = stage.cluster
    stage.turn(0, [1, 2], _without_floods(stage))
    for follower in (1, 2):
        set_slow(cluster, follower, False)
    term = stage.term(0)
    if cluster.wait_until(lambda: stage.has_applied(2, index), within=_CATCH_UP_TIME):
        return
    if cluster.server(0).get_state() != (term, True):  # the script lets no other server take over
        raise NotReached("server 0 is still the leader")
    with cluster.examining(latest_request(by=0, to=2)):
        raise APPLIED_IN_TIME.failed(
            f"server 2 has not applied index {index} within {_CATCH_UP_TIME:g} s; it had answered the leader's "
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
