"""What the replies of followers have told a leader: acknowledgements and refusals."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from tester.trace.raft_exchanges import Append


class Acknowledgement(NamedTuple):
    """`follower` accepted the log up to `log_index`. Its reply reached the leader at `at` ns, as event `order`."""

    order: int
    at: int
    follower: str
    log_index: int


def acknowledgements(appends: Iterable[Append]) -> list[Acknowledgement]:
    """Returns the successful replies to `appends` that have arrived, in the order of the requests."""
    return [
        Acknowledgement(append.reply.arrival_orders[0], append.reply.arrivals[0], append.reply.source, append.last)
        for append in appends
        if append.accepted and append.reply is not None and append.reply.arrivals
    ]


def is_refused(append: Append) -> bool:
    """Whether the follower refused `append` because of its log, and not because of a newer term."""
    return append.reply is not None and not append.accepted and append.reply_term == append.term
