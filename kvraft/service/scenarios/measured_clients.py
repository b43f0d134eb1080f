"""Clients that serve their metrics to Prometheus. They run in the worker process of the load."""

from __future__ import annotations

import functools
from collections.abc import Sequence
from typing import Any

from prometheus_client import CollectorRegistry, disable_created_metrics

from kvraft.service.client import AsyncClient
from kvraft.service.client_metrics import ClientMetrics
from kvraft.service.metrics_endpoint import MetricsEndpoint


def connect(addresses: Sequence[str], *, metrics_port: int, **options: Any) -> AsyncClient:
    """Returns a client whose metrics are served at `metrics_port`. This is a `connect` for `kvraft.load.run`.

    Raises:
        UsageError: the port is taken, or as `AsyncClient`.
    """
    return AsyncClient(addresses, metrics=_metrics_at(metrics_port), **options)


@functools.cache  # all clients of the process count in the same series
def _metrics_at(port: int) -> ClientMetrics:
    disable_created_metrics()  # type: ignore[no-untyped-call]
    registry = CollectorRegistry()
    metrics = ClientMetrics(registry)
    MetricsEndpoint(registry, port=port)  # it serves until the process ends
    return metrics
