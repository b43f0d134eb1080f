"""Rate-limits warnings about lasting problems, which would fill the log if they were written at each attempt."""

from __future__ import annotations

import logging
import time

log = logging.getLogger("kvraft")

QUIET_SECONDS = 3600.0
MOST_TEXTS = 100


class Warnings:
    """Logs each text at most once an hour, and at most `MOST_TEXTS` different texts in that hour."""

    def __init__(self) -> None:
        self._logged: set[str] = set()
        self._since = time.monotonic()

    def warn(self, text: str) -> None:
        if time.monotonic() > self._since + QUIET_SECONDS:
            self._logged, self._since = set(), time.monotonic()
        if text not in self._logged and len(self._logged) < MOST_TEXTS:
            self._logged.add(text)
            log.warning("%s", text)
