"""Gauges for a node's state. At each scrape, the state is read on the node's event loop."""

from __future__ import annotations

import asyncio
import concurrent.futures
from collections.abc import Iterable

from prometheus_client.core import CounterMetricFamily, Metric
from prometheus_client.registry import Collector

from kvraft.service.metrics.tallies import gauge
from kvraft.service.net.server import Server
from kvraft.service.node.budget import Budget
from kvraft.service.node.health import REASONS
from kvraft.service.node.node import Node
from raft.raft import Role

__all__ = ["NodeGauges", "NotReadable"]

LOOP_SECONDS = 2.0
"""How long a scrape waits for the node's event loop."""


class NotReadable(Exception):
    """The node is too busy to show its state."""


class NodeGauges(Collector):
    """Collects the gauges of one node.

    It reports nothing until the node has read its log, and nothing after the node's event loop has ended.

    Attributes:
        last_snapshot_bytes: the size of the latest snapshot that this process has taken or installed; 0: none.
    """

    def __init__(self, node: Node, server: Server | None) -> None:
        self._node, self._server = node, server
        self.last_snapshot_bytes = 0

    def collect(self) -> Iterable[Metric]:
        """Reads the gauges on the node's event loop. Any thread may call this. Raises NotReadable on a timeout."""
        if not self._node.is_started:
            return []
        loop = self._node.raft.loop
        if _running_loop() is loop:
            return self._read()
        found: concurrent.futures.Future[list[Metric]] = concurrent.futures.Future()

        def read() -> None:
            try:
                found.set_result(self._read())
            except BaseException as error:
                found.set_exception(error)

        try:
            loop.call_soon_threadsafe(read)
        except RuntimeError:  # the loop is closed: the node has ended
            return []
        try:
            return found.result(LOOP_SECONDS)
        except concurrent.futures.TimeoutError:
            raise NotReadable(f"the node's event loop has not answered for {LOOP_SECONDS:g} s") from None

    def _read(self) -> list[Metric]:
        node, raft, store = self._node, self._node.raft, self._node.log_store
        me, log, depths = str(node.settings.id), raft.log, node.depths()
        snapshot = 0 if store.snapshot is None else len(store.snapshot)

        def mine(name: str, text: str, value: float) -> Metric:
            return gauge(name, text, ["node"], {(me,): value})

        roles = {(me, role.value): float(raft.role is role) for role in Role}
        lags = {
            (me, str(peer)): float(log.last_index - raft.match_index[peer])
            for peer in raft.others
            if raft.role is Role.LEADER
        }
        learners = {
            (me, str(member)): float(member in raft.membership.learners)
            for member in raft.membership.members
            if raft.role is Role.LEADER
        }
        links = {(me, str(peer)): float(node.transport.is_connected(peer)) for peer in raft.others}
        sickness = node.health.sickness
        sick = {(me, reason): float(sickness is not None and sickness.reason == reason) for reason in REASONS}
        found = [
            gauge("raft_sick", "1 for the reason why its writes do not become durable.", ["node", "reason"], sick),
            gauge("raft_role", "1 for the role that the node has.", ["node", "role"], roles),
            mine("raft_current_term", "The latest term it has seen.", raft.current_term),
            mine("raft_start_index", "The last entry of its log.", log.last_index),
            mine("raft_commit_index", "Up to where it knows its log to be committed.", raft.commit_index),
            mine("raft_last_applied", "Up to where the store has applied the log.", node.store.index),
            mine("raft_log_len", "Entries in the log after the snapshot.", log.last_index - log.last_included_index),
            mine("raft_log_size_bytes", "Their bytes.", log.size),
            mine("raft_raftstate_bytes", "Bytes of the log's file: term, vote and log.", store.log_bytes),
            mine("raft_snapshot_index", "The last entry that the snapshot stands for.", log.last_included_index),
            mine("raft_snapshot_bytes", "Bytes of the snapshot in force.", snapshot),
            mine(
                "raft_snapshot_size_bytes",
                "Bytes of the latest snapshot taken or received by this process, 0 if none was.",
                self.last_snapshot_bytes,
            ),
            gauge(
                "raft_replication_lag_entries",
                "Entries of the leader's log that a peer is not known to have; on the leader only.",
                ["leader", "peer"],
                lags,
            ),
            gauge(
                "raft_member_is_learner",
                "1 for a member that was added and does not vote yet, 0 for a voter; on the leader only.",
                ["leader", "peer"],
                learners,
            ),
            gauge(
                "raft_channel_depth",
                "What waits: operations for an entry (batch), a round (reads), the applier (apply); entries committed "
                "and not applied; saves for the disk (persist); requests for replies (flights).",
                ["node", "name"],
                {(me, name): float(depth) for name, depth in depths.items()},
            ),
            gauge("raft_peer_connected", "Whether there is a stream to that peer.", ["node", "peer"], links),
            gauge("kv_pending_ops", "Clients' operations taken and not answered.", [], {(): float(node.under_way)}),
            gauge(
                "kv_queue_depth",
                "Of them, those that wait for an entry of the log or a round.",
                [],
                {(): float(depths["batch"] + depths["reads"])},
            ),
            gauge("kv_apply_queue_depth", "Entries committed and not applied.", [], {(): float(depths["committed"])}),
            gauge("kv_state_entries", "Keys in the store.", [], {(): float(len(node.store))}),
            gauge("kv_snapshot_bytes", "Bytes of the store's snapshot in force.", [], {(): float(snapshot)}),
        ]
        found += _of_budget(node.intake.budget)
        if self._server is not None:
            text = "The longest pause of the event loop in the last minute."
            found.append(mine("kv_longest_pause_seconds", text, self._server.pauses.longest))
            streams = {
                (me, "clients"): float(len(self._server.clients.streams)),
                (me, "peers"): float(len(self._server.peers.streams)),
            }
            found.append(gauge("kv_streams", "gRPC streams that are open here.", ["node", "party"], streams))
        return found


def _of_budget(budget: Budget) -> list[Metric]:
    held = {(pool,): float(size) for pool, size in budget.held().items()}
    return [
        gauge("kv_waiting_bytes", "Bytes that wait: requests, replies, peers, backlog.", ["pool"], held),
        gauge("kv_waiting_limit_bytes", "The budget for all of them: --max-waiting.", [], {(): float(budget.limit)}),
        CounterMetricFamily("kv_dropped_readers_total", "Slow readers dropped to keep the budget.", budget.dropped),
    ]


def _running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None
