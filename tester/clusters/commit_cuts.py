"""Interrupts a commit at a message other than its clerk's request: at an answer, or between two groups.

    clerk --commit--> group 1 --prepare--> group 2
          <--answer--         <---vote----

If a group coordinates, the clerk sends one request, and the commit has either not begun or ended whenever that is
lost. Only the messages between the groups lie in the middle of such a commit.
"""

from __future__ import annotations

import enum
from collections.abc import Hashable

from labrpc.base.host_names import group_of, host_title
from labrpc.wire.journal import Sent
from tester.clusters.shard_cluster import ShardCluster
from tester.trace.payload_decoding import err_of, message_body

_REDIRECTIONS = "WRONG_LEADER", "WRONG_GROUP"


class Cut(enum.Enum):
    """The kind of message at which a commit is interrupted. That message is lost."""

    REQUEST = "request"
    ANSWER = "answer"
    BETWEEN_GROUPS = "cross-group message"


class MessageCut:
    """Disconnects `clerk` at its `step`-th answer from a group, or parts the groups at their `step`-th message.

    A repeated message does not count, nor does an answer that only sends the caller to another server.
    """

    def __init__(self, cluster: ShardCluster, clerk: str, cut: Cut, step: int) -> None:
        self._cluster, self._clerk, self._cut, self._steps_left = cluster, clerk, cut, step
        self._requests: dict[int, Sent] = {}
        self._seen: set[Hashable] = set()
        self.caller = ""
        """The host whose request, or the answer to it, was lost."""
        cluster.begins_round(f"interrupts a commit of {host_title(clerk)} at {cut.value} {step}")

    @property
    def has_reached_step(self) -> bool:
        return not self._steps_left

    is_cut_off = has_reached_step

    def observe(self, message: Sent) -> None:
        """Counts a message that is about to enter the network. If it is the chosen step, causes the fault."""
        if self.has_reached_step or not self._is_step(message):
            return
        self._steps_left -= 1
        if self.has_reached_step:
            cluster = self._cluster
            self.caller = message.target if message.reply_to else message.source
            if self._cut is Cut.ANSWER:
                cluster.network.disconnect(self._clerk)
            else:
                groups = sorted({group_of(name) for name in cluster.names} - {""})
                cluster.network.partition(*map(cluster.group, groups))

    def _is_step(self, message: Sent) -> bool:
        identity: Hashable
        if not message.reply_to:
            if not self._is_watched(message):
                return False
            self._requests[message.message] = message
            if self._cut is Cut.ANSWER:
                return False
            identity = group_of(message.target), message.method, message.payload
        else:
            request = self._requests.get(message.reply_to)
            if request is None or err_of(message_body(message.payload)) in _REDIRECTIONS:
                return False
            identity = group_of(request.target), request.method, request.payload, message.payload
        is_new = identity not in self._seen
        self._seen.add(identity)
        return is_new

    def _is_watched(self, request: Sent) -> bool:
        source, target = group_of(request.source), group_of(request.target)
        if self._cut is Cut.ANSWER:
            return request.source == self._clerk and bool(target)
        return bool(source and target) and source != target
