"""The metrics of a node for Prometheus.

metrics.py       NodeMetrics: a listener that counts events
node_gauges.py   the state of the node, read at each scrape

Within `kvraft.service`, this folder may import only the layers from `net` and `client` down.
"""

from kvraft.service.metrics.metrics import BATCHES, METHODS, OUTCOMES, REFUSALS, SNAPSHOTS, NodeMetrics

__all__ = ["BATCHES", "METHODS", "OUTCOMES", "REFUSALS", "SNAPSHOTS", "NodeMetrics"]
