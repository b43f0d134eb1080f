"""Decides whether to delay the next log entry for operations that will probably arrive soon.

    answered ("a", "b", "c")  ...  asked "a"  asked "x"  asked "b"  asked "c"  -> the entry begins, with four operations

Clients often ask again as soon as they have an answer. If the next entry were proposed as soon as the first client
asked, the other clients would form a second group, and the two groups would keep waiting for each other's entries. That
would double the number of entries, and an entry costs the nodes about the same however few operations it holds.
"""

from __future__ import annotations

from collections.abc import Iterable

WAIT_SECONDS = 0.012
"""The longest delay of an entry. A client counts as asking again "at once" if it does so within this time."""

_ENOUGH = 0.9
"""An entry begins when this share of the expected clients has asked."""

_OFTEN = 0.5
"""Entries are delayed only if more than this share of the answered clients usually asks again at once."""

_WEIGHT = 0.2
"""The share of clients that ask again at once is a moving average. The latest batch has this weight in it."""


class BatchDelay:
    """Remembers which clients were answered last, and how many clients ask again at once.

    A client is anything that can be hashed: in a node it is a stream, which may carry several operations at a time.
    """

    def __init__(self) -> None:
        self._absent: set[object] = set()
        self._answered = 0
        self._returned = 0
        self._until = 0.0
        self._share = 0.0

    def answered(self, clients: Iterable[object], now: float) -> None:
        """Records that `clients` were answered at `now`, in time.monotonic() seconds."""
        if self._answered:
            self._share += _WEIGHT * (self._returned / self._answered - self._share)
        self._absent = set(clients)
        self._answered = len(self._absent)
        self._returned = 0
        self._until = now + WAIT_SECONDS

    def asked(self, client: object, now: float) -> None:
        """Records that `client` sent an operation at `now`."""
        if client in self._absent and now < self._until:
            self._absent.remove(client)
            self._returned += 1

    @property
    def is_expected(self) -> bool:
        """Whether the next entry should wait, because more of the clients just answered are likely to ask again."""
        return self._share > _OFTEN and self._returned < _ENOUGH * self._share * self._answered
