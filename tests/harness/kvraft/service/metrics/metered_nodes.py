"""Nodes with metrics, real and made up, and a scrape of their endpoint."""

from __future__ import annotations

import urllib.error
import urllib.request
from types import SimpleNamespace
from typing import Any

from kvraft.service.metrics.metrics import NodeMetrics
from tests.harness.kvraft.conftest import on_loop


def scrape(url: str) -> str:
    with urllib.request.urlopen(url, timeout=60) as response:
        return str(response.read().decode())


def watched(cluster: Any, number: int) -> NodeMetrics:
    """Adds metrics to a node that is already running."""
    node, server = cluster.running[number]
    metrics = NodeMetrics(node, server)

    async def listen() -> None:
        node.listeners.append(metrics)
        metrics.role_changed(*node._last_role)  # the first election may be over already

    on_loop(listen())
    return metrics


class Clock:
    now = 100.0

    def __call__(self) -> float:
        return self.now


def alone(clock: Clock | None = None) -> tuple[NodeMetrics, Any]:
    """Metrics of node 0 of 3, which has not started, and a function that returns the value of a sample."""
    settings = SimpleNamespace(id=0, peers=["a:1", "b:1", "c:1"])
    node: Any = SimpleNamespace(settings=settings, is_started=False, loaded_index=0)
    metrics = NodeMetrics(node, clock=clock or Clock())

    def value(name: str, **labels: str) -> float | None:
        return metrics.registry.get_sample_value(name, {key.rstrip("_"): text for key, text in labels.items()})

    return metrics, value
