"""Part 2B: a network that drops large messages. A worked example of docs/about/architecture.md."""

from __future__ import annotations

from tester.testing import ELECTION_TIMEOUT, part


@part("2B", points=10)
def test_size_limit(raft_cluster):
    """A command that is too large for the network is committed after the limit ends, unless the leader has changed."""
    cluster = raft_cluster(servers=3)
    cluster.one("before", servers=3)
    leader = cluster.one_leader()

    cluster.network.limit_size(leader, 1000)
    index, term, is_leader = cluster.server(leader).start_surely("x" * 5000)
    assert is_leader, f"server {leader} stopped being the leader although no message was lost"
    cluster.sleep(ELECTION_TIMEOUT)
    assert cluster.applied_by(index) == 0, f"index {index} was applied although no follower has received it"

    cluster.network.lift_size_limit(leader)
    # If every heartbeat carried the command, the followers have elected a new leader, and the command may be lost.
    cluster.wait(index, servers=3, term=term)
    cluster.one("after", servers=3)
