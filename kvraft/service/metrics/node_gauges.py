"""Gauges for a node's state. At each scrape, the state is read on the node's event loop."""

from __future__ import annotations

import asyncio
import concurrent.futures
import math
from collections.abc import Iterable
from contextvars import ContextVar

from prometheus_client.core import CounterMetricFamily, Metric
from prometheus_client.registry import Collector

from kvraft.service.net.server import Server
from kvraft.service.node.budget import Budget
from kvraft.service.node.health import REASONS
from kvraft.service.node.node import Node
from labrpc.base.metrics import gauge
from raft.raft import Role

LOOP_SECONDS = 2.0
"""The longest time that a scrape waits for the node's event loop."""

SCRAPE_TIMEOUT = ContextVar("scrape_timeout", default=math.inf)
"""The seconds after which the scraper that this thread serves will give up."""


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
        seconds = min(LOOP_SECONDS, SCRAPE_TIMEOUT.get() / 2)  # the refusal must arrive while the scraper still waits
        try:
            return found.result(seconds)
        except concurrent.futures.TimeoutError:
            raise NotReadable(f"the node's event loop has not answered for {seconds:g} s") from None

    def _read(self) -> list[Metric]:
        node, raft, store = self._node, self._node.raft, self._node.log_store
        me, log, depths = str(node.settings.id), raft.log, node.depths()
        snapshot = 0 if store.snapshot is None else len(store.snapshot)

        def mine(name: str, text: str, value: float) -> Metric:
            return gauge(name, text, ["node"], {(me,): value})

        roles = {(me, role.value): float(raft.role is role) for role in Role}
        lags = {(me, str(peer)): float(raft.lag_of(peer)) for peer in raft.others if raft.role is Role.LEADER}
        learners = {
            (me, str(member)): float(member in raft.membership.learners)
            for member in raft.membership.members
            if raft.role is Role.LEADER
        }
        links = {(me, str(peer)): float(node.transport.is_connected(peer)) for peer in raft.others}
        sickness = node.health.sickness
        sick = {(me, reason): float(sickness is not None and sickness.reason == reason) for reason in REASONS}
        found = [
            gauge(
                "raft_sick",
                "1 while the node cannot make writes durable. The reason is `disk`, `folder` or `commit`.",
                ["node", "reason"],
                sick,
            ),
            gauge("raft_role", "1 for the node's current role.", ["node", "role"], roles),
            mine("raft_current_term", "The current term.", raft.current_term),
            mine("raft_start_index", "The index of the last log entry.", log.last_index),
            mine("raft_commit_index", "The index of the last committed entry.", raft.commit_index),
            mine("raft_last_applied", "The index of the last applied entry.", node.store.index),
            mine("raft_log_len", "Entries in the log after the snapshot.", log.last_index - log.last_included_index),
            mine("raft_log_size_bytes", "The size of the log in memory.", log.size),
            mine("raft_raftstate_bytes", "The size of the log file.", store.log_bytes),
            mine("raft_snapshot_index", "The last index that the current snapshot covers.", log.last_included_index),
            mine("raft_snapshot_bytes", "The size of the current snapshot.", snapshot),
            mine(
                "raft_snapshot_size_bytes",
                "The size of the latest snapshot that this process has taken or received, or 0.",
                self.last_snapshot_bytes,
            ),
            gauge(
                "raft_replication_lag_entries",
                "Entries that a peer has not acknowledged. Only the leader reports this. For a peer that has been down "
                "since the election, it counts only the entries of the current term.",
                ["leader", "peer"],
                lags,
            ),
            gauge(
                "raft_member_is_learner",
                "1 for a learner, and 0 for a voter. Only the leader reports this.",
                ["leader", "peer"],
                learners,
            ),
            gauge(
                "raft_channel_depth",
                "The length of each queue. Operations wait for the log (`batch`), for confirmation of the leader "
                "(`reads`) or to be applied (`apply`). Entries wait to be applied (`committed`), changes wait for "
                "the disk (`persist`), and requests to peers wait for replies (`flights`).",
                ["node", "name"],
                {(me, name): float(depth) for name, depth in depths.items()},
            ),
            gauge("raft_peer_connected", "1 while a gRPC stream to the peer is open.", ["node", "peer"], links),
            gauge("kv_pending_ops", "Unanswered operations.", [], {(): float(node.under_way)}),
            gauge(
                "kv_queue_depth",
                "Operations that wait for the log or for confirmation of the leader.",
                [],
                {(): float(depths["batch"] + depths["reads"])},
            ),
            gauge(
                "kv_apply_queue_depth",
                "Committed entries that have not been applied.",
                [],
                {(): float(depths["committed"])},
            ),
            gauge("kv_state_entries", "Keys in the store.", [], {(): float(len(node.store))}),
            gauge("kv_snapshot_bytes", "The size of the current snapshot.", [], {(): float(snapshot)}),
        ]
        found += _of_budget(node.intake.budget)
        if self._server is not None:
            pause = self._server.pauses.longest
            found.append(
                mine(
                    "kv_longest_pause_seconds",
                    "The event loop's longest pause in the last minute, accurate to 20 ms. On a leader, a pause of "
                    "almost the election timeout causes an election.",
                    pause,
                )
            )
            streams = {
                (me, "clients"): float(len(self._server.clients.streams)),
                (me, "peers"): float(len(self._server.peers.streams)),
            }
            found.append(
                gauge("kv_streams", "Open gRPC streams from `clients` or `peers`.", ["node", "party"], streams)
            )
        return found


def _of_budget(budget: Budget) -> list[Metric]:
    held = {(pool,): float(size) for pool, size in budget.held().items()}
    return [
        gauge("kv_waiting_bytes", "Bytes in each pool of the memory budget.", ["pool"], held),
        gauge("kv_waiting_limit_bytes", "The memory budget (`--max-waiting`).", [], {(): float(budget.limit)}),
        CounterMetricFamily(
            "kv_dropped_readers_total",
            "Slow clients that were dropped to stay within the memory budget.",
            budget.dropped,
        ),
    ]


def _running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None
