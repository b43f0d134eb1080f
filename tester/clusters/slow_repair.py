"""Gives extra time to a leader that repairs a log by going back one entry for each rejection.

The paper allows that (§5.3). If such a leader tries again only with its next heartbeat, it needs 40 s for 400 entries.
A longer limit for everyone would also excuse a Raft that is simply stuck, so only a visible repair earns the time.
"""

from __future__ import annotations

from labrpc.wire.journal import Sent
from tester.clusters.cluster import Cluster
from tester.trace.payload_decoding import message_body
from tester.trace.raft_exchanges import APPEND

_FEWEST_STEPS = 10
"""A fast repair may also go back by a single entry now and then."""

_AFTER_A_STEP = 10.0
"""Seconds from a step to the deadline. That is as long as any command may take."""

_LONGEST_STEP = 0.5
"""Seconds that each entry of the log may add to the wait. This ends a repair that begins again and again."""


class SlowRepair:
    """Watches the repair of logs during one wait, which begins now. It costs nothing until the wait's time is up."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._began_ns = cluster.coordinator.now
        self._previous: dict[tuple[str, str], int] = {}
        """The `prev_log_index` of the latest request, by (leader, follower)."""
        self._steps = 0
        self._highest_index = 0
        self._latest_step = 0.0
        self._must_end_by: float | None = None
        """The time after which steps no longer count. None until the extra time begins."""

    def new_deadline(self) -> float:
        """Returns the time until which to go on waiting. It is not in the future unless a slow repair is under way.

        The extra time begins by making the network reliable, because lost messages cause elections, and every new
        leader starts the repair from the end of its log.
        """
        cluster = self._cluster
        if self._must_end_by is None:
            for event in cluster.journal:
                if type(event) is Sent and event.at >= self._began_ns:
                    self._observe(event)
            if self._steps < _FEWEST_STEPS:
                return cluster.now
            self._latest_step = cluster.now
            self._must_end_by = cluster.now + _LONGEST_STEP * self._highest_index
            cluster.journal.subscribe(self._observe, [Sent])
            cluster.network.reliable = True
            cluster.network.long_reordering = False
        return min(self._latest_step, self._must_end_by) + _AFTER_A_STEP

    def _observe(self, sent: Sent) -> None:
        if sent.method != APPEND or sent.reply_to:
            return
        body = message_body(sent.payload)
        index = None if body is None else body.fields.get("prev_log_index")
        if type(index) is not int or index < 0:
            return
        link = sent.source, sent.target
        if self._previous.get(link) == index + 1:
            self._steps += 1
            self._highest_index = max(self._highest_index, index)
            self._latest_step = sent.at / 1e9
        self._previous[link] = index
