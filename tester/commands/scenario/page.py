"""The page of a scenario: the words and figures of its `Summary`, its charts, and what the code has printed."""

from __future__ import annotations

from collections.abc import Sequence

from tester.base.pages.document import source, static_page
from tester.base.pages.markup import Markup, join, tag
from tester.commands.scenario.summary import Summary, Table
from tester.load.report import Mark, over_time

_CLASS_BY_LABEL = {"PASSED": "good", "FAILED": "bad"}


def page_html(summary: Summary, *, failure_url: str, printed: Sequence[str]) -> str:
    """Returns the page. `failure_url` leads to the failure's own page, and is "" if there is none."""
    outcome, ending = summary.outcome, summary.ending
    title = f"{ending.label} {outcome.settings['scenario']}"
    header = [tag("h1", title, class_=_CLASS_BY_LABEL.get(ending.label, "doubt")), tag("p", ending.detail)]
    if failure_url:
        header.append(tag("p", tag("a", "Explore the failure: its report, timeline and code", href=failure_url)))
    header.append(tag("p", summary.settings, class_="soft"))
    sections = [
        _figures(summary),
        tag("section", tag("h2", "Over time"), over_time(outcome, "server", _marks(summary))),
    ]
    if outcome.happened:
        sections.append(_faults(summary))
    if printed:
        sections.append(tag("section", tag("h2", "What your code printed"), tag("pre", "\n".join(printed))))
    body = join([tag("header", *header), tag("main", *sections)])
    return static_page(title, body, css=source("tester.load", "report.css"))


def _figures(summary: Summary) -> Markup:
    counts = (tag("tr", *(tag("td", text, class_="text") for text in count)) for count in summary.counts)
    return tag(
        "section",
        *map(_table, summary.tables),
        tag("div", tag("table", *counts), class_="scroll"),
        *(tag("p", warning, class_="warning") for warning in summary.warnings),
        *(tag("p", note, class_="soft") for note in summary.notes),
        class_="figures",
    )


def _marks(summary: Summary) -> list[Mark]:
    if summary.ending.label == "PASSED":
        return []
    marks = []
    if summary.outcome.seconds < summary.ended_at:
        marks.append(Mark(summary.outcome.seconds, "end", "end of the load"))
    event = "failure" if summary.ending.label == "FAILED" else "end of the run"
    return [*marks, Mark(summary.ended_at, "failure", f"{event} at {summary.ended_at:.1f} s")]


def _faults(summary: Summary) -> Markup:
    faults = summary.outcome.happened
    heads, rows = summary.recoveries("", faults)
    # The first chart labels the faults with these numbers.
    numbered_rows = [(f"{number}: {title}", *cells) for number, (title, *cells) in enumerate(rows, 1)]
    footnote = tag("p", summary.footnote(faults), class_="soft")
    return tag("section", tag("h2", "Faults"), _table(Table(heads, numbered_rows)), footnote)


def _table(table: Table) -> Markup:
    def row(name: str, texts: Sequence[str]) -> Markup:
        return tag("tr", tag(name, texts[0], class_="text"), *(tag(name, text) for text in texts[1:]))

    rows = [row("th", table.heads), *(row("td", texts) for texts in table.rows)]
    return tag("div", tag("table", *rows), class_="scroll")
