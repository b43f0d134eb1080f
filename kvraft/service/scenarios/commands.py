"""The command `kvraft scenario`."""

from __future__ import annotations

import json
import shutil
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer

from kvraft.service.node.settings import check_reads
from kvraft.service.process import display
from kvraft.service.process.cluster import reserved_for_metrics
from kvraft.service.process.exits import one_line_errors
from kvraft.service.process.options import parse_election, with_fields
from kvraft.service.scenarios.display import moment_of, print_outcome, print_plan
from kvraft.service.scenarios.driver import Options, Run
from labrpc.base.output_paths import (
    DASH_HELP,
    STDOUT,
    check_one_stdout,
    check_writable,
    name_of,
    output_path,
    write_output,
)
from labrpc.errors import UsageError
from tester.load.outcome import Outcome
from tester.load.plans import SCENARIOS
from tester.load.report import write_report
from tester.load.screen import Screen

HELD, BROKEN, UNDECIDED = 0, 1, 3


def register(app: typer.Typer) -> None:
    app.command()(scenario)


@with_fields(
    "options",
    Options,
    seconds="How many seconds the clients run while faults are injected.",
    nodes="The number of nodes, from 3 to 9.",
    clients="The number of clients. Each client sends one operation at a time.",
    seed="The seed for the random choices of the faults, the network and the clients.",
    reads="How get requests are served: index, lease or log (see kvraft serve --help).",
    rate="The number of operations per second. By default, the clients work as fast as they can.",
    keys="The number of keys. With 0, there are four keys for each client, but at least 100.",
    read_share="The fraction of operations that are get requests, from 0 to 1.",
    upgrade_from=typer.Option(
        help="A folder that contains the older release of raftlab from which the scenario rolling-upgrade should "
        "upgrade the nodes.",
        metavar="DIR",
    ),
    recover_within="How long the cluster may take to answer again after a fault, as a multiple of the longest election "
    "timeout.",
    metrics_port="Serve Prometheus metrics on 127.0.0.1. Node 0 uses this port, the other nodes use the following "
    "ports, and the clients use this port plus 99. With 0, no metrics are served. To watch a run on the dashboards "
    "in deploy/monitoring, pass --nodes 3 --metrics-port 9100.",
)
def scenario(
    name: Annotated[
        str | None, typer.Argument(help="The scenario to run. Use --list to see all scenarios.", show_default=False)
    ] = None,
    list_them: Annotated[
        bool, typer.Option("--list", help="List the scenarios and what each one demonstrates.")
    ] = False,
    *,
    options: Options,
    election: Annotated[
        str, typer.Option(help="The shortest and the longest election timeout, in seconds.")
    ] = "{:g}-{:g}".format(*Options.election),
    report: Annotated[
        Path | None,
        typer.Option(
            parser=output_path,
            help=f"Write a report of the run to this file as an HTML page. {DASH_HELP}",
            metavar="FILE.html",
        ),
    ] = None,
    as_json: Annotated[
        Path | None,
        typer.Option("--json", parser=output_path, help=f"Write the result to this file as JSON. {DASH_HELP}"),
    ] = None,
    keep: Annotated[
        Path | None,
        typer.Option(
            help="Keep the nodes' data, their logs and the history of operations in this directory. By default, "
            "these files are kept only if a property was violated or could not be decided."
        ),
    ] = None,
) -> None:
    """Test a real cluster on this machine by injecting faults.

    The command starts a cluster and its clients. It then injects faults according
    to a random plan, which --seed determines. It records the history of all the
    clients' operations. At the end, it checks that this history is linearizable,
    which means that a single server could have given the same answers. It then
    checks the other properties that the scenario requires, such as a quick
    recovery after each fault. If you press Ctrl-C, the command checks what has
    happened so far.

    For example:

      kvraft scenario leader-churn --seconds 30

    Exit codes: 0 if every property held, 1 if a property was violated, 2 for a
    usage error, and 3 if the run itself failed or a property could not be
    decided.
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
        UsageError: the options do not fit together, `keep` is not empty, or a port for metrics is taken.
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
        # While a node is down, an outgoing connection might otherwise take its port, and it could not restart.
        with reserved_for_metrics(options.metrics_ports):
            print_plan(console, run)
            with Screen(console) as screen:
                outcome = run.run(lambda: screen.show(moment_of(run)))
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
