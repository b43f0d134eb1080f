"""Finds a run in which a mutant fails, shrinks the run, and replays it to collect the content of a gallery page.

Shrinking stops after a fixed number of runs, not after a time, so the result is the same on every machine.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from rich.text import Text

from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault, StuckServer, UsageError
from tester.clusters.run import Options, Run
from tester.engine.attempt import Attempt, attempt
from tester.engine.graded import GradedTest, graded_test
from tester.engine.shrinking.delta_debugging import parse_budget
from tester.engine.shrinking.run import shrink_run
from tester.engine.shrinking.shrunk_run_file import ShrunkRun
from tester.instructor.samples.mutants import Mutant
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import second_run
from tester.report.drawings.decisions_in_words import Sentence, describe, remaining_text
from tester.report.drawings.pictures.picture import Picture
from tester.report.drawings.sequence_diagram import diagram_lines
from tests.tools.first import first
from tests.tools.gallery.entries import GalleryEntry

Progress = Callable[[str], None]
"""Called with a short text about the progress of a search."""

SEEDS = 40
"""How many seeds are tried in the search for a failing run."""

WIDTH = 100
"""The width of the sequence diagram in characters."""

_BUDGET = "300runs"

_LATER_S = 30.0
"""How many virtual seconds a run continues after its verdict, to show the consequences."""


@dataclass(frozen=True)
class Exhibit:
    """The content of one gallery page.

    Attributes:
        kept: the shrunk run.
        detail: the traceback or the list of threads, if the code under test raised an error or got stuck.
        left: a phrase that says how much of the original run remains after shrinking.
        decisions: a sentence for each fault or decision that remains after shrinking.
        diagram: the lines of the report's sequence diagram.
        picture: the report's picture of state, if it has one.
    """

    entry: GalleryEntry
    mutant: Mutant
    test: GradedTest
    kept: ShrunkRun
    verdict: str
    detail: str
    symptoms: Sequence[str]
    warnings: Sequence[str]
    left: str
    decisions: Sequence[Sentence]
    diagram: Sequence[Text]
    picture: Picture | None


def catch(entry: GalleryEntry, solution: Path, progress: Progress) -> ShrunkRun:
    """Finds the first seed under which `entry.test` fails on `solution`. Returns that run, shrunk.

    Raises:
        UsageError: the test passes under all of the `SEEDS` seeds that are tried.
        CannotShrink: the failing run passes when it is repeated.
    """
    seeds = range(entry.seed, entry.seed + SEEDS)

    def look(attempt: Attempt) -> ShrunkRun | None:
        name, seed = attempt.test.name, attempt.run.seed
        if attempt.error is None:
            progress(f"{name} passes with seed {seed}")
            return None

        def on_try(runs: int, left: int) -> None:
            progress(f"{name}, seed {seed}: {runs} runs tried, {left} decisions left")

        budget = parse_budget(_BUDGET)
        shrunk = shrink_run(attempt, budget=budget, on_try=on_try)
        return ShrunkRun(name, seed, shrunk.decisions, len(shrunk.before))

    found = first(((entry.test, seed) for seed in seeds), Options(solution=solution), look)
    if found is not None:
        return found
    raise UsageError(f"{entry.mutant} is not caught by {entry.test} with seeds {seeds[0]} to {seeds[-1]}")


def replay(entry: GalleryEntry, mutant: Mutant, solution: Path, kept: ShrunkRun) -> Exhibit | None:
    """Replays the shrunk run `kept`, and returns the content of its page. Returns None if it no longer fails."""
    run = Run(kept.seed, Options(solution=solution), plan=kept.plan(recorded=True))
    test = graded_test(kept.test)
    with attempt(test, run) as made:
        error = made.error
        if not isinstance(error, AssertionError):
            return None
        second = second_run(made, within_s=_LATER_S)
        evidence = Evidence(run, error, test.name, recorder=second.recorder)
        report = Report.of(evidence, races=second.races, checks_history=False)
        left = run.decisions
        return Exhibit(
            entry=entry,
            mutant=mutant,
            test=test,
            kept=kept,
            verdict=Verdict.of(error).text,
            detail=error.detail if isinstance(error, CodeFault | StuckServer) else "",
            symptoms=second.symptoms,
            warnings=list(run.warnings),
            left=remaining_text(range(kept.of or len(left)), left),
            decisions=describe(left, [cluster.journal for cluster in run.clusters]),
            diagram=list(diagram_lines(report.story, WIDTH)),
            picture=report.picture,
        )
