"""The blocking client for threads. Each call waits while the process's background event loop does the work.

thread ─put─┐
thread ─get─┼─> BackgroundLoop ─> AsyncClient ─> the node that leads
thread ─put─┘
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
from collections.abc import Callable, Coroutine, Generator, Iterator, Sequence
from pathlib import Path
from typing import Any

from kvraft.rpc import Err
from kvraft.service.client.administration import Member
from kvraft.service.client.async_client import AsyncClient
from kvraft.service.client.background_loop import Outcome, background_loop
from kvraft.service.client.calls import Answer, Watched


class Client:
    """A blocking wrapper of `AsyncClient`, which threads may share. Close it, or use it in a `with` statement.

    It takes the arguments of `AsyncClient`. A call that would block for ever raises `UsageError` instead: after a fork,
    in the callback of a future, and in an `atexit` function that was registered before the first client was created.
    """

    def __init__(self, nodes: Sequence[str], **options: Any) -> None:
        self._loop = background_loop()
        self._client = self._loop.run(lambda: _make(nodes, options))

    def get(self, key: str, *, reads: str | None = None, timeout: float | None = None) -> tuple[str, int, Err]:
        """See `AsyncClient.get`."""
        answer = self._ask(key, None, 0, reads, timeout)
        return answer.value, answer.version, answer.err

    def put(self, key: str, value: str, version: int, *, timeout: float | None = None) -> Err:
        """See `AsyncClient.put`."""
        return self._ask(key, value, version, None, timeout).err

    def put_later(
        self, key: str, value: str, version: int, *, timeout: float | None = None
    ) -> concurrent.futures.Future[Err]:
        """Starts a put without waiting. Returns a future of the result of `put`."""
        self._loop.check_usable(will_wait=False)
        return self._loop.later(self._client.put(key, value, version, timeout=timeout))

    def get_later(
        self, key: str, *, reads: str | None = None, timeout: float | None = None
    ) -> concurrent.futures.Future[tuple[str, int, Err]]:
        """Starts a get without waiting. Returns a future of the result of `get`."""
        self._loop.check_usable(will_wait=False)
        return self._loop.later(self._client.get(key, reads=reads, timeout=timeout))

    def watch(self, key: str, *, prefix: bool = False, timeout: float | None = None) -> Iterator[Watched]:
        """See `AsyncClient.watch`. The iterator blocks until the next value arrives."""
        with contextlib.closing(self.watch_batches(key, prefix=prefix, timeout=timeout)) as batches:
            for batch in batches:
                yield from batch

    def watch_batches(
        self, key: str, *, prefix: bool = False, timeout: float | None = None
    ) -> Generator[list[Watched]]:
        """See `AsyncClient.watch_batches`."""
        events = self._client.watch_batches(key, prefix=prefix, timeout=timeout)
        step: asyncio.Task[Any] | None = None

        async def advance() -> list[Watched]:
            nonlocal step
            step = asyncio.current_task()
            return await anext(events)

        async def end() -> None:
            if step is not None and not step.done():  # the wait for it was interrupted, by Ctrl-C for instance
                step.cancel()
                await asyncio.wait([step])
            await events.aclose()

        try:
            while True:
                yield self._loop.run(advance)
        except StopAsyncIteration:
            return
        finally:
            self._clean_up(end)

    def status(self, node: str, *, timeout: float = 1.0) -> Any:
        """See `AsyncClient.status`."""
        return self._loop.run(lambda: self._client.status(node, timeout=timeout), timeout)

    def transfer_leadership(self, node: str, to: int, *, timeout: float = 1.0) -> bool:
        """See `AsyncClient.transfer_leadership`."""
        return self._loop.run(lambda: self._client.transfer_leadership(node, to, timeout=timeout), timeout)

    def init(self, node: str, store: str, *, timeout: float = 10.0) -> None:
        """See `AsyncClient.init`."""
        self._loop.run(lambda: self._client.init(node, store, timeout=timeout), timeout)

    def change_members(self, *, remove: int | None = None, add: str = "") -> list[Member]:
        """See `AsyncClient.change_members`."""
        return self._loop.run(lambda: self._client.change_members(remove=remove, add=add), self._client.timeout)

    def backup(self, file: Path | str) -> int:
        """See `AsyncClient.backup`."""
        return self._loop.run(lambda: self._client.backup(file))

    def restore(self, file: Path | str) -> int:
        """See `AsyncClient.restore`."""
        return self._loop.run(lambda: self._client.restore(file))

    def close(self) -> None:
        """See `AsyncClient.close`."""
        self._clean_up(self._client.close)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *raised: object) -> None:
        self.close()

    def _clean_up(self, work: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Runs the cleanup `work` on the loop. Does nothing in a forked child, or if the loop has stopped."""
        if self._loop.is_running and self._loop.is_calling:
            self._loop.later(work())
        elif self._loop.is_running:
            self._loop.run(work)

    def _ask(self, key: str, value: str | None, version: int, reads: str | None, timeout: float | None) -> Answer:
        self._loop.check_usable()
        outcome = Outcome[Answer]()
        done: concurrent.futures.Future[Answer] = concurrent.futures.Future()
        done.add_done_callback(outcome.deliver)
        self._loop.submit(self._client.submit, (key, value, version, reads, timeout, done))
        return outcome.wait(self._loop, self._client.timeout if timeout is None else timeout)


async def _make(nodes: Sequence[str], options: dict[str, Any]) -> AsyncClient:
    return AsyncClient(nodes, **options)
