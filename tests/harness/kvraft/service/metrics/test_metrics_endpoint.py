"""The metrics port: what it serves in each state of a node, and how it limits its connections."""

from __future__ import annotations

import asyncio
import contextlib
import re
import socket
import threading
import time
import urllib.error
import urllib.request
from types import SimpleNamespace

import pytest
from prometheus_client import CollectorRegistry

from kvraft.service.metrics import node_gauges
from kvraft.service.metrics.metrics import NodeMetrics
from kvraft.service.metrics_endpoint import MetricsEndpoint
from kvraft.service.process.cluster import run_cluster
from kvraft.service.process.options import Access
from labrpc.errors import UsageError
from tests.harness.kvraft.conftest import kvraft_process
from tests.harness.kvraft.service.metrics.metered_nodes import alone, scrape, watched
from tests.harness.waiting import eventually


@pytest.mark.slow
def test_a_node_that_is_not_started_or_has_ended_shows_what_it_has(local):
    cluster = local(1)
    cluster.leader()
    node, server = cluster.running[0]
    seen: list[str] = []
    metrics = NodeMetrics(node, server)
    endpoint = MetricsEndpoint(metrics.registry)
    raft, node.raft = node.raft, None  # as it is while the node reads its log
    text = scrape(endpoint.url)
    node.raft = raft
    assert "raft_role{" not in text
    assert 'kv_ops_total{method="put",reason="none",status="ok"} 0.0' in text
    assert "process_cpu_seconds_total" in text
    assert "raft_role{" in scrape(endpoint.url)
    assert "raft_role{" in scrape(f"{endpoint.url}?name[]=raft_role")
    over = threading.Event()

    def look() -> None:
        while not over.is_set():
            seen.append(scrape(endpoint.url))

    looker = threading.Thread(target=look)
    looker.start()
    eventually(lambda: seen)
    cluster.stop(0)
    time.sleep(0.05)
    over.set()
    looker.join()
    assert all("raft_current_term{" in text for text in seen)
    endpoint.close()
    endpoint.close()
    with pytest.raises(OSError, match="refused"):
        scrape(endpoint.url)


def test_a_node_whose_loop_is_closed_shows_its_counts():
    async def nothing() -> asyncio.AbstractEventLoop:
        return asyncio.get_running_loop()

    metrics, value = alone()
    metrics.gauges._node = SimpleNamespace(is_started=True, raft=SimpleNamespace(loop=asyncio.run(nothing())))  # type: ignore[assignment]
    metrics.operations_done("put", "OK", 1, 0.1)
    assert value("kv_ops_total", method="put", status="ok", reason="none") == 1
    assert value("raft_current_term", node="0") is None


@pytest.mark.slow
def test_a_node_that_is_stuck_is_reported_as_down(local, monkeypatch):
    monkeypatch.setattr(node_gauges, "LOOP_SECONDS", 0.1)
    cluster = local(1)
    cluster.leader()
    endpoint = MetricsEndpoint(watched(cluster, 0).registry)
    let_go = threading.Event()
    cluster.node(0).raft.loop.call_soon_threadsafe(let_go.wait, 10)
    with pytest.raises(urllib.error.HTTPError) as raised:
        scrape(endpoint.url)
    let_go.set()
    assert raised.value.code == 503
    assert "has not answered for 0.1 s" in raised.value.read().decode()
    monkeypatch.setattr(node_gauges, "LOOP_SECONDS", 30)
    assert "raft_role{" in scrape(endpoint.url)
    endpoint.close()


@pytest.mark.slow
def test_metrics_are_served_in_the_format_that_is_asked_for():
    metrics, _ = alone()
    endpoint = MetricsEndpoint(metrics.registry)
    wanted = "application/openmetrics-text; version=1.0.0"
    request = urllib.request.Request(f"{endpoint.url}?name=x", headers={"Accept": wanted})
    with urllib.request.urlopen(request, timeout=60) as response:
        assert response.headers["Content-Type"].startswith("application/openmetrics-text")
        assert response.read().endswith(b"# EOF\n")
    endpoint.close()


@pytest.mark.slow
def test_idle_connections_give_way_to_new_ones_and_lock_out_no_scrape(monkeypatch):
    monkeypatch.setattr("kvraft.service.metrics_endpoint._Handler.timeout", None)
    monkeypatch.setattr("kvraft.service.metrics_endpoint.ROOM_SECONDS", 60)
    with contextlib.closing(MetricsEndpoint(alone()[0].registry, connections=3)) as endpoint:
        idle = [socket.create_connection(("127.0.0.1", endpoint.port), 60) for _ in range(10)]

        assert "kv_ops_total" in scrape(endpoint.url)

        assert [connection.recv(1) for connection in idle[:8]] == [b""] * 8
        for connection in idle:
            connection.close()


@pytest.mark.slow
def test_an_idle_connection_is_closed(monkeypatch):
    monkeypatch.setattr("kvraft.service.metrics_endpoint._Handler.timeout", 0.05)
    with (
        contextlib.closing(MetricsEndpoint(CollectorRegistry())) as endpoint,
        socket.create_connection(("127.0.0.1", endpoint.port), 60) as idle,
    ):
        assert idle.recv(1) == b""


@pytest.mark.slow
def test_a_port_that_is_taken_is_said_before_anything_is_touched(tmp_path, unused_address):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        with pytest.raises(UsageError, match=rf"cannot show metrics on 127\.0\.0\.1:{port}: Address already in use"):
            MetricsEndpoint(CollectorRegistry(), port=port)
        address = unused_address()
        data = tmp_path / "data"
        options = ("--id", "0", "--peers", address, "--data", str(data), "--metrics-port", str(port))
        done = kvraft_process("serve", *options)
        assert done.returncode == 2
        assert f"kvraft: cannot show metrics on 127.0.0.1:{port}: Address already in use" in done.stderr
        assert not data.exists()
        with pytest.raises(UsageError, match=f"port {port}: Address already in use; choose another --metrics-port"):
            run_cluster(1, data, Access(), metrics_port=port)
    with pytest.raises(UsageError, match=r"port 65536: it is not in 1\.\.65535"):
        run_cluster(3, data, Access(), metrics_port=65534)
    assert not data.exists()


@pytest.mark.parametrize("host", ["nowhere.invalid", "203.0.113.1"])
def test_a_host_that_is_not_this_machine_is_said(host):
    with pytest.raises(UsageError, match=re.escape(f"cannot show metrics on {host}:0")):
        MetricsEndpoint(CollectorRegistry(), host)
