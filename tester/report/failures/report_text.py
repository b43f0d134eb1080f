"""Renders the whole of a `Report`, for `pytest -v` and `report.txt`: verdict, clues, facts, timeline, picture, code."""

from __future__ import annotations

import functools
from collections.abc import Sequence

from rich.console import Console
from rich.text import Text

from tester.judge.data_races import NO_RACE
from tester.report.failures.report import Report
from tester.report.failures.report_sections import Sections, title_line
from tester.report.timeline import terminal

__all__ = ["report_text", "section"]

_OUTPUT_LINES = 20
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
    """Returns the full report of a failed run.

    Args:
        place: file:line of the test's statement that was running.
        title: is shown in place of the test's name, if given.
        colour, columns: see `Sections`.
        notes: more facts, each with its title.
    """
    parts = Sections(report, colour=colour, columns=columns)
    verdict, trace, causes = parts.verdict, report.trace, report.causes
    head = [*parts.statement(), *map(Text, report.more)]
    head += [Text(f"probe: {report.probe}")] if report.probe else []
    head += [*parts.obstacles(), *parts.findings(causes.findings), *parts.races(_MOST_RACES)]
    head += (Text(f"warning: {warning}", style="yellow") for warning in report.warnings)
    head += (Text(f"clue: {clue.text}", style="bold") for clue in causes.clues)
    head += (Text(f"later symptom: {symptom}", style="dim") for symptom in report.symptoms)
    facts = [("test", f"{title or report.test} at {place}"), ("rule", verdict.rule), *report.facts.items()]
    if trace is not None:
        facts.append(("journal", f"{report.events} events, hash {report.journal_hash}"))
    sections = [parts.facts([*facts, *notes]), parts.detail(), parts.shrunk(_MOST_DECISIONS)]
    if trace is not None and not verdict.breaks(NO_RACE):
        draw = functools.partial(terminal.lines, trace, width=parts.width, verdict=verdict, marked=causes.marked)
        timeline = parts.guarded("the timeline", lambda: parts.timeline(draw()))
        picture = parts.picture()
        sections += timeline, picture, parts.output(_OUTPUT_LINES), parts.code(is_whole=True)
    return parts.text(head, sections)


def section(console: Console, title: str) -> None:
    console.print()
    console.print(title_line(title, console.width), soft_wrap=True)
