"""The checks after a storm: Raft groups converge without a new command, handlers return, and traffic dies down."""

from __future__ import annotations

from collections import Counter

from labrpc.base.host_names import host_title, is_clerk
from labrpc.wire.journal import Sent
from labrpc.wire.journal_search import Search, latest, naming
from tester.clusters.cluster import Cluster
from tester.judge.floods import COMES_TO_REST, MOST_PER_SECOND

__tracebackhide__ = True

PATIENCE = 30.0
"""Seconds that a check may wait.

That is enough to repair any log, even if a leader backs up one entry per heartbeat.
"""

_WINDOW = 0.25


def converge(cluster: Cluster, *, within: float = PATIENCE) -> None:
    """Waits until each Raft has a leader, and all its servers have applied what that leader has committed.

    Raises:
        AssertionError: that takes longer than `within` seconds.
    """
    since = cluster.coordinator.now
    for judge in cluster.rafts:
        if not cluster.wait_until(lambda judge=judge: not judge.convergence.lack(since), within=within):  # type: ignore[misc]
            verdict = judge.convergence.lack(since, waited=within)
            assert verdict is not None
            if not verdict.events:
                verdict = naming(verdict, cluster.journal, _latest_request_among(verdict.hosts))
            raise cluster.coordinator.stuck(verdict)


def _latest_request_among(servers: tuple[str, ...]) -> Search:
    return latest(Sent, lambda sent: sent.source in servers and sent.target in servers, reply_to=0)


def demand_answers(cluster: Cluster, messages: int) -> None:
    """Waits until the handlers have returned for all requests among the run's first `messages` messages.

    Raises:
        CodeFault: a handler does not return in time.
    """
    if not cluster.wait_until(lambda: not cluster.coordinator.unanswered(messages), within=PATIENCE, every=0.25):
        cluster.coordinator.blame_handler(messages, PATIENCE)


def demand_rest(cluster: Cluster) -> None:
    """Waits until the traffic dies down: no server calls another much more often than heartbeats require.

    Raises:
        AssertionError: a server still does so after 5 s.
    """
    sent: Counter[tuple[str, str, str]] = Counter()

    def count(event: Sent) -> None:
        if not event.reply_to and not is_clerk(event.source):
            sent[event.source, event.target, event.method] += 1

    cluster.journal.subscribe(count, [Sent])
    for _ in range(round(5 / _WINDOW)):
        sent.clear()
        cluster.sleep(_WINDOW)
        if max(sent.values(), default=0) <= MOST_PER_SECOND * _WINDOW:
            return
    [((source, target, method), times)] = sent.most_common(1)
    text = (
        f"{host_title(source)} sends {method} to {host_title(target)} {times / _WINDOW:.0f} times a second, though "
        f"nothing has failed and no client has been active for 5 s; the limit is {MOST_PER_SECOND} times a second"
    )
    with cluster.examining(latest(Sent, source=source, target=target, method=method, reply_to=0)):
        raise COMES_TO_REST.broken(text, source, target).error()
