"""Long values on slow links between sites: they arrive, and are not sent again and again."""

from __future__ import annotations

import pytest

from kvraft.rpc import Err
from kvraft.service.consensus.timing import Timing
from kvraft.service.scenarios.network import Network

VALUE = "x" * 40_000
BYTES_A_SECOND = 50_000.0


@pytest.mark.slow
def test_a_put_whose_entry_takes_longer_than_anybody_waits_is_done(local):
    """Longer than the first stream to a silent peer is kept, and longer than a client waits for its first attempt."""
    cluster = local(timing=Timing(election=(1.5, 3.0), silence=0.4))
    network = Network(cluster.peers, seed=1)
    try:
        for number in range(3):
            cluster.stop(number)
            cluster.start(number, dial=network.dial[number])
        with cluster.client(timeout=60.0) as client:
            assert client.put("short", "x", 0) is Err.OK
            network.change([(a, b) for a in "012" for b in "012" if a != b], rate=BYTES_A_SECOND)
            assert client.put("long", VALUE, 0) in (Err.OK, Err.MAYBE)
            assert client.get("long") == (VALUE, 1, Err.OK)
    finally:
        network.close()
