"""`tester tune-runs`: computes how often a grading should run each test, and writes the counts to tuned-*.toml.

    half of the mutants --> failure rates --+
    the reference, sandboxed --> CPU times -+--> run counts --> tried on the other half, with new seeds

The second half of the mutants is held out: it has no influence on the counts, and only shows how much they catch.
Mutants that are marked `survives` are not expected to be caught, and are left out.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any

import typer
from rich.console import Console
from rich.table import Table

from labrpc.base.output_paths import DASH_HELP, STDOUT, name_of, output_path, write_output
from labrpc.errors import UsageError
from tester.clusters.run import Options, reference_root
from tester.course.commands import as_command, on_os_error, say
from tester.course.rules.grading_options import graded_here
from tester.course.rules.run_counts import FULL_RUNS, TunedPart, TunedTest
from tester.engine.interrupts import STOPPED
from tester.instructor import correct_designs, mutants
from tester.instructor.matrix.failure_rates import Rate, RateRuns
from tester.instructor.matrix.kept_results import Known, Results
from tester.instructor.matrix.kill_matrix import RESULTS, Folder, Workers, check_arguments, chosen_mutants
from tester.instructor.matrix.mutant_result import MutantResult
from tester.instructor.matrix.planned_runs import WORKER, PlannedRuns, key_of, keys_of_tests, order
from tester.instructor.matrix.run_allocation import CatchModel, allocate
from tester.instructor.matrix.run_missing import run_missing
from tester.instructor.mutants import Mutant
from tester.parts import ELECTIVE

__all__ = ["COMPARED_RUNS", "Campaign", "TuneRunsRequest", "is_held_out", "register", "tune_runs"]


@dataclass(frozen=True)
class TuneRunsRequest:
    """Work out how many times the autograder should run each test.

    The aim is to detect as many bugs as possible in a limited CPU time. The
    command uses the mutants, which are solutions with one deliberate bug each. It
    splits them into two halves by a hash of their names, and measures how often
    each test fails on the first half. To find the cost of each test, it measures
    the test's CPU time on the reference solution, in the autograder's sandbox.

    The command first gives every test 3 runs (5 runs in parts 1, 5 and 6). It
    then adds one run at a time, always to the test that detects the most bugs per
    second of CPU time. Most mutants are easy to detect, so the mutants alone
    would make extra runs seem useless. The calculation therefore assumes that
    every test detects some further bugs that are not among the mutants. Finally,
    the command measures how many mutants of the second half are detected with the
    chosen numbers of runs, using new seeds.

    The command needs a clone of raftlab's repository, and takes about 40 minutes
    of CPU time for all parts. Its result varies a little, because measured CPU
    times vary. Runs are cached in .raftlab/mutants, so you can stop with Ctrl-C
    and continue later with the same command.

    The result is a table with the number of runs for each test. The following
    command saves this table as tuned-ours.toml. To grade with it, add the line
    runs = "tuned-ours" to course.toml, your course's settings file.

      tester tune-runs --out tester/course/rules/tuned-ours.toml
    """

    part: Annotated[
        list[str] | None,
        typer.Option(
            help="Consider only the tests of this part. You can repeat this option.", metavar="PART", show_default=False
        ),
    ] = None
    share: Annotated[
        float,
        typer.Option(
            min=0.15,
            max=1,
            help="The CPU time that grading may take, as a fraction of the time that 20 runs of each test would take.",
            metavar="X",
        ),
    ] = 0.26
    workers: Workers = 2
    out: Annotated[
        Path | None,
        typer.Option(
            parser=output_path,
            help=f"Write the table to this file, which must not exist yet. {DASH_HELP}",
            show_default=False,
        ),
    ] = None
    folder: Folder = None


def register(app: typer.Typer) -> None:
    app.command(
        "tune-runs",
        epilog="Exit codes: 0 on success, 2 for a usage error, 3 for an internal error of raftlab, and 130 after "
        "Ctrl-C.",
    )(as_command(TuneRunsRequest, tune_runs))


_LEAST_RUNS = 3
"""The fewest runs that a test gets, even if it catches no mutant: students make mistakes that no mutant has."""
_LEAST_ELECTIVE_RUNS = 5
"""The minimum for a test in an elective part. It is higher, since those parts have fewer mutants to learn from."""

_TUNING_SEEDS = range(1, FULL_RUNS + 1)
_HELD_OUT_SEEDS = range(1001, 1001 + FULL_RUNS)
_TIMED_SEED = 1
COMPARED_RUNS = (3, 5, FULL_RUNS)

_SANDBOXED_WORKER = "tester.course.runs.worker"
_FILES = {WORKER: RESULTS, _SANDBOXED_WORKER: RESULTS.with_name("sandboxed.jsonl")}


class _Stopped(Exception):
    """The user pressed Ctrl-C."""


def is_held_out(name: str) -> bool:
    """Whether the mutant `name` is in the held-out half. A mutant stays in its half when others are added."""
    return hashlib.sha256(name.encode()).digest()[0] % 2 == 1


def tune_runs(out: Console, err: Console, request: TuneRunsRequest) -> int:
    """Computes how often to run each test, and prints how many held-out mutants those runs catch.

    Returns:
        The exit code: 130 if Ctrl-C was pressed, else 0.

    Raises:
        UsageError: an argument is invalid, the tests catch no mutant of the first half, or the reference fails a test.
        HarnessError: a run ended in an error that is not a verdict.
    """
    _check_request(request)
    if request.out == STDOUT:
        out = err
    chosen = chosen_mutants(request.folder or reference_root() / mutants.FOLDER, [], request.part or [])
    campaign = Campaign(err, [mutant for mutant in chosen if not mutant.survives], request.workers)
    try:
        tuning = _tune(campaign, request.share)
    except _Stopped:
        return STOPPED
    table = tuning.table(campaign)
    out.print(_tests_table(table, tuning.model, tuning.runs))
    out.print()
    out.print(_parts_table(table))
    if missed := sorted(tuning.caught_by_equal_runs[FULL_RUNS] - tuning.caught):
        say(out, f"caught only by {FULL_RUNS} runs: {', '.join(missed)}")
    if request.out is not None:
        with on_os_error(f"{name_of(request.out)} cannot be written"):
            write_output(request.out, _as_toml(table, request.share))
    return 0


def _check_request(request: TuneRunsRequest) -> None:
    check_arguments(request.part or [], Options.schedule, request.out)
    if request.out is not None and request.out != STDOUT and request.out.exists():
        raise UsageError(f"{request.out} exists, and a course may depend on its run counts; choose a new name")


@dataclass(frozen=True)
class _Tuning:
    """The chosen number of `runs` of each test, with the measurements behind that choice and its results.

    Attributes:
        cpu_s: the CPU time of one run of each test.
        caught: the names of the held-out mutants that `runs` catches.
        caught_by_equal_runs: maps a number of runs to the mutants that are caught if every test is run that often.
    """

    runs: dict[str, int]
    model: CatchModel
    cpu_s: dict[str, float]
    caught: set[str]
    caught_by_equal_runs: dict[int, set[str]]

    def table(self, campaign: Campaign) -> dict[str, TunedPart]:
        """Returns the figures of each part."""
        table = {}
        for part, tests in campaign.tests.items():
            held_out = {mutant.name for mutant in campaign.held_out if mutant.part == part}
            by_equal_runs = [(count, len(held_out & caught)) for count, caught in self.caught_by_equal_runs.items()]
            table[part] = TunedPart(
                tests={test: TunedTest(self.runs[test], self.cpu_s[test]) for test in tests},
                mutants=len(held_out),
                caught=len(held_out & self.caught),
                caught_by_equal_runs=by_equal_runs,
            )
        return table


def _tune(campaign: Campaign, share: float) -> _Tuning:
    """Chooses the numbers of runs for the budget `share`, and tries them. Raises `_Stopped` after Ctrl-C."""
    least: dict[str, int] = {}
    core: list[str] = []
    for part, tests in campaign.tests.items():
        if part in ELECTIVE:
            least |= dict.fromkeys(tests, _LEAST_ELECTIVE_RUNS)
        else:
            least |= dict.fromkeys(tests, _LEAST_RUNS)
            core += tests
    model = CatchModel(least, campaign.rates())
    cpu_s = campaign.cpu_times()
    # Only the core parts are charged to the budget, unless all the chosen parts are elective.
    runs = allocate(model, cpu_s, least=least, most=FULL_RUNS, share=share, budgeted=core or least)
    caught = campaign.caught(runs)
    by_equal_runs = {count: campaign.caught(dict.fromkeys(runs, count)) for count in COMPARED_RUNS}
    return _Tuning(runs, model, cpu_s, caught, by_equal_runs)


class Campaign:
    """Takes the measurements for `tester tune-runs`.

    Each method uses cached results where it can, makes the remaining runs, and may raise `_Stopped`.
    """

    def __init__(self, err: Console, chosen: Sequence[Mutant], workers: int) -> None:
        self._err, self._workers, self._root = err, workers, reference_root()
        self._tuning = [mutant for mutant in chosen if not is_held_out(mutant.name)]
        self.held_out = [mutant for mutant in chosen if is_held_out(mutant.name)]
        parts = dict.fromkeys(mutant.part for mutant in chosen)
        self.tests = {part: [test.name for test in graded_here(part)] for part in parts}

    def rates(self) -> list[dict[str, Rate]]:
        """Returns the tests' failure rates on each mutant that is not held out."""
        groups = {part: order(tests, _TUNING_SEEDS) for part, tests in self.tests.items()}
        plans = [RateRuns(mutant, {mutant.part: groups[mutant.part]}, FULL_RUNS, full=True) for mutant in self._tuning]
        results = self._run(plans)
        rates = [plan.rates(results.known(plan.subject)) for plan in plans]
        if not any(rates):
            raise UsageError(f"the tests catch none of the {len(plans)} mutants used for tuning; add mutants")
        return rates

    def cpu_times(self) -> dict[str, float]:
        """Returns the CPU seconds of one sandboxed run of each test on the reference."""
        reference = correct_designs.load_all(self._root)[0]
        plans = [
            PlannedRuns(reference, {part: order(tests, [_TIMED_SEED])}, 1, full=True)
            for part, tests in self.tests.items()
        ]
        known = self._run(plans, _SANDBOXED_WORKER).known(plans[0].subject)
        for run in known.values():
            if run.verdict:
                raise UsageError(f"the reference fails {run.test} with seed {run.seed}: {run.verdict}")
        return {
            test: max(0.01, round(known[test, _TIMED_SEED].cpu_s, 2)) for tests in self.tests.values() for test in tests
        }

    def caught(self, runs: Mapping[str, int]) -> set[str]:
        """Returns the names of the held-out mutants that are caught if each test is run `runs[test]` times."""
        earlier = self._results([PlannedRuns(mutant, {}, 0, full=False) for mutant in self.held_out], WORKER)
        plans = []
        for mutant in self.held_out:
            tests = self.tests[mutant.part]
            group = [(test, seed) for run, seed in enumerate(_HELD_OUT_SEEDS) for test in tests if run < runs[test]]
            group = _likely_first(group, earlier.known((mutant.name, Options.schedule)))
            plans.append(PlannedRuns(mutant, {mutant.part: group}, FULL_RUNS, full=False))
        results = self._run(plans)
        return {plan.planted.name for plan in plans if MutantResult.of(plan, results.known(plan.subject)).catch}

    def _results(self, plans: Sequence[PlannedRuns[Any]], program: str) -> Results:
        keys = {plan.subject: key_of(plan.planted, self._root) for plan in plans}
        return Results(Path.cwd() / _FILES[program], keys, tests=keys_of_tests())

    def _run(self, plans: Sequence[PlannedRuns[Any]], program: str = WORKER) -> Results:
        results = self._results(plans, program)
        if not run_missing(self._err, self._root, results, plans, self._workers, describe=_describe, program=program):
            raise _Stopped
        return results


def _likely_first(runs: list[tuple[str, int]], known: Known) -> list[tuple[str, int]]:
    """Sorts the (test, seed) pairs in `runs` so that a failure is found early.

    Runs that are known to fail come first. Next come other seeds of the tests that have failed.
    """
    failed = {run for run, result in known.items() if result.verdict}
    tests = {test for test, _ in failed}
    return sorted(runs, key=lambda run: (run not in failed, run[0] not in tests))


def _describe(plan: PlannedRuns[Any], known: Known) -> str:
    runs = [run for group in plan.counted(known).values() for run in group]
    return f"{sum(bool(run.verdict) for run in runs)} of {len(runs)} runs failed"


def _tests_table(table: Mapping[str, TunedPart], model: CatchModel, runs: Mapping[str, int]) -> Table:
    shown = Table("part", "test", "CPU s", "runs", "second run", "one more", box=None, pad_edge=False)
    shown.caption = "The last two columns: how many of 10,000 mistakes that run newly catches, per CPU second."
    shown.columns[1].overflow = "fold"
    for part, tuned in table.items():
        for name, test in tuned.tests.items():
            gains = (10_000 * model.gain(name, before) / test.cpu_s for before in (dict.fromkeys(runs, 1), runs))
            shown.add_row(part, name, f"{test.cpu_s:.2f}", str(test.runs), *(f"{gain:.2f}" for gain in gains))
    return shown


def _parts_table(table: Mapping[str, TunedPart]) -> Table:
    default = f"with {FULL_RUNS} runs"
    shown = Table("part", "CPU s", default, "held-out mutants", "caught", default, box=None, pad_edge=False)
    for name, part in table.items():
        shown.add_row(name, *_sums([part]))
    shown.add_row("all", *_sums([*table.values()]))
    return shown


def _sums(parts: Sequence[TunedPart]) -> list[str]:
    """Returns the figures in one row of `_parts_table`, added up over `parts`."""
    tests = [test for part in parts for test in part.tests.values()]
    figures = (
        sum(test.runs * test.cpu_s for test in tests),
        sum(FULL_RUNS * test.cpu_s for test in tests),
        sum(part.mutants for part in parts),
        sum(part.caught for part in parts),
        sum(part.caught_by(FULL_RUNS) for part in parts),
    )
    return [f"{figure:.0f}" for figure in figures]


def _as_toml(table: Mapping[str, TunedPart], share: float) -> str:
    lines = [f"# Written by tester tune-runs --share {share:g}. A test has [runs, CPU seconds]; see run_counts.py."]
    for name, part in table.items():
        lines += ["", f"[{name}]", f"mutants = {part.mutants}", f"caught = {part.caught}"]
        lines += [f"caught_by_equal_runs = {[*map(list, part.caught_by_equal_runs)]}", "", f"[{name}.tests]"]
        lines += (f'"{test}" = [{tuned.runs}, {tuned.cpu_s}]' for test, tuned in part.tests.items())
    return "\n".join(lines) + "\n"
