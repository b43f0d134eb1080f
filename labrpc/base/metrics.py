"""What the Prometheus metrics of nodes, clients and simulated scenarios share, so that one dashboard fits them all."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from prometheus_client.core import GaugeMetricFamily

SECONDS = (0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
"""Upper bounds of the buckets for times, from half a millisecond to a client's usual timeout."""

SIZES = (1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0, 200.0, 500.0, 1000.0)


def gauge(name: str, text: str, labels: Sequence[str], values: Mapping[Any, float]) -> GaugeMetricFamily:
    """Returns a gauge with the given `values`, which are keyed by tuples of label values."""
    family = GaugeMetricFamily(name, text, labels=list(labels))
    for key, value in tuple(values.items()):
        family.add_metric(key, value)
    return family
