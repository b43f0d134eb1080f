"""Jobs for `Storm.with_late_requests` that send a put too early: before its key has reached the put's version.

The server refuses such a put. But a late copy of the request would succeed once the key has that version.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable
from functools import partial

from labrpc import shard_of
from tester.clusters.clerks import Clerk
from tester.clusters.shard_traffic import key_in
from tester.clusters.storm.draws import Draws
from tester.clusters.storm.late import Late, LateJob

__tracebackhide__ = True


def early_puts(clerk: Clerk, new_clerk: Callable[[], Clerk], beside: str) -> list[LateJob]:
    """Returns jobs in which `clerk` puts to new keys. The keys lie in the same shard as the key `beside`.

    The caller must check the history afterwards.
    """
    keys = (key_in(shard_of(beside), f"early{number}-") for number in itertools.count())

    def put_ahead(key: str, version: int, late: Late, sender: Clerk = clerk) -> Callable[[], object]:
        with late:
            sender.put(key, "too early", version + 1)
        clerk.get(key)
        clerk.put(key, "in turn", version)
        return partial(clerk.get, key)

    def put_before_the_key_exists(_: Draws, late: Late) -> Callable[[], object]:
        clerk.get(key := next(keys))  # now the clerk knows the leader
        return put_ahead(key, 0, late)

    def put_a_version_ahead(_: Draws, late: Late) -> Callable[[], object]:
        clerk.put(key := next(keys), "first", 0)
        return put_ahead(key, 1, late)

    def put_ahead_of_another_clerk(_: Draws, late: Late) -> Callable[[], object]:
        """Sends the early put from a new clerk, which sends nothing more. So the put remains its latest request."""
        sender = new_clerk()
        sender.put(key := next(keys), "first", 0)
        return put_ahead(key, 1, late, sender)

    return [put_before_the_key_exists, put_a_version_ahead, put_ahead_of_another_clerk]
