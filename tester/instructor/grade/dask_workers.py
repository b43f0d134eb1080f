"""Keeps track of the Dask workers that can run raftlab.

A worker exits for good if it cannot unpickle a job. So each new worker is first probed with code that needs only the
standard library, and jobs go only to the workers that have passed. All coroutines run in the Dask client's event loop.
"""

from __future__ import annotations

import asyncio
import pickle
from collections.abc import Collection
from typing import Any

from labrpc.analysis.replay.recorded_inbox import this_python
from labrpc.errors import UsageError

_PATIENCE_S = 30.0
"""How long a grading waits while no worker can run raftlab."""

_POLL_S = 0.1

_PROBE = """
import pickle, platform
try:
    pickle.loads(needed)
except Exception as error:
    machine, version = platform.node(), platform.python_version()
    raise ImportError(f"{machine} has Python {version}, and raises {error!r}") from None
"""
"""The source of the probe. It is sent as text, because a pickled function needs the same version of Python."""


class DaskWorkers:
    """The workers of the cluster that `client` is connected to at `address`.

    Args:
        needed: the functions and classes that a job consists of.
    """

    def __init__(self, client: Any, address: str, needed: Collection[object]) -> None:
        self._client = client
        self._address = address
        self._needed = pickle.dumps(needed)
        self._threads_by_worker: dict[str, int] = {}
        self._probe_by_worker: dict[str, asyncio.Task[str]] = {}
        self._has_had_workers = False

    @property
    def fit(self) -> list[str]:
        """The addresses of the present workers that have passed the probe."""
        return [worker for worker, fault in self._fault_by_worker().items() if not fault]

    @property
    def threads(self) -> int:
        return sum(self._threads_by_worker[worker] for worker in self.fit)

    def note(self, threads_by_worker: dict[str, int]) -> None:
        """Takes the scheduler's list of its workers, and probes those that are new."""
        self._threads_by_worker = threads_by_worker
        self._has_had_workers |= bool(threads_by_worker)
        for worker in self._probe_by_worker.keys() - threads_by_worker.keys():
            self._probe_by_worker.pop(worker).cancel()
        for worker in threads_by_worker.keys() - self._probe_by_worker.keys():
            self._probe_by_worker[worker] = asyncio.create_task(self._probe(worker))

    async def check_scheduler(self) -> None:
        """Raises `UsageError` if the scheduler cannot run raftlab. It unpickles each job too."""
        try:
            await self._client.run_on_scheduler(exec, _PROBE, {"needed": self._needed})
        except ImportError as error:
            raise UsageError(f"the Dask scheduler cannot run raftlab: {error}; {_remedy('start it again')}") from None

    async def wait_for_any(self) -> list[str]:
        """Returns `fit` as soon as it has a worker. Raises `UsageError` if none comes in time."""
        try:
            async with asyncio.timeout(_PATIENCE_S):
                while not self.fit:
                    await asyncio.sleep(_POLL_S)
        except TimeoutError:
            raise UsageError(self._why_none_is_fit()) from None
        return self.fit

    async def wait_until_gone(self, workers: Collection[str]) -> None:
        while not self._threads_by_worker.keys().isdisjoint(workers):
            await asyncio.sleep(_POLL_S)

    async def _probe(self, worker: str) -> str:
        """Returns why `worker` cannot run raftlab, or "" if it can."""
        while True:
            try:
                await self._client.run(exec, _PROBE, {"needed": self._needed}, workers=[worker])
            except OSError:  # the connection has failed, which says nothing about the worker's installation
                await asyncio.sleep(1)
            except ImportError as error:
                return str(error)
            except Exception as error:  # for example from another version of Dask
                return f"{worker} raises {error!r}"
            else:
                return ""

    def _fault_by_worker(self) -> dict[str, str]:
        return {
            worker: probe.result() if probe.done() else f"{worker} does not answer"
            for worker, probe in self._probe_by_worker.items()
        }

    def _why_none_is_fit(self) -> str:
        if faults := [*self._fault_by_worker().values()]:
            return f"no Dask worker can run raftlab: {min(faults)}; {_remedy('start the workers again')}"
        start = f"start one with `dask worker {self._address}`"
        if not self._has_had_workers:
            return f"the Dask scheduler at {self._address} has no workers; {start}"
        return (
            f"the Dask scheduler at {self._address} has lost all its workers, whose logs may say why; the results so "
            f"far are saved; to continue, {start}, and run the same command again"
        )


def _remedy(restart: str) -> str:
    return (
        f"install this version of raftlab[grade] on Python {this_python()} there, {restart}, and repeat the command, "
        "or repeat it without --scheduler"
    )
