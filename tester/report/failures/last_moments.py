"""Describes what a run was doing when it ran out of time."""

from __future__ import annotations

from collections import Counter

from labrpc.base.host_names import host_title
from tester.judge.trace.run_elements import RunTrace

__all__ = ["last_moments"]

_REQUESTS = 2_000
"""How many requests at the end are looked at."""


def last_moments(trace: RunTrace) -> str:
    """Describes which host sent most of the run's last requests, and in what time. Returns "" if there are none.

    This exposes a server that sends in an endless loop: it sends thousands of requests in a few milliseconds.
    """
    last = [message for message in trace.messages.values() if not message.reply_to][-_REQUESTS:]
    if not last:
        return ""
    (host, method), count = Counter((message.source, message.method) for message in last).most_common(1)[0]
    took = (trace.end - last[0].sent) / 1e9
    return f"in the last {took:.4f} s of the run {host_title(host)} sent {count:,} {method} requests"
