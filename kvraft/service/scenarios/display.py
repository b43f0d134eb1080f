"""The display of a run on stderr: its plan, its state for the live screen, and the result at the end."""

from __future__ import annotations

from collections.abc import Sequence

from rich.console import Console
from rich.table import Table
from rich.text import Text

from kvraft.service.process.display import new_table
from kvraft.service.scenarios.driver import Run
from kvraft.service.scenarios.faults import describe
from tester.load.outcome import Outcome
from tester.load.plans import Step
from tester.load.recoveries import Happened
from tester.load.screen import Moment, ServerState

REPORT_SECONDS = 0.5
"""The clients' results for one second of load may arrive this long after that second has ended."""

MOST_STEPS = 20
"""The maximum number of faults listed in the plan and in the final table."""


def print_plan(console: Console, run: Run) -> None:
    options = run.options
    console.print(Text(f"{run.scenario.name}: {run.scenario.shows}", style="bold"), soft_wrap=True)
    rate = f"{options.rate:g} op/s" if options.rate else "as fast as they can"
    console.print(
        f"{options.nodes} nodes, {options.clients} clients ({rate}, reads {options.reads}), {options.seconds:g} s, "
        f"seed {options.seed}; data and logs in {run.folder}",
        soft_wrap=True,
    )
    if ports := options.node_metrics_ports:
        console.print(
            f"metrics: http://127.0.0.1:{ports[0]}/metrics is node 0's, node {len(ports) - 1}'s on port {ports[-1]}, "
            f"the clients' on port {options.client_metrics_port}",
            soft_wrap=True,
        )
    for step in run.plan[:MOST_STEPS]:
        console.print(f"  {_when(step)}  {describe(step)}", soft_wrap=True)
    if len(run.plan) > MOST_STEPS:
        console.print(f"  … and {len(run.plan) - MOST_STEPS} more, until {run.plan[-1].at:.0f} s")


def _when(step: Step) -> str:
    return f"{step.at:6.1f} s, for {step.seconds:.1f} s:"


def moment_of(run: Run) -> Moment:
    """Returns the state of a run whose nodes have been started."""
    progress, options = run.progress, run.options
    now = min(progress.elapsed, options.seconds)
    return Moment(
        scenario=run.scenario.name,
        details=f"{options.clients} clients, seed {options.seed}",
        phase=_phase_text(run),
        seconds=options.seconds,
        now=now,
        counted_until=max(int(now - REPORT_SECONDS), 0),
        servers=[
            ServerState(seen.role if seen.state == "up" else seen.state, seen.term, seen.applied)
            for seen in run.nodes.seen
        ],
        roles=run.roles,
        faults=tuple(progress.happened),
        statistics=run.recording,
        backlog=progress.backlog[-1] if progress.backlog else 0,
    )


def _phase_text(run: Run) -> str:
    progress = run.progress
    if progress.phase.startswith("checking") and progress.checked[1] > 1:
        return f"{progress.phase}: {progress.checked[0]} of {progress.checked[1]} parts"
    return progress.phase + (", stopping" if run.stop.is_set() and progress.phase == "running" else "")


def print_outcome(console: Console, outcome: Outcome) -> None:
    """Prints the verdict, and then the facts behind it."""
    held = outcome.held
    if held:
        headline = "HELD: every property held"
    elif outcome.broken:
        broken = "; ".join(promise.violation for promise in outcome.promises if promise.kept is False)
        headline = f"BROKEN: {broken}"
    else:
        headline = "UNDECIDED: " + "; ".join(promise.name for promise in outcome.promises if promise.kept is None)
    console.print(
        Text(headline, style="bold green" if held else "bold red" if outcome.broken else "bold yellow"), soft_wrap=True
    )
    for promise in outcome.promises:
        mark, style = {True: ("yes", "green"), False: ("NO ", "bold red"), None: ("?  ", "yellow")}[promise.kept]
        console.print(Text.assemble("  ", (mark, style), f"  {promise.name}: {promise.detail}"), soft_wrap=True)
    if outcome.backlog is not None and outcome.backlog.is_missed:
        console.print(Text(f"RATE MISSED: {outcome.backlog.warning}", style="bold yellow"), soft_wrap=True)
    if outcome.happened:
        console.print(_table_of(outcome.happened, outcome.election))
        if len(outcome.happened) > MOST_STEPS:
            console.print(f"these are the {MOST_STEPS} of {len(outcome.happened)} faults with the longest gaps")
    for label, value in outcome.figures():
        console.print(f"{label}: {value}", soft_wrap=True)
    for note in outcome.notes:
        console.print(note, soft_wrap=True)


def _table_of(happened: Sequence[Happened], election: float) -> Table:
    table = new_table("at", "for", "fault", "gap", "recovered", "timeouts", left=["fault"])
    worst = sorted(happened, key=lambda fault: (fault.is_late, fault.gap), reverse=True)[:MOST_STEPS]
    for fault in sorted(worst, key=lambda fault: fault.began):
        table.add_row(
            f"{fault.began:.1f} s",
            f"{fault.ended - fault.began:.1f} s",
            Text(fault.text),
            f"{fault.gap:.2f} s",
            fault.recovery_text,
            "" if fault.recovery is None else f"{fault.recovery / election:.1f}",
            style="bold red" if fault.is_late else "",
        )
    if any(fault.from_end for fault in worst):
        table.caption = "* after the end of the fault, and of those that overlapped it"
        table.caption_justify = "left"
    return table
