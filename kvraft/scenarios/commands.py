"""The command `kvraft scenario`."""

from __future__ import annotations

import json
import shutil
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer

from kvraft.scenarios.display import View, print_outcome, print_plan
from kvraft.scenarios.driver import Options, Run
from kvraft.scenarios.outcome import Outcome
from kvraft.scenarios.plans import SCENARIOS
from kvraft.scenarios.report import write_report
from kvraft.service.node.settings import check_reads
from kvraft.service.process import display
from kvraft.service.process.exits import one_line_errors
from kvraft.service.process.options import check_writable, parse_election, with_fields
from labrpc.base.output_paths import DASH_HELP, STDOUT, check_one_stdout, name_of, output_path, write_output
from labrpc.errors import UsageError

__all__ = ["register", "run_scenario"]

HELD, BROKEN, UNDECIDED = 0, 1, 3


def register(app: typer.Typer) -> None:
    app.command()(scenario)


@with_fields(
    "options",
    Options,
    seconds="Seconds of load, during which the faults come.",
    nodes="Number of nodes, 3 to 9.",
    clients="Number of clients. Each has one operation under way at a time.",
    seed="Seed of the plan, the network and the clients.",
    reads="How gets are answered: index, lease or log.",
    rate="Operations a second; default: as many as the clients can.",
    keys="Number of keys; 0: four for each client, at least 100.",
    read_share="Share of gets among the operations, 0 to 1.",
    upgrade_from=typer.Option(help="For rolling-upgrade: a checkout of the earlier release.", metavar="DIR"),
    recover_within="Time for the cluster to answer again, in longest election timeouts.",
)
def scenario(
    name: Annotated[str | None, typer.Argument(help="The scenario; see --list.", show_default=False)] = None,
    list_them: Annotated[bool, typer.Option("--list", help="List the scenarios, and what each shows.")] = False,
    *,
    options: Options,
    election: Annotated[
        str, typer.Option(help="Shortest and longest election timeout, in seconds.")
    ] = "{:g}-{:g}".format(*Options.election),
    report: Annotated[
        Path | None,
        typer.Option(
            parser=output_path, help=f"Write a report of the run to this HTML page. {DASH_HELP}", metavar="FILE.html"
        ),
    ] = None,
    as_json: Annotated[
        Path | None,
        typer.Option("--json", parser=output_path, help=f"Write the result to this file, for programs. {DASH_HELP}"),
    ] = None,
    keep: Annotated[
        Path | None,
        typer.Option(
            help="Keep data, logs and the history in this directory. Default: kept only if a property was violated."
        ),
    ] = None,
) -> None:
    """Runs a cluster under faults, and says whether its properties held.

        kvraft scenario leader-churn --seconds 30

    The plan of faults is drawn from the seed. All operations of the clients are
    recorded, and checked for linearizability. Ctrl-C ends the run early, and the
    verdict then covers the part that ran.

    Exit codes: 0 every property held; 1 one was violated; 2 misuse; 3 the run
    itself failed, or a property could not be decided.
    """
    if list_them:
        width = max(map(len, SCENARIOS))
        for listed in SCENARIOS.values():
            print(f"{listed.name:{width}}  {listed.shows}")
        raise typer.Exit(HELD)
    with one_line_errors(failure_code=UNDECIDED, failure_prefix="the run failed: "):
        if name is None or name not in SCENARIOS:
            problem = "name a scenario" if name is None else f"no scenario {name!r}"
            raise UsageError(f"{problem}; there are {', '.join(SCENARIOS)}")
        check_reads(options.reads)
        low, high = parse_election(election)
        if not 0.1 <= low < high:
            raise UsageError(f"--election {election!r}: the shortest must be at least 0.1 s, and less than the longest")
        check_one_stdout({"--report": report, "--json": as_json})
        for file in (report, as_json):
            if file is not None and file != STDOUT:
                check_writable(file)
        outcome = run_scenario(name, replace(options, election=(low, high)), keep=keep, report=report, as_json=as_json)
    raise typer.Exit(HELD if outcome.held else BROKEN if outcome.broken else UNDECIDED)


def run_scenario(
    name: str,
    options: Options,
    *,
    keep: Path | None = None,
    report: Path | None = None,
    as_json: Path | None = None,
) -> Outcome:
    """Runs a scenario, and shows on stderr what happens.

    Raises:
        UsageError: the options do not fit together, or `keep` is not empty.
        HarnessError: the run itself failed.
        OSError: a file could not be written.
    """
    console = display.console(stderr=True)
    is_kept = keep is not None
    folder = keep or Path(tempfile.mkdtemp(prefix="kvraft-scenario-"))
    folder.mkdir(parents=True, exist_ok=True)
    if any(folder.iterdir()):
        raise UsageError(f"{folder} is not empty; name a new directory")
    try:
        run = Run(SCENARIOS[name], options, folder, is_temporary=not is_kept)
        print_plan(console, run)
        with View(console, run) as view:
            outcome = run.run(view)
        is_kept = is_kept or not outcome.held
        if not is_kept:
            outcome.folder = outcome.history = None
        print_outcome(console, outcome)
        if is_kept:
            console.print(f"data, logs and history.jsonl are in {folder}", soft_wrap=True)
        if outcome.page is not None:
            console.print(f"where the history is wrong, as a page: {outcome.page}", soft_wrap=True)
        if report is not None:
            write_report(outcome, report)
            console.print(f"the run as a page: {name_of(report)}", soft_wrap=True)
        if as_json is not None:
            write_output(as_json, json.dumps(outcome.as_json(), ensure_ascii=False, indent=1) + "\n")
    finally:
        if not is_kept:
            shutil.rmtree(folder, ignore_errors=True)
    return outcome
