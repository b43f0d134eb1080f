"""Groups failures by kind, and counts them.

Two failures are of one kind if their verdicts have the same `Verdict.kind`: one rule broken at one place.
If many runs of a test fail, the first of each kind is reported in full, and the rest are only counted.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar

import msgspec

from labrpc.base.code_rules import IS_IMPLEMENTED, NO_MISUSE, STARTS
from labrpc.base.verdict import Verdict
from tester.base.terminal_excerpt import clipped
from tester.base.text import some

__all__ = [
    "FailedRun",
    "FailureKind",
    "alike",
    "group_by_kind",
    "kinds_text",
    "of_the_code_itself",
    "reported",
    "summary",
    "test_of",
]

F = TypeVar("F")

_SEEDS_SHOWN = 6


def alike(failures: Iterable[F], verdict_of: Callable[[F], Verdict | None]) -> list[list[F]]:
    """Groups failures by kind. Within a group, they keep their order.

    The most frequent kind comes first. Ties go to the kind that occurred first.
    """
    kinds: dict[object, list[F]] = {}
    for failure in failures:
        verdict = verdict_of(failure)
        kinds.setdefault(verdict and verdict.kind, []).append(failure)
    return sorted(kinds.values(), key=len, reverse=True)


# ------------------------------------------------------------------ many runs of one test


@dataclass(frozen=True)
class FailedRun:
    """A run that has failed.

    Attributes:
        seed: the seed as it is displayed.
        source: pytest's report of the run, or the folder in which the run is kept.
    """

    test: str
    seed: str
    verdict: Verdict
    source: Any


@dataclass(frozen=True)
class FailureKind:
    """The runs of one test that failed in the same way, in their original order."""

    runs: Sequence[FailedRun]

    def lines(self) -> Iterator[str]:
        """Yields two lines.

        The first has the number of runs and the first run's verdict. The second lists the seeds.
        """
        count = len(self.runs)
        verdict = clipped(" ".join(self.runs[0].verdict.text.split()))
        yield f"{count:6} {'run: ' if count == 1 else 'runs:'} {verdict}"
        seeds = some([run.seed for run in self.runs], _SEEDS_SHOWN)
        yield f"             seed{'s' if count > 1 else ''} {seeds}"


def test_of(report: Any) -> str:
    """Returns the node id of a report's test, without the run's number."""
    return str(report.nodeid).partition("[")[0]


def reported(reports: Iterable[Any]) -> list[FailedRun]:
    """Returns the failing runs in pytest's reports, sorted by seed. Reports without a verdict are left out."""
    runs = []
    for report in reports:
        properties = dict(getattr(report, "user_properties", ()))
        if "details" in properties:
            verdict = msgspec.json.decode(properties["details"], type=Verdict)
            runs.append(FailedRun(test_of(report), properties["seed"], verdict, report))
    return sorted(runs, key=lambda run: int(run.seed))


def group_by_kind(runs: Iterable[FailedRun]) -> dict[str, list[FailureKind]]:
    failures: dict[str, list[FailedRun]] = {}
    for run in runs:
        failures.setdefault(run.test, []).append(run)
    return {
        test: [FailureKind(same) for same in alike(runs, lambda run: run.verdict)] for test, runs in failures.items()
    }


def of_the_code_itself(runs: Iterable[FailedRun]) -> list[FailureKind]:
    """Returns the kinds of failure that hit several tests and have nothing to do with any one test.

    In these failures the code is not implemented, cannot start, or misuses the lab.
    """
    early = (run for run in runs if any(map(run.verdict.breaks, (IS_IMPLEMENTED, STARTS, NO_MISUSE))))
    return [FailureKind(same) for same in alike(early, lambda run: run.verdict) if len({run.test for run in same}) > 1]


def kinds_text(kinds: Sequence[FailureKind]) -> str:
    """Returns a suffix for a count of failed runs: ", in 3 ways", ", alike", or "" for a single run."""
    if len(kinds) > 1:
        return f", in {len(kinds)} ways"
    return ", alike" if len(kinds[0].runs) > 1 else ""


def summary(kinds: Mapping[str, Sequence[FailureKind]], runs: Counter[str]) -> Iterator[str]:
    """Yields lines for the terminal: which tests failed, in which ways, and how often.

    Args:
        kinds: the result of `group_by_kind`.
        runs: the total number of runs of each test.
    """
    for test, found in kinds.items():
        failed = sum(len(kind.runs) for kind in found)
        yield f"{test.rpartition('::')[2]}: {failed} of {runs[test]} runs failed{kinds_text(found)}"
        for kind in found:
            yield from kind.lines()
    yield "the first run of each kind is reported above; tester failures lists the runs that are kept"
