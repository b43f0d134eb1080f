"""Ports for the clusters that benchmarks start."""

from kvraft.service.process.cluster import node_ports


def free_ports(count: int) -> list[int]:
    """Ports of this machine on which nobody listens now."""
    with node_ports(count) as ports:
        return ports
