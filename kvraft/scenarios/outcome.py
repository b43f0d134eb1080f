"""The outcome of a run: which faults there were, how fast the cluster recovered, and which properties held."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from kvraft.load import Histogram
from kvraft.scenarios.backlog import Backlog
from kvraft.scenarios.faults import Step, describe
from kvraft.scenarios.recording import Recording

__all__ = [
    "NO_LOST_WRITE",
    "Happened",
    "Outcome",
    "Promise",
    "calm_seconds",
    "held_up_for",
    "judge_recoveries",
    "promise_of_recovery",
]

NO_LOST_WRITE = "no acknowledged write lost"

FORMAT, VERSION = "kvraft scenario", 1

CLIENT_SECONDS = 0.5
"""A client waits this long before it tries another node, so it cannot observe a faster recovery."""

_MEANINGS = {
    "OK": "done",
    "NO_KEY": "the key did not exist",
    "VERSION": "not done: another put came first",
    "MAYBE": "a put that was sent again, and may have been done the first time",
    "UNAVAILABLE": "no answer in time: done or not",
    "REFUSED": "not done: the cluster refused it",
}


@dataclass
class Happened:
    """A fault as it happened. Times are in seconds after the beginning of the load.

    Attributes:
        targets: the nodes that it hit.
        began, harmed, ended: when it began, when it took full effect, and when it ended. A kill, for instance, takes
            full effect when the process has ended.
        gap: the length of the longest period without an answer that overlaps the fault.
        recovery: how long the cluster took to answer a newly called operation; `judge_recoveries` defines the starting
            point. Unless `from_end`, it is at least `gap`. None if no answer came before the run ended.
        from_end: whether `recovery` is measured from the end of this fault and of all faults that overlap it.
        is_late: whether the recovery took longer than allowed.
    """

    step: Step
    targets: list[int]
    began: float
    harmed: float = 0.0
    ended: float = 0.0
    gap: float = 0.0
    recovery: float | None = None
    from_end: bool = False
    is_late: bool = False

    @property
    def text(self) -> str:
        return describe(self.step, self.targets)

    @property
    def recovery_text(self) -> str:
        """The recovery time as text, with an asterisk if it is measured from the end of the fault."""
        if self.recovery is None:
            return "never" if self.is_late else "not seen"  # the run ended before
        return f"{self.recovery:.2f} s{' *' if self.from_end else ''}"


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
        settings: the scenario's name and the settings of the run, by name.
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
            ("  making the keys, gets asked of each node, last reads", f"{self.operations - recorded:,}"),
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


def _percentiles(times: Histogram) -> str:
    p50, p99, largest = (1e3 * value for value in (times.percentile(50), times.percentile(99), times.largest))
    return f"p50 {p50:,.1f} ms, p99 {p99:,.0f} ms, longest {largest:,.0f} ms"


def _times_as_json(times: Histogram) -> dict[str, float]:
    return {"count": times.count, "p50": times.percentile(50), "p99": times.percentile(99), "largest": times.largest}


def judge_recoveries(happened: Sequence[Happened], recording: Recording, until: float, limit: float) -> None:
    """Fills in the gap and the recovery of each fault.

    For a survivable fault that overlaps no other, the recovery is measured from when the fault took full effect.
    Otherwise it is measured from when the fault and all those that overlap it have ended.

    Args:
        until: when the load ended.
        limit: seconds that a recovery may take.
    """
    for fault in happened:
        others = [other for other in happened if other is not fault]
        overlaps = any(other.began < fault.ended and fault.began < other.ended for other in others)
        fault.from_end = not fault.step.survivable or overlaps
        ready = fault.harmed
        if fault.from_end:
            ready = fault.ended
            while later := [other.ended for other in others if other.began <= ready < other.ended]:
                ready = max(later)
        fault.gap = recording.gap(fault.began, min(max(fault.ended, ready), until))
        answered = recording.next_answer(ready)
        took = until - ready if answered is None else answered
        if not fault.from_end:
            # A leader that was cut off still answers gets while it holds its lease. The gap begins only after that.
            took = max(took, fault.gap)
        fault.recovery = None if answered is None else took
        fault.is_late = took > limit


def promise_of_recovery(
    happened: Sequence[Happened],
    held_up: Sequence[tuple[float, float]],
    *,
    limit: float,
    timeouts: float,
    answered: int,
    was_stopped: bool,
) -> Promise:
    """Judges whether the cluster answered again in time after each fault. Call `judge_recoveries` first.

    Args:
        held_up: the proxy's stalls, as (start, duration). If every late recovery coincides with a long stall, the
            machine may be to blame, and the property is undecided.
        limit: seconds that a recovery may take; `timeouts` is the same in election timeouts.
        answered: how many operations were answered in the whole run.
        was_stopped: whether the run was ended early, so that recoveries from the last faults may be missing.
    """
    name = "recovered in time"
    if late := [fault for fault in happened if fault.is_late]:
        first = late[0]
        took = "never" if first.recovery is None else f"after {first.recovery:.2f} s"
        detail = f"{first.text}, at {first.began:.1f} s: answered {took}, {limit:.1f} s are allowed"
        # If the proxy was held up as well, the delay may be the machine's fault.
        if all(held_up_for(fault, held_up, limit) > limit / 4 for fault in late):
            detail += "; but the machine held the proxy up meanwhile, so that this may be its fault: run it again"
            return Promise(name, None, detail)
        return Promise(name, False, detail)
    if not answered:
        return Promise(name, False, "no operation was answered at all")
    if not happened:
        return Promise(name, None, "the run ended before the first fault")
    seen = [fault.recovery for fault in happened if fault.recovery is not None]
    unseen = len(happened) - len(seen)
    if not seen or (unseen and not was_stopped):
        return Promise(
            name, None, f"after {unseen} of {len(happened)} faults nothing was answered until the load ended"
        )
    detail = f"answers again within {limit:.1f} s ({timeouts:g} election timeouts) of each fault"
    detail += f"; the slowest took {max(seen):.2f} s"
    return Promise(name, True, detail + (f"; the run ended before {unseen} could be judged" if unseen else ""))


def held_up_for(happened: Happened, held_up: Sequence[tuple[float, float]], limit: float) -> float:
    """Returns how many seconds the proxy was stalled between the beginning of a fault and the deadline for recovery.

    If the cluster recovered late, stalls up to the actual recovery count too.
    """
    end = happened.ended + max(limit, happened.recovery or 0.0)
    return sum(max(min(at + seconds, end) - max(at, happened.began), 0.0) for at, seconds in held_up)


def calm_seconds(happened: Sequence[Happened], until: float, after: float) -> list[tuple[float, float]]:
    """Returns the fault-free periods between 0 and `until`. Each fault is extended by `after` seconds."""
    fault_free, at = [], 0.0
    for fault in sorted(happened, key=lambda fault: fault.began):
        if fault.began > at:
            fault_free.append((at, fault.began))
        at = max(at, fault.ended + after)
    return [*fault_free, (at, until)] if until > at else fault_free
