"""Runs the graded tests on correct solutions, where every failure is a false positive.

    the reference, tests/correct --> worker processes run tests × seeds --> cache in .raftlab/false-alarms
                                                                                |
                                                         table, page (--out) <--+

Each correct solution is called a design. The table and the page show all cached results for the current code, including
results of earlier commands.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console
from rich.table import Table

from labrpc.base.output_paths import STDOUT, write_output
from labrpc.errors import UsageError
from tester.clusters.run import Options, reference_root
from tester.course.commands import as_command, say
from tester.engine.graded import graded_tests
from tester.engine.interrupts import STOPPED
from tester.engine.run_spec import RunSpec
from tester.instructor.samples import correct_designs
from tester.instructor.samples.correct_designs import REFERENCE, Variant
from tester.parts import PARTS
from tests.tools.markdown import markdown_table
from tests.tools.matrix.kept_results import Known, Results, StoredRun
from tests.tools.matrix.measurement import Measurement
from tests.tools.matrix.options import Fresh, Page, Runs, Schedule, Workers, check_arguments, command_words
from tests.tools.matrix.planned_runs import PlannedRuns, key_of, keys_of_tests, order
from tests.tools.matrix.run_missing import run_missing
from tests.tools.program import app_of, run


@dataclass(frozen=True)
class FalseAlarmsRequest:
    """Check that the graded tests pass on correct solutions.

    The command tests the reference solution and the alternative solutions in
    tests/correct. If a run fails, then either that solution has a bug, or a test
    or rule is too strict.

    Results are cached in .raftlab/false-alarms until the code changes, so you can
    stop with Ctrl-C and continue later with the same command. The printed table
    and the page that --out writes include all cached results.

    For example, to test the solution in tests/correct/batching on part 2B:

      python -m tests.tools.false_alarms batching --part 2B --runs 100
    """

    names: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="NAME",
            help='The solutions to test. Give "reference", or the names of folders in tests/correct.',
            show_default="all",
        ),
    ] = None
    part: Annotated[
        list[str] | None,
        typer.Option(
            help="Run only the tests of this part. You can repeat this option.", metavar="PART", show_default=False
        ),
    ] = None
    runs: Runs = 20
    workers: Workers = 2
    fresh: Fresh = False
    out: Page = None
    schedule: Schedule = Options.schedule


_KEPT = Path(".raftlab") / "false-alarms"

_SEEDS_A_JOB = 10
"""The most seeds that a worker is given at a time.

With small jobs, all designs progress evenly, and all workers finish at about the same time.
"""

_PAGE = """\
# False positives: the graded tests on correct solutions

A graded test must never fail a correct solution. To look for such failures, we run the graded tests on the reference
solution and on the other correct solutions in `tests/correct`.

{seeds} {verdict}

{measurement}

Whenever one of these solutions failed a test, we corrected the test, unless the solution had a real bug. The result
above is therefore better than you should expect for new code. The manual's page `docs/about/quality.md` gives the
results for solutions that we did not use to develop the tests.

If a solution implements only Raft or only the key/value store, the reference solution supplies the other. In the table,
a *ticker* is a thread that checks the election timer.

{solutions}
{lacks}"""


@dataclass(frozen=True)
class _Tally:
    """The results of one part's tests on one design."""

    seeds: Sequence[int]
    """For each test, the number of seeds under which it has run."""
    failed: Sequence[StoredRun]

    @property
    def cell(self) -> str:
        """The number of seeds for each test as a table cell, such as "20" or "10 to 20". It is "" if no test ran."""
        return _span(self.seeds) if self.seeds else ""


def _span(counts: Sequence[int]) -> str:
    least, most = min(counts), max(counts)
    return f"{least}" if least == most else f"{least} to {most}"


def false_alarms(out: Console, err: Console, request: FalseAlarmsRequest) -> int:
    """Runs the graded tests on correct solutions. Returns the exit code: 1 if a run failed, 130 if stopped, else 0.

    Raises:
        UsageError: a design, part or schedule does not exist, or no test applies.
        HarnessError: a run ended in an error that is not a verdict.
    """
    names = request.names or []
    parts = request.part or []
    check_arguments(parts, request.schedule, request.out)
    if request.out == STDOUT:
        out = err
    root = reference_root()
    designs = {variant.name: variant for variant in correct_designs.load_all(root)}
    chosen = _chosen(designs, names)
    measurement = Measurement.here(root, command_words("false_alarms", names, parts, request.runs, request.schedule))
    # All designs have a key, not only the chosen ones, because the table and the page include earlier results.
    keys = {(name, request.schedule): key_of(variant, root) for name, variant in designs.items()}
    plans = list(_plans(chosen, parts or list(PARTS), request.runs, request.schedule))
    if not plans:
        raise UsageError(f"nothing to check: no test of part {', '.join(parts)} applies to {', '.join(names)}")
    again = {plan.subject for plan in plans} if request.fresh else ()
    results = Results(Path.cwd() / _KEPT / "runs.jsonl", keys, tests=keys_of_tests(), fresh=again)
    if not run_missing(err, root, results, plans, request.workers, describe=_describe):
        return STOPPED
    return _report(out, request, designs, results, measurement)


def _chosen(designs: Mapping[str, Variant], names: Sequence[str]) -> list[Variant]:
    """Returns the designs with these `names`, or all designs if there are no names."""
    for name in names:
        if name not in designs:
            raise UsageError(f"there is no design {name}; there are {', '.join(designs)}")
    return [variant for name, variant in designs.items() if not names or name in names]


def _report(
    out: Console,
    request: FalseAlarmsRequest,
    designs: Mapping[str, Variant],
    results: Results,
    measurement: Measurement,
) -> int:
    """Writes the page, and prints the table and a command that repeats each failed run. Returns the exit code."""
    tallies = {name: _tallies(variant, results.known((name, request.schedule))) for name, variant in designs.items()}
    if request.out is not None:
        write_output(request.out, _page(designs, tallies, measurement))
    out.print(_table(tallies))
    out.print()
    say(out, _verdict(tallies))
    failed = list(_failed(tallies))
    for name, trial in failed:
        solution = None if name == REFERENCE else designs[name].plant(reference_root(), _KEPT / name)
        spec = RunSpec(trial.test, trial.seed, Options(solution=solution, schedule=request.schedule))
        say(out, f"{name}: {trial.verdict}", "bold red")
        say(out, f"    {spec.command()}")
    return 1 if failed else 0


def _plans(chosen: Sequence[Variant], parts: Sequence[str], runs: int, schedule: str) -> Iterator[PlannedRuns[Variant]]:
    for start in range(1, runs + 1, _SEEDS_A_JOB):
        seeds = range(start, min(start + _SEEDS_A_JOB, runs + 1))
        for variant in chosen:
            groups = {part: order(tests, seeds) for part in parts if (tests := _tests(variant, part))}
            if groups:
                yield PlannedRuns(variant, groups, len(seeds), full=True, schedule=schedule)


def _tests(variant: Variant, part: str) -> list[str]:
    if part not in variant.parts:
        return []
    return [test.name for test in graded_tests(part) if test.name not in variant.lacks]


def _describe(plan: PlannedRuns[Variant], known: Known) -> str:
    trials = [trial for group in plan.counted(known).values() for trial in group]
    failed = [f"{trial.test} with seed {trial.seed}: {trial.verdict}" for trial in trials if trial.verdict]
    seeds = sorted({trial.seed for trial in trials})
    which = f"{len(trials)} runs, seeds {seeds[0]} to {seeds[-1]}" if seeds else "no runs"
    return "; ".join([which, *failed])


def _tallies(variant: Variant, known: Known) -> dict[str, _Tally]:
    """Maps each part to the results of its tests on `variant`. Skipped runs do not count."""
    tallies = {}
    for part in PARTS:
        tests = set(_tests(variant, part))
        trials = [trial for trial in known.values() if trial.test in tests and not trial.skipped]
        seeds = Counter(trial.test for trial in trials)
        failed = [trial for trial in trials if trial.verdict]
        tallies[part] = _Tally(list(seeds.values()), failed)
    return tallies


def _failed(tallies: Mapping[str, Mapping[str, _Tally]]) -> Iterator[tuple[str, StoredRun]]:
    for name, parts in tallies.items():
        for tally in parts.values():
            for trial in tally.failed:
                yield name, trial


def _count(parts: Mapping[str, _Tally]) -> int:
    return sum(sum(tally.seeds) for tally in parts.values())


def _verdict(tallies: Mapping[str, Mapping[str, _Tally]]) -> str:
    runs = sum(map(_count, tallies.values()))
    failed = len(list(_failed(tallies)))
    return f"{failed or 'None'} of {runs:,} runs failed."


def _rows(tallies: Mapping[str, Mapping[str, _Tally]]) -> Iterator[list[str]]:
    """Yields a row for each design: its name, the number of seeds in each part, and its total number of runs."""
    for name, parts in tallies.items():
        yield [name, *(tally.cell for tally in parts.values()), f"{_count(parts):,}"]


def _table(tallies: Mapping[str, Mapping[str, _Tally]]) -> Table:
    shown = Table("seeds of each test", *PARTS, "runs", box=None, pad_edge=False, header_style="bold")
    for row in _rows(tallies):
        shown.add_row(*row)
    return shown


def _skipped_tests(designs: Mapping[str, Variant]) -> str:
    """Returns the page's paragraph on the tests that some designs are exempt from, or "" if there are none."""
    items = "".join(
        f"- `{test}` is not run on the solution `{name}`.\n" for name, each in designs.items() for test in each.lacks
    )
    if not items:
        return ""
    reason = "A few tests demand more than safety, such as speed."
    return f"\n{reason} We skip them for designs that do not meet that requirement:\n\n{items}"


def _page(designs: Mapping[str, Variant], tallies: Mapping[str, Mapping[str, _Tally]], measurement: Measurement) -> str:
    verdict = _verdict(tallies)
    for name, trial in _failed(tallies):
        verdict += f"\n\n- {name}, `{trial.test}` with seed {trial.seed}: {trial.verdict}"
    lacks = _skipped_tests(designs)
    rows = [
        [f"`{name}`", designs[name].title, " ".join(part for part in parts if parts[part].seeds), f"{_count(parts):,}"]
        for name, parts in tallies.items()
    ]
    counts = [count for parts in tallies.values() for tally in parts.values() for count in tally.seeds] or [0]
    seeds = f"Each test ran with {_span(counts)} {'seed' if max(counts) == 1 else 'seeds'}."
    solutions = markdown_table(["solution", "design", "parts", "runs"], rows)
    return _PAGE.format(
        verdict=verdict, seeds=seeds, solutions=solutions, lacks=lacks, measurement=measurement.markdown()
    )


app = app_of(
    as_command(FalseAlarmsRequest, false_alarms),
    epilog="Exit codes: 0 if all runs passed, 1 if a correct solution failed a test, 2 for a usage error, 3 "
    "for an internal error of raftlab, and 130 after Ctrl-C.",
)

if __name__ == "__main__":
    run(app)
