"""What the dashboards, the alerts and Prometheus itself show while nodes are down or stuck."""

from __future__ import annotations

import contextlib
import json
import subprocess
import threading
from pathlib import Path
from typing import Any

import pytest
from prometheus_client import CollectorRegistry

from kvraft.service.client_metrics import ClientMetrics
from kvraft.service.metrics.metrics import NodeMetrics
from kvraft.service.metrics_endpoint import MetricsEndpoint
from tests.harness.kvraft.monitoring.test_monitoring import (
    MONITORING,
    PATIENCE,
    Prometheus,
    as_grafana_asks,
    assert_query_gives,
    needs_prometheus,
    panels,
    prometheus_sees,
    series_of,
)
from tests.harness.waiting import eventually

STATS = {panel["title"]: panel for name in ("raft", "store") for panel in panels(name) if panel["type"] == "stat"}

NODE = 'job="kvraft",instance="a:1",node="0"'
CLIENT = 'job="kvraft-clients"'

HEALTHY = {
    f'raft_role{{{NODE},role="leader"}}': "1x60",
    f"raft_current_term{{{NODE}}}": "1x60",
    f'raft_peer_connected{{{NODE},peer="1"}}': "1x60",
    f"raft_leader_elected_total{{{NODE}}}": "1x60",
    f'raft_fsync_duration_seconds_bucket{{{NODE},le="0.01"}}': "0+10x60",
    f'raft_fsync_duration_seconds_bucket{{{NODE},le="+Inf"}}': "0+10x60",
    f'kv_ops_total{{{NODE},status="ok"}}': "0+10x60",
    f"kv_pending_ops{{{NODE}}}": "0x60",
    f"kv_state_entries{{{NODE}}}": "5x60",
    f"kv_client_requests_total{{{CLIENT}}}": "0+10x60",
    f"kv_client_retries_total{{{CLIENT}}}": "0x60",
    f'kv_client_failures_total{{{CLIENT},reason="unavailable"}}': "0x60",
    f'kv_request_latency_seconds_bucket{{{CLIENT},le="0.01"}}': "0+10x60",
    f'kv_request_latency_seconds_bucket{{{CLIENT},le="+Inf"}}': "0+10x60",
}
"""The first minute of the series that the stats use."""

FAILING_CLIENTS = {
    f"kv_client_requests_total{{{CLIENT}}}": "0+10x90",
    f"kv_client_retries_total{{{CLIENT}}}": "0x60 10+10x29",
    f'kv_client_failures_total{{{CLIENT},reason="unavailable"}}': "0x60 10+10x29",
    f'kv_request_latency_seconds_bucket{{{CLIENT},le="0.01"}}': "0+10x60 600x29",
    f'kv_request_latency_seconds_bucket{{{CLIENT},le="10.0"}}': "0+10x90",
    f'kv_request_latency_seconds_bucket{{{CLIENT},le="+Inf"}}': "0+10x90",
}

OUTAGES = {
    "clients fail": {f"up{{{NODE}}}": "1x60 0x29", **FAILING_CLIENTS},
    "clients are gone too": {f"up{{{NODE}}}": "1x60 0x29"},
    "targets are removed": {f"up{{{NODE}}}": "1x60 stale"},
}


def only_if_green(panel: dict[str, Any]) -> str:
    """Returns a query that finds the values of a stat that Grafana would show in green."""
    steps = panel["fieldConfig"]["defaults"]["thresholds"]["steps"]
    bounds = ["-Inf", *(step["value"] for step in steps[1:]), "+Inf"]
    query = as_grafana_asks(panel["targets"][0]["expr"], ["a:1"])
    place = [step["color"] for step in steps].index("green")
    return f"({query}) >= {bounds[place]} < {bounds[place + 1]}"


def can_be_green(panel: dict[str, Any]) -> bool:
    return any(step["color"] == "green" for step in panel["fieldConfig"]["defaults"]["thresholds"]["steps"])


@pytest.mark.parametrize("title", STATS)
def test_a_stat_without_a_value_is_not_green(title):
    (mapping,) = STATS[title]["fieldConfig"]["defaults"]["mappings"]

    assert mapping["options"]["match"] == "null+nan"
    assert mapping["options"]["result"]["color"] in ("red", "text")


@needs_prometheus
@pytest.mark.parametrize("outage", OUTAGES)
@pytest.mark.parametrize("title", STATS)
def test_no_stat_looks_healthy_while_all_nodes_are_down(tmp_path, title, outage):
    panel = STATS[title]
    series = {name: f"{values} stale" for name, values in HEALTHY.items()} | OUTAGES[outage]
    any_value = as_grafana_asks(panel["targets"][0]["expr"], ["a:1"])
    healthy_value = only_if_green(panel) if can_be_green(panel) else any_value

    assert_query_gives(tmp_path, f"count({healthy_value})", series, {60: 1, 70: None, 90: None})


@needs_prometheus
def test_a_cluster_of_one_has_no_links_that_are_down(tmp_path):
    query = as_grafana_asks(STATS["Links that are down"]["targets"][0]["expr"], [])

    assert_query_gives(tmp_path, query, {f"raft_current_term{{{NODE}}}": "1x5"}, {5: 0})


@pytest.mark.slow
@needs_prometheus
@pytest.mark.parametrize("job", ["kvraft", "other"])
def test_exactly_two_alerts_fire_while_all_nodes_are_down(tmp_path: Path, job):
    series = series_of("a healthy cluster", f'job="{job}"')
    for each in series:
        each["values"] += " 0x360" if each["series"].startswith("up{") else " stale"
    firing = [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in ("KvraftNoLeader", "KvraftNodeDown")]
    query = 'count by (alertname) (ALERTS{alertstate="firing"})'
    checks = [
        {"expr": query, "eval_time": time, "exp_samples": alerts}
        for time, alerts in {"9m": [], "11m": firing, "39m": firing}.items()
    ]
    test = {"interval": "5s", "input_series": series, "promql_expr_test": checks}
    rules = {"rule_files": [str(MONITORING / "alerts.yml")], "evaluation_interval": "15s", "tests": [test]}
    (tmp_path / "outage.yml").write_text(json.dumps(rules))

    command = ["promtool", "test", "rules", "outage.yml"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.slow
@needs_prometheus
def test_prometheus_gets_the_status_503_of_a_stuck_node_before_its_timeout(local, tmp_path, unused_port):
    node = local(1).node(0)
    may_go_on = threading.Event()
    with contextlib.ExitStack() as stack:
        endpoint = stack.enter_context(contextlib.closing(MetricsEndpoint(NodeMetrics(node, None).registry)))
        targets = {"kvraft": [f"127.0.0.1:{endpoint.port}"], "kvraft-clients": []}
        prometheus = Prometheus(tmp_path / "prometheus", unused_port(), targets)
        stack.callback(prometheus.close)
        eventually(lambda: prometheus_sees(prometheus, "up", 1), PATIENCE)

        stack.callback(may_go_on.set)
        node.raft.loop.call_soon_threadsafe(may_go_on.wait)

        eventually(lambda: "status 503" in prometheus.get("targets")["activeTargets"][0]["lastError"], PATIENCE)


def test_the_clients_histogram_tells_failovers_of_similar_length_apart():
    registry = CollectorRegistry()
    metrics = ClientMetrics(registry)
    durations = [0.17, 0.22, 0.28, 1.1, 1.4, 1.9, 2.28]

    for seconds in durations:
        metrics.failed_over(seconds)

    (histogram,) = (metric for metric in registry.collect() if metric.name == "kv_failover_duration_seconds")
    counts = {sample.value for sample in histogram.samples if sample.name.endswith("_bucket")}
    assert counts == set(range(len(durations) + 1))
