"""The iterators of `threading` that several threads may share. Python's own would wait for a real lock."""

from __future__ import annotations

import functools
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from labrpc.machine.virtual_stdlib.locks import Lock


class serialize_iterator:
    """Lets one thread at a time use an iterator or a generator."""

    __module__ = "threading"

    def __init__(self, iterable: Iterable[Any]) -> None:
        self._lab_source = iter(iterable)
        self._lab_mu = Lock()

    def __iter__(self) -> serialize_iterator:
        return self

    def __next__(self) -> Any:
        return self._lab_call("__next__")

    def send(self, value: Any, /) -> Any:
        return self._lab_call("send", value)

    def throw(self, *error: Any) -> Any:
        return self._lab_call("throw", *error)

    def close(self) -> Any:
        return self._lab_call("close")

    def _lab_call(self, method: str, *args: Any) -> Any:
        with self._lab_mu:
            return getattr(self._lab_source, method)(*args)


def synchronized_iterator(func: Callable[..., Iterable[Any]]) -> Callable[..., serialize_iterator]:
    return functools.wraps(func)(lambda *args, **kwargs: serialize_iterator(func(*args, **kwargs)))


def concurrent_tee(iterable: Iterable[Any], n: int = 2) -> tuple[Iterator[Any], ...]:
    """Returns `n` iterators, each of which yields all items of `iterable`."""
    if n < 0:
        raise ValueError(f"n must not be negative, but is {n}")
    source, mu = iter(iterable), Lock()
    backlogs: list[deque[Any]] = [deque() for _ in range(n)]

    def next_item(backlog: deque[Any]) -> Any:
        if not backlog:  # a reader that is behind must not wait while another one waits for the source
            with mu:
                if not backlog:
                    item = next(source)
                    for each in backlogs:
                        each.append(item)
        return backlog.popleft()

    never = object()  # the iterators end when `next_item` raises StopIteration
    return tuple(iter(functools.partial(next_item, backlog), never) for backlog in backlogs)
