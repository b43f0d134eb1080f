"""Measures how often a waiting clerk sends requests, throughout its call.

A limit that is measured at one moment depends on luck: a clerk that sleeps for 4 s may wake just after a fault ends.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import NamedTuple

from labrpc.wire.journal import Controlled, Delivered, Dropped, Journal, Sent

_WINDOW_NS = 2_000_000_000


class Pace(NamedTuple):
    """How a clerk has spaced the requests of one call.

    Attributes:
        most_requests: the highest number of requests in any 2 seconds.
        longest_pause: the longest time before a repeated request in which no message of the call was in the network or
            in a handler, in seconds. Nothing can tell the clerk during such a pause that it could go on.
    """

    most_requests: int
    longest_pause: float


def pace_of(journal: Journal, clerk: str) -> Pace:
    """Measures the latest call that the test has made to `clerk`. This reads the whole journal."""
    request_times: list[int] = []
    longest_pause = idle_since = 0
    # An exchange is open from its request until that request is lost, or until its reply arrives or is lost.
    open_requests: set[int] = set()
    request_by_reply: dict[int, int] = {}
    for event in journal:
        match event:
            case Controlled() if event.host == clerk:
                request_times, longest_pause = [], 0
                open_requests.clear()
            case Sent() if event.source == clerk:
                if request_times and not open_requests:
                    longest_pause = max(longest_pause, event.at - idle_since)
                request_times.append(event.at)
                open_requests.add(event.message)
            case Sent() if event.reply_to in open_requests:
                request_by_reply[event.message] = event.reply_to
            case Delivered() | Dropped() if event.message in request_by_reply:
                open_requests.discard(request_by_reply.pop(event.message))
                idle_since = event.at
            case Dropped() if event.message in open_requests:
                open_requests.discard(event.message)
                idle_since = event.at
    counts = (bisect_right(request_times, at + _WINDOW_NS - 1) - place for place, at in enumerate(request_times))
    return Pace(max(counts, default=0), longest_pause / 1e9)
