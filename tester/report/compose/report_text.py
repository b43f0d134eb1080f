"""Renders the whole of a `Report`, for `pytest -v` and `report.txt`. It adds all remarks and calls, and the output."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from rich.text import Text

from tester.judge.data_races import describe
from tester.report.compose.report import Report
from tester.report.compose.report_sections import Sections, remark
from tester.report.drawings.short_names import ShortNames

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
    names: ShortNames | None = None,
    notes: Sequence[tuple[str, str]] = (),
    places: Sequence[tuple[str, str]] = (),
) -> str:
    """Returns the full report of a failed run.

    Args:
        place: file:line of the test's statement that was running.
        title: is shown in place of the test's name, if given.
        colour, columns, names: see `Sections`.
        notes: more facts, each with its title.
        places: the paths and commands that show more of the run, each with its title.
    """
    parts = Sections(report, colour=colour, columns=columns, names=names)
    facts = [("test", f"{title or report.test} at {place}"), ("rule", parts.verdict.rule), *report.facts.items()]
    if report.trace is not None and report.journal_hash:
        facts.append(("journal", f"{report.events} events, hash {report.journal_hash}"))
    sections = [
        parts.box(parts.more()),
        [parts.names.in_line(line) for line in _remarks(report)],
        parts.story(),
        parts.picture(),
        parts.detail(),
        parts.code(is_whole=True),
        parts.last_writes(is_whole=True),
        parts.shrunk(_MOST_DECISIONS),
        parts.output(_OUTPUT_LINES),
        parts.unclipped(),
        parts.facts([*facts, *notes], places),
    ]
    return parts.text(sections)


def _remarks(report: Report) -> Iterator[Text]:
    """Yields all that was noticed in the run, whether or not it bears on the verdict."""
    if report.probe:
        yield remark("probe", report.probe)
    yield from (remark("found", finding.text) for finding in report.causes.findings)
    yield from (remark("clue", clue.text) for clue in report.causes.clues)
    yield from _races(report)
    yield from (remark("warning", warning) for warning in report.warnings)
    yield from (Text(f"later symptom: {symptom}", style="dim") for symptom in report.symptoms)


def _races(report: Report) -> Iterator[Text]:
    shown = report.races[:_MOST_RACES]
    yield from (remark("clue", describe(race)) for race in shown)
    count = len(report.races) + report.other_races
    if count > len(shown):
        yield Text(f"`pytest --race` shows {f'all {count} data races' if count > 1 else '1 data race'}")
