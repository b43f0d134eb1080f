"""The load-generating clients of one worker process. They share one event loop.

schedule (open loop only) ──due──> client ──AsyncClient──> the cluster
                                     │
                                     └──> tally: counts, times, records
"""

from __future__ import annotations

import asyncio
import itertools
import random
import time
from collections import deque
from collections.abc import Iterator, Sequence
from typing import Any

from kvraft.load.frames import SecondPart
from kvraft.load.load import Load
from kvraft.load.result import ANSWERS, Kind
from kvraft.rpc import Err
from kvraft.service.client import AsyncClient, Refused, Unavailable
from labrpc.base.histogram import Histogram, merged

SETUP_SECONDS = 15.0
"""The timeout for creating one key before the load begins."""

SETUP_AT_ONCE = 256
"""The most keys that a worker creates concurrently."""

REFUSED_SECONDS = 0.01
"""How long a client pauses after a refusal. An immediate retry would be refused again."""


class Tally:
    """Collects the outcomes and durations of the operations of one process.

    Args:
        start: the time.monotonic() at which the warm-up ends. Operations that are due earlier are not in the totals.
        is_recorded: whether each operation is also kept in `records`.
    """

    def __init__(self, start: float, is_recorded: bool) -> None:
        self.start, self.is_recorded = start, is_recorded
        self.outcomes: dict[str, dict[str, int]] = {}
        self.times: dict[str, Histogram] = {}
        self.last_answer = start
        self.records: list[Any] = []
        # The durations of the current second, by (kind, outcome, whether it is past the warm-up). So an operation
        # updates only one histogram, which is fast.
        self._second: dict[tuple[str, str, bool], Histogram] = {}

    def note(self, kind: str, outcome: str, due: float, returned: float) -> None:
        """Records the outcome and the duration of an operation. The duration runs from `due` to `returned`."""
        counts = due >= self.start
        times = self._second.get((kind, outcome, counts))
        if times is None:
            times = self._second[kind, outcome, counts] = Histogram()
        times.add(returned - due)
        if counts and outcome in ANSWERS:
            self.last_answer = returned

    def take_second(self, number: int, late: int) -> SecondPart:
        """Returns the results gathered since the previous call as second `number`, and adds them to the totals."""
        second, self._second = self._second, {}
        records, self.records = self.records, []
        times = merged(second.values())
        done = 0
        for (kind, outcome, counts), part in second.items():
            done += part.count if outcome in ANSWERS else 0
            if counts:
                outcomes = self.outcomes.setdefault(kind, {})
                outcomes[outcome] = outcomes.get(outcome, 0) + part.count
                self.times.setdefault(kind, Histogram()).merge(part)
        errors = times.count - done
        return SecondPart(number, done, errors, late, times, records)

    def kinds(self) -> dict[str, Kind]:
        """Returns the totals for gets and for puts, from the end of the warm-up to the last `take_second`."""
        return {kind: Kind(outcomes=self.outcomes[kind], times=times) for kind, times in self.times.items()}


class Schedule:
    """Decides when the operations of an open loop are due, and hands each due time to a free client.

    The due times are evenly spaced.
    """

    def __init__(self, interval: float, first: float, end: float) -> None:
        self.backlog: deque[float] = deque()
        """Due times that have passed while no client was free."""
        self._free: deque[asyncio.Future[float | None]] = deque()
        self._interval, self._first, self._end = interval, first, end
        self._is_over = False

    async def take(self) -> float | None:
        """Waits for the next due time and returns it. Returns None when the schedule has ended."""
        if self.backlog:
            return self.backlog.popleft()
        if self._is_over:
            return None
        turn: asyncio.Future[float | None] = asyncio.get_running_loop().create_future()
        self._free.append(turn)
        return await turn

    async def run(self) -> None:
        """Hands out each due time when it arrives, until the schedule ends."""
        number = 0
        while (due := self._first + number * self._interval) < self._end and not self._is_over:
            while due <= time.monotonic() and due < self._end:
                if self._free:
                    self._free.popleft().set_result(due)
                else:
                    self.backlog.append(due)
                number += 1
                due = self._first + number * self._interval
            await asyncio.sleep(max(min(due, self._end) - time.monotonic(), 0))
        self.end()

    def end(self) -> None:
        """Ends the schedule. Clients that are waiting in `take` get None."""
        self._is_over = True
        while self._free:
            self._free.popleft().set_result(None)


class LoadClients:
    """The connections of worker number `process`, and the clients that use them."""

    def __init__(
        self,
        load: Load,
        addresses: Sequence[str],
        options: dict[str, Any],
        process: int,
        is_recorded: bool,
        connect: Any = AsyncClient,
    ) -> None:
        self.load, self._is_recorded = load, is_recorded
        mine = range(process, load.connection_count, load.processes)
        connections = {number: connect(addresses, timeout=load.timeout, **options) for number in mine}
        self._connections = list(connections.values())
        self._clients = [
            _Client(self, number, connections[number % load.connection_count])
            for number in range(load.clients)
            if number % load.connection_count in connections
        ]
        self._process = process
        # Unused client numbers; see `next_number`.
        self._unused_numbers: Iterator[int] = itertools.count(load.clients + process, load.processes)
        self.key_names = [f"{load.prefix}-{load.seed}-{number}" for number in range(load.key_count)]
        self.tally = Tally(0.0, is_recorded)
        self.schedule: Schedule | None = None
        self._end = 0.0
        self._is_stopped = False
        self._tasks: list[asyncio.Task[None]] = []

    async def set_up(self) -> None:
        """Creates the keys that these clients own, unless they exist already.

        Raises:
            Unavailable, Refused: as `AsyncClient.put`.
        """
        limit = asyncio.Semaphore(SETUP_AT_ONCE)
        await asyncio.gather(*[client.set_up(limit) for client in self._clients])

    async def run(self, at: float) -> None:
        """Starts the load when time.monotonic() reaches `at`, and returns when every operation has ended."""
        load = self.load
        start = at + load.warm_up
        self._end = start + load.seconds
        records = self.tally.records
        self.tally = Tally(start, self._is_recorded)
        self.tally.records = records
        await asyncio.sleep(max(at - time.monotonic(), 0))
        others: list[asyncio.Task[None]] = []
        loop = asyncio.get_running_loop()
        if load.rate is not None:
            share = len(self._clients) / load.clients
            interval = 1 / (load.rate * share)
            self.schedule = Schedule(interval, at + interval * self._process / load.processes, self._end)
            others.append(loop.create_task(self.schedule.run()))
        self._tasks = [loop.create_task(client.run(self.schedule)) for client in self._clients]
        await asyncio.wait(self._tasks)
        for task in others:
            task.cancel()
        for task in self._tasks:
            task.result()

    def may_begin(self) -> bool:
        """Whether clients may still begin operations.

        An open loop may run for `load.timeout` seconds past its end, to begin the operations that are overdue.
        """
        if self._is_stopped:
            return False
        now = time.monotonic()
        return now < self._end or (self.schedule is not None and now < self._end + self.load.timeout)

    @property
    def late(self) -> int:
        """The number of operations that are due and have not begun."""
        return 0 if self.schedule is None else len(self.schedule.backlog)

    def next_number(self) -> int:
        """Returns an unused client number.

        A client takes a new number when an outcome is unknown. That operation may still take effect, and one client's
        operations must not overlap in the history.
        """
        return next(self._unused_numbers)

    async def stop(self, grace: float = 0.5) -> None:
        """Stops starting operations, waits up to `grace` seconds for those in progress, and closes the connections."""
        self._is_stopped = True
        if self.schedule is not None:
            self.schedule.end()
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=grace)
        await self.close()

    async def close(self) -> None:
        await asyncio.gather(*[connection.close() for connection in self._connections])


class _Client:
    """One client. It runs one operation after another (closed loop), or waits for a `Schedule` (open loop)."""

    def __init__(self, clients: LoadClients, number: int, connection: AsyncClient) -> None:
        load = clients.load
        self.clients, self.connection = clients, connection
        self.first_number = self.number = number
        self.random = random.Random(f"{load.seed}/{number}")
        self.own = range(number, load.key_count, load.clients)
        # The version of each key that this client may write, or None if the version is unknown.
        self.versions: dict[int, int | None] = {}
        self._puts = 0
        self._padding = "v" * load.value_bytes

    async def set_up(self, limit: asyncio.Semaphore) -> None:
        for key in self.own:
            async with limit:
                name = self.clients.key_names[key]
                while True:
                    value, called_at = self._value(), time.monotonic()
                    err = await self.connection.put(name, value, 0, timeout=SETUP_SECONDS)
                    self._record("put", name, (value, 0), err.value, called_at, called_at, time.monotonic())
                    if err is Err.OK:
                        self.versions[key] = 1
                        break
                    called_at = time.monotonic()
                    value, version, err = await self.connection.get(name, timeout=SETUP_SECONDS)
                    self._record("get", name, (), (value, version, err.value), called_at, called_at, time.monotonic())
                    if err is Err.OK:
                        self.versions[key] = version
                        break

    async def run(self, schedule: Schedule | None) -> None:
        while self.clients.may_begin():
            due = time.monotonic() if schedule is None else await schedule.take()
            if due is None:
                return
            await self._operate(due)

    async def _operate(self, due: float) -> None:
        """Performs one get or put. Its duration is measured from `due`."""
        load = self.clients.load
        key, version = self._choose(load)
        name = self.clients.key_names[key]
        if version is None:
            await self._get(key, name, load, due)
        else:
            await self._put(key, name, version, due)

    def _choose(self, load: Load) -> tuple[int, int | None]:
        """Chooses the next operation.

        Returns (key number, expected version) for a put, or (key number, None) for a get.
        """
        if load.read_share and (load.read_share == 1 or self.random.random() < load.read_share):
            return int(self.random.random() * load.key_count), None
        if load.contended:
            key = int(self.random.random() * load.key_count)
        else:
            key = self.own[int(self.random.random() * len(self.own))]
        return key, self.versions.get(key)

    async def _get(self, key: int, name: str, load: Load, due: float) -> None:
        called_at = time.monotonic()
        try:
            value, version, err = await self.connection.get(name, reads=load.reads)
        except (Unavailable, Refused) as error:
            await self._failed("get", name, (), error, due, called_at)
            return
        returned_at = time.monotonic()
        if load.contended or key in self.own:
            self.versions[key] = version
        self._record("get", name, (), (value, version, err.value), due, called_at, returned_at)
        self.clients.tally.note("get", err.value, due, returned_at)

    async def _put(self, key: int, name: str, version: int, due: float) -> None:
        value, called_at = self._value(), time.monotonic()
        try:
            outcome = (await self.connection.put(name, value, version)).value
        except (Unavailable, Refused) as error:
            self.versions[key] = None
            await self._failed("put", name, (value, version), error, due, called_at)
            return
        returned_at = time.monotonic()
        self.versions[key] = version + 1 if outcome == "OK" else None
        self._record("put", name, (value, version), outcome, due, called_at, returned_at)
        self.clients.tally.note("put", outcome, due, returned_at)

    async def _failed(
        self, kind: str, name: str, arguments: tuple[Any, ...], error: Exception, due: float, called_at: float
    ) -> None:
        returned_at = time.monotonic()
        is_refused = isinstance(error, Refused)
        outcome = "REFUSED" if is_refused else "UNAVAILABLE"
        result = ("", 0, outcome) if kind == "get" else outcome
        self._record(kind, name, arguments, result, due, called_at, returned_at if is_refused else None)
        self.clients.tally.note(kind, outcome, due, returned_at)
        if is_refused:
            await asyncio.sleep(REFUSED_SECONDS)
        else:
            self.number = self.clients.next_number()

    def _record(
        self,
        kind: str,
        key: str,
        arguments: tuple[Any, ...],
        result: Any,
        due: float,
        called_at: float,
        returned_at: float | None,
    ) -> None:
        tally = self.clients.tally
        if tally.is_recorded:
            tally.records.append((self.number, kind, key, arguments, result, called_at, returned_at, due))

    def _value(self) -> str:
        """Returns the value for the next put. It is unique if `value_bytes` is large enough."""
        self._puts += 1
        name = f"{self.first_number}.{self._puts}."
        size = len(self._padding)
        return (name + self._padding[len(name) :])[-size:] if len(name) <= size else name[-size:]
