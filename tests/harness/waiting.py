"""Waits on the real clock for something that another thread or process does."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any


def eventually(condition: Callable[[], Any], seconds: float = 60.0, *, why: Callable[[], object] | None = None) -> Any:
    """Waits until `condition` returns something true, and returns that.

    The condition is not called again after that, so it may hold only for a moment, such as "the process sleeps".

    Raises:
        AssertionError: `seconds` have passed. The message ends with what `why` returns.
    """
    deadline = time.monotonic() + seconds
    while not (found := condition()):
        assert time.monotonic() < deadline, f"not within {seconds:g} s" + (f": {why()}" if why else "")
        time.sleep(0.01)
    return found
