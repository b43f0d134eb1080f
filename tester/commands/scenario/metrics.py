"""The metrics of a simulated cluster for Prometheus, under the names of the service's metrics.

They are derived from the journal, so the code under test needs no instrumentation. A metric that the journal does not
show, such as the commit index, is not served.
"""

from __future__ import annotations

import functools
import itertools
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

import prometheus_client
from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from labrpc.base.host_names import is_clerk
from labrpc.base.metrics import SECONDS, SIZES, gauge
from labrpc.wire.journal import Controlled, Delivered, Dropped, Returned, Saving, Sent
from tester.commands.scenario.stage import Stage
from tester.trace.payload_decoding import err_of, message_body, value_of
from tester.trace.raft_exchanges import APPEND

_RPC = ["method", "from", "to", "ok"]
_ANSWER = ["method", "status", "reason"]
_NODE = ["node"]


@dataclass
class _Rpc:
    request: Sent
    arrived_at: int = 0


class StageMetrics(Collector):
    """Counts the events of `stage` from now on. Any thread may collect the metrics."""

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self._rpc_by_message: dict[int, _Rpc] = {}
        """The RPC of each request that has no reply yet, and of each reply that is under way."""
        self._call_by_clerk: dict[str, Controlled] = {}
        self._requests_by_clerk: Counter[str] = Counter()
        self._gauges: list[Metric] = []
        self._times_in_role: Counter[tuple[str, str]] = Counter()
        prometheus_client.disable_created_metrics()  # type: ignore[no-untyped-call]
        self._registry = prometheus_client.CollectorRegistry()
        counter = functools.partial(prometheus_client.Counter, registry=self._registry)
        histogram = functools.partial(prometheus_client.Histogram, registry=self._registry, buckets=SECONDS)
        self._rpc_count = counter("raft_rpc_total", "RPCs between servers.", _RPC)
        self._answer_count = counter("kv_ops_total", "Answers to clerks.", _ANSWER)
        self._rpcs = histogram("raft_rpc_duration_seconds", "The time until an RPC's reply or loss.", _RPC)
        self._appends = histogram("raft_appendentries_handler_duration_seconds", "The time to answer.", _NODE)
        self._batches = histogram(
            "raft_batch_size", "Entries in an AppendEntries request.", ["node", "type"], buckets=SIZES
        )
        self._saves = counter("raft_disk_writes_total", "Saves of the Raft state or a snapshot.", ["node", "kind"])
        self._saved_bytes = counter("raft_disk_bytes_total", "The bytes of those saves.", ["node", "kind"])
        self._elections = counter("raft_elections_started_total", "Terms in which it asked for votes.", _NODE)
        self._victories = counter("raft_leader_elected_total", "Terms in which it acted as the leader.", _NODE)
        self._answers = histogram("kv_submit_latency_seconds", "The time from a request to its answer.", _ANSWER)
        self._calls = counter("kv_client_requests_total", "Calls of a clerk's methods.", ["method"])
        self._latency = histogram("kv_request_latency_seconds", "The duration of those calls.", ["method"])
        self._retries = counter("kv_client_retries_total", "Requests after the first of a call.", ["method"])
        self._failures = counter("kv_client_failures_total", "Puts that did not return OK.", ["method", "reason"])
        subscribe = stage.cluster.journal.subscribe
        subscribe(self._on_sent, [Sent])
        subscribe(self._on_fate, [Delivered, Dropped])
        subscribe(self._on_save, [Saving])
        subscribe(self._on_call, [Controlled, Returned])

    def collect(self) -> Iterator[Metric]:
        yield from self._gauges
        yield from self._registry.collect()

    def read_state(self) -> None:
        """Updates the gauges. A server that is down has none, or else the boards would show it as a follower."""
        cluster, roles = self._stage.cluster, ("leader", "candidate", "follower")
        states = zip(cluster.names, self._stage.servers, strict=True)
        state_by_node = {node: state for node, state in states if state.role != "down"}
        disk_by_node = {node: cluster.coordinator.disk(node) for node in state_by_node}
        is_role = {(node, role): state.role == role for node, state in state_by_node.items() for role in roles}
        terms = {(node,): state.term for node, state in state_by_node.items() if state.term is not None}
        applied = {(node,): state.applied for node, state in state_by_node.items() if state.applied}
        links = (link for link in itertools.product(state_by_node, cluster.names) if link[0] != link[1])
        is_open = {link: link[1] in state_by_node and cluster.network.is_open(*link) for link in links}
        state_sizes = {(node,): disk.raft_state_size() for node, disk in disk_by_node.items()}
        snapshot_sizes = {(node,): disk.snapshot_size() for node, disk in disk_by_node.items()}
        self._gauges = [
            gauge("raft_role", "1 for the role that the server's messages show.", ["node", "role"], is_role),
            gauge("raft_current_term", "The term that the server's messages show.", _NODE, terms),
            gauge("raft_last_applied", "The last index that it has put into apply_ch.", _NODE, applied),
            gauge(
                "raft_peer_connected", "1 while the server's messages can reach the peer.", ["node", "peer"], is_open
            ),
            gauge("raft_raftstate_bytes", "The size of the saved Raft state.", _NODE, state_sizes),
            gauge("raft_snapshot_bytes", "The size of the saved snapshot.", _NODE, snapshot_sizes),
        ]
        times_in_role = Counter((str(node), role) for _, node, role, _ in self._stage.roles)
        new_times_in_role, self._times_in_role = times_in_role - self._times_in_role, times_in_role
        for node in cluster.names:
            self._elections.labels(node).inc(new_times_in_role[node, "candidate"])
            self._victories.labels(node).inc(new_times_in_role[node, "leader"])

    def _on_sent(self, sent: Sent) -> None:
        if not sent.reply_to:
            self._rpc_by_message[sent.message] = _Rpc(sent)
            self._requests_by_clerk[sent.source] += 1
            body = message_body(sent.payload) if sent.method == APPEND else None
            if body is not None and isinstance(entries := body.fields.get("entries"), list | tuple) and entries:
                self._batches.labels(sent.source, "append").observe(len(entries))
        elif (rpc := self._rpc_by_message.pop(sent.reply_to, None)) is not None:
            self._rpc_by_message[sent.message] = rpc
            handled_in = (sent.at - rpc.arrived_at) / 1e9
            if sent.method == APPEND:
                self._appends.labels(sent.source).observe(handled_in)
            elif is_clerk(sent.target):
                labels = _answer_labels(sent)
                self._answer_count.labels(*labels).inc()
                self._answers.labels(*labels).observe(handled_in)

    def _on_fate(self, event: Delivered | Dropped) -> None:
        if (rpc := self._rpc_by_message.get(event.message)) is None:
            return
        request, is_delivered = rpc.request, isinstance(event, Delivered)
        if is_delivered and event.message == request.message:
            rpc.arrived_at = event.at
            return
        del self._rpc_by_message[event.message]
        if request.method.startswith("Raft."):
            method = request.method.removeprefix("Raft.").title().replace("_", "")  # the paper's name
            labels = method, request.source, request.target, str(is_delivered).lower()
            self._rpc_count.labels(*labels).inc()
            self._rpcs.labels(*labels).observe((event.at - request.at) / 1e9)

    def _on_save(self, save: Saving) -> None:
        for kind, size in {"log": save.raft_state_size, "snapshot": save.snapshot_size}.items():
            if size > 0:
                self._saves.labels(save.host, kind).inc()
                self._saved_bytes.labels(save.host, kind).inc(size)

    def _on_call(self, event: Controlled | Returned) -> None:
        if not is_clerk(event.host):
            return
        if isinstance(event, Controlled):
            self._call_by_clerk[event.host], self._requests_by_clerk[event.host] = event, 0
            self._calls.labels(event.name).inc()
            return
        call = self._call_by_clerk.pop(event.host)
        self._latency.labels(call.name).observe((event.at - call.at) / 1e9)
        self._retries.labels(call.name).inc(max(self._requests_by_clerk[event.host] - 1, 0))
        for outcome in ("VERSION", "NO_KEY", "MAYBE"):
            failures = self._failures.labels(call.name, outcome.lower())  # the boards need the series even if it is 0
            if value_of(event.payload) == outcome:
                failures.inc()


def _answer_labels(reply: Sent) -> tuple[str, str, str]:
    """Returns the method, status and reason of a server's reply to a clerk, as the service labels its own replies."""
    method, reason = reply.method.rpartition(".")[2], err_of(message_body(reply.payload)).lower()
    if reason == "ok":
        return method, "ok", "none"
    if reason in ("no_key", "version"):
        return method, "ok" if method == "get" else "conflict", reason
    return method, "error", reason
