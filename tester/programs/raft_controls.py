"""The methods that tests may call on any server that contains a Raft."""

from __future__ import annotations

import queue
import time
from collections.abc import Callable
from typing import Any

from labrpc import UsageError
from raft import ApplyMsg, Raft

__all__ = ["RaftControls", "parts_of"]


def parts_of(parts: str, method: Callable[..., Any], *arguments: Any) -> tuple[Any, ...]:
    """Calls `method` and returns its result, which must be a tuple of the right length.

    `parts` names the tuple's items, such as "term, is_leader". Any other result raises `UsageError`.
    """
    value = method(*arguments)
    if isinstance(value, tuple) and len(value) == parts.count(",") + 1:
        return value
    code = method.__func__.__code__  # type: ignore[attr-defined]
    place = f"{'/'.join(code.co_filename.split('/')[-2:])}:{code.co_firstlineno}"
    raise UsageError(f"{code.co_qualname} returned {value!r}, not ({parts}), at {place}")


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

    def get_state(self) -> tuple[int, bool]:
        term, is_leader = parts_of("term, is_leader", self._raft.get_state)
        return term, is_leader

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
