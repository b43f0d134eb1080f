"""The methods that tests may call on any server that contains a Raft."""

from __future__ import annotations

import queue
import time
from collections.abc import Callable
from typing import Any

from labrpc import UsageError
from raft import ApplyMsg, Raft
from tester.programs.plain_results import plain_tuple


class RaftControls:
    """The methods that a test may call on one server.

    Args:
        raft: the server's Raft.
        kill: stops the whole server.
        apply_ch: the queue that the service reads, for `slow_down`.
    """

    def __init__(self, raft: Raft, kill: Callable[[], None], apply_ch: queue.Queue[Any] | None = None) -> None:
        self._raft = raft
        self._kill = kill
        self._apply_ch = apply_ch

    def get_state(self) -> Any:
        return plain_tuple(self._raft.get_state())

    def persist_bytes(self) -> int:
        return self._raft.persist_bytes()

    def slow_down(self, each: float, seconds: float) -> None:
        """For the next `seconds`, stalls any thread for `each` seconds after it takes an `ApplyMsg` from `apply_ch`."""
        if self._apply_ch is None:
            raise UsageError("this server has no service that could be slow")
        get, end = self._apply_ch.get, time.monotonic() + seconds

        def slowly(*args: Any, **kwargs: Any) -> Any:
            message = get(*args, **kwargs)
            if isinstance(message, ApplyMsg) and (left := end - time.monotonic()) > 0:
                time.sleep(min(each, left))
            return message

        self._apply_ch.get = slowly  # type: ignore[method-assign]

    def kill(self) -> None:
        self._kill()
