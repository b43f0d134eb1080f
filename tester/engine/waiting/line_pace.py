"""Says when a log gets its next line about how far the work is."""

from __future__ import annotations

import time
from collections.abc import Callable

__all__ = ["LinePace"]

_FIRST_S, _LONGEST_S = 10.0, 60.0
_SHARE = 0.1


class LinePace:
    """A line after ten seconds, then after each further tenth of the time so far, and at least once a minute."""

    def __init__(self, *, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._began = self._last = clock()

    def is_due(self) -> bool:
        """Whether it is time for a line. If so, the next one is due later."""
        now = self._clock()
        if now - self._last < min(_LONGEST_S, max(_FIRST_S, _SHARE * (now - self._began))):
            return False
        self._last = now
        return True
