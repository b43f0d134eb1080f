"""The display of a run on stderr: a live view on a terminal, plain lines elsewhere, and the result at the end."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Sequence

from rich.console import Console, Group
from rich.live import Live
from rich.table import Table
from rich.text import Text

from kvraft.scenarios.driver import Run
from kvraft.scenarios.faults import Step, describe
from kvraft.scenarios.network import CLIENTS
from kvraft.scenarios.outcome import Happened, Outcome
from kvraft.scenarios.proxy import Conditions
from kvraft.service.process.display import ROLE_STYLES, bar_chart, new_table

__all__ = ["View", "print_outcome", "print_plan"]

REFRESH_SECONDS = 0.25
PLAIN_SECONDS = 2.0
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


class View:
    """Displays the progress of a run. Use it in a `with` statement, and pass it to `Run.run` as `tick`."""

    def __init__(self, console: Console, run: Run) -> None:
        self._console, self._run = console, run
        self._live = Live(console=console, auto_refresh=False, transient=True) if console.is_terminal else None
        self._due = 0.0
        self._printed: set[int] = set()
        self._printed_ends: set[int] = set()

    def __enter__(self) -> View:
        if self._live is not None:
            self._live.start()
        return self

    def __exit__(self, *raised: object) -> None:
        if self._live is not None:
            self._live.stop()

    def __call__(self) -> None:
        now = time.monotonic()
        if self._live is None:
            self._print_events()
        if now < self._due or not hasattr(self._run, "nodes"):
            return
        if self._live is not None:
            self._due = now + REFRESH_SECONDS
            self._live.update(self._view(), refresh=True)
        else:
            self._due = now + PLAIN_SECONDS
            self._console.print(self._line(), soft_wrap=True)

    # -------------------------------------------------------------- lines

    def _print_events(self) -> None:
        for fault in tuple(self._run.progress.happened):
            if id(fault) not in self._printed:
                self._printed.add(id(fault))
                self._console.print(f"{fault.began:6.1f} s  begins: {fault.text}", soft_wrap=True)
            if fault.ended and id(fault) not in self._printed_ends:
                self._printed_ends.add(id(fault))
                self._console.print(f"{fault.ended:6.1f} s  is over: {fault.text}", soft_wrap=True)

    def _line(self) -> str:
        run = self._run
        parts = []
        for number, seen in enumerate(run.nodes.seen):
            state = seen.role if seen.state == "up" else seen.state
            parts.append(f"{number}: {state} {f'term {seen.term} ' if seen.state == 'up' else ''}".strip())
        rate, errors = self._numbers()
        summary = f"{self._phase_text()}; {', '.join(parts)}; {rate:.0f} op/s, {errors} failed{self._backlog_text()}"
        return f"{run.progress.elapsed:6.1f} s  {summary}"

    # -------------------------------------------------------------- the live view

    def _view(self) -> Group:
        run = self._run
        elapsed = run.progress.elapsed
        head = Text.assemble((run.scenario.name, "bold"), f"  seed {run.options.seed}  ")
        if run.progress.began_at:
            left = max(run.options.seconds - elapsed, 0)
            head.append(f"{min(elapsed, run.options.seconds):.0f} s, {left:.0f} s left  ")
        head.append(self._phase_text(), style="cyan")
        rate, errors = self._numbers()
        reported = self._reported_seconds()
        bars = bar_chart([run.recording.second(number).done for number in range(max(reported - 60, 0), reported)])
        return Group(
            head,
            self._table(),
            Text(f"links  {_links(run.network.faults, len(run.nodes))}", overflow="ellipsis", no_wrap=True),
            Text(f"{rate:6.0f} op/s  {errors} failed{self._backlog_text()}  {bars}", no_wrap=True),
            *self._faults(elapsed),
        )

    def _table(self) -> Table:
        table = new_table("node", "state", "term", "commit", "lag", "log kB", "fault", left=("state", "fault"))
        seen = self._run.nodes.seen
        newest = max((node.commit for node in seen), default=0)
        for number, node in enumerate(seen):
            if node.state in ("down", "starting"):
                table.add_row(str(number), node.state, "", "", "", "", ", ".join(node.trouble), style="red")
                continue
            table.add_row(
                str(number),
                node.role if node.state == "up" else f"{node.role}, {node.state}",
                str(node.term),
                str(node.commit),
                str(newest - node.applied),
                f"{node.log_bytes / 1e3:.0f}",
                Text(", ".join(node.trouble), style="red"),
                style="yellow" if node.state == "paused" else ROLE_STYLES.get(node.role, ""),
            )
        return table

    def _faults(self, elapsed: float) -> list[Text]:
        run = self._run
        lines = [
            Text(f"now    {fault.text}, {elapsed - fault.began:.1f} s", style="red")
            for fault in tuple(run.progress.active)
        ]
        future = [step for step in run.plan if step.at > elapsed]
        if future:
            lines.append(Text(f"next   in {future[0].at - elapsed:.1f} s: {describe(future[0])}", style="dim"))
        if not run.progress.began_at:
            return [Text(f"first  {describe(run.plan[0])}", style="dim")]
        return lines or [Text("next   no more faults", style="dim")]

    def _phase_text(self) -> str:
        progress = self._run.progress
        if progress.phase.startswith("checking") and progress.checked[1] > 1:
            return f"{progress.phase}: {progress.checked[0]} of {progress.checked[1]} parts"
        return progress.phase + (", stopping" if self._run.stop.is_set() and progress.phase == "running" else "")

    def _backlog_text(self) -> str:
        backlog = self._run.progress.backlog
        return f", backlog {backlog[-1]:,}" if backlog and backlog[-1] else ""

    def _numbers(self) -> tuple[float, int]:
        """Returns the answers per second over the last two seconds, and the number of failed operations so far."""
        recording = self._run.recording
        reported = self._reported_seconds()
        recent = [recording.second(number).done for number in range(max(reported - 2, 0), reported)]
        failed = recording.outcomes["UNAVAILABLE"] + recording.outcomes["REFUSED"]
        return (sum(recent) / len(recent) if recent else 0.0), failed

    def _reported_seconds(self) -> int:
        """Returns the number of whole seconds of load that the clients have had time to report."""
        return max(int(min(self._run.progress.elapsed, self._run.options.seconds) - REPORT_SECONDS), 0)


def _links(faults: dict[tuple[str, str], Conditions], nodes: int) -> str:
    if not faults:
        return "all well"
    kinds: Counter[str] = Counter()
    for (source, target), conditions in tuple(faults.items()):
        for name, label in (
            ("hold", "held back"),
            ("refuse", "refused"),
            ("garbage", "garbled"),
            ("half_open", "half-open"),
            ("jitter", "delayed"),
        ):
            if getattr(conditions, name):
                kinds[label + (" (clients)" if CLIENTS in (source, target) else "")] += 1
    links = nodes * (nodes - 1)
    return ", ".join(f"{count} {label}" for label, count in sorted(kinds.items())) + f", of {links} links between nodes"


# -------------------------------------------------------------- the end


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
