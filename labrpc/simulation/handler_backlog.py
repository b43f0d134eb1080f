"""Finds the server whose handlers have kept a clerk's call from returning in time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from labrpc.base.host_names import host_title, is_clerk
from labrpc.simulation.network import Network


def blame_for_delay(
    host: str, waiting_at: Iterable[str], running_hosts: Iterable[str], network: Network
) -> tuple[list[str], str]:
    """Returns the hosts for the verdict on an overdue call of `host`, the likeliest culprit first, and a clause or "".

    Args:
        waiting_at: for each request of `host` whose handler has not returned, the server that runs this handler.
    """
    backlog = Counter(waiting_at).most_common(1)
    if not is_clerk(host) or not backlog:
        return [host], ""
    [(server, requests)] = backlog
    if requests == 1:  # it may only just have arrived
        return [host], ""
    clause = f", while {requests} of its requests were waiting in handlers of {host_title(server)}"
    peers = (peer for peer in running_hosts if not is_clerk(peer))
    if all(network.is_open(server, peer) and network.is_open(peer, server) for peer in peers):
        return [server, host], clause
    # A fault may keep that server from answering, so the clerk should have asked another one.
    return [host, server], clause
