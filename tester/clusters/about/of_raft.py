"""The required behaviours for tests of Raft, and of services that run on a single Raft group."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator

from labrpc.wire.journal import Booted, Sent
from tester.clusters.about.subject import SUBJECT_OCCURS, Subject
from tester.clusters.examining import latest_vote_request
from tester.clusters.kv_traffic import put_alone
from tester.clusters.raft_cluster import ELECTION_TIMEOUT, MOST_RAFT_STATE, RaftCluster
from tester.clusters.service_cluster import ReplicatedKVCluster, RSMCluster
from tester.judge.graded_rules import STEADY_TERM
from tester.trace.payload_decoding import message_body
from tester.trace.raft_exchanges import INSTALL, VOTE, Append, exchange_of, pre_vote_term, term_of
from tester.trace.run_elements import Message

__tracebackhide__ = True

_RANDOM_BYTES = 100
"""The number of random bytes in each long command. Being random, they cannot be compressed."""
_MOST_COMMANDS = 400


def _leaders_messages(cluster: RaftCluster) -> Iterator[Message]:
    """Yields all Raft messages except votes and pre-votes.

    It does not look only for appends, since a solution may have its own kind of heartbeat.
    """
    for sent in cluster.journal:
        if type(sent) is Sent and sent.method.startswith("Raft.") and sent.method != VOTE:
            body = message_body(sent.payload)
            message = Message(sent.message, sent.reply_to, sent.source, sent.target, sent.method, sent.at, 0, body)
            if not pre_vote_term(message):
                yield message


def _has_heartbeats(cluster: RaftCluster) -> bool:
    sent: Counter[object] = Counter()
    for message in _leaders_messages(cluster):
        append = exchange_of(message)
        news = message.source, message.target, term_of(message), isinstance(append, Append) and append.last
        if not message.reply_to:
            sent[news] += 1
        if sent[news] >= 3:
            return True
    return cluster.n == 1


def _await_heartbeats(cluster: RaftCluster) -> None:
    leader = cluster.one_leader()
    if not cluster.wait_until(lambda: _has_heartbeats(cluster), within=10 * ELECTION_TIMEOUT, every=0.5):
        text = "no leader has repeated a heartbeat (Fig. 2, Leaders: repeat heartbeats during idle periods)"
        raise SUBJECT_OCCURS.failed(text, leader)


def _has_kept_a_leader(cluster: RaftCluster) -> bool:
    """Whether some follower has kept answering in a single term for a whole election timeout."""
    spans: dict[tuple[str, int], tuple[int, int]] = {}
    for reply in (sent for sent in _leaders_messages(cluster) if sent.reply_to and term_of(sent)):
        first, last = spans.get((reply.source, term_of(reply)), (reply.sent, reply.sent))
        if reply.sent - last > ELECTION_TIMEOUT / 4 * 1e9:
            first = reply.sent
        if reply.sent - first >= ELECTION_TIMEOUT * 1e9:
            return True
        spans[reply.source, term_of(reply)] = first, reply.sent
    return False


def _await_a_steady_leader(cluster: RaftCluster) -> None:
    for _ in range(5):
        before = cluster.leader_and_term()
        cluster.sleep(ELECTION_TIMEOUT)
        if cluster.leader_and_term() == before:
            return
    with cluster.examining(latest_vote_request()):
        raise STEADY_TERM.failed(
            "the leader keeps changing, though nothing fails; a leader's heartbeats must prevent new elections"
        )


def _has_refused_old_heartbeats(cluster: RaftCluster) -> bool:
    terms: dict[int, int] = {}
    for message in _leaders_messages(cluster):
        terms[message.number] = term = term_of(message)
        if terms.get(message.reply_to, term) < term:
            return True
    return False


def _delay_heartbeats(cluster: RaftCluster) -> None:
    """Delays the leader's heartbeats until another leader is elected.

    The old heartbeats then arrive even if the old leader steps down as soon as it is isolated.
    """
    old, late = cluster.one_leader(), 7 * ELECTION_TIMEOUT
    arrival = cluster.now + late
    cluster.network.lag(old, late)
    cluster.sleep(ELECTION_TIMEOUT)
    cluster.disconnect(old)
    cluster.network.lag(old, 0)
    cluster.next_leader([server for server in range(cluster.n) if server != old])
    cluster.connect(old)
    cluster.sleep(max(0.0, arrival + ELECTION_TIMEOUT - cluster.now))
    cluster.one_leader()


def _work_for(cluster: RaftCluster) -> Callable[[], object]:
    """Returns a function that runs one more command on the cluster, and checks the outcome."""
    if isinstance(cluster, RSMCluster):
        return lambda: cluster.submit("null")

    def text() -> str:
        return bytes(cluster.random.below(256) for _ in range(_RANDOM_BYTES)).hex()

    if not isinstance(cluster, ReplicatedKVCluster):
        return lambda: cluster.one(text(), sum(map(cluster.is_reachable, range(cluster.n))))
    clerk = cluster.clerk()

    def put() -> None:
        put_alone(clerk, "filler", text(), clerk.get("filler")[1])
        cluster.assert_linearizable()

    return put


def _restart(cluster: RaftCluster, servers: Iterable[int] = ()) -> None:
    work = _work_for(cluster)
    work()
    for server in servers or range(cluster.n):
        cluster.crash(server)
        cluster.start(server)
    work()


def _has_a_snapshot(cluster: RaftCluster) -> bool:
    return any(cluster.coordinator.disk(name).durable.snapshot for name in cluster.names)


def _force_a_snapshot(cluster: RaftCluster) -> None:
    work = _work_for(cluster)
    commands = _MOST_COMMANDS if isinstance(cluster, RSMCluster) else _MOST_COMMANDS // 4
    for number in range(commands):
        if _has_a_snapshot(cluster):
            return
        work()
        cluster.sleep(min(0.001 * number, 0.02))  # a server may take its snapshots by a timer
    raise SUBJECT_OCCURS.failed(
        f"this test is about snapshots, but no server has saved one in {commands} commands (§7)"
    )


def _restart_from_snapshots(cluster: RaftCluster) -> None:
    _force_a_snapshot(cluster)
    _restart(cluster)


def _leave_one_behind(cluster: RaftCluster) -> None:
    """Forces the leader to send a snapshot to server 0.

    Server 0 misses more entries than the other servers may keep on their disks. Those servers then restart, so they
    also lose any entries that they kept only in memory.
    """
    work = _work_for(cluster)
    cluster.disconnect(0)
    for _ in range(2 * MOST_RAFT_STATE // _RANDOM_BYTES):
        work()
    _restart(cluster, range(1, cluster.n))
    cluster.connect(0)
    cluster.disconnect(*range(1, (cluster.n + 1) // 2))  # now a majority needs it
    work()
    cluster.network.heal()


HEARTBEATS = Subject(_has_heartbeats, _await_heartbeats)
"""A leader keeps sending to a follower although it has no new entries."""
STEADY_LEADER = Subject(_has_kept_a_leader, _await_a_steady_leader)
"""A leader stays in office for a whole election timeout.

Each election resets `next_index`, so endless elections would hide a follower that is stuck.
"""
OLD_HEARTBEATS = Subject(_has_refused_old_heartbeats, _delay_heartbeats)
"""A server gets a heartbeat of an older term."""
RESTART = Subject(
    lambda cluster: any(type(event) is Booted and event.incarnation > 1 for event in cluster.journal), _restart
)
SNAPSHOT_TAKEN = Subject(_has_a_snapshot, _force_a_snapshot)
SNAPSHOT_RESTORED = Subject(
    lambda cluster: any(type(event) is Booted and event.snapshot_size > 0 for event in cluster.journal),
    _restart_from_snapshots,
)
"""A server restarts from a snapshot."""
SNAPSHOT_SENT = Subject(
    lambda cluster: any(type(event) is Sent and event.method == INSTALL for event in cluster.journal), _leave_one_behind
)
"""A leader sends its snapshot to a follower."""
