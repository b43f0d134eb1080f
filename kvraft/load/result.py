"""The result of a load: counts and durations, in total and for each second."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from kvraft.load.load import Load
from labrpc.base.histogram import Histogram, merged, summary
from labrpc.errors import UsageError

FORMAT = "kvraft load"
VERSION = 1

ANSWERS = frozenset({"OK", "NO_KEY", "VERSION", "MAYBE"})
"""The outcomes of an operation that was answered.

An unanswered operation ends with UNAVAILABLE (it may have taken effect) or REFUSED (it had no effect).
"""


class Recorded(NamedTuple):
    """One operation, for checks of linearizability.

    Attributes:
        client: the number of the client, which does one operation at a time. After an unknown outcome, the client goes
            on under a new number, because the old operation may still take effect.
        kind: "get" or "put".
        arguments: (value, version) of a put; () of a get.
        result: the outcome of a put; (value, version, outcome) of a get.
        called_at, returned_at: times by this machine's time.monotonic(). returned_at is None if the outcome is unknown.
        due_at: the time from which the operation's duration is measured. It is before called_at if the operation waited
            for a free client. None means the same as called_at.
    """

    client: int
    kind: str
    key: str
    arguments: tuple[Any, ...]
    result: Any
    called_at: float
    returned_at: float | None
    due_at: float | None = None


@dataclass(frozen=True, kw_only=True)
class Second:
    """The results of one second of a load or of its warm-up.

    Attributes:
        second: its number. The first measured second is 0, and the seconds of the warm-up are negative. One extra,
            shorter `Second` collects the operations that end after the last measured second.
        began_at: when it began, by this machine's time.monotonic().
        done: the number of operations that were answered in this second.
        errors: the number of operations that ended in this second without an answer.
        p50, p99, largest: durations of the operations that ended in this second, in seconds.
        late: the number of operations that were due but had not begun when this second ended (open loop).
    """

    second: int
    began_at: float
    done: int
    errors: int
    p50: float
    p99: float
    largest: float
    late: int = 0


@dataclass(frozen=True, kw_only=True)
class Kind:
    """The results of all gets or of all puts: how many had each outcome, and how long they took."""

    outcomes: Mapping[str, int]
    times: Histogram

    @property
    def count(self) -> int:
        return sum(self.outcomes.values())

    @property
    def answered(self) -> int:
        return sum(count for outcome, count in self.outcomes.items() if outcome in ANSWERS)


@dataclass(frozen=True, kw_only=True)
class Result:
    """The result of a load.

    It covers the operations that began during the `load.seconds` after the warm-up. In an open loop, it covers those
    that were due during that time.

    Attributes:
        load, addresses: the load's settings, and the addresses of the nodes.
        elapsed: seconds from the end of the warm-up to the end of the load, or to the last answer if that came later.
        kinds: the results of "get" and "put", if there were any.
        series: the results of each second in order, including the warm-up.
        never_begun: the number of operations that were due but never found a free client (open loop).
        was_stopped: whether the load was ended early.
        client_cpu: CPU seconds that the clients' processes have used since the warm-up.
        facts: information about the machine and the cluster, added by the caller.
    """

    load: Load
    addresses: tuple[str, ...]
    elapsed: float
    kinds: Mapping[str, Kind]
    series: tuple[Second, ...] = ()
    never_begun: int = 0
    was_stopped: bool = False
    client_cpu: float = 0.0
    facts: Mapping[str, Any] = field(default_factory=dict)

    @property
    def count(self) -> int:
        return sum(kind.count for kind in self.kinds.values())

    @property
    def answered(self) -> int:
        return sum(kind.answered for kind in self.kinds.values())

    @property
    def errors(self) -> int:
        """The number of operations without an answer."""
        return self.count - self.answered

    @property
    def throughput(self) -> float:
        """Answered operations per second."""
        return self.answered / self.elapsed if self.elapsed > 0 else 0.0

    @property
    def times(self) -> Histogram:
        return merged(kind.times for kind in self.kinds.values())

    def corrected(self, kind: str) -> Histogram:
        """Returns the durations of `kind` ("get" or "put"), corrected for coordinated omission.

        The median duration is the interval for `Histogram.corrected`. An open loop needs no correction.
        """
        times = self.kinds[kind].times
        return times if self.load.is_open else times.corrected(times.percentile(50))

    def as_json(self) -> dict[str, Any]:
        """Returns the result as JSON data, with times in seconds."""
        kinds = {}
        for name, kind in self.kinds.items():
            kinds[name] = {
                "outcomes": dict(kind.outcomes),
                "throughput": kind.answered / self.elapsed if self.elapsed > 0 else 0.0,
                "times": dict(summary(kind.times)),
                "corrected": None if self.load.is_open else dict(summary(self.corrected(name))),
                "histogram": {
                    "buckets": [list(pair) for pair in kind.times.as_pairs()],
                    "total": kind.times.total,
                    "largest": kind.times.largest,
                },
            }
        return {
            "format": FORMAT,
            "version": VERSION,
            "load": self.load.as_json(),
            "addresses": list(self.addresses),
            "elapsed": self.elapsed,
            "throughput": self.throughput,
            "kinds": kinds,
            "series": [vars(second).copy() for second in self.series],
            "never_begun": self.never_begun,
            "was_stopped": self.was_stopped,
            "client_cpu": self.client_cpu,
            "facts": dict(self.facts),
        }

    @classmethod
    def from_json(cls, data: Any) -> Result:
        """Rebuilds a result from the output of `as_json`.

        Raises:
            UsageError: `data` is no such output, or has another format version.
        """
        if not isinstance(data, dict) or data.get("format") != FORMAT:
            raise UsageError("it holds no result of a load")
        if data.get("version") != VERSION:
            raise UsageError(f"unsupported format version {data.get('version')} (expected {VERSION})")
        try:
            kinds = {
                name: Kind(
                    outcomes={str(outcome): int(count) for outcome, count in kind["outcomes"].items()},
                    times=Histogram.from_pairs(
                        kind["histogram"]["buckets"], kind["histogram"]["total"], kind["histogram"]["largest"]
                    ),
                )
                for name, kind in data["kinds"].items()
            }
            return cls(
                load=Load.from_json(data["load"]),
                addresses=tuple(data["addresses"]),
                elapsed=float(data["elapsed"]),
                kinds=kinds,
                series=tuple(Second(**second) for second in data["series"]),
                never_begun=int(data["never_begun"]),
                was_stopped=bool(data["was_stopped"]),
                client_cpu=float(data["client_cpu"]),
                facts=dict(data["facts"]),
            )
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            raise UsageError(f"it is damaged: {type(error).__name__}: {error}") from None
