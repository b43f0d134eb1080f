"""Logs a lasting failure to reach a peer once, and logs its end."""

from __future__ import annotations

import logging
import time
from collections.abc import Hashable

log = logging.getLogger("kvraft")

LASTING_SECONDS = 3.0
"""A failure is logged only once it has persisted this long, so a peer that restarts promptly causes no warning."""

MOST_CAUSES = 10


class Outage:
    """The failures of one link since it last worked.

    Each cause is logged once. So a peer that is down at first, and then refuses this node, causes two warnings.

    Args:
        ending: what to log when the link works again.
    """

    def __init__(self, ending: str) -> None:
        self._ending = ending
        self._first_seen: dict[Hashable, float] = {}
        self._logged: set[Hashable] = set()

    def failed(self, cause: Hashable, message: str) -> None:
        """Records a failure that may be temporary. Logs `message` if the same `cause` has lasted long enough."""
        now = time.monotonic()
        if len(self._first_seen) < MOST_CAUSES:
            self._first_seen.setdefault(cause, now)
        if now - self._first_seen.get(cause, now) >= LASTING_SECONDS:
            self._log(cause, message)

    def failed_for_good(self, message: str, *, with_traceback: bool = False) -> None:
        """Logs `message` at once, for a failure that no retry can fix."""
        self._log(message, message, with_traceback)

    def end(self) -> None:
        """Records that the link works again. The recovery is logged only if a failure was logged."""
        if self._logged:
            log.warning("%s", self._ending)
        self._first_seen.clear()
        self._logged.clear()

    def _log(self, cause: Hashable, message: str, with_traceback: bool = False) -> None:
        if cause not in self._logged and len(self._logged) < MOST_CAUSES:
            self._logged.add(cause)
            log.warning("%s", message, exc_info=with_traceback)
