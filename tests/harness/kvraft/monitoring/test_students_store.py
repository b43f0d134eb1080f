"""The dashboards show a store that `tester scenario` runs, and leave empty what its journal does not show."""

import contextlib
import subprocess
import sys
import time

import psutil
import pytest

from tests.harness.kvraft.monitoring.test_monitoring import Prometheus, as_grafana_asks, needs_prometheus, panels
from tests.harness.own_pytest import outside_of_pytest
from tests.harness.waiting import eventually

FILLED = {"Leader", "Role", "RPC rate by method", "Disk writes", "Time with a leader", "Operations", "Retries"}
EMPTY = {"Apply lag", "Commit latency", "Slowest fsync (p99)", "Keys", "Answered before the timeout", "Memory"}


def kill_with_children(process: subprocess.Popen) -> None:
    for member in (*psutil.Process(process.pid).children(recursive=True), process):
        member.kill()


@pytest.mark.slow
@needs_prometheus
def test_prometheus_scrapes_a_scenario(tmp_path, unused_port):
    port, began = unused_port(), time.time()
    address = f"127.0.0.1:{port}"
    command = [sys.executable, "-m", "tester", "scenario", "leader-churn", "--seconds=600", "--rate=20"]
    all_panels = [*panels("raft"), *panels("store")]

    def titles_with_data() -> set[str]:
        queries = ((panel["title"], target["expr"]) for panel in all_panels for target in panel["targets"])
        with contextlib.suppress(OSError):  # Prometheus is still starting
            return {
                title
                for title, query in queries
                if prometheus.values(as_grafana_asks(query.replace("$clients", "$job"), [address]), began)
            }
        return set()

    with contextlib.ExitStack() as stack:
        options = {"cwd": tmp_path, "env": outside_of_pytest(), "stdout": subprocess.DEVNULL}
        run = stack.enter_context(subprocess.Popen([*command, f"--metrics-port={port}"], **options))
        stack.callback(kill_with_children, run)
        prometheus = Prometheus(tmp_path / "prometheus", unused_port(), {"kvraft": [address], "kvraft-clients": []})
        stack.callback(prometheus.close)

        eventually(lambda: titles_with_data() >= FILLED, 180)

        assert {panel["title"] for panel in all_panels} - titles_with_data() >= EMPTY
