"""Renders a `Report` for the terminal: verdict, clues, facts, timeline, logs, output and code."""

from __future__ import annotations

import io
import shutil
from collections.abc import Sequence

from rich.console import Console
from rich.markup import escape
from rich.rule import Rule
from rich.text import Text

from labrpc.base.host_names import host_title
from labrpc.base.verdict import Verdict
from tester.base.shell_words import folded
from tester.base.terminal_excerpt import clipped
from tester.judge.data_races import NO_RACE, describe
from tester.judge.trace.run_elements import Reading
from tester.report.causes.code_behind import EventCode
from tester.report.failures.code_section import code_lines
from tester.report.failures.report import Report
from tester.report.timeline import terminal, terminal_logs
from tester.report.timeline.decisions_in_words import Sentence

__all__ = ["report_text", "section"]

_OUTPUT_LINES = 20
_MOST_OUTPUT = 300
"""Characters of a printed line."""
_MOST_DECISIONS = 40
_MOST_RACES = 2


def report_text(
    report: Report,
    *,
    place: str,
    title: str = "",
    colour: bool = False,
    columns: int | None = None,
    notes: Sequence[tuple[str, str]] = (),
) -> str:
    """The whole report of a run that has failed.

    Args:
        place: file:line of the test's statement that was running.
        title: what to call the test, if not by its name.
        colour: whether escape sequences for colour are wanted.
        columns: the width of the terminal that shows it. Long lines then break between words. None: they stay
            whole, for files and pipes.
        notes: more facts, each with its title.
    """
    verdict, reading = report.verdict, report.reading
    assert verdict is not None
    width = max(40, min(columns or shutil.get_terminal_size((110, 40)).columns, 160))
    out = io.StringIO()
    console = Console(
        file=out, width=width, force_terminal=colour, no_color=not colour, highlight=False, legacy_windows=False
    )
    head = [Text(verdict.text, style="bold red"), *map(Text, report.more)]
    head += (Text(f"clue: {describe(race)}", style="bold") for race in report.races[:_MOST_RACES])
    if report.races[_MOST_RACES:]:
        head.append(Text(f"--race shows all {len(report.races)} data races"))
    head += (Text(f"warning: {warning}", style="yellow") for warning in report.warnings)
    head += (Text(f"clue: {clue.text}", style="bold") for clue in report.causes.clues)
    head += (Text(f"later symptom: {symptom}", style="dim") for symptom in report.symptoms)
    for line in head:
        console.print(line, soft_wrap=columns is None)
    console.print()
    facts = [("test", f"{title or report.test} at {place}"), ("rule", verdict.rule), *report.facts.items()]
    if reading is not None:
        facts.append(("journal", f"{report.events} events, hash {report.journal_hash}"))
    for title, text in (*facts, *notes):
        console.print(f"[bold]{title:>12}[/]  {escape(text)}", soft_wrap=True)
    replay = report.replay if columns is None else folded(report.replay, columns, indent=14)
    console.print(f"[bold]{'replay':>12}[/]  ", Text(replay, style="bold"), sep="", soft_wrap=True)
    if report.detail:
        section(console, ": ".join(["where it happened", *map(host_title, verdict.hosts[:1])]))
        console.print(Text(report.detail), soft_wrap=True)
    if report.shrunk is not None:
        _print_story(console, *report.shrunk)
    if reading is not None and not verdict.breaks(NO_RACE):
        section(console, f"timeline: {terminal.legend(reading)}")
        for row in terminal.lines(reading, width=width, verdict=verdict, marked=report.causes.marked):
            console.print(row, soft_wrap=True)
        _print_end(console, reading, verdict, report.causes.events)
    return out.getvalue().rstrip() + "\n"


def _print_story(console: Console, counts: str, sentences: Sequence[Sentence]) -> None:
    order = ", the latest first" if len(sentences) > 1 else ""
    section(console, f"{counts}{order}{':' if sentences else ''}")
    for sentence in sentences[: -_MOST_DECISIONS - 1 : -1]:
        console.print(Text(f"{sentence.at / 1e9:9.4f} s  {sentence.text}"), soft_wrap=True)
    if len(sentences) > _MOST_DECISIONS:
        console.print(Text(f"             … and {len(sentences) - _MOST_DECISIONS} more"), soft_wrap=True)


def _print_end(console: Console, reading: Reading, verdict: Verdict, explained: Sequence[EventCode]) -> None:
    """What follows the timeline: logs, output and code."""
    logs = [*terminal_logs.log_lines(reading, verdict, width=console.width)]
    if logs and terminal_logs.is_about_logs(verdict):
        section(console, "the logs")
        for line in (*logs, Text(terminal_logs.LEGEND, style="dim")):
            console.print(line)
    _print_output(console, reading)
    if explained:
        section(console, "the code behind it")
        for line in code_lines(explained, console.width):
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
