"""The outcome of a run: which faults there were, how fast the cluster recovered, and which properties held."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from labrpc.base.histogram import Histogram, merged
from tester.load.backlog import Backlog
from tester.load.load_statistics import LoadStatistics, Second, throughput_of
from tester.load.recoveries import Happened

NO_LOST_WRITE = "no acknowledged write lost"

FORMAT, VERSION = "kvraft scenario", 1

_MEANINGS = {
    "OK": "done",
    "NO_KEY": "the key did not exist",
    "VERSION": "not done: another put came first",
    "MAYBE": "a put that was sent again, and may have been done the first time",
    "UNAVAILABLE": "no answer in time: done or not",
    "REFUSED": "not done: the cluster refused it",
}


@dataclass(frozen=True)
class Promise:
    """The verdict on one property of the service.

    `kept` is True if the property held, False if it was violated, and None if undecided. `detail` explains why.
    """

    name: str
    kept: bool | None
    detail: str

    @property
    def violation(self) -> str:
        """The words for a headline which says that this property was violated."""
        return "an acknowledged write was lost" if self.name == NO_LOST_WRITE else self.name


@dataclass
class Outcome:
    """The outcome of a run.

    Attributes:
        settings: the scenario's name and the settings of the run, by name. Only the service has `election` and `reads`.
        shows: what the scenario shows, in a sentence.
        promises: all properties, whether they held or not.
        happened: the faults.
        seconds: how long the load lasted.
        operations: the number of operations in the history.
        outcomes: the number of the load's operations with each outcome.
        throughput: answers per second, as (outside of faults, over the whole run).
        times: the durations of the operations that were answered outside of faults, from when each was due.
        series: a tuple for each second: (operations answered, operations failed, p50 duration, p99 duration, longest
            duration, longest time without an answer that overlaps the second).
        roles: the changes of role that the nodes reported, as (when, node, role, term).
        notes: further remarks.
        history: the file of the history; None: it was not kept.
        folder: the folder with data and logs; None: it was not kept.
        page: an HTML page that draws the operations on the key whose history is not linearizable.
        was_stopped: whether the run was ended early.
        whole_times: the durations of all of the load's operations that were answered, faults included.
        times_from_call, whole_times_from_call: the same two sets of durations, without the wait for a free client.
        backlog: how far the clients fell behind their rate; None: they had no fixed rate.
    """

    settings: Mapping[str, Any]
    shows: str
    promises: list[Promise]
    happened: list[Happened]
    seconds: float
    operations: int
    outcomes: Mapping[str, int]
    throughput: tuple[float, float]
    times: Histogram
    series: list[tuple[int, int, float, float, float, float]]
    roles: list[tuple[float, int, str, int]]
    notes: list[str] = field(default_factory=list)
    history: Path | None = None
    folder: Path | None = None
    page: Path | None = None
    was_stopped: bool = False
    whole_times: Histogram = field(default_factory=Histogram)
    times_from_call: Histogram = field(default_factory=Histogram)
    whole_times_from_call: Histogram = field(default_factory=Histogram)
    backlog: Backlog | None = None

    @classmethod
    def of(
        cls,
        statistics: LoadStatistics,
        fault_free: Sequence[Second],
        *,
        seconds: float,
        load_began: float = 0.0,
        series_until: float = 0.0,
        **facts: Any,
    ) -> Outcome:
        """Derives the figures of an outcome from `statistics`. `facts` are the remaining attributes.

        Args:
            series_until: where `series` ends. By default it has the whole seconds of the load.
        """
        answers, _ = statistics.answers(load_began, seconds)
        whole_throughput = answers / (seconds - load_began) if answers else 0.0
        series_until = series_until or max(int(seconds), 1)
        return cls(
            seconds=seconds,
            outcomes=dict(statistics.outcomes),
            throughput=(throughput_of(fault_free), whole_throughput),
            times=merged(second.times for second in fault_free),
            whole_times=merged(second.times for second in statistics.seconds),
            times_from_call=merged(second.times_from_call for second in fault_free),
            whole_times_from_call=merged(second.times_from_call for second in statistics.seconds),
            series=[_row_of_second(statistics, number, series_until) for number in range(math.ceil(series_until))],
            **facts,
        )

    @property
    def held(self) -> bool:
        return all(promise.kept for promise in self.promises)

    @property
    def broken(self) -> bool:
        """Whether a property was violated. If neither `held` nor `broken` is true, a property is undecided."""
        return any(promise.kept is False for promise in self.promises)

    @property
    def election(self) -> float:
        """The longest election timeout in seconds. The time allowed for a recovery is a multiple of it."""
        return float(self.settings["election"][1])

    def figures(self) -> list[tuple[str, str]]:
        """Returns the summary figures as (label, value). An indented count is a part of the count above it."""
        outside, whole = self.throughput
        of_load = sum(self.outcomes.values())
        recorded = of_load - self.outcomes.get("REFUSED", 0)
        return [
            *self._speed("whole run, faults included", whole, self.whole_times, self.whole_times_from_call),
            *self._speed("seconds without a fault", outside, self.times, self.times_from_call),
            *(self.backlog.figures() if self.backlog else ()),
            (f"operations of the load, in {self.seconds:.0f} s", f"{of_load:,}"),
            *(
                (f"  {name} ({meaning})", f"{self.outcomes[name]:,}")
                for name, meaning in _MEANINGS.items()
                if self.outcomes.get(name)
            ),
            ("operations in the history", f"{self.operations:,}"),
            ("  of the load, without the refused ones", f"{recorded:,}"),
            ("  others, such as the last reads", f"{self.operations - recorded:,}"),
        ]

    def _speed(self, label: str, rate: float, from_due: Histogram, from_call: Histogram) -> list[tuple[str, str]]:
        if not from_due.count:
            return [(label, "no answer to measure")]
        if self.backlog is None:  # each operation was called as soon as it was due
            return [(label, f"{rate:,.0f} op/s; {_percentiles(from_due)}")]
        return [
            (label, f"{rate:,.0f} op/s; {_percentiles(from_call)}"),
            ("  including the wait for a free client", _percentiles(from_due)),
        ]

    def as_json(self) -> dict[str, Any]:
        """Returns the outcome as a JSON-compatible dictionary, with times in seconds."""
        return {
            "format": FORMAT,
            "version": VERSION,
            "held": self.held,
            "settings": dict(self.settings),
            "shows": self.shows,
            "promises": [asdict(promise) for promise in self.promises],
            "faults": [
                {
                    **fault.step.as_json(),
                    "text": fault.text,
                    "targets": fault.targets,
                    "began": round(fault.began, 3),
                    "ended": round(fault.ended, 3),
                    "gap": round(fault.gap, 3),
                    "recovery": None if fault.recovery is None else round(fault.recovery, 3),
                    "recovery_in_election_timeouts": None
                    if fault.recovery is None
                    else round(fault.recovery / self.election, 2),
                    "recovery_from_end": fault.from_end,
                    "is_late": fault.is_late,
                }
                for fault in self.happened
            ],
            "seconds": round(self.seconds, 3),
            "operations": self.operations,
            "outcomes": dict(self.outcomes),
            "throughput_outside_faults": round(self.throughput[0], 1),
            "throughput": round(self.throughput[1], 1),
            "whole_run": _times_as_json(self.whole_times),
            "outside_faults": _times_as_json(self.times),
            "whole_run_from_call": _times_as_json(self.whole_times_from_call),
            "outside_faults_from_call": _times_as_json(self.times_from_call),
            "backlog": None if self.backlog is None else self.backlog.as_json(),
            "series": self.series,
            "roles": self.roles,
            "notes": self.notes,
            "was_stopped": self.was_stopped,
            "history": None if self.history is None else str(self.history),
            "folder": None if self.folder is None else str(self.folder),
        }


def _row_of_second(
    statistics: LoadStatistics, number: int, until: float
) -> tuple[int, int, float, float, float, float]:
    """Returns one item of `Outcome.series`."""
    second = statistics.second(number)
    return (
        second.done,
        second.failed,
        round(second.times.percentile(50), 5),
        round(second.times.percentile(99), 5),
        round(second.times.largest, 5),
        round(statistics.gap(number, min(number + 1, until)), 3),
    )


def _percentiles(times: Histogram) -> str:
    p50, p99, largest = (1e3 * value for value in (times.percentile(50), times.percentile(99), times.largest))
    return f"p50 {p50:,.1f} ms, p99 {p99:,.0f} ms, longest {largest:,.0f} ms"


def _times_as_json(times: Histogram) -> dict[str, float]:
    return {"count": times.count, "p50": times.percentile(50), "p99": times.percentile(99), "largest": times.largest}
