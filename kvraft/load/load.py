"""The settings of a load: the number of clients, their operations, the rate and the duration."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import Any

from kvraft.service.node.settings import check_reads
from labrpc.errors import UsageError


@dataclass(frozen=True, kw_only=True)
class Load:
    """The settings of a load. A client's operations depend only on `seed`, the client's number and the store's answers.

    In a closed loop, each client sends its next operation as soon as it has an answer. In an open loop (`rate`),
    operations are due at fixed times, and any free client takes the next one. An operation's duration then counts from
    the time at which it was due.

    A client reads any key, but writes only its own: key k belongs to client k modulo `clients`. With `contended`, a
    client writes any key, so some puts are refused with VERSION. A put carries the key's version as the client last saw
    it. If the client knows no version yet, it reads the key instead of writing it, and that counts as a get.

    Attributes:
        clients: the number of clients. Each has one operation under way at a time.
        connections: the number of connections that the clients share; None: one for each client. Operations that wait
            for the same connection are sent together.
        read_share: the share of gets among the operations, 0..1.
        value_bytes: the length of each value.
        keys: the number of keys; 0: one for each client.
        contended: whether clients write each other's keys.
        reads: how gets are answered: index, lease or log; None: the nodes' default.
        seconds: how long to measure.
        warm_up: seconds of load before the measurement begins.
        rate: operations per second of an open loop; None: a closed loop.
        timeout: seconds that an operation may take, retries included.
        processes: the number of processes over which the clients are spread.
        seed: the seed of the clients' choices.
        prefix: the prefix of all key names.

    Raises:
        UsageError: a value is out of its bounds.
    """

    clients: int = 50
    connections: int | None = None
    read_share: float = 0.0
    value_bytes: int = 100
    keys: int = 0
    contended: bool = False
    reads: str | None = None
    seconds: float = 10.0
    warm_up: float = 1.0
    rate: float | None = None
    timeout: float = 10.0
    processes: int = 1
    seed: int = 1
    prefix: str = "load"

    def __post_init__(self) -> None:
        at_least_one: dict[str, int | None] = {
            "clients": self.clients,
            "connections": self.connections,
            "value_bytes": self.value_bytes,
            "processes": self.processes,
        }
        for name, count in at_least_one.items():
            if count is not None and count < 1:
                raise UsageError(f"{name} must be at least 1, not {count}")
        for name in ("seconds", "timeout", "rate"):
            value = getattr(self, name)
            if value is not None and not 0 < value < float("inf"):
                raise UsageError(f"{name} must be more than 0, not {value:g}")
        if not 0 <= self.warm_up < float("inf"):
            raise UsageError(f"warm_up must be 0 or more, not {self.warm_up:g}")
        if not 0 <= self.read_share <= 1:
            raise UsageError(f"read_share must be in 0..1, not {self.read_share:g}")
        if self.reads is not None:
            check_reads(self.reads)
        if self.connections is not None and self.connections > self.clients:
            raise UsageError(f"{self.connections} connections exceed the {self.clients} clients; use fewer")
        if self.processes > (self.connections or self.clients):
            raise UsageError(f"{self.processes} processes exceed the {self.connections or self.clients} connections")
        if self.keys < 0 or (not self.contended and 0 < self.keys < self.clients and self.read_share < 1):
            raise UsageError(
                f"{self.keys} keys for {self.clients} clients: each client needs a key of its own to write; "
                f"use more keys, or let the clients contend"
            )
        if not self.prefix:
            raise UsageError("prefix is empty: keys need a name")

    @property
    def is_open(self) -> bool:
        """Whether this is an open loop, in which operations are due at fixed times."""
        return self.rate is not None

    @property
    def key_count(self) -> int:
        return self.keys or self.clients

    @property
    def connection_count(self) -> int:
        return self.connections or self.clients

    def as_json(self) -> dict[str, Any]:
        return {field.name: getattr(self, field.name) for field in fields(self)}

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Load:
        """Rebuilds a load from the output of `as_json`.

        Raises:
            UsageError: `data` is not what `as_json` returns.
        """
        try:
            return cls(**data)
        except TypeError as error:
            raise UsageError(f"the settings of the load are invalid: {error}") from None
