"""Runs the graded tests on mutants, and shows which tests catch which."""

from __future__ import annotations

import json
import statistics
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from labrpc.base.output_paths import DASH_HELP, STDOUT, check_one_stdout, output_path, write_output
from labrpc.errors import UsageError
from tester.clusters.run import Options, reference_root
from tester.course.commands import as_command, say, say_stopped
from tester.engine.graded import graded_tests
from tester.engine.interrupts import STOPPED
from tester.instructor.samples import mutants
from tester.instructor.samples.mutants import Mutant
from tester.parts import PARTS
from tests.tools.matrix.kept_results import Known, Results
from tests.tools.matrix.measure_reports import with_reports
from tests.tools.matrix.measurement import Measurement
from tests.tools.matrix.mutant_result import MutantResult
from tests.tools.matrix.mutants_page import SURVIVES, page, rates, report_summaries, table
from tests.tools.matrix.options import Fresh, Page, Runs, Schedule, Workers, check_arguments, command_words
from tests.tools.matrix.planned_runs import PlannedRuns, key_of, keys_of_tests, order
from tests.tools.matrix.run_missing import CONTINUES, run_missing
from tests.tools.program import app_of, run


@dataclass(frozen=True)
class MutantsRequest:
    """Measure which graded tests detect which deliberate bugs.

    A mutant is a correct solution into which one bug has been planted. That
    solution is either the reference solution or one of the alternative solutions
    in tests/correct. Each mutant belongs to one part of the lab. The command runs
    all tests of that part on the mutant with seed 1, then with seed 2, and so on,
    until a test fails. If no test fails, we say that the mutant survives. A
    surviving mutant reveals a gap in the tests.

    For each detected mutant, the command measures how useful the first failure
    report is. It records the report's length, how many functions the report
    mentions, and whether the report points to a line that the mutant changed.

    Results are cached in .raftlab/mutants until the mutant or raftlab's code
    changes. You can therefore stop with Ctrl-C and continue later with the same
    command.

    For example, the following command uses a Raft that votes twice in a term. It
    shows which tests of part 2A detect this bug, and with how many of the 40
    seeds they detect it:

      python -m tests.tools.mutants double-vote --runs 40 --full
    """

    names: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="NAME",
            help="The mutants to test. Give the names of files in tests/mutants, without .toml.",
            show_default="all",
        ),
    ] = None
    part: Annotated[
        list[str] | None,
        typer.Option(
            help="Test only the mutants of this part. You can repeat this option.", metavar="PART", show_default=False
        ),
    ] = None
    runs: Runs = 20
    workers: Workers = 2
    full: Annotated[
        bool,
        typer.Option(
            "--full", help="Continue after the first failure, to count how many tests and seeds detect each mutant."
        ),
    ] = False
    all_parts: Annotated[
        bool,
        typer.Option(
            "--all-parts",
            help="Run the tests of all parts on each mutant, and not only the tests of the mutant's own part.",
        ),
    ] = False
    fresh: Fresh = False
    as_json: Annotated[
        Path | None,
        typer.Option(
            "--json",
            parser=output_path,
            help=f"Write all results to this file as JSON. {DASH_HELP}",
            show_default=False,
        ),
    ] = None
    out: Page = None
    folder: Annotated[
        Path | None, typer.Option(help="The folder that holds the mutants.", show_default="tests/mutants")
    ] = None
    schedule: Schedule = Options.schedule
    no_reports: Annotated[
        bool, typer.Option("--no-reports", help="Do not measure how useful the failure reports are.")
    ] = False


RESULTS = Path(".raftlab") / "mutants" / "runs.jsonl"
_REPORTS = RESULTS.with_name("reports.json")


def kill_matrix(out: Console, err: Console, request: MutantsRequest) -> int:
    """Runs the graded tests on the mutants, and prints which tests catch which.

    Returns:
        The exit code: 1 if a mutant survives without being marked `survives`, 130 if Ctrl-C was pressed, else 0.

    Raises:
        UsageError: a mutant, part or schedule does not exist, or a mutant's change cannot be applied.
        HarnessError: a run ended in an error that is not a verdict.
    """
    parts = request.part or []
    check_arguments(parts, request.schedule, request.as_json, request.out)
    check_one_stdout({"--json": request.as_json, "--out": request.out})
    if STDOUT in (request.as_json, request.out):
        out = err
    root = reference_root()
    chosen = chosen_mutants(request.folder or root / mutants.FOLDER, request.names or [], parts)
    measurement = Measurement.here(root, _command_line(request))
    findings = _run(err, root, chosen, request)
    if findings is None:
        return STOPPED
    if not request.no_reports:
        try:
            findings = with_reports(err, root, findings, _REPORTS, workers=request.workers, fresh=request.fresh)
        except KeyboardInterrupt:
            say_stopped(err, CONTINUES)
            return STOPPED
    _write_files(request, findings, measurement)
    out.print(table(findings))
    _print_rates(out, findings)
    return _conclude(out, findings, request.runs)


def _command_line(request: MutantsRequest) -> list[str]:
    """Returns the command that repeats the measurement, with only the options that affect its figures."""
    words = command_words("mutants", request.names or [], request.part or [], request.runs, request.schedule)
    if folder := request.folder:
        words += ["--folder", folder.name if folder.is_absolute() else str(folder)]
    flags = {
        "--full": request.full,
        "--all-parts": request.all_parts,
        "--no-reports": request.no_reports,
    }
    return words + [flag for flag, is_set in flags.items() if is_set]


def _run(err: Console, root: Path, chosen: Sequence[Mutant], request: MutantsRequest) -> list[MutantResult] | None:
    """Makes the runs that are not cached. Returns the mutants' results, or None after Ctrl-C."""
    plans = [_plan(mutant, request) for mutant in chosen]
    keys = {plan.subject: key_of(plan.planted, root) for plan in plans}
    results = Results(Path.cwd() / RESULTS, keys, tests=keys_of_tests(), fresh=keys if request.fresh else ())
    if not run_missing(err, root, results, plans, request.workers, describe=describe_catch):
        return None
    return [MutantResult.of(plan, results.known(plan.subject)) for plan in plans]


def _write_files(request: MutantsRequest, findings: Sequence[MutantResult], measurement: Measurement) -> None:
    if request.as_json is not None:
        write_output(request.as_json, json.dumps(_as_json(findings), indent=1) + "\n")
    if request.out is not None:
        write_output(request.out, page(findings, measurement))


def _conclude(out: Console, findings: Sequence[MutantResult], runs: int) -> int:
    """Prints the mutants that no test has caught. Returns the exit code, which is 1 if any of them is unexpected."""
    missed = [finding.mutant for finding in findings if finding.catch is None]
    for mutant in missed:
        if mutant.survives:
            say(out, f"{mutant.name} {SURVIVES}, as expected: {mutant.survives}")
    unexpected = [mutant.name for mutant in missed if not mutant.survives]
    if not unexpected:
        return 0
    verb = SURVIVES if len(unexpected) == 1 else "survive"
    text = (
        f"{len(unexpected)} of {len(findings)} {verb}: {', '.join(unexpected)}; try more seeds (--runs {10 * runs}), "
        "or make a test of its part stricter"
    )
    say(out, text, "bold red")
    return 1


def chosen_mutants(folder: Path, names: Sequence[str], parts: Sequence[str]) -> list[Mutant]:
    """Loads the mutants in `folder` that match `names` and `parts`, sorted by part. An empty filter matches all."""
    if not folder.is_dir():
        raise UsageError(f"there is no folder {folder}; give --folder a folder of mutants, such as {mutants.FOLDER}")
    known = [mutants.find(folder, name) for name in dict.fromkeys(names)] or mutants.load_all(folder)
    chosen = [mutant for mutant in known if not parts or mutant.part in parts]
    if not chosen:
        raise UsageError(
            f"none of the named mutants is of part {' or '.join(parts)}"
            if known
            else f"there are no mutants in {folder}"
        )
    for mutant in chosen:
        mutant.difference(reference_root())  # raises UsageError if the mutant does not fit
    return sorted(chosen, key=lambda mutant: (list(PARTS).index(mutant.part), mutant.name))


def describe_catch(plan: PlannedRuns[Mutant], known: Known) -> str:
    catch = MutantResult.of(plan, known).catch
    return f"{catch.trial.test} with seed {catch.trial.seed}: {catch.trial.verdict}" if catch else SURVIVES


def _plan(mutant: Mutant, request: MutantsRequest) -> PlannedRuns[Mutant]:
    parts = [mutant.part, *(part for part in PARTS if request.all_parts and part != mutant.part)]
    groups = {part: order([test.name for test in graded_tests(part)], range(1, request.runs + 1)) for part in parts}
    return PlannedRuns(mutant, groups, request.runs, request.full, request.schedule)


def _print_rates(out: Console, findings: Sequence[MutantResult]) -> None:
    out.print()
    for name, count, caught, _ in rates(findings):
        where = "in all" if name == "all" else f"part {name}"
        say(out, f"{where}: {caught} of {count} caught ({100 * caught // count} %)")
    times = [finding.catch.cpu_s for finding in findings if finding.catch]
    if times:
        text = f"CPU time to the first catch: median {statistics.median(times):.1f} s, longest {max(times):.1f} s"
        say(out, text)
    if summaries := report_summaries(findings):
        say(out, str(summaries["all"]))


def _as_json(findings: Sequence[MutantResult]) -> dict[str, object]:
    return {
        "rates": {name: {"mutants": count, "caught": caught} for name, count, caught, _ in rates(findings)},
        "reports": {name: summary._asdict() for name, summary in report_summaries(findings).items()},
        "mutants": [finding.as_json() for finding in findings],
    }


app = app_of(
    as_command(MutantsRequest, kill_matrix),
    epilog="Exit codes: 0 if no mutant survived unexpectedly, 1 if a mutant survived although its file does not "
    "say that it is expected to, 2 for a usage error, 3 for an internal error of raftlab, and 130 after "
    "Ctrl-C.",
)

if __name__ == "__main__":
    run(app)
