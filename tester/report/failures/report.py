"""The report of a failing run, for the terminal: verdict, clues, facts, timeline, logs, output and code."""

from __future__ import annotations

import io
import shutil
from collections.abc import Iterator, Sequence

from rich.console import Console
from rich.markup import escape
from rich.rule import Rule
from rich.text import Text

from labrpc.base.decision_ledger import Decision
from labrpc.base.host_names import host_title
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault
from tester.base.shell_words import folded
from tester.base.terminal_excerpt import clipped
from tester.clusters.run import Run
from tester.judge.trace.run_elements import Reading
from tester.report.clues.code_behind import Deed
from tester.report.failures.code_section import code_lines
from tester.report.failures.evidence import Evidence
from tester.report.timeline import terminal, terminal_logs
from tester.report.timeline.decisions_in_words import tell, tell_how_many

__all__ = ["report_of", "section"]

_OUTPUT_LINES = 20
_MOST_OUTPUT = 300
"""Characters of a printed line."""
_MOST_DECISIONS = 40


def report_of(
    evidence: Evidence,
    *,
    place: str,
    title: str = "",
    colour: bool = False,
    columns: int | None = None,
    notes: Sequence[tuple[str, str]] = (),
    symptoms: Sequence[str] = (),
    shrunk_from: Sequence[Decision] | None = None,
) -> str:
    """The whole report of a run that has failed, for the terminal. The run may have no cluster yet.

    Args:
        place: file:line of the test's statement that was running.
        title: what to call the test, if not by its name.
        colour: whether escape sequences for colour are wanted.
        columns: the width of the terminal that shows it. Long lines then break between words. None: they stay
            whole, for files and pipes.
        notes: more facts, each with its title.
        symptoms: verdicts on what follows.
        shrunk_from: the decisions of the run that this one, which is recorded, was shrunk from.
    """
    run, error, verdict = evidence.run, evidence.error, evidence.verdict
    assert error is not None
    assert verdict is not None
    width = max(40, min(columns or shutil.get_terminal_size((110, 40)).columns, 160))
    out = io.StringIO()
    console = Console(
        file=out, width=width, force_terminal=colour, no_color=not colour, highlight=False, legacy_windows=False
    )
    head = [Text(verdict.text, style="bold red"), *map(Text, _more(error))]
    warnings = (each for each in run.warnings if all(each != clue.text for clue in evidence.clues))
    head += (Text(f"warning: {warning}", style="yellow") for warning in warnings)
    head += (Text(f"clue: {clue.text}", style="bold") for clue in evidence.clues)
    head += (Text(f"later symptom: {symptom}", style="dim") for symptom in symptoms)
    for line in head:
        console.print(line, soft_wrap=columns is None)
    console.print()
    facts = [("test", f"{title or evidence.test} at {place}"), ("rule", Verdict.of(error).rule)]
    facts += (fact for fact in evidence.facts.items() if fact[0] != "replay")
    if run.clusters:
        facts.append(("journal", f"{len(run.clusters[-1].journal)} events, hash {run.journal_hash}"))
    for title, text in (*facts, *notes):
        console.print(f"[bold]{title:>12}[/]  {escape(text)}", soft_wrap=True)
    replay = evidence.replay if columns is None else folded(evidence.replay, columns, indent=14)
    console.print(f"[bold]{'replay':>12}[/]  ", Text(replay, style="bold"), sep="", soft_wrap=True)
    if isinstance(error, CodeFault) and error.detail:
        section(console, ": ".join(["where it happened", *map(host_title, verdict.hosts[:1])]))
        console.print(Text(error.detail), soft_wrap=True)
    if shrunk_from is not None:
        _print_story(console, run, shrunk_from)
    if run.clusters:
        section(console, f"timeline: {terminal.legend(evidence.reading)}")
        marked = [at for clue in evidence.clues for at in clue.orders]
        for row in terminal.lines(evidence.reading, width=width, verdict=verdict, marked=marked):
            console.print(row, soft_wrap=True)
        _print_end(console, evidence.reading, verdict, evidence.deeds)
    return out.getvalue().rstrip() + "\n"


def _more(error: BaseException) -> Iterator[str]:
    """What `error` says after its verdict; without what pytest adds to an assertion that has a text of its own."""
    first, *more = str(error).strip().splitlines() or [""]
    for line in more:
        if line.startswith("assert ") and not first.startswith("assert "):
            return
        yield line


def _print_story(console: Console, run: Run, before: Sequence[Decision]) -> None:
    left = run.decisions
    sentences = tell(left, [cluster.journal for cluster in run.clusters])
    order = ", the latest first" if len(sentences) > 1 else ""
    section(console, f"{tell_how_many(before, left)}{order}{':' if sentences else ''}")
    for sentence in sentences[: -_MOST_DECISIONS - 1 : -1]:
        console.print(Text(f"{sentence.at / 1e9:9.4f} s  {sentence.text}"), soft_wrap=True)
    if len(sentences) > _MOST_DECISIONS:
        console.print(Text(f"             … and {len(sentences) - _MOST_DECISIONS} more"), soft_wrap=True)


def _print_end(console: Console, reading: Reading, verdict: Verdict, deeds: Sequence[Deed]) -> None:
    """What follows the timeline: logs, output and code."""
    logs = [*terminal_logs.log_lines(reading, verdict, width=console.width)]
    if logs and terminal_logs.is_about_logs(verdict):
        section(console, "the logs")
        for line in (*logs, Text(terminal_logs.LEGEND, style="dim")):
            console.print(line)
    _print_output(console, reading)
    if deeds:
        section(console, "the code behind it")
        for line in code_lines(deeds, console.width):
            console.print(line)


def _print_output(console: Console, reading: Reading) -> None:
    printed = [note for note in reading.notes if note.kind == "print"]
    if not printed:
        return
    shown = printed[-_OUTPUT_LINES:]
    more = f", the last {len(shown)} of {len(printed)} lines" if len(printed) > len(shown) else ""
    section(console, f"what the servers printed{more}")
    widest = max(3, *(len(event.host) for event in shown))
    for event in shown:
        text = clipped(event.text, most=_MOST_OUTPUT)
        console.print(Text(f"{event.at / 1e9:10.4f}  {event.host:>{widest}}  {text}"), soft_wrap=True)


def section(console: Console, title: str) -> None:
    """Prints the title of a part of a report, with a line to its right if there is room for one."""
    console.print()
    if len(title) + 2 < console.width:
        console.print(Rule(Text(title, style="bold"), align="left", style="dim"))
    else:
        console.print(Text(title, style="bold"), soft_wrap=True)
