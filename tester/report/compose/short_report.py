"""Renders the default report: the verdict and its best clue, the story, the picture of state, the code, the commands.

It leaves out whatever has no link to the verdict; report_text.py renders all of it.
"""

from __future__ import annotations

from collections.abc import Sequence

from rich.text import Text

from tester.base.text import listed
from tester.judge.data_races import NO_RACE
from tester.report.compose.report import Report
from tester.report.compose.report_sections import Sections, remark
from tester.report.drawings.short_names import ShortNames

_MOST_MORE = 12
_MOST_DETAIL = 26
_MOST_DECISIONS = 12
_OUTPUT_LINES = 8


def short_report(
    report: Report,
    *,
    place: str,
    colour: bool = False,
    columns: int | None = None,
    names: ShortNames | None = None,
    notes: Sequence[tuple[str, str]] = (),
    places: Sequence[tuple[str, str]] = (),
) -> str:
    """Returns the report that pytest prints by default. See `report_text` for the arguments."""
    parts = Sections(report, colour=colour, columns=columns, names=names)
    opening = [
        [*verdict_box(parts), *(parts.names.in_line(remark(each.title, each.text)) for each in report.remarks[1:])],
        parts.story(),
        parts.picture(),
    ]
    code = parts.code(is_whole=False)
    detail = parts.detail() if report.causes.raised or not code else []
    # Without any code to show, what the servers printed is the only view of their insides.
    output = [] if code else parts.output(_OUTPUT_LINES)
    sections = [
        *opening,
        _without_middle(detail, _MOST_DETAIL),
        code,
        parts.last_writes(is_whole=False),
        parts.shrunk(_MOST_DECISIONS),
        output,
        _left_out(report, is_output_shown=bool(output)),
        parts.facts([("rule", f"{parts.verdict.rule} at {place}"), *notes], places),
    ]
    return parts.text(sections)


def verdict_box(parts: Sections) -> list[Text]:
    """Returns the box with the verdict and its best clue."""
    more = parts.more()
    evidence = more if parts.verdict.breaks(NO_RACE) else _without_middle(more, _MOST_MORE)
    return parts.box(evidence, parts.report.remarks[:1])


def _left_out(report: Report, *, is_output_shown: bool) -> list[Text]:
    calls = len(report.causes.chain) - len(report.causes.brief_chain)
    printed = 0 if is_output_shown else len(report.printed)
    shown_warnings = sum(each.title == "warning" for each in report.remarks)
    warnings = len(report.warnings) - shown_warnings
    warning_noun = "more warning" if shown_warnings else "warning"
    counts = {"more call": calls, warning_noun: warnings, "printed line": printed}
    phrases = [f"{count:,} {noun}{'' if count == 1 else 's'}" for noun, count in counts.items() if count]
    return [Text(f"{listed(phrases)}: add -v", "dim")] if phrases else []


def _without_middle(lines: list[Text], most: int) -> list[Text]:
    if len(lines) <= most + 1:
        return lines
    gap = Text(f"  … {len(lines) - most} more lines: pytest -v shows them", style="dim")
    return [*lines[: most // 2], gap, *lines[-most // 2 :]]
