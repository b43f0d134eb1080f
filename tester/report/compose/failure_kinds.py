"""Groups failures by kind, and counts them.

Two failures are of one kind if their verdicts have the same `Verdict.kind`: one rule broken at one place.
One run of each kind is shown, and the rest are only counted.

One mistake can fail many tests. So failures are also grouped by rule, across tests, and the shortest run of each group
is named. That they break the same rule does not prove that they have the same cause.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import msgspec

from labrpc.base.code_rules import IS_IMPLEMENTED, NO_MISUSE, STARTS
from labrpc.base.verdict import ASSERTION, ERROR, Verdict
from tester.base.shell_words import folded
from tester.base.terminal_excerpt import clipped
from tester.base.text import some
from tester.clusters.run import Run
from tester.engine.risks import is_only_risk
from tester.judge.old_verdicts import OLD

_SEEDS_SHOWN = 6


def alike[F](failures: Iterable[F], verdict_of: Callable[[F], Verdict | None]) -> list[list[F]]:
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
        events: the length of the run; None if the stored run lacks it.
        replay: the command that repeats the run.
    """

    test: str
    seed: str
    verdict: Verdict
    source: Any
    events: int | None = None
    replay: str = ""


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
    """Returns the failing runs in pytest's reports, sorted by seed. Reports without a verdict are left out.

    Runs that have only risked harm come last, so that a harmful run is the one that is reported.
    """
    runs = []
    for report in reports:
        properties = dict(getattr(report, "user_properties", ()))
        if "details" in properties:
            verdict = msgspec.json.decode(properties["details"], type=Verdict)
            events, replay = int(properties["events"]), properties["replay"]
            runs.append(FailedRun(test_of(report), properties["seed"], verdict, report, events, replay))
    return sorted(runs, key=lambda run: (is_only_risk(run.verdict), int(run.seed)))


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
    """Returns a suffix for a count of failed runs: ", in 3 ways", ", by the same rule", or "" for one run."""
    if len(kinds) > 1:
        return f", in {len(kinds)} ways"
    return ", by the same rule" if len(kinds[0].runs) > 1 else ""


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
    yield "one report is shown for each kind of failure; run `tester failures` to list the saved runs"


# ------------------------------------------------------------------ the failures of all tests


def length_of(run: Run) -> int:
    """Returns the number of events in all journals of `run`."""
    return sum(len(cluster.journal) for cluster in run.clusters)


def rule_title(verdict: Verdict) -> str:
    """Names the verdict's rule. Plain asserts and errors have no rule of their own, and go by place."""
    return f"{verdict.rule} at {verdict.place}" if verdict.breaks(ASSERTION, ERROR) else verdict.rule


def group_by_rule(runs: Iterable[FailedRun]) -> dict[str, list[FailedRun]]:
    """Groups runs by their `rule_title`.

    The group with the most tests comes first, and in each group the shortest run. The order of `runs` does not matter.
    """
    groups: dict[str, list[FailedRun]] = {}
    for run in sorted(runs, key=lambda run: (run.events is None, run.events, _name(run), len(run.seed), run.seed)):
        groups.setdefault(rule_title(run.verdict), []).append(run)
    return dict(sorted(groups.items(), key=lambda group: -len({run.test for run in group[1]})))


def rule_summary(runs: Iterable[FailedRun], columns: int | None = None) -> Iterator[str]:
    """Yields a line for each group of `group_by_rule`, under a heading. Yields nothing for a single failure.

    Runs that are stored without their rule are left out.
    """
    known = [run for run in runs if not run.verdict.breaks(OLD)]
    if len(known) < 2:
        return
    yield "failures grouped by rule; begin with the shortest run of each group:"
    for title, group in group_by_rule(known).items():
        shortest = group[0]
        count = _tests_and_runs(group)
        length = "length unknown" if shortest.events is None else f"{shortest.events:,} events"
        line = f"  {title} ({count}; {length}): {shortest.replay}"
        if columns is None or len(line) <= columns:
            yield line
        else:
            yield from f"  {title} ({count}; {length}):\n    {folded(shortest.replay, columns, indent=4)}".splitlines()


def _tests_and_runs(group: Sequence[FailedRun]) -> str:
    tests = len({run.test for run in group})
    count = f"{tests} tests" if tests > 1 else f"{tests} test"
    return f"{count}, {len(group)} runs" if len(group) > tests else count


def _name(run: FailedRun) -> str:
    return run.test.rpartition("::")[2]
